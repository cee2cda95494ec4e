import{N as e,p as d}from"./chunk-6OC5FHZJ.js";import{i as a,j as b,l as c}from"./chunk-3LRCZPQL.js";export{e as ChatRoom,c as addStrings,b as configure,d as registerCard,a as session};
