import{a,b}from"./chunk-4KXCN77X.js";import"./chunk-MBLODMKK.js";export{b as uploadAvatar,a as uploadFile};
