import{N as e,p as d}from"./chunk-3FHTFQMF.js";import{i as a,j as b,l as c}from"./chunk-FUYZJELF.js";export{e as ChatRoom,c as addStrings,b as configure,d as registerCard,a as session};
