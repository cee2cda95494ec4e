import{s as a,t as b}from"./chunk-RHKY3SMP.js";export{b as uploadAvatar,a as uploadFile};
