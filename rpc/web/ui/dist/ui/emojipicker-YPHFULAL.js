import{a as f,b as g,c as v,d as x,e as j,f as k,g as b}from"./chunk-PB3JN4W4.js";import{ba as $,c as h,d as n,e as r,k as o,p as d,t as m,u,v as a}from"./chunk-4PK5QHEC.js";var l=8,S=160,E=32,y=[["emojiSmileys","\u{1F600}"],["emojiPeople","\u{1F44B}"],["emojiAnimals","\u{1F43B}"],["emojiFood","\u{1F34E}"],["emojiPlaces","\u{1F697}"],["emojiActivities","\u26BD"],["emojiObjects","\u{1F4A1}"],["emojiSymbols","\u{1F523}"],["emojiFlags","\u{1F3C1}"]];function M(c){return new Promise(e=>{if(!c.isConnected)return e(void 0);let t=document.createElement("chat-emoji-picker");$(c,Object.assign(t,{resolve:e,role:"dialog",part:"emoji-picker",tabIndex:-1})),t.ariaLabel=o("emojiPicker")})}var p=class extends d{static properties={active:{state:!0}};static styles=h`
chat-emoji-picker.popover { width: 336px; height: 392px; padding: 0; overflow: hidden; outline: none; }
chat-emoji-picker:popover-open { display: flex; flex-direction: column; }
chat-emoji-picker .top { display: flex; gap: 6px; padding: 10px 10px 4px; }
chat-emoji-picker .field { padding-block: 6px; }
chat-emoji-picker select.field { flex: none; width: auto; padding-inline: 9px; appearance: none; cursor: pointer; }
chat-emoji-picker .categories { display: flex; padding-inline: 8px; border-bottom: 1px solid var(--line); }
chat-emoji-picker .categories button {
flex: 1; height: 34px; border-bottom: 2px solid transparent; outline-offset: -2px; text-align: center;
}
chat-emoji-picker .categories [aria-pressed="true"] { border-color: var(--accent); }
chat-emoji-picker .categories [aria-pressed="false"]:not(:hover) span { filter: grayscale(1); opacity: 0.7; }
chat-emoji-picker .choices {
flex: 1; min-height: 0; padding: 0 8px 8px; overflow-y: auto; overscroll-behavior: contain;
}
chat-emoji-picker [role="group"] { display: grid; grid-template-columns: repeat(${l}, minmax(0, 1fr)); }
chat-emoji-picker .caption {
grid-column: 1 / -1; padding: 8px 4px 2px; color: var(--soft); font-size: 0.82em; font-weight: 600;
}
chat-emoji-picker [role="option"] {
height: 38px; overflow: hidden; scroll-margin-block: 30px 8px; border-radius: var(--radius);
font-size: 24px; line-height: 38px; text-align: center; white-space: nowrap; cursor: pointer; user-select: none;
}
chat-emoji-picker [role="option"].typed {
grid-column: 1 / -1; margin-top: 4px; padding-inline: 8px; font-size: inherit;
text-align: start; text-overflow: ellipsis;
}
chat-emoji-picker [aria-selected="true"] { background: var(--tint); box-shadow: inset 0 0 0 1px var(--accent); }
chat-emoji-picker .preview {
flex: none; height: 34px; padding-inline: 12px; border-top: 1px solid var(--line);
color: var(--soft); font-size: 0.87em; line-height: 33px;
}
@media (forced-colors) { chat-emoji-picker [aria-selected="true"] { outline: 2px solid; outline-offset: -2px; } }
@media (pointer: coarse) { chat-emoji-picker .field { font-size: max(1em, 16px); } }
`;#i="";#o=0;#s=[];#e=[];connectedCallback(){super.connectedCallback(),this.#r()}disconnectedCallback(){super.disconnectedCallback(),this.resolve()}sessionChanged(){}firstUpdated(){(a()?this:this.#t).focus({preventScroll:!0})}get#t(){return this.querySelector("input")}#r(){let e=this.#i.replace(/\s/g,"");if(e){let t=b(this.#i).slice(0,S),i=new TextEncoder().encode(e).length<=E&&e!==t[0]?.emoji;this.#s=[["emojiFound",i?[...t,{emoji:e,shortcode:""}]:t]]}else this.#s=[[y[this.#o][0],x(this.#o)]],this.#o===0&&this.#s.unshift(["emojiRecent",j()]);this.#e=this.#s.flatMap(([,t])=>t),this.active=0,this.querySelector(".choices")?.scrollTo(0,0),this.requestUpdate()}render(){let{shortcode:e}=this.#e[this.active]??{},t=!this.#e[0]?.shortcode;return n`<div class="top">
<input class="field" dir="auto" role="combobox" aria-expanded=${this.#e.length>0}
aria-controls="emoji-list" aria-activedescendant=${this.#e.length?`emoji-${this.active}`:r}
aria-label=${o("emojiSearch")} placeholder=${o("emojiSearch")} maxlength="100"
autocomplete="off" autocapitalize="off" spellcheck="false" @input=${this.#l} @keydown=${this.#h} />
<select class="field" aria-label=${o("skinTone")} title=${o("skinTone")} @change=${this.#p}>
${[0,1,2,3,4,5].map(i=>n`<option ?selected=${i===f()}>${v("hand",i)}</option>`)}
</select>
</div>
<div class="categories">${y.map((i,s)=>this.#c(i,s))}</div>
<div class="choices" id="emoji-list" role=${this.#e.length?"listbox":r} tabindex="-1"
aria-label=${this.#e.length?o("emojiPicker"):r}
@click=${this.#m} @pointermove=${this.#d} @mousedown=${i=>i.preventDefault()}>
${this.#e.length?this.#a():r}
</div>
<div class="preview ellipsis">
<span role="status">${t?o("emojiNotFound"):r}</span>
<bdi dir="ltr">${e?`:${e}:`:r}</bdi>
</div>`}#c([e,t],i){let s=()=>{this.#o=i,this.#i=this.#t.value="",this.#r(),a()||this.#t.focus()};return n`<button type="button" title=${o(e)} aria-label=${o(e)}
aria-pressed=${!this.#i&&i===this.#o} @click=${s}><span>${t}</span></button>`}#a(){let e=0,t=({emoji:i,shortcode:s})=>n`<div role="option" id="emoji-${e}" class=${s?"":"typed"} aria-selected=${e++===this.active}
>${s?i:o("emojiText",{text:`\u2068${i}\u2069`})}</div>`;return this.#s.map(([i,s])=>n`<div role="group" aria-label=${o(i)}>
<div class="caption" aria-hidden="true">${o(i)}</div>${s.map(t)}
</div>`)}#l(){this.#i=this.#t.value.trim(),this.#r()}#p(e){g(e.target.selectedIndex),this.#r()}#h(e){if(u(e)||e.shiftKey||e.ctrlKey||e.altKey||e.metaKey)return;let t=this.matches(":dir(rtl)")?-1:1,i={ArrowRight:t,ArrowLeft:-t,ArrowDown:l,ArrowUp:-l}[e.key];if(e.key==="Enter")return e.preventDefault(),this.#n(this.active);let s=this.#t.selectionStart===this.#t.value.length;!i||this.active+i<0||i===1&&!this.active&&!s||(e.preventDefault(),this.active=Math.max(0,Math.min(this.active+i,this.#e.length-1)),this.querySelector(`#emoji-${this.active}`)?.scrollIntoView({block:"nearest"}))}#d(e){e.pointerType==="mouse"&&(this.active=w(e)??this.active)}#m(e){this.#n(w(e)??-1)}#n(e){let t=this.#e[e];t&&(t.shortcode&&k(t.shortcode),this.hidePopover(),this.resolve(t.emoji))}};m("chat-emoji-picker",p);function w({target:c}){let{role:e,id:t}=c;return e==="option"?Number(t.slice(6)):void 0}export{M as showPicker};
