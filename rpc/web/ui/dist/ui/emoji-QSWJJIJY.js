import{I as a,J as b,K as c}from"./chunk-3LRCZPQL.js";export{a as pickEmoji,c as replaceShortcodes,b as searchEmoji};
