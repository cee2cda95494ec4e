import{I as a,J as b,K as c}from"./chunk-FUYZJELF.js";export{a as pickEmoji,c as replaceShortcodes,b as searchEmoji};
