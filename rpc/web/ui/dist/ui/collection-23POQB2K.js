import{a as o,b as r,c as m}from"./chunk-4WEALUAC.js";import"./chunk-7OGHNNX7.js";import"./chunk-4JDG5NNL.js";import"./chunk-4PK5QHEC.js";export{o as collections,r as showCollection,m as showSaved};
