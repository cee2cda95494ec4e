import{s as a,t as b}from"./chunk-DAMPF34Q.js";export{b as uploadAvatar,a as uploadFile};
