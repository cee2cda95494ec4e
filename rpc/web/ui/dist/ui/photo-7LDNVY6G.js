import{ha as o,ia as r}from"./chunk-JLWRRWV6.js";export{r as uploadAvatar,o as uploadFile};
