import{s as a,t as b}from"./chunk-S46QV6YK.js";export{b as uploadAvatar,a as uploadFile};
