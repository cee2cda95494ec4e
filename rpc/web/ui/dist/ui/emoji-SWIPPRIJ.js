import{B as a,C as b,D as c}from"./chunk-FVMQYXHO.js";import"./chunk-MBLODMKK.js";export{a as pickEmoji,c as replaceShortcodes,b as searchEmoji};
