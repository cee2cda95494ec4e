import{a as o,b as r,c as m}from"./chunk-IOYYBANB.js";import"./chunk-27WPDBA6.js";import"./chunk-57YMNZ3X.js";import"./chunk-EZMR2PPV.js";export{o as collections,r as showCollection,m as showSaved};
