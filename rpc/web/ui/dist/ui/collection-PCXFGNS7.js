import{a as o,b as r,c as m}from"./chunk-R52JONAH.js";import"./chunk-Z5N75W5V.js";import"./chunk-GVJVD7JL.js";import"./chunk-U7OMYJI6.js";export{o as collections,r as showCollection,m as showSaved};
