import{ga as o,ha as r}from"./chunk-WHLQAJ6V.js";export{r as uploadAvatar,o as uploadFile};
