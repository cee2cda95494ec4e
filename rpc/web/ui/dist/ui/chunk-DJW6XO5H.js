import{a as q,e as E}from"./chunk-HLHHTFID.js";import{D as M,a as v,f as k,h as R,i as $,k as w,o as j,s as T}from"./chunk-MLT4PXWF.js";import{a as x,b as r,d as c,q as y}from"./chunk-FVMQYXHO.js";import{c as m,i as d,n as b}from"./chunk-MBLODMKK.js";import{timestampDate as D}from"../client.js";var[C,O]=[240,40],[u,S,I]=["\uFDD0","\uFDD1",/[\ufdd0\ufdd1]/g],B=class extends y{static styles=[E,x`
      chat-panel .results { padding: 4px 8px 0; }
      chat-panel .results > li {
        position: relative; display: grid; grid-template-columns: auto minmax(0, 1fr) auto; align-items: start;
        padding: 9px 8px; border-radius: var(--radius);
      }
      chat-panel .results > li:hover { --behind: var(--side); background: var(--side); }
      chat-panel .results > li > .avatar { margin-block-start: 3px; margin-inline-end: 10px; }
      chat-panel .results > li > :is(.icon, chat-attachments) { position: relative; }
      chat-panel .results chat-attachments { grid-column: 2 / -1; }
      chat-panel .jump { display: grid; grid-template-columns: minmax(0, 1fr); gap: 1px; outline: none; }
      chat-panel .jump::before { content: ""; position: absolute; inset: 0; border-radius: var(--radius); }
      chat-panel .jump:focus-visible::before { outline: 2px solid var(--accent); outline-offset: -2px; }
      chat-panel .jump .by { display: flex; font-weight: 600; }
      chat-panel .jump small { display: flex; align-items: center; gap: 4px; color: var(--soft); font-size: 0.83em; }
      chat-panel .jump small svg { width: 14px; height: 14px; }
      chat-panel .jump time { flex: none; }
      chat-panel .jump .ellipsis + time::before { content: "·" / ""; margin-inline-end: 4px; }
      chat-panel .excerpt {
        display: -webkit-box; -webkit-box-orient: vertical; -webkit-line-clamp: 4; overflow: hidden;
        overflow-wrap: anywhere;
      }
      chat-panel .excerpt mark { border-radius: 3px; background: light-dark(#ffe58a, #6b5410); color: light-dark(#1d1e21, #fff); }
    `];pages=new q(this,t=>this.isOutdatedBy(t));#e=new Map;isOutdatedBy(t){if(t.case!=="messageChanged")return t.case==="messagesHidden"||t.case==="blocksChanged";let{roomId:a,seq:s}=t.value.message;return this.pages.items.some(({message:n})=>n.roomId===a&&n.seq===s)}renderResults(t,a){let s=({message:e,ranges:f=[]})=>{let i=D(e.createTime);return r`<li part="result">
        ${e.system?r`<span class="avatar sign">${v("bell")}</span>`:w(e.sender)}
        <button type="button" class="jump" @click=${()=>this.navigate({key:e.roomId,seq:e.seq})}>
          <span class="by">${e.system?R(e):$(e.sender)}</span>
          <small>
            ${e.roomId===t?c:this.#a(e.roomId)}
            <time datetime=${i.toISOString()}>${b(i)}</time>
          </small>
          <span class="excerpt" dir="auto">${P(e,f)}</span>
        </button>
        ${a?.(e)}
        ${e.attachments.length?r`<chat-attachments .attachments=${e.attachments}></chat-attachments>`:c}
      </li>`},n=({message:e})=>`${e.roomId} ${e.seq}`;return r`<ul class="results">${M(this.pages.items,n,s)}</ul>`}#a(t){let a=this.#t(t),s=a?.threadRoot?this.#t(a.threadRoot.roomId):a;if(!s)return c;let n=k(T(s)),e=a.threadRoot?d("placeThread",{name:n}):s.peer?d("placeDirect",{name:n}):n;return r`<span class="ellipsis">${e}</span>`}#t(t){let a=m.mirror.get(t)?.room;if(a||this.#e.has(t))return a??this.#e.get(t);this.#e.set(t,void 0),m.client.rooms.getRoom({roomId:t}).then(s=>(this.#e.set(t,s.room),this.requestUpdate()),()=>{})}},h=new WeakMap;function P(o,t){if(h.has(o))return h.get(o);let a=[...o.text.replace(I,"\uFFFD")];for(let{start:l,end:p}of t)a[l]=u+a[l],a[p-1]+=S;let s=[...j({...o,text:a.join("")})],n=s.indexOf(u),e=n>2*O?n-O:0,i=((e?"\u2026":"")+s.slice(e,e+C).join("")+(s[e+C]?"\u2026":"")).split(S).map(l=>{let[p,...g]=l.split(u);return g.length?r`${p}<mark>${g.join("")}</mark>`:p});return h.set(o,i),i}export{B as a};
