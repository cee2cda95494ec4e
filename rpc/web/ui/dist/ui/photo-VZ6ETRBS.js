import{s as a,t as b}from"./chunk-MXOWMFBI.js";export{b as uploadAvatar,a as uploadFile};
