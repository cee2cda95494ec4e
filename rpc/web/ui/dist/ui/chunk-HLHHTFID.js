import{a as c,i as f,k as x}from"./chunk-MLT4PXWF.js";import{a as u,b as r,d}from"./chunk-FVMQYXHO.js";import{c as g,i as h,q as y}from"./chunk-MBLODMKK.js";var m=20,T=250,w=500,v=class{items=[];#t="idle";#a;#e="";#o;#l=new AbortController;#i;#p;#s;#d;constructor(t,e){this.#s=t,this.#d=e,t.addController(this)}hostConnected(){this.#p=g.mirror.subscribe(t=>{t&&this.#d(t.kind)&&(this.#i??=setTimeout(()=>this.refresh(),w))})}hostDisconnected(){this.#p?.(),this.#n()}get isComplete(){return this.#t==="loaded"&&!this.#e}start(t){this.#o=t,this.#t="idle",this.#e="",this.items=[],this.#r("",m)}startAfterPause(t){this.#n(),this.#i=setTimeout(()=>this.start(t),T)}refresh(){return this.#r("",Math.max(this.items.length,m),this.#t==="loaded")}async#h(){if(this.#t==="loading")return;let t=this.#e?this.items.length:0;await this.#r(this.#e,m),await this.#s.updateComplete,[...this.#s.querySelectorAll("li")].slice(t).flatMap(s=>s.querySelector("button")??[])[0]?.focus({preventScroll:!0})}async#r(t,e,s=!1){let[i,a,l]=[this.#o,this.#n(),t?this.items:[]];if(this.#s.requestUpdate(),!i)return;s||(this.#t="loading");let o=[];try{do{let[p,$]=await i(t,{signal:a});a.throwIfAborted(),o.push(...p),t=$,(!s||!t||o.length>=e)&&([this.items,this.#e]=[[...l,...o],t]),this.#s.requestUpdate()}while(t&&o.length<e);this.#t="loaded"}catch(p){if(a.aborted||s)return;[this.#t,this.#a]=["failed",p]}this.#s.requestUpdate()}#n(){return clearTimeout(this.#i),this.#i=void 0,this.#l.abort(),(this.#l=new AbortController).signal}renderEnd(t,e,s=""){let i=this.#t,a={idle:()=>b(t,e),loading:()=>r`<p class="progress">${h("loading")}</p>`,loaded:()=>this.items.length?r`<p class="spoken">${s}</p>`:b(t,e),failed:()=>r`<p class="error">${y(this.#a)}</p>`}[i](),l=i==="failed"||this.#e&&this.items.length>0;return r`<div class="list-end">
      <div role="status">${a}</div>
      ${l?r`<button type="button" class="button" @click=${()=>this.#h()}
            >${h(i==="failed"?"retry":"showMore")}</button>`:d}
    </div>`}},b=(n,t)=>r`<p class="empty">${c(n)}${t}</p>`,q=(n,t,e)=>r`<li part="user">
    ${x(n)}<span class="who">${f(n)} ${t?r`<small>${t}</small>`:d}</span>${e}
  </li>`;function I(n,t,e){let s=i=>{let a=i.type==="submit";a&&i.preventDefault(),i.isComposing||e(i.currentTarget.querySelector("input").value.trim(),a)};return r`<form class="filter" @submit=${s} @input=${s} @compositionend=${s}>
    ${c("search")}
    <input class="field" type="search" enterkeyhint="search" autocomplete="off" maxlength="80" aria-label=${n}
      placeholder=${n} value=${t} />
  </form>`}var M=u`
  chat-panel .filter { position: relative; margin: 12px 16px 8px; }
  chat-panel .filter svg { position: absolute; inset-block: 0; inset-inline-start: 10px; margin: auto; color: var(--soft); }
  chat-panel .filter input { padding-inline-start: 36px; text-overflow: ellipsis; }

  chat-panel .list-end { display: grid; justify-items: center; gap: 10px; padding: 8px 24px 16px; text-align: center; }
  chat-panel .progress { color: var(--soft); animation: delay 0.6s steps(1, end); }
  @keyframes delay { from { opacity: 0; } }
  chat-panel .empty { display: grid; justify-items: center; gap: 12px; margin-block: 32px; color: var(--soft); text-wrap: balance; }
  chat-panel .empty svg { width: 48px; height: 48px; padding: 12px; border-radius: 50%; background: var(--hover); }

  chat-panel .users { padding: 0 8px; }
  chat-panel .users li { --size: 32px; display: flex; align-items: center; gap: 10px; min-height: 46px; padding: 3px 8px; }
  chat-panel .users .who { display: grid; grid-template-columns: minmax(0, 1fr); flex: 1; line-height: 1.3; }
  chat-panel .users small { color: var(--soft); font-size: 0.85em; }
  chat-panel .users .button { flex: none; padding: 4px 10px; font-size: 0.9em; }
`;export{v as a,b,q as c,I as d,M as e};
