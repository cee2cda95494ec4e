import{c as a,d as b,e as c,f as d}from"./chunk-L47QPH5X.js";export{c as addStrings,b as configure,d as registerCard,a as session};
