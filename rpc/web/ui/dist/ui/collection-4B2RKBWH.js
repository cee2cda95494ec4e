import{a as o,b as r,c as m}from"./chunk-Q4XENNJU.js";import"./chunk-EJ2G4C36.js";import"./chunk-OQFASULQ.js";import"./chunk-35TZRCPD.js";export{o as collections,r as showCollection,m as showSaved};
