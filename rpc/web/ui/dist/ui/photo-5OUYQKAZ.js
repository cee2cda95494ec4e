import{s as a,t as b}from"./chunk-SDEH5KP7.js";export{b as uploadAvatar,a as uploadFile};
