import{fa as o,ga as r}from"./chunk-VW533EEB.js";export{r as uploadAvatar,o as uploadFile};
