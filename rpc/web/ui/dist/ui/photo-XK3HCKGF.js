import{ha as o,ia as r}from"./chunk-F2WWJYUT.js";export{r as uploadAvatar,o as uploadFile};
