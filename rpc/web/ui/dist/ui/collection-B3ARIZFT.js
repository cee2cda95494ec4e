import{a as o,b as r,c as m}from"./chunk-5PZBOY7S.js";import"./chunk-HG3NB24Y.js";import"./chunk-SRWPGOWC.js";import"./chunk-F2WWJYUT.js";export{o as collections,r as showCollection,m as showSaved};
