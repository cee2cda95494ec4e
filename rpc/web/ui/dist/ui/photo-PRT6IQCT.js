import{s as a,t as b}from"./chunk-KHGPSLSV.js";export{b as uploadAvatar,a as uploadFile};
