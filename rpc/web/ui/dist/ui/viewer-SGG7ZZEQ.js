import{c as u,d as s,e as a,f as m,k as o,ma as c,na as x,o as p,oa as $,p as f,r as g,t as v,u as w,w as b,x as r,y as h}from"./chunk-4PK5QHEC.js";import{isStoredFile as Z}from"../client.js";var z=50;function q(d,t,e){let i=g(d);i.querySelector("chat-viewer")||i.append(Object.assign(document.createElement("chat-viewer"),{photos:t,index:e}))}var l=class extends f{static properties={index:{state:!0},status:{state:!0},isZoomed:{state:!0}};static styles=u`chat-viewer dialog[open]{display:flex;flex-direction:column;width:100%;max-width:none;height:100%;max-height:none;margin:0;padding:0;border:0;color-scheme:dark;background:var(--paper);color:var(--ink)}chat-viewer .bar{display:flex;align-items:center;gap:4px;padding:8px;padding-inline-start:16px}chat-viewer .about{display:grid;flex:1;grid-template-columns:minmax(0,1fr);min-width:0}chat-viewer .about small{display:flex;gap:12px;color:var(--soft)}chat-viewer .icon{padding:11px}chat-viewer .icon[aria-pressed=true]{background:var(--hover);color:var(--ink)}chat-viewer .stage{position:relative;display:flex;flex:1;min-height:0;overflow:auto;overscroll-behavior:contain;outline:none;user-select:none}chat-viewer .zoomed:focus-visible{outline:2px solid var(--accent);outline-offset:-2px}chat-viewer img{position:relative;flex:none;max-width:100%;max-height:100%;margin:auto;cursor:zoom-in}chat-viewer .zoomed img{max-width:none;max-height:none;cursor:zoom-out}chat-viewer .preview{position:absolute;width:100%;height:100%;object-fit:contain}chat-viewer .turn>.icon{position:absolute;top:50%;inset-inline-start:12px;border:1px solid var(--line);border-radius:50%;background:var(--raised);color:var(--ink)}chat-viewer .turn>.icon+.icon{inset-inline:auto 12px}chat-viewer .notice{position:absolute;inset:auto 12px 16px;display:flex;align-items:center;gap:12px;width:fit-content;margin:auto;padding:8px 14px;border-radius:var(--radius);background:var(--raised)}chat-viewer .notice:empty{padding:0}chat-viewer .notice .button{flex:none}`;#t;constructor(){super(),this.status="loading"}get#i(){return this.querySelector("dialog")}firstUpdated(){this.#i.showModal()}render(){let t=this.photos[this.index],e=c(t),i=this.photos.length;return s`<dialog part="viewer" aria-label=${e} @close=${()=>this.remove()} @keydown=${this.#c}>
<div class="bar">
<div class="about" aria-live="polite" aria-atomic="true">
${x(t)}
<small>
${i>1?s`<bdi>${o("photoNumber",{number:this.index+1,count:i})}</bdi>`:a}
<bdi>${p(t.sizeBytes)}</bdi>
</small>
</div>
<button type="button" class="icon" title=${o("zoomPhoto")} aria-label=${o("zoomPhoto")}
aria-pressed=${!!this.isZoomed} @click=${()=>this.#a()}>${b("search")}</button>
${r("download",o("saveFile",{name:e}),()=>$(this,t))}
${r("close",o("close"),()=>this.#i.close())}
</div>
<div class="stage ${this.isZoomed?"zoomed":""}" tabindex=${this.isZoomed?0:-1} autofocus
@click=${this.#h} @touchstart=${this.#l} @touchend=${this.#d}>
${m(this.index,this.#r(t))}
</div>
<div class="turn" ?hidden=${i<2}>
${r("back",o("previousPhoto"),()=>this.#o(-1))}
${r("forward",o("nextPhoto"),()=>this.#o(1))}
</div>
<div class="notice" role="status">${this.#n()}</div>
</dialog>`}#r(t){let{index:e}=this,i=T=>()=>e===this.index&&(this.status=T),n=s`<img class="preview" alt="" ${h(t.thumbnailUri)} />`,y=s`<img class="original" alt=${c(t)} ?hidden=${this.status!=="shown"}
@load=${i("shown")} ${h(t.uri,i("failed"))} />`,k=this.status!=="shown"&&Z(t.thumbnailUri);return s`${k?n:a}${this.status==="failed"?a:y}`}#n(){if(this.status!=="failed")return this.status==="loading"?o("loading"):a;let t=()=>{this.status="loading",this.#e.focus()};return s`${o("viewerFailed")}<button type="button" class="button" @click=${t}>${o("retry")}</button>`}get#e(){return this.querySelector(".stage")}#o(t){this.photos.length<2||(this.status==="failed"&&this.#e.focus(),this.index=(this.index+t+this.photos.length)%this.photos.length,this.status="loading",this.isZoomed=!1)}#s(t){this.#o(this.matches(":dir(rtl)")?-t:t)}async#a(t=.5,e=.5){this.isZoomed=!this.isZoomed&&this.status==="shown",await this.updateComplete;let i=this.#e,n=(this.matches(":dir(rtl)")?t-1:t)*(i.scrollWidth-i.clientWidth);i.scrollTo(n,e*(i.scrollHeight-i.clientHeight)),this.isZoomed&&i.focus()}#h(t){let e=t.target;e===this.#e?this.#i.close():this.#a(t.offsetX/e.offsetWidth,t.offsetY/e.offsetHeight)}#c(t){if(w(t))return;t.stopPropagation();let e={ArrowLeft:-1,ArrowRight:1}[t.key];e&&!this.isZoomed&&!t.altKey&&!t.metaKey&&this.#s(e)}#l({touches:t}){let e=t.length===1&&!this.isZoomed&&(visualViewport?.scale??1)<1.05;this.#t=e?t[0]:void 0}#d({changedTouches:[t]}){if(!this.#t)return;let[e,i]=[this.#t.clientX-t.clientX,this.#t.clientY-t.clientY];Math.abs(e)>Math.max(z,Math.abs(i))&&this.#s(Math.sign(e))}};v("chat-viewer",l);export{q as showViewer};
