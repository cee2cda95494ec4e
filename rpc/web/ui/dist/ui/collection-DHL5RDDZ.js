import{a as o,b as r,c as m}from"./chunk-GXTMYWJ6.js";import"./chunk-27VH4TQR.js";import"./chunk-DKEG4V2Q.js";import"./chunk-JLWRRWV6.js";export{o as collections,r as showCollection,m as showSaved};
