import{a as o,b as r,c as m}from"./chunk-QHONJPHY.js";import"./chunk-DFME4TCD.js";import"./chunk-AQVAQPDL.js";import"./chunk-EAB6PXKU.js";export{o as collections,r as showCollection,m as showSaved};
