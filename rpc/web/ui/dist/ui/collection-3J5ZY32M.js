import{a as o,b as r,c as m}from"./chunk-JZGQVCA5.js";import"./chunk-PSIUQP6Y.js";import"./chunk-WH5TND6P.js";import"./chunk-VW533EEB.js";export{o as collections,r as showCollection,m as showSaved};
