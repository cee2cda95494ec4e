import{a as o,b as r,c as m}from"./chunk-YLY6OW73.js";import"./chunk-2W3KC24M.js";import"./chunk-YA2BGT77.js";import"./chunk-WHLQAJ6V.js";export{o as collections,r as showCollection,m as showSaved};
