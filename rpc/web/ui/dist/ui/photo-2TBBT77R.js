import{ha as o,ia as r}from"./chunk-U7OMYJI6.js";export{r as uploadAvatar,o as uploadFile};
