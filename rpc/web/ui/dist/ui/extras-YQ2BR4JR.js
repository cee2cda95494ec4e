import{A as rt,B as at,C as xe,D as te,E as R,F as K,G as ct,H as E,I as q,J as S,K as lt,L as dt,M as mt,N as pt,O as A,P as D,Q as P,R as ut,S as se,T as oe,U as Z,V as j,W as C,X as ht,Y as ue,Z as V,_ as B,aa as gt,ba as ft,c as y,d as l,e as g,ea as _,f as st,fa as bt,g as ot,ga as yt,h as v,ha as w,i as N,ia as ne,j as d,ja as vt,ka as ie,la as x,na as b,o,oa as G,pa as we,q as nt,qa as xt,ra as ke,s as pe,sa as wt,t as fe,ta as kt,u as it,ua as $t,v as be,va as $e,w as T,wa as Rt,x as L,y as ye,z as ve}from"./chunk-25J4B35Y.js";import{AccountKind as hs}from"../client.js";import{MessageFilter as Te,toRoom as ls}from"../client.js";import{threadKey as ns,timestampDate as is}from"../client.js";var Re=20,ss=250,os=500,F=class{items=[];#e="idle";#t;#s="";#o;#i;#n;#a;#r;#l;constructor(e,t){this.#r=e,this.#l=t,e.addController(this)}hostConnected(){this.#a=d.mirror.subscribe(e=>{e&&!this.#n&&this.#l(e.kind)&&this.#d()}),this.refresh()}hostDisconnected(){this.#a?.(),this.#i?.abort(),clearTimeout(this.#n),this.#n=void 0}get isComplete(){return this.#e==="loaded"&&!this.#s}start(e){clearTimeout(this.#n),this.#n=void 0,this.#o=e,this.#e="idle",this.#s="",e||(this.items=[]),this.#c("",Re)}startAfterPause(e){clearTimeout(this.#n),this.#n=setTimeout(()=>this.start(e),ss)}refresh(){return this.#c("",Math.max(this.items.length,Re),this.#e==="loaded")}#d(){this.#n=setTimeout(()=>{this.#n=void 0,this.#i?this.#d():this.refresh()},os)}async#m(){if(this.#e==="loading")return;let e=this.items.length;await this.#c(this.#s,Re),await this.#r.updateComplete,[...this.#r.querySelectorAll("li")].slice(e).flatMap(s=>s.querySelector("button")??[])[0]?.focus({preventScroll:!0})}async#c(e,t,s=!1){this.#i?.abort(),this.#i=void 0,this.#r.requestUpdate();let n=this.#o;if(!n)return;this.#i=new AbortController;let{signal:r}=this.#i;s||(this.#e="loading");let a=e?this.items:[],c=[],m=()=>{this.items=[...a,...c],this.#s=e};try{do{let[u,h]=await n(e,{signal:r});r.throwIfAborted(),c.push(...u),e=h,s||m(),this.#r.requestUpdate()}while(e&&c.length<t);m(),this.#e="loaded"}catch(u){if(r.aborted)return;s||(m(),this.#e="failed",this.#t=u)}this.#i=void 0,this.#r.requestUpdate()}renderEnd(e,t,s=""){let n=this.#e,r={idle:()=>he(e,t),loading:()=>l`<p class="progress">${o("loading")}</p>`,loaded:()=>this.items.length?l`<p class="spoken">${s}</p>`:he(e,t),failed:()=>l`<p class="error">${A(this.#t)}</p>`}[n](),a=n==="failed"||this.#s&&this.items.length>0;return l`<div class="list-end">
      <div role="status">${r}</div>
      ${a?l`<button type="button" class="button" @click=${()=>this.#m()}
            >${o(n==="failed"?"retry":"showMore")}</button>`:g}
    </div>`}},he=(i,e)=>l`<p class="empty">${v(i)}${e}</p>`,Y=(i,e,t)=>l`<li part="user">
    ${S(i)}
    <span class="who">${E(i)} ${e?l`<small>${e}</small>`:g}</span>
    ${t}
  </li>`;function re(i,e,t){let s=n=>{let r=n.type==="submit";r&&n.preventDefault();let a=n.currentTarget.querySelector("input");n.isComposing||t(a.value.trim(),r)};return l`<form class="filter" @submit=${s} @input=${s} @compositionend=${s}>
    ${v("search")}
    <input class="field" type="search" enterkeyhint="search" autocomplete="off" maxlength="80" aria-label=${i}
      placeholder=${i} value=${e} />
  </form>`}var z=y`
  chat-panel .filter { position: relative; margin: 12px 16px 8px; }
  chat-panel .filter svg {
    position: absolute; inset-block: 0; inset-inline-start: 10px; margin: auto; color: var(--soft);
  }
  chat-panel .filter input { padding-inline-start: 36px; text-overflow: ellipsis; }

  chat-panel .list-end { display: grid; justify-items: center; gap: 10px; padding: 8px 24px 16px; text-align: center; }
  chat-panel .progress { color: var(--soft); animation: delay 0.6s steps(1, end); }
  @keyframes delay { from { opacity: 0; } }
  chat-panel .empty {
    display: grid; justify-items: center; gap: 12px; margin-block: 32px; color: var(--soft); text-wrap: balance;
  }
  chat-panel .empty svg { width: 48px; height: 48px; padding: 12px; border-radius: 50%; background: var(--hover); }

  chat-panel .users { padding: 0 8px; }
  chat-panel .users li {
    --size: 32px; display: flex; align-items: center; gap: 10px; min-height: 46px; padding: 3px 8px;
  }
  chat-panel .users .who { display: grid; grid-template-columns: minmax(0, 1fr); flex: 1; line-height: 1.3; }
  chat-panel .users small { color: var(--soft); font-size: 0.85em; }
  chat-panel .users .button { flex: none; padding: 4px 10px; font-size: 0.9em; }
`;var rs=240,Mt=40,Me="\u{10FFFC}",It="\u{10FFFD}",as=/[\u{10fffc}\u{10fffd}]/gu,U=class extends w{static styles=[z,y`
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
      chat-panel .jump small .unique { font-size: inherit; }
      chat-panel .jump time { flex: none; }
      chat-panel .jump .ellipsis + time::before { content: "·" / ""; margin-inline-end: 4px; }
      chat-panel .excerpt {
        display: -webkit-box; -webkit-box-orient: vertical; -webkit-line-clamp: 4; overflow: hidden;
        justify-self: start; max-width: 100%; overflow-wrap: anywhere; text-align: start;
      }
      chat-panel .excerpt mark {
        border-radius: 3px; background: light-dark(#ffe58a, #6b5410); color: light-dark(#1d1e21, #fff);
      }
    `];pages=new F(this,e=>this.isOutdatedBy(e));#e=new Map;isOutdatedBy(e){if(e.case!=="messageChanged")return e.case==="messagesHidden"||e.case==="blocksChanged";let{roomId:t,seq:s}=e.value.message;return this.pages.items.some(({message:n})=>n.roomId===t&&n.seq===s)}renderResults(e,t){let s=({message:r,ranges:a=[]})=>{let c=is(r.createTime);return l`<li part="result">
        ${r.system?l`<span class="avatar sign">${v("bell")}</span>`:S(r.sender)}
        <button type="button" class="jump" @click=${()=>this.#t(r)}>
          <span class="by">${r.system?ct(r):E(r.sender)}</span>
          <small>
            ${r.roomId===e?g:this.#s(r.roomId)}
            <time datetime=${c.toISOString()}>${pe(c)}</time>
          </small>
          <span class="excerpt" dir="auto">${cs(r,a)}</span>
        </button>
        ${t?.(r)}
        ${r.attachments.length?l`<chat-attachments .attachments=${r.attachments}></chat-attachments>`:g}
      </li>`},n=({message:r})=>`${r.roomId} ${r.seq}`;return l`<ul class="results">${L(this.pages.items,n,s)}</ul>`}#t({roomId:e,seq:t}){let s=this.#o(e)?.threadRoot;this.navigate({key:s?ns(s):e,seq:t})}#s(e){let t=this.#o(e),s=t?.threadRoot?this.#o(t.threadRoot.roomId):t;if(!s)return g;let n=t.threadRoot?l`${v("thread")}<span class="spoken">${o("thread")}</span>`:g,r=D(s)?o("placeDirect",{name:R(P(s))}):se(s);return l`${n} <span class="ellipsis">${r}</span>`}#o(e){let t=d.mirror.get(e)?.room;if(t||this.#e.has(e))return t??this.#e.get(e);this.#e.set(e,void 0),d.client.rooms.getRoom({roomId:e}).then(s=>{this.#e.set(e,s.room),this.requestUpdate()},()=>{})}},Ie=new WeakMap;function cs(i,e){if(Ie.has(i))return Ie.get(i);let t=[...i.text.replace(as,"\uFFFD")];for(let{start:u,end:h}of e)t[u]=Me+t[u],t[h-1]+=It;let s=[...pt({...i,text:t.join("")})],n=s.indexOf(Me),r=n>2*Mt?n-Mt:0,a=r+rs,m=((r?"\u2026":"")+s.slice(r,a).join("")+(a<s.length?"\u2026":"")).split(It).map(u=>{let[h,...p]=u.split(Me);return p.length?l`${h}<mark>${p.join("")}</mark>`:h});return Ie.set(i,m),m}var X={pinned:{sign:"pin",title:"pinnedTitle",empty:"pinnedEmpty",filter:Te.PINNED},files:{sign:"file",title:"filesTitle",empty:"filesEmpty",filter:Te.FILES},mentions:{sign:"mention",title:"mentionsTitle",empty:"mentionsEmpty",filter:Te.MENTIONS},saved:{sign:"save",title:"savedTitle",empty:"savedEmpty",filter:void 0}};function Se(i,e,t,s){let n=l`<chat-collection .kind=${e} .roomId=${t}></chat-collection>`;T(i,{title:o(X[e].title),body:n,back:s,roomId:t})}var Tt=i=>Se(i,"saved",""),Ee=class extends U{static properties={kind:{},roomId:{}};firstUpdated(){let{messages:e}=d.client,{filter:t}=X[this.kind];this.pages.start(async(s,n)=>{let r=await(t?e.listMessages({target:ls(this.roomId),filter:t,pageToken:s},n):e.listSavedMessages({pageToken:s},n));return[r.messages.map(a=>({message:a})),r.nextPageToken]})}isOutdatedBy(e){if(super.isOutdatedBy(e))return!0;let t;if(e.case==="message"&&(t=e.value),e.case==="messageChanged"&&(t=e.value.message),t?.roomId!==this.roomId)return!1;let s={pinned:t.pinTime,files:t.attachments.length,mentions:t.mentions.includes(d.user)};return this.kind!=="saved"&&!!s[this.kind]}async#e({roomId:e,seq:t}){await d.client.messages.saveMessage({roomId:e,seq:t,remove:!0}).catch(s=>G(this,s)),await this.pages.refresh()}render(){let{sign:e,empty:t}=X[this.kind],s=n=>N("close",o("savedRemove"),()=>this.#e(n));return l`${this.renderResults(this.roomId,this.kind==="saved"?s:void 0)}
      ${this.pages.renderEnd(e,o(t))}`}};x("chat-collection",Ee);import{AccountKind as ds,reason as ms}from"../client.js";var ps=6e4;async function Et(i){let e=i.getRootNode(),{accounts:t}=d.client,s=d.mirror.profile(d.user)??(await t.getOwnAccount({})).account,n=(h,p,f)=>({name:h,label:o(p),hint:o(f),type:"checkbox",value:!!s.privacy?.[h]}),r={name:"displayName",label:o("profileName"),value:s.displayName,hint:s.nameIsId?"":o("profileNameHint",{name:R(`@${s.name}`)})},c=[...s.displayNameFromHost||s.nameIsId&&s.kind!==ds.GUEST?[]:[r],n("hidePresence","profilePresence","profilePresenceHint"),n("hideReadMarkers","profileMarkers","profileMarkersHint"),n("rejectNewContacts","profileContacts","profileContactsHint")],u=!s.avatarFromHost&&d.limits?.storesFiles?l`<chat-own-avatar></chat-own-avatar>`:"";b(e,{title:o("profileTitle"),text:u,fields:c,action:o("save")},h=>{let p=c.filter(({name:f,value:k})=>h[f]!==k);return t.updateAccount(Object.fromEntries(p.map(({name:f})=>[f,h[f]])))})}var Ae=class extends w{static styles=y`
    chat-own-avatar { --size: 56px; display: flex; flex-wrap: wrap; align-items: center; gap: 8px; color: var(--ink); }
    chat-own-avatar .avatar { margin-inline-end: 6px; }
    chat-own-avatar .avatar[data-presence]::after { display: none; }
    chat-own-avatar .button { padding: 5px 11px; font-size: 0.9em; }
    chat-own-avatar p { width: 100%; font-size: 0.9em; }
    chat-own-avatar p:empty { position: absolute; }
  `;#e=g;async#t(e){this.#s(e?o("profileUploading"):g);try{let{accounts:t}=d.client,s=e?(await gt(e)).uri:"";await t.updateAccount({avatarUri:s}),this.#s(g)}catch(t){this.#s(l`<span class="error">${A(t)}</span>`)}}#s(e){this.#e=e,this.requestUpdate()}#o(e){let t=e.target;t.files?.length&&this.#t(t.files[0]),t.value=""}render(){let e=()=>this.querySelector("input").click(),t=()=>{this.querySelector("button").focus(),this.#t()};return l`${S(d.user)}
      <input type="file" accept="image/*" hidden @change=${this.#o} />
      <button type="button" class="button" @click=${e}>${o("profilePicture")}</button>
      ${d.mirror.profile(d.user)?.avatarUri?l`<button type="button" class="button" @click=${t}>${o("profileNoPicture")}</button>`:g}
      <p role="status">${this.#e}</p>`}};x("chat-own-avatar",Ae);function St(i){b(i,{title:o("exportTitle"),text:o("exportText"),action:o("exportAction")},async()=>{let e=URL.createObjectURL(await d.client.exportZip());Object.assign(document.createElement("a"),{href:e,download:`chat-${K(d.user)}.zip`}).click(),setTimeout(()=>URL.revokeObjectURL(e),ps)})}function At(i,{roomId:e,seq:t,sender:s}){let n=i.getRootNode(),{accounts:r,messages:a}=d.client,c=[{name:"complaint",type:"textarea",label:o("reportReason")}];s&&!d.mirror.blocked.includes(s)&&c.push({name:"block",type:"checkbox",label:o("reportBlock",{name:q(s)})});let m={title:o("reportTitle"),text:o("reportText"),fields:c,action:o("reportAction"),danger:!0};b(n,m,async({complaint:u,block:h})=>{h&&await r.blockAccount({user:s}),await a.reportMessage({roomId:e,seq:t,reason:u}).catch(p=>{throw ms(p)==="LIMIT"?new Error(o("reportLimit")):p}),setTimeout(()=>b(n,{title:o("reportSent")}))})}function Pt(i,e){let t=i.getRootNode(),{accounts:s}=d.client;if(d.mirror.blocked.includes(e))return void s.blockAccount({user:e,remove:!0}).catch(c=>G(t,c));let n=q(e),r=o("blockText",{name:n}),a={title:o("blockTitle",{name:n}),text:r,action:o("blockAction"),danger:!0};b(t,a,()=>s.blockAccount({user:e}))}function Q(i,e){if(!e||e===d.user)return;let t=d.mirror.blocked.includes(e);return{label:o(t?"unblockItem":"blockItem",{name:q(e)}),danger:!t,run:()=>Pt(i,e)}}function Ct(i){T(i,{title:o("blockedTitle"),body:l`<chat-blocked></chat-blocked>`})}var Pe=class extends w{static styles=[z,y`chat-blocked { display: block; padding-block: 8px; }`];render(){let{blocked:e}=d.mirror,t=s=>l`<button type="button" class="button" aria-label=${o("unblockItem",{name:K(s)})}
        @click=${()=>Pt(this,s)}>${o("unblockAction")}</button>`;return l`<ul class="users">${L(e,String,s=>Y(s,"",t(s)))}</ul>
      <div class="list-end" role="status">${e.length?g:he("block",o("blockedEmpty"))}</div>`}};x("chat-blocked",Pe);import{timestampDate as us}from"../client.js";var Nt=i=>T(i,{title:o("sessions"),body:l`<chat-sessions></chat-sessions>`}),Ce=class extends w{static properties={sessions:{state:!0},error:{state:!0}};static styles=y`
    chat-sessions { display: grid; grid-template-columns: minmax(0, 1fr); gap: 10px; padding: 10px 16px; }
    chat-sessions li { display: flex; align-items: center; gap: 12px; padding: 8px 0; }
    chat-sessions li > span { display: grid; flex: 1; min-width: 0; }
    chat-sessions :is(svg, small, .note) { color: var(--soft); }
    chat-sessions :is(.button, .note) { font-size: 0.9em; }
    chat-sessions .button { justify-self: start; padding: 4px 11px; }
  `;connectedCallback(){super.connectedCallback(),this.#e()}async#e(e){try{await e;let{sessions:t}=await d.client.accounts.listSessions({});this.sessions=t.reverse().sort((s,n)=>+n.current-+s.current),this.error=void 0}catch(t){this.error=A(t)}}render(){return l`<ul>${this.sessions?.map(e=>this.#t(e))}</ul>
      ${this.error?l`<p class="error" role="alert">${this.error}</p>
            <button type="button" class="button" @click=${()=>this.#e()}>${o("retry")}</button>`:l`<p class="note">${o(this.sessions?"sessionsAbout":"loading")}</p>`}`}#t({id:e,label:t,current:s,createTime:n}){let{accounts:r}=d.client,a=t||o("unnamedSession"),c=[{name:"label",label:o("sessionName"),value:t,required:!0}],m=()=>b(this,{title:o("renameSession"),fields:c,action:o("save")},async f=>{await r.updateSession(f),await this.#e()}),u=()=>this.#e(r.logout({sessionId:e})),h=pe(us(n)),p=s?o("thisSession"):o("sessionSince",{time:h});return l`<li>
      ${v("device")}<span><bdi class="ellipsis">${a}</bdi><small>${p}</small></span>
      <button type="button" class="button" @click=${s?m:u}
        aria-label=${s?g:o("endNamedSession",{name:R(a)})}
        >${o(s?"renameSessionItem":"endSession")}</button>
    </li>`}};x("chat-sessions",Ce);var gs=3e3;function fs(i,e){let{hasOwnLogin:t}=d,s=t&&!Oe();B(i,[{label:o("menuSaved"),run:()=>Tt(i)},{label:o("menuProfile"),run:()=>Et(i)},{label:o("menuBlocked"),run:()=>Ct(i)},{label:o("menuDownload"),run:()=>St(i)},...e.menuItems?.()??[],t&&V,s&&{label:o("sessions"),run:()=>Nt(i)},s&&{label:o("changePasswordItem"),run:()=>bs(i)},t&&{label:o("deleteAccountItem"),run:()=>ys(i,e,s),danger:!0},t&&{label:o(qt()?"logOutItem":"logOut"),run:()=>xs(i,e)}])}var Ne=(i,e,t="current-password")=>({name:i,label:e,autocomplete:t,type:"password",required:!0});function bs(i){let e=[Ne("oldPassword",o("currentPassword")),{...Ne("newPassword",o("newPassword"),"new-password"),hint:o("passwordHint")}],t={title:o("changePassword"),text:o("changePasswordAbout"),fields:e,action:o("changePassword")};b(i,t,s=>d.replaceToken(()=>d.client.accounts.changePassword(s)))}function ys(i,e,t){let s=[...t?[Ne("password",o("password"))]:[],{name:"erase",type:"checkbox",label:o("eraseMessages")}],n=o("deleteAccount");b(i,{title:n,text:o("deleteAccountAbout"),fields:s,action:n,danger:!0},async r=>{await d.client.accounts.deleteAccount(r),d.logOut(),e.requestUpdate(),await e.updateComplete,b(e.renderRoot,{title:o("accountDeleted")})})}var Oe=()=>{let i=d.mirror.profile(d.user);return i?i.kind===hs.GUEST:d.user.startsWith("guest-")},vs=({mirror:i}=d)=>[...i.rooms,...i.threads].some(e=>e.outgoing.length)||i.listStranded().length>0,qt=()=>Oe()||vs();function xs(i,e){if(!qt())return Ot(e);let t=o(Oe()?"guestLogoutAbout":"unsentLogoutAbout");b(i,{title:o("logOutQuestion"),text:t,action:o("logOut"),danger:!0},()=>Ot(e))}async function Ot(i){let e=(async()=>i.beforeLogout?.())().catch(console.error);await Promise.race([e,new Promise(t=>setTimeout(t,gs))]),await d.logOut()}import{MemberRole as Ft,RoomKind as Ut}from"../client.js";import{MemberRole as ws}from"../client.js";var{UNSPECIFIED:ks,BANNED:ce,NONE:qe,INVITED:le,READER:De,MEMBER:ge,MODERATOR:ae,OWNER:Le}=ws,Lt={[ce]:"roleBanned",[le]:"roleInvited",[De]:"roleReader",[ge]:"roleMember",[ae]:"roleModerator",[Le]:"roleOwner"},$s=8,je=50,Be=[ks,le,ce];function Dt(i,e){return async(t,s)=>{let n=[];for(let r=Number(t.charAt(0));r<Be.length;r++){let a={roomId:i,role:Be[r],pattern:e,pageSize:je,pageToken:t.slice(1)},{members:c,nextPageToken:m}=await d.client.rooms.listMembers(a,s);if(n.push(...c),m)return[n,r+m];t=""}return[n,""]}}var Fe=class extends w{static properties={roomId:{},back:{attribute:!1}};static styles=[z,y`
      chat-members { display: block; border-top: 1px solid var(--line); }
      chat-members > header { display: flex; align-items: center; gap: 8px; min-height: 48px; padding: 8px 16px 2px; }
      chat-members > header h3 { flex: 1; color: var(--soft); font-size: 0.87em; font-weight: 600; }
      chat-members > header .button { padding: 4px 10px; font-size: 0.9em; }
      chat-panel chat-members .filter { margin-block-start: 4px; }
    `];#e=new F(this,e=>e.case==="memberChanged"?e.value.roomId===this.roomId:e.case==="roomChanged"&&e.value.room?.id===this.roomId);#t=!1;firstUpdated(){this.#e.start(Dt(this.roomId,""))}render(){let e=d.mirror.get(this.roomId)?.room;if(!e)return g;let{items:t,isComplete:s}=this.#e,n=s?[...t].sort((c,m)=>m.role-c.role):t;mt(n.map(c=>c.name)),this.#t||=n.length>$s;let r=C(e,"invite")&&_(),a=c=>this.#e.startAfterPause(Dt(e.id,c));return l`<header>
        <h3>${o("memberCount",{count:e.members})}</h3>
        ${r?l`<button type="button" class="button" @click=${this.#r}>${o("inviteItem")}</button>`:g}
      </header>
      ${this.#t?re(o("membersFind"),"",a):g}
      <ul class="users">${L(n,(c,m)=>c.name||m,c=>this.#s(e,c))}</ul>
      ${this.#e.renderEnd("search",o("membersEmpty"))}`}#s(e,t){let{name:s,role:n}=t,r=[n!==ge&&o(Lt[n]),s===d.user?o("membersYou"):d.mirror.blocked.includes(s)&&o("membersBlocked")],a=[this.#o(e,s),Q(this,s)].filter(p=>!!p),c=this.#i(e,t).filter(p=>!!p),m=[...c,c.length>0&&a.length>0&&V,...a],u=o("membersActions",{name:K(s)}),h=lt(s);return Y(s,r.filter(Boolean).join(" \xB7 "),l`<span class="spoken">${h&&o(h)}</span>
        ${m.some(Boolean)?N("more",u,p=>B(p,m)):g}`)}#o(e,t){if(!t||t===d.user||D(e)||d.mirror.blocked.includes(t)||!j(this)||!_())return;let s=async()=>{let n=await d.client.rooms.openDirectRoom({name:t});this.navigate({key:n.room.id})};return{label:o("membersMessage"),run:s}}#i(e,{name:t,role:s}){let n=e.role===Le,r=n||e.role===ae&&s<ae;if(!t||t===d.user||!r)return[];let a=(c,m,u=!1)=>({label:o(c),danger:u,run:()=>this.#n(t,m,s===ce)});return s===ce?[a("membersUnban",qe)]:s===le?[a("membersUninvite",qe)]:[n&&{label:o("transferItem"),run:()=>this.#a(t)},n&&s!==ae&&a("membersMakeModerator",ae),s!==ge&&a("membersMakeMember",ge),s!==De&&a("membersMakeReader",De),a("membersRemove",qe,!0),a("membersBan",ce,!0)]}async#n(e,t,s=!1){await d.client.rooms.setRole({roomId:this.roomId,user:e,role:t,endBan:s}),await this.#e.refresh()}#a(e){let s={title:o("transferTitle",{name:q(e)}),text:o("transferText"),action:o("transferAction"),danger:!0};b(this,s,()=>this.#n(e,Le))}#r(){let{roomId:e,back:t}=this,s=l`<chat-invitees .roomId=${e}></chat-invitees>`;T(this,{title:o("inviteTitle"),body:s,back:t,roomId:e})}};x("chat-members",Fe);var ze=class extends w{static properties={roomId:{}};static styles=z;#e=new F(this,e=>e.case==="memberChanged"&&e.value.roomId===this.roomId);#t=new Map;firstUpdated(){this.querySelector("input").focus({preventScroll:!0})}#s(e){let{accounts:t,rooms:s}=d.client,n=async(r,a)=>{let c=h=>s.listMembers({roomId:this.roomId,role:h,pattern:e,pageSize:je},a),[m,...u]=await Promise.all([t.listAccounts({pattern:e,pageSize:je,pageToken:r},a),...Be.map(c)]);return this.#t=new Map(u.flatMap(h=>h.members.map(p=>[p.name,p.role]))),[m.accounts.map(h=>h.name),m.nextPageToken]};this.#e.startAfterPause(e?n:void 0)}async#o(e){try{await d.client.rooms.setRole({roomId:this.roomId,user:e,role:le}),this.#t.set(e,le),this.requestUpdate(),this.querySelector("input").focus({preventScroll:!0})}catch(t){G(this,t)}}render(){let e=n=>{let r=this.#t.get(n),a=l`<button type="button" class="button" aria-label=${o("inviteUser",{name:K(n)})}
        @click=${()=>this.#o(n)}>${o("inviteAction")}</button>`;return r?Y(n,o(Lt[r]),g):Y(n,"",a)},{isComplete:t,items:s}=this.#e;return l`${re(o("inviteFind"),"",n=>this.#s(n))}
      <ul class="users" aria-live="polite">${L(s,String,e)}</ul>
      ${this.#e.renderEnd("search",o(t?"inviteEmpty":"inviteHint"))}`}};x("chat-invitees",ze);import{MemberRole as Rs,RoomKind as Ms}from"../client.js";var{READER:Is,MEMBER:Ue,MODERATOR:Ts,OWNER:Es,NOBODY:Ss}=Rs,jt=60,As=3600,He=86400;function Bt(i,e){let t=i.getRootNode(),{rooms:s}=d.client,n=Ps(e),r=async()=>(await s.getRoom({roomId:e.id})).room.rules;b(t,{title:o("rulesTitle"),fields:n,action:o("save")},async a=>{let c=n.filter(({name:f,value:k})=>a[f]!==k),m=Object.fromEntries(c.map(({name:f})=>[f,Cs(f,a[f])])),u=async()=>s.updateRoom({roomId:e.id,rules:{...await r(),...m,$typeName:void 0}});if(!("retention"in m))return u();let h=await r(),p=await Ns(h?.retention,m.retention);if(!p)return u();setTimeout(()=>b(t,{title:o("rulesLossTitle"),text:p,action:o("rulesLossAction"),danger:!0},u))})}function Ps(i){let e=i.rules??{},t=(c,m)=>[String(c),o(m)],s=[t(Is,"rulesReaders"),t(Ue,"rulesMembers"),t(Ts,"rulesModerators"),t(Es,"rulesOwner"),t(Ss,"rulesNobody")],n=[t(0,"rulesOff"),...[10,30,jt,5*jt,As].map(We)],r=[t("","rulesDefault"),t(0,"rulesForever"),...[He,7*He,30*He].map(We)],a=(c,m)=>({name:c,label:o(m),type:"checkbox",value:!!e[c]});return[de("send","rulesSend",s,e.send||Ue),de("threadReply","rulesThreadReply",[t(0,"rulesSenders"),...s],e.threadReply??0),de("invite","rulesInvite",s,e.invite||Ue),{...de("slowMode","rulesSlowMode",n,e.slowMode?.seconds??0),hint:o("rulesSlowModeHint")},{...de("retention","rulesRetention",r,e.retention?.seconds??""),hint:o("rulesRetentionHint")},a("hideHistory","rulesHideHistory"),...i.kind===Ms.PUBLIC?[a("guestsAllowed","rulesGuests")]:[]]}function de(i,e,t,s){let n=String(s);return t.some(([r])=>r===n)||(t=[...t,We(Number(n))]),{name:i,label:o(e),type:"select",options:t,value:n}}function Cs(i,e){return i==="slowMode"||i==="retention"?e===""?void 0:{seconds:BigInt(e)}:typeof e=="boolean"?e:Number(e)}async function Ns(i,e){let{settings:t}=await d.client.cluster.getSettings({}),[s,n]=[i,e].map(r=>Number((r??t?.retention)?.seconds)||1/0);return n<s?o("rulesLossText",{duration:fe(n)}):""}var We=i=>[String(i),fe(i)];var Os=100;function Ht(i,e){T(i,{title:o("detailsTitle"),body:l`<chat-details .roomId=${e}></chat-details>`,roomId:e})}var Ke=class extends w{static properties={roomId:{}};static styles=y`
    chat-details { display: block; }
    chat-details > header {
      --size: 56px; display: grid; grid-template-columns: minmax(0, 1fr); justify-items: center; gap: 2px;
      padding: 20px 20px 16px; text-align: center; overflow-wrap: anywhere;
    }
    chat-details > header > * { max-width: 100%; }
    chat-details > header .avatar { margin-block-end: 8px; }
    chat-details > header .avatar.sign { background: var(--tint); color: var(--accent); }
    chat-details > header .avatar.sign svg { width: 26px; height: 26px; }
    chat-details > header .avatar[data-presence]::after { width: 14px; height: 14px; }
    chat-details > header h3 { overflow: hidden; font-size: 1.13em; }
    chat-details > header .kind { color: var(--soft); font-size: 0.87em; }
    chat-details > header .topic { margin-block-start: 8px; overflow: hidden; white-space: pre-line; }
    chat-details > .rows { padding: 6px 8px; border-top: 1px solid var(--line); }
    chat-details > .rows button {
      display: flex; align-items: center; gap: 12px; width: 100%; padding: 8px 10px; border-radius: var(--radius);
      outline-offset: -2px; overflow-wrap: anywhere;
    }
    chat-details > .rows button:hover { background: var(--hover); }
    chat-details > .rows svg { color: var(--soft); }
    chat-details > .rows .danger, chat-details > .rows .danger svg { color: var(--bad); }
  `;render(){let e=d.mirror.get(this.roomId)?.room;if(!e)return be(this)?.close(),g;let t=this.getRootNode(),s=()=>Ht(t,e.id),n=["pinned","files","mentions"].map(r=>({icon:X[r].sign,label:o(X[r].title),run:()=>Se(t,r,e.id,s)}));return l`<header>
        ${oe(e)}
        <h3>${D(e)?E(e.peer):l`<bdi>${e.displayName||e.name}</bdi>`}</h3>
        <p class="kind">${qs(e)}</p>
        ${e.topic?l`<p class="topic" dir="auto">${e.topic}</p>`:g}
      </header>
      ${zt(n)} ${zt(this.#e(e))}
      <chat-members .roomId=${e.id} .back=${s}></chat-members>`}#e(e){let t=e.role===Ft.OWNER,s=j(this)&&e.members<=Os,n=!D(e)&&!e.key,r=Q(this,e.peer);return[C(e,"update")&&{icon:"pencil",label:o("renameItem"),run:()=>this.#t(e)},t&&{icon:"rules",label:o("rulesItem"),run:()=>Bt(this,e)},s&&{icon:"archive",label:o(e.archived?"restoreItem":"archiveItem"),run:()=>this.#s(e)},r&&{...r,icon:"block"},n&&{icon:"leave",label:o("leaveItem"),run:()=>this.#o(e),danger:!0},t&&{icon:"trash",label:o("deleteRoomItem"),run:()=>this.#i(e),danger:!0}].filter(c=>!!c)}#t(e){let t=e.displayName||e.name,s=[{name:"name",label:o("renameName"),value:t,required:!0},{name:"topic",label:o("renameTopic"),value:e.topic}];b(this,{title:o("renameTitle"),fields:s,action:o("save")},({name:n,topic:r})=>{let a=c=>d.client.rooms.updateRoom({roomId:e.id,...c,...r!==e.topic&&{topic:r}});return n===t?a({}):e.key?a({displayName:n}):ue(n,a)})}#s(e){let t=R(P(e)),s=e.archived,n=s?{title:o("restoreTitle",{name:t}),text:o("restoreText"),action:o("restoreAction")}:{title:o("archiveTitle",{name:t}),text:o("archiveText"),action:o("archiveAction")},r=()=>d.client.rooms.archiveRoom({roomId:e.id,restore:s});b(this,n,s?r:this.#n(r))}#o(e){let t=l`${e.role===Ft.OWNER?l`<p>${o("leaveAsOwner")}</p>`:g}
      <p>${o(e.kind===Ut.PRIVATE?"leavePrivate":"leavePublic")}</p>`,s=R(P(e)),n={title:o("leaveTitle",{name:s}),text:t,action:o("leaveAction"),danger:!0},r=()=>d.client.rooms.leaveRoom({roomId:e.id});b(this,n,this.#n(r))}#i(e){let t=R(P(e)),s=o("deleteRoomText"),n={title:o("deleteRoomTitle",{name:t}),text:s,action:o("deleteRoomAction"),danger:!0},r=()=>d.client.rooms.deleteRoom({roomId:e.id});b(this,n,this.#n(r))}#n(e){let t=be(this);return async()=>{await e(),t.navigate({key:""}),await t.close()}}};x("chat-details",Ke);function qs(i){return D(i)?dt(i.peer):i.kind!==Ut.PUBLIC?i.key?"":o("kindPrivate"):i.displayName?o("kindPublicNamed",{name:R(i.name)}):o("kindPublic")}function zt(i){let e=t=>l`<button type="button" class=${t.danger?"danger":""} @click=${()=>t.run()}
      >${v(t.icon)}${t.label}</button>`;return i.length?l`<div class="rows">${i.map(e)}</div>`:g}import{MemberRole as js,reason as _t,RoomKind as Kt}from"../client.js";import{toRoom as Ds}from"../client.js";var Ls=30,Wt=new WeakMap;function Ve(i,e,t=Wt.get(d.mirror)??""){let s=l`<chat-search .roomId=${e} .words=${t}></chat-search>`;T(i,{title:o("searchMessages"),body:s})}var Ze=class extends U{static properties={roomId:{},words:{}};static styles=[...U.styles,y`
      chat-search { display: block; }
      chat-search .scope { display: flex; align-items: center; gap: 8px; padding: 2px 18px; font-size: 0.9em; }
      chat-search .scope input { flex: none; width: 16px; height: 16px; margin: 4px 0; accent-color: var(--accent); }
    `];#e=!1;firstUpdated(){this.#t(this.words,!0),this.querySelector("input").focus({preventScroll:!0}),this.querySelector("input").select()}#t(e,t){Wt.set(d.mirror,e);let s=this.roomId&&(this.#e||!j(this))?Ds(this.roomId):void 0,n=async(r,a)=>{let c=await d.client.messages.searchMessages({words:e,target:s,pageSize:Ls,pageToken:r},a);return[c.messages.map((m,u)=>({message:m,ranges:c.highlights[u]?.ranges})),c.nextPageToken]};t?this.pages.start(e?n:void 0):this.pages.startAfterPause(e?n:void 0)}#s(e){this.#e=e.target.checked,this.#t(this.querySelector("input").value.trim(),!0)}render(){let e=j(this)?d.mirror.get(this.roomId)?.room:void 0,{isComplete:t,items:s}=this.pages,n=o(t?"searchEmpty":"searchHint");return l`${re(o("searchWords"),this.words,(r,a)=>this.#t(r,a))}
      ${e?l`<label class="scope"><input type="checkbox" @change=${this.#s} />
            <span class="ellipsis">${o("searchOnlyIn",{name:R(P(e))})}</span></label>`:g}
      ${this.renderResults(e&&!this.#e?"":this.roomId)}
      ${this.pages.renderEnd("search",n,o("searchCount",{count:s.length}))}`}};x("chat-search",Ze);var Bs=150,Fs=8,zs=50,_e=class extends w{static properties={text:{},listing:{},found:{state:!0},error:{state:!0}};static styles=y`
    chat-finder { display: block; }
    chat-rooms chat-finder .entry { --size: 28px; min-height: 38px; }
    chat-finder .entry > .label { flex: 1; min-width: 0; }
    chat-finder .error { padding: 8px; }
  `;#e=new AbortController;disconnectedCallback(){super.disconnectedCallback(),this.#e.abort()}openFirst(){this.querySelector(this.found?"ul button":".result")?.click()}willUpdate(e){if(!e.has("text")&&!e.has("listing"))return;this.#e.abort(),this.#e=new AbortController,this.found=void 0,this.error=void 0;let{signal:t}=this.#e;setTimeout(()=>{t.aborted||this.#t()},this.listing?0:Bs)}async#t(){let{rooms:e,accounts:t}=d.client,{signal:s}=this.#e,n=this.found,r={pattern:this.#s,pageSize:this.listing?zs:Fs},a=this.listing==="archived",c=async m=>{if(a)return e.listRooms({archived:!0,pageToken:m},{signal:s});let u=await e.searchRooms({...r,pageToken:m},{signal:s}).catch(Zt),h=r.pattern.replace(/\s+/g,"-");return!u||m||u.rooms.length||u.nextPageToken||h===r.pattern?u:e.searchRooms({pattern:h},{signal:s})};try{let[m,u]=await Promise.all([n?.nextRooms===""?void 0:c(n?.nextRooms),n?.nextAccounts===""||a?void 0:t.listAccounts({...r,pageToken:n?.nextAccounts},{signal:s}).catch(Zt)]);if(s.aborted||n!==this.found)return;this.error=void 0,this.found={rooms:[...n?.rooms??[],...m?.rooms??[]],accounts:[...n?.accounts??[],...u?.accounts??[]],nextRooms:m?.nextPageToken??"",nextAccounts:u?.nextPageToken??""},this.#o&&!m?.rooms.length&&!u?.accounts.length&&await this.#t()}catch(m){s.aborted||(this.error=A(m))}}get#s(){return this.text.replace(/^[@＠#](?=.)/,"")}get#o(){return!!(this.found?.nextRooms||this.found?.nextAccounts)}render(){let{text:e,listing:t,found:s,error:n}=this,r=t==="archived",a=r?s?.rooms.map(k=>this.#a(k))??[]:this.#n(),c=a.length?"":this.#i(),m={text:R(e)},{mirror:u}=d,h=()=>{let k=this.closest("chat-rooms"),$=Z(this.roomKey)?.id??"";this.close(),Ve(k,$,e)},p=()=>Gt(this.closest("chat-rooms"),e,this.close),f=()=>u.loadRooms().catch(k=>this.error=A(k));return l`<div class="heading" part="list-heading">
        <h2>${o(r?"archivedRooms":"findResults")}</h2>
        ${t?l`<button type="button" @click=${this.close}>${o("close")}</button>`:g}
      </div>
      <div role="status">
        ${c?l`<p class="note">${c}</p>`:g}
        ${s&&a.length?l`<span class="spoken">${o("findCount",{count:a.length})}</span>`:g}
      </div>
      ${n?l`<p class="error" role="alert">${n}</p>`:g}
      <ul>
        ${a}
        ${this.#o?me("down",o("showMoreResults"),()=>this.#t()):g}
        ${e?me("search",o("findMessages",m),h):g}
        ${n&&!s?me("down",o("retry"),()=>this.#t()):g}
        ${e&&u.hasMoreRooms?me("down",o("findOlderRooms"),f):g}
        ${e&&_()?me("plus",o("createNamedRoom",m),p):g}
      </ul>`}#i(){return this.found?this.listing==="archived"?o("noArchived"):o(xe()?"guestHint":"nothingFound"):this.error?"":o("loading")}#n(){let{mirror:e,client:t,user:s}=d,{rooms:n=[],accounts:r=[]}=this.found??{},a=Ws(this.#s),m=e.rooms.map(p=>p.room).filter(p=>p.role!==js.INVITED).filter(p=>a(Us(p))||n.some(({id:f})=>f===p.id)||r.some(({name:f})=>f===p.peer)),u=p=>()=>t.rooms.joinRoom({room:{case:"name",value:p.name}}),h=l`<span class="tag">${o("join")}</span>`;return[...m.map(p=>this.#a(p)),...n.filter(({id:p})=>!m.some(f=>f.id===p)).map(p=>this.#r(oe(p),se(p),u(p),h)),...r.filter(({name:p})=>_()&&p!==s&&!m.some(f=>f.peer===p)).map(({name:p})=>this.#r(S(p),E(p),()=>t.rooms.openDirectRoom({name:p})))]}#a(e){return this.#r(oe(e),se(e),async()=>({room:e}))}#r(e,t,s,n=g){return l`<li><button type="button" class="entry result" @click=${async()=>{let a=this.closest("chat-rooms");try{let{room:c}=await s();this.close(),ne(a,{key:c.id})}catch(c){this.error=xe()&&_t(c)==="NOT_ALLOWED"?o("guestNeedsInvitation"):A(c)}}}>
      ${e}<span class="label">${t}</span>${n}
    </button></li>`}};x("chat-finder",_e);function Zt(i){if(!["NOT_ALLOWED","PERMISSION_DENIED"].includes(_t(i)))throw i}var me=(i,e,t)=>l`<li><button type="button" class="entry" @click=${t}>
    <span class="avatar sign">${v(i)}</span><span class="ellipsis">${e}</span>
  </button></li>`,Us=i=>`${P(i)} ${i.peer?te(d.mirror.profile(i.peer)):ut(i)}`,Hs=new Intl.Collator("en",{sensitivity:"base"}),Vt=i=>i.normalize("NFKD").toLowerCase().replace(/(?![\u0900-\u0eff\u3099\u309a])[\p{Mn}\p{Default_Ignorable_Code_Point}'’\u0640]/gu,"").replace(/[ıßæœ]/g,e=>({\u0131:"i",\u00DF:"ss",\u00E6:"ae",\u0153:"oe"})[e]).normalize("NFC");function Ws(i){let e=Vt(i).split(/[\s*]+/).filter(Boolean);return t=>(t=Vt(t),e.every(s=>{for(let n=0;n+s.length<=t.length;n++)if(Hs.compare(t.slice(n,n+s.length),s)===0)return!0;return!1}))}function Gt(i,e,t){let{publicRooms:s}=d,n=[{name:"title",label:o("newRoomTitle"),value:e,required:!0},{name:"topic",label:o("newRoomTopic"),hint:o("newRoomTopicHint")},...s?[{name:"isPrivate",type:"checkbox",label:o("newRoomPrivate")}]:[]];b(i,{title:o("createRoom"),fields:n,action:o("createRoom")},async({title:r,topic:a,isPrivate:c})=>{let m=c||!s?Kt.PRIVATE:Kt.PUBLIC,{room:u}=await ue(r,h=>d.client.rooms.createRoom({...h,topic:a,kind:m}));t?.(),ne(i,{key:u.id})})}import{MemberRole as Ks,threadKey as Zs}from"../client.js";var Vs=["\u{1F44D}","\u2764\uFE0F","\u{1F602}","\u{1F389}","\u{1F440}","\u2705"],Yt=y`
  .menu > .quick { display: flex; }
  .menu > .quick:not(:last-child) { margin-bottom: 5px; padding-bottom: 5px; border-bottom: 1px solid var(--line); }
  .menu > .quick button {
    display: grid; place-items: center; flex: 1; min-width: 36px; height: 36px;
    border-radius: var(--radius); font-size: 1.25em; outline-offset: -2px;
  }
  .menu > .quick button:hover { background: var(--hover); }
  .reactors { display: grid; grid-template-columns: auto 1fr; gap: 8px 12px; margin: 0; color: var(--ink); }
  .reactors dd { margin: 0; }
`,_s=(i,e)=>B(i,[],Xt(i,e));function Gs(i,e,t){let{client:s,settings:n,user:r,mirror:a}=d,{roomId:c,seq:m}=e,u=Z(t),h=i.closest(".row"),p=e.sender===r,f=u.id!==t,$=(p||e.requester===r&&!e.system)&&!e.type&&wt(e,n?.deleteWindow)||u.role>=Ks.MODERATOR,I=(O,ee)=>({label:O,run:()=>$t(h,e,ee())}),et=()=>s.messages.pinMessage({roomId:c,seq:m,remove:!!e.pinTime}),H=O=>Object.entries(O).flatMap(([ee,tt])=>tt&&we(h,ee)?tt:[]),M=H({reply:ht(t)&&{label:o("reply"),run:()=>ke(h)?.reply(e)},thread:!f&&C(u,"threadReply")&&{label:o("replyInThread"),run:()=>ne(h,{key:Zs(e)})},edit:kt(e,t)&&{label:o("edit"),run:()=>ke(h)?.edit(e)},react:e.reactions.length>0&&{label:o("showReactions"),run:()=>Ys(h,e)},copy:e.text&&I(o("copyText"),async()=>navigator.clipboard.writeText(e.text)),"copy-id":!u.key&&I(o("copyID"),async()=>navigator.clipboard.writeText(`${c}:${m}`)),pin:!f&&C(u,"pin")&&I(o(e.pinTime?"unpin":"pin"),et),save:I(o("saveMessage"),()=>s.messages.saveMessage({roomId:c,seq:m})),hide:I(o("hideMessage"),()=>s.messages.hideMessages({roomId:c,seqs:[m]}))}),W=H({report:!p&&{label:o("reportItem"),run:()=>At(h,e),danger:!0},block:!a.blocked.includes(e.sender)&&Q(h,e.sender),delete:$&&{label:o("deleteItem"),run:()=>Xs(h,e),danger:!0}}),ts=[xt(h,e,u),M,W].filter(O=>O.length).flatMap((O,ee)=>ee?[V,...O]:O);B(i,ts,C(u,"react")&&we(h,"react")?Xt(i,e):g)}function Xt(i,e){let t=i.getRootNode();ie(t,Yt);let s=async()=>{let n=await bt(i);n&&await $e(t,e,n)};return l`<div class="quick">
    ${Vs.map(n=>l`<button type="button" role="menuitem" @click=${()=>$e(t,e,n)}>${n}</button>`)}
    <button type="button" role="menuitem" title=${o("otherReaction")} @click=${s}>${v("plus")}</button>
  </div>`}async function Ys(i,e){let t=i.getRootNode(),s=await Rt(e),n=l`<dl class="reactors">
    ${e.reactions.map(({key:r})=>l`<dt>${r}</dt><dd>${nt(s(r).map(q))}</dd>`)}
  </dl>`;ie(t,Yt),b(t,{title:o("reactions"),text:n})}function Xs(i,e){b(i,{title:o("deleteQuestion"),text:ft(e),action:o("delete"),danger:!0},async()=>{await d.client.messages.deleteMessages({roomId:e.roomId,seqs:[e.seq]}),d.mirror.refresh(e.roomId)})}import{findMentions as Qs}from"../client.js";var Js=6,eo=30,to=100,so=500,oo=80,no=y`
  chat-composer .suggestions {
    position: absolute; z-index: 5; bottom: calc(100% + 6px); inset-inline-start: var(--gutter);
    width: min(380px, 100% - 2 * var(--gutter)); padding: 4px; border: 1px solid var(--line);
    border-radius: calc(var(--radius) * 1.5); background: var(--raised); box-shadow: var(--shadow);
  }
  chat-composer .suggestions li {
    --size: 24px; display: flex; align-items: center; gap: 8px; padding: 4px 8px; border-radius: var(--radius);
    cursor: pointer;
  }
  chat-composer .suggestions li:hover { background: var(--hover); }
  chat-composer .suggestions li[aria-selected="true"] { background: var(--tint); outline: 1px solid transparent; }
  chat-composer .symbol {
    display: grid; place-items: center; flex: none; width: 24px; font-size: 1.2em; line-height: 24px;
  }
`,Ye=class{id;items=[];index=0;start=0;#e="";#t;#s;constructor(e,t){this.id=t,this.#s=()=>e.requestUpdate(),ie(e,no)}get selected(){return this.items[this.index]}get isTypedOut(){let e=this.items.filter(t=>t.text.toLowerCase()===`@${this.#e.slice(1).toLowerCase()}`);return e.length===1&&e[0]===this.selected}update(e,t,s){let n=io(t,s),r=s-n.length;if(n===this.#e&&r===this.start)return;let a=f=>Ge(f,J(n.slice(1)))<Qt,c=n&&r===this.start?this.items.filter(a):[];if(this.close(),this.#e=n,this.start=r,this.#o(c),!n)return;this.#t=new AbortController;let{signal:m}=this.#t,u=f=>{m.aborted||this.#o(f)},h=n.slice(1);(n[0]===":"?ro(h).then(u):ao(e,h,m,u)).catch(()=>{})}close(){this.#t?.abort(),this.items.length&&this.#o([])}reset(){this.close(),this.#e=""}move(e){this.index=(this.index+e+this.items.length)%this.items.length,this.#s()}#o(e){let t=a=>a?.chosen?.name??a?.text,s=this.index>0&&t(this.selected),n=J(this.#e.slice(1));this.items=e.sort((a,c)=>Ge(a,n)-Ge(c,n)).slice(0,Js);let r=this.items.findIndex(a=>t(a)===s);this.index=Math.max(0,r),this.#s()}render(e){return this.items.length?l`<ul class="suggestions" part="suggestions" id=${this.id} role="listbox" aria-label=${o("suggestions")}
      @mousedown=${t=>t.preventDefault()}>${this.items.map((t,s)=>l`
      <li id="${this.id}-${s}" role="option" aria-selected=${s===this.index}
        @click=${()=>e(t)}>${t.render()}</li>`)}</ul>`:g}};function io(i,e){let t=i.slice(Math.max(0,e-64),e),s=/[@＠][^\s@＠]*$|(?<![\w:]):[a-z\d+][\w+-]+$/iu.exec(t)?.[0]??"";if(!s)return"";let n=e-s.length,r=`${i.slice(0,n)}@everyone ${i.slice(e)}`;return Qs(r,[]).ranges.some(a=>a.start===n)?s:""}async function ro(i){return(await yt(i.toLowerCase())).map(({emoji:e,shortcode:t})=>({text:e,words:[t],render:()=>l`<span class="symbol">${e}</span><bdi dir="ltr" class="ellipsis">:${t}:</bdi>`}))}async function ao(i,e,t,s){let{client:n,mirror:r,user:a}=d,c=Z(i);if(!c)return;await new Promise($=>setTimeout($,oo));let m=[];if(C(c,"mentionEveryone")&&"everyone".startsWith(e.toLowerCase())){let $=()=>l`<span class="symbol">${v("bell")}</span><bdi>@everyone</bdi>
      <small class="ellipsis">${o("notifiesAll")}</small>`;m.push({text:"@everyone",words:["everyone"],render:$})}let u=r.get(i)?.messages.map($=>$.sender)??[],h=($,I)=>u.lastIndexOf(I)-u.lastIndexOf($),p=($,I)=>+I.startsWith(J(e))-+$.startsWith(J(e)),f=[],k="";do{let $={roomId:c.id,pattern:e,pageSize:so,pageToken:k},I=await n.rooms.listMembers($,{signal:t}),H=I.members.map(M=>M.name).filter(M=>M&&M!==a).sort((M,W)=>p(M,W)||h(M,W)).slice(0,to);if(H.length){let{accounts:M}=await n.accounts.batchGetAccounts({names:H},{signal:t});f.push(...M)}f.sort((M,W)=>h(M.name,W.name)),k=I.nextPageToken,(H.length||!k)&&s([...f.flatMap(co),...m])}while(k&&f.length<eo)}function co(i){let{name:e,nameIsId:t}=i,s=t?te(i):e;if(!s||J(s)==="everyone")return[];let n=()=>l`${S(e)}${E(e)}`,r=t?{name:e,displayName:s}:void 0;return[{text:`@${s}`,words:[s,...te(i).split(" ")],render:n,chosen:r}]}var J=i=>i.normalize("NFKD").replace(/\p{M}/gu,"").toLowerCase(),Qt=3;function Ge({words:i},e){let t=i.map(J);return t[0]===e?0:t.some(s=>s.startsWith(e))?1:t.some(s=>s.includes(e))?2:Qt}async function lo(i,e){if(!Xe()||await uo(i))return;let t=await createImageBitmap(i);try{return await Jt(t,t.width,t.height,/jpeg|hei/.test(e))}finally{t.close()}}async function mo(i,e){if(!Xe())return;let t=Object.assign(document.createElement("video"),{crossOrigin:"anonymous",muted:!0,src:i});try{return await new Promise((s,n)=>{t.onloadedmetadata=()=>t.currentTime=.1,t.onseeked=s,t.onerror=n,e?.addEventListener("abort",n),setTimeout(n,5e3)}),await Jt(t,t.videoWidth,t.videoHeight,!0)}finally{t.removeAttribute("src"),t.load()}}async function po(i){let e=await createImageBitmap(i);if(!Xe())return e.close(),i;let{width:t,height:s}=e,n=Math.min(t,s,256),r=n/Math.min(t,s),a=Qe(n,n);return a.drawImage(e,(n-r*t)/2,(n-r*s)/2,r*t,r*s),e.close(),es(a,i.type==="image/jpeg")}function Xe(){let i=[200,100,50,255],e=Object.assign(Qe(4,4),{fillStyle:`rgb(${i.slice(0,3)})`});return e.fillRect(0,0,4,4),e.getImageData(0,0,4,4).data.every((t,s)=>Math.abs(t-i[s%4])<=8)}async function uo(i){let e=new TextDecoder("latin1").decode(await i.slice(0,65536).arrayBuffer());return/^RIFF....WEBPVP8X/s.test(e)?(e.charCodeAt(20)&2)!==0:/^.PNG/s.test(e)?e.split("IDAT")[0].includes("acTL"):/^....ftyp(....){0,12}avis/s.test(e)}async function Jt(i,e,t,s){let n=Math.min(1,Math.sqrt(48e4/(e*t))),[r,a]=[Math.ceil(n*e),Math.ceil(n*t)],c=Qe(r,a);return c.drawImage(i,0,0,r,a),{image:await es(c,s),width:e,height:t}}function Qe(i,e){let t=new OffscreenCanvas(i,e).getContext("2d");return t.imageSmoothingQuality="high",t}var es=({canvas:i},e)=>i.convertToBlob({type:e?"image/jpeg":"image/webp",quality:.82});import{isStoredFile as ho}from"../client.js";var go=50;function fo(i,e,t){let s=vt(i);s.querySelector("chat-viewer")||s.append(Object.assign(document.createElement("chat-viewer"),{photos:e,index:t}))}var Je=class extends w{static properties={index:{state:!0},status:{state:!0},isZoomed:{state:!0}};static styles=y`
    chat-viewer dialog[open] {
      display: flex; flex-direction: column; width: 100%; max-width: none; height: 100%; max-height: none;
      margin: 0; padding: 0; border: 0; color-scheme: dark; background: var(--paper); color: var(--ink);
    }
    chat-viewer .bar { display: flex; align-items: center; gap: 4px; padding: 8px; padding-inline-start: 16px; }
    chat-viewer .about { display: grid; flex: 1; grid-template-columns: minmax(0, 1fr); min-width: 0; }
    chat-viewer .about small { display: flex; gap: 12px; color: var(--soft); }
    chat-viewer .icon { padding: 11px; }
    chat-viewer .icon[aria-pressed="true"] { background: var(--hover); color: var(--ink); }
    chat-viewer .stage {
      position: relative; display: flex; flex: 1; min-height: 0; overflow: auto; overscroll-behavior: contain;
      outline: none; -webkit-user-select: none; user-select: none;
    }
    chat-viewer .zoomed:focus-visible { outline: 2px solid var(--accent); outline-offset: -2px; }
    chat-viewer img {
      position: relative; flex: none; max-width: 100%; max-height: 100%; margin: auto; cursor: zoom-in;
    }
    chat-viewer .zoomed img { max-width: none; max-height: none; cursor: zoom-out; }
    chat-viewer .preview { position: absolute; width: 100%; height: 100%; object-fit: contain; }
    chat-viewer .turn > .icon {
      position: absolute; top: 50%; inset-inline-start: 12px; border: 1px solid var(--line); border-radius: 50%;
      background: var(--raised); color: var(--ink);
    }
    chat-viewer .turn > .icon + .icon { inset-inline: auto 12px; }
    chat-viewer .notice {
      position: absolute; inset: auto 12px 16px; display: flex; align-items: center; gap: 12px; width: fit-content;
      margin: auto; padding: 8px 14px; border-radius: var(--radius); background: var(--raised);
    }
    chat-viewer .notice:empty { padding: 0; }
    chat-viewer .notice .button { flex: none; }
  `;#e;constructor(){super(),this.status="loading"}get#t(){return this.querySelector("dialog")}firstUpdated(){this.#t.showModal()}render(){let e=this.photos[this.index],t=ve(e),s=this.photos.length;return l`<dialog part="viewer" aria-label=${t} @close=${()=>this.remove()} @keydown=${this.#d}>
      <div class="bar">
        <div class="about" aria-live="polite" aria-atomic="true">
          ${rt(e)}
          <small>
            ${s>1?l`<bdi>${o("photoNumber",{number:this.index+1,count:s})}</bdi>`:g}
            <bdi>${it(e.sizeBytes)}</bdi>
          </small>
        </div>
        <button type="button" class="icon" title=${o("zoomPhoto")} aria-label=${o("zoomPhoto")}
          aria-pressed=${!!this.isZoomed} @click=${()=>this.#r()}>${v("search")}</button>
        ${N("download",o("saveFile",{name:t}),()=>at(this,e))}
        ${N("close",o("close"),()=>this.#t.close())}
      </div>
      <div class="stage ${this.isZoomed?"zoomed":""}" tabindex=${this.isZoomed?0:-1} autofocus
        @click=${this.#l} @touchstart=${this.#m} @touchend=${this.#c}>
        ${st(this.index,this.#s(e))}
      </div>
      <div class="turn" ?hidden=${s<2}>
        ${N("back",o("previousPhoto"),()=>this.#n(-1))}
        ${N("forward",o("nextPhoto"),()=>this.#n(1))}
      </div>
      <div class="notice" role="status">${this.#o()}</div>
    </dialog>`}#s(e){let{index:t}=this,s=c=>()=>{t===this.index&&(this.status=c)},n=l`<img class="preview" alt="" ${ye(e.thumbnailUri)} />`,r=l`<img class="original" alt=${ve(e)} ?hidden=${this.status!=="shown"}
      @load=${s("shown")} ${ye(e.uri,s("failed"))} />`,a=this.status!=="shown"&&ho(e.thumbnailUri);return l`${a?n:g}${this.status==="failed"?g:r}`}#o(){if(this.status!=="failed")return this.status==="loading"?o("loading"):g;let e=()=>{this.status="loading",this.#i.focus()};return l`${o("viewerFailed")}<button type="button" class="button" @click=${e}>${o("retry")}</button>`}get#i(){return this.querySelector(".stage")}#n(e){this.photos.length<2||(this.status==="failed"&&this.#i.focus(),this.index=(this.index+e+this.photos.length)%this.photos.length,this.status="loading",this.isZoomed=!1)}#a(e){this.#n(this.matches(":dir(rtl)")?-e:e)}async#r(e=.5,t=.5){this.isZoomed=!this.isZoomed&&this.status==="shown",await this.updateComplete;let s=this.#i,n=(this.matches(":dir(rtl)")?e-1:e)*(s.scrollWidth-s.clientWidth);s.scrollTo(n,t*(s.scrollHeight-s.clientHeight)),this.isZoomed&&s.focus()}#l(e){let t=e.target;t===this.#i?this.#t.close():this.#r(e.offsetX/t.offsetWidth,e.offsetY/t.offsetHeight)}#d(e){if(ot(e))return;e.stopPropagation();let t={ArrowLeft:-1,ArrowRight:1}[e.key];t&&!this.isZoomed&&!e.altKey&&!e.metaKey&&this.#a(t)}#m({touches:e}){let t=e.length===1&&!this.isZoomed&&(visualViewport?.scale??1)<1.05;this.#e=t?e[0]:void 0}#c({changedTouches:[e]}){if(!this.#e)return;let[t,s]=[this.#e.clientX-e.clientX,this.#e.clientY-e.clientY];Math.abs(t)>Math.max(go,Math.abs(s))&&this.#a(Math.sign(t))}};x("chat-viewer",Je);export{Ye as Suggestions,Gt as createRoom,po as drawAvatar,mo as drawPoster,lo as drawThumbnail,fs as openAccountMenu,Gs as openMessageMenu,_s as openReactions,Ht as showDetails,Ve as showSearch,fo as showViewer};
