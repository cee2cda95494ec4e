import{A as rt,B as at,C as ve,D as te,E as $,F as K,G as ct,H as T,I as q,J as E,K as lt,L as dt,M as mt,N as pt,O as S,P as D,Q as A,R as ut,S as se,T as oe,U as Z,V as j,W as P,X as ht,Y as ue,Z as V,_ as B,aa as gt,ba as ft,c as y,d as c,e as g,ea as _,f as st,fa as bt,g as ot,ga as yt,h as v,ha as k,i as N,ia as ne,j as d,ja as xt,ka as ie,la as w,na as b,o,oa as G,pa as we,q as nt,qa as vt,ra as ke,s as pe,sa as wt,t as fe,ta as kt,u as it,ua as $t,v as be,va as $e,w as M,wa as Rt,x as L,y as ye,z as xe}from"./chunk-2C3Z3I7I.js";import{AccountKind as us}from"../client.js";import{MessageFilter as Te,toRoom as ls}from"../client.js";import{threadKey as ns,timestampDate as is}from"../client.js";var Re=20,ss=250,os=500,z=class{items=[];#e="idle";#t;#s="";#o;#i;#n;#r;#a;#l;constructor(e,t){this.#a=e,this.#l=t,e.addController(this)}hostConnected(){this.#r=d.mirror.subscribe(e=>{e&&!this.#n&&this.#l(e.kind)&&this.#d()}),this.refresh()}hostDisconnected(){this.#r?.(),this.#i?.abort(),clearTimeout(this.#n),this.#n=void 0}get isComplete(){return this.#e==="loaded"&&!this.#s}start(e){clearTimeout(this.#n),[this.#n,this.#o,this.#e,this.#s]=[void 0,e,"idle",""],e||(this.items=[]),this.#c("",Re)}startAfterPause(e){clearTimeout(this.#n),this.#n=setTimeout(()=>this.start(e),ss)}refresh(){return this.#c("",Math.max(this.items.length,Re),this.#e==="loaded")}#d(){this.#n=setTimeout(()=>{this.#n=void 0,this.#i?this.#d():this.refresh()},os)}async#m(){if(this.#e==="loading")return;let e=this.items.length;await this.#c(this.#s,Re),await this.#a.updateComplete,[...this.#a.querySelectorAll("li")].slice(e).flatMap(s=>s.querySelector("button")??[])[0]?.focus({preventScroll:!0})}async#c(e,t,s=!1){this.#i?.abort(),this.#i=void 0,this.#a.requestUpdate();let[i,r]=[this.#o,e?this.items:[]];if(!i)return;let{signal:a}=this.#i=new AbortController;s||(this.#e="loading");let l=[],m=()=>[this.items,this.#s]=[[...r,...l],e];try{do{let[p,h]=await i(e,{signal:a});a.throwIfAborted(),l.push(...p),e=h,s||m(),this.#a.requestUpdate()}while(e&&l.length<t);m(),this.#e="loaded"}catch(p){if(a.aborted)return;s||(m(),[this.#e,this.#t]=["failed",p])}this.#i=void 0,this.#a.requestUpdate()}renderEnd(e,t,s=""){let i=this.#e,r={idle:()=>he(e,t),loading:()=>c`<p class="progress">${o("loading")}</p>`,loaded:()=>this.items.length?c`<p class="spoken">${s}</p>`:he(e,t),failed:()=>c`<p class="error">${S(this.#t)}</p>`}[i](),a=i==="failed"||this.#s&&this.items.length>0;return c`<div class="list-end">
      <div role="status">${r}</div>
      ${a?c`<button type="button" class="button" @click=${()=>this.#m()}
            >${o(i==="failed"?"retry":"showMore")}</button>`:g}
    </div>`}},he=(n,e)=>c`<p class="empty">${v(n)}${e}</p>`,Y=(n,e,t)=>c`<li part="user">
    ${E(n)}
    <span class="who">${T(n)} ${e?c`<small>${e}</small>`:g}</span>
    ${t}
  </li>`;function re(n,e,t){let s=i=>{let r=i.type==="submit";r&&i.preventDefault();let a=i.currentTarget.querySelector("input");i.isComposing||t(a.value.trim(),r)};return c`<form class="filter" @submit=${s} @input=${s} @compositionend=${s}>
    ${v("search")}
    <input class="field" type="search" enterkeyhint="search" autocomplete="off" maxlength="80" aria-label=${n}
      placeholder=${n} value=${e} />
  </form>`}var F=y`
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
`;var[rs,Mt]=[240,40],[Me,It,as]=["\u{10FFFC}","\u{10FFFD}",/[\u{10fffc}\u{10fffd}]/gu],U=class extends k{static styles=[F,y`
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
    `];pages=new z(this,e=>this.isOutdatedBy(e));#e=new Map;isOutdatedBy(e){if(e.case!=="messageChanged")return e.case==="messagesHidden"||e.case==="blocksChanged";let{roomId:t,seq:s}=e.value.message;return this.pages.items.some(({message:i})=>i.roomId===t&&i.seq===s)}renderResults(e,t){let s=({message:r,ranges:a=[]})=>{let l=is(r.createTime);return c`<li part="result">
        ${r.system?c`<span class="avatar sign">${v("bell")}</span>`:E(r.sender)}
        <button type="button" class="jump" @click=${()=>this.#t(r)}>
          <span class="by">${r.system?ct(r):T(r.sender)}</span>
          <small>
            ${r.roomId===e?g:this.#s(r.roomId)}
            <time datetime=${l.toISOString()}>${pe(l)}</time>
          </small>
          <span class="excerpt" dir="auto">${cs(r,a)}</span>
        </button>
        ${t?.(r)}
        ${r.attachments.length?c`<chat-attachments .attachments=${r.attachments}></chat-attachments>`:g}
      </li>`},i=({message:r})=>`${r.roomId} ${r.seq}`;return c`<ul class="results">${L(this.pages.items,i,s)}</ul>`}#t({roomId:e,seq:t}){let s=this.#o(e)?.threadRoot;this.navigate({key:s?ns(s):e,seq:t})}#s(e){let t=this.#o(e),s=t?.threadRoot?this.#o(t.threadRoot.roomId):t;if(!s)return g;let i=t.threadRoot?c`${v("thread")}<span class="spoken">${o("thread")}</span>`:g,r=D(s)?o("placeDirect",{name:$(A(s))}):se(s);return c`${i} <span class="ellipsis">${r}</span>`}#o(e){let t=d.mirror.get(e)?.room;if(t||this.#e.has(e))return t??this.#e.get(e);this.#e.set(e,void 0),d.client.rooms.getRoom({roomId:e}).then(s=>(this.#e.set(e,s.room),this.requestUpdate()),()=>{})}},Ie=new WeakMap;function cs(n,e){if(Ie.has(n))return Ie.get(n);let t=[...n.text.replace(as,"\uFFFD")];for(let{start:p,end:h}of e)t[p]=Me+t[p],t[h-1]+=It;let s=[...pt({...n,text:t.join("")})],i=s.indexOf(Me),r=i>2*Mt?i-Mt:0,a=r+rs,m=((r?"\u2026":"")+s.slice(r,a).join("")+(a<s.length?"\u2026":"")).split(It).map(p=>{let[h,...u]=p.split(Me);return u.length?c`${h}<mark>${u.join("")}</mark>`:h});return Ie.set(n,m),m}var X={pinned:{sign:"pin",title:"pinnedTitle",empty:"pinnedEmpty",filter:Te.PINNED},files:{sign:"file",title:"filesTitle",empty:"filesEmpty",filter:Te.FILES},mentions:{sign:"mention",title:"mentionsTitle",empty:"mentionsEmpty",filter:Te.MENTIONS},saved:{sign:"save",title:"savedTitle",empty:"savedEmpty",filter:void 0}};function Se(n,e,t,s){let i=c`<chat-collection .kind=${e} .roomId=${t}></chat-collection>`;M(n,{title:o(X[e].title),body:i,back:s,roomId:t})}var Tt=n=>Se(n,"saved",""),Ee=class extends U{static properties={kind:{},roomId:{}};firstUpdated(){let{messages:e}=d.client,{filter:t}=X[this.kind];this.pages.start(async(s,i)=>{let r=await(t?e.listMessages({target:ls(this.roomId),filter:t,pageToken:s},i):e.listSavedMessages({pageToken:s},i));return[r.messages.map(a=>({message:a})),r.nextPageToken]})}isOutdatedBy(e){let t=e.case==="message"?e.value:e.case==="messageChanged"?e.value.message:void 0;if(super.isOutdatedBy(e))return!0;if(t?.roomId!==this.roomId)return!1;let s={pinned:t.pinTime,files:t.attachments.length,mentions:t.mentions.includes(d.user)};return this.kind!=="saved"&&!!s[this.kind]}async#e({roomId:e,seq:t}){await d.client.messages.saveMessage({roomId:e,seq:t,remove:!0}).catch(s=>G(this,s)),await this.pages.refresh()}render(){let{sign:e,empty:t}=X[this.kind],s=i=>N("close",o("savedRemove"),()=>this.#e(i));return c`${this.renderResults(this.roomId,this.kind==="saved"?s:void 0)}
      ${this.pages.renderEnd(e,o(t))}`}};w("chat-collection",Ee);import{reason as ds}from"../client.js";var ms=6e4;async function Et(n){let e=n.getRootNode(),{accounts:t}=d.client,s=d.mirror.profile(d.user)??(await t.getOwnAccount({})).account,i=(l,m,p)=>({name:l,label:o(m),hint:o(p),type:"checkbox",value:!!s.privacy?.[l]}),r=[{name:"displayName",label:o("profileName"),value:s.displayName,readOnly:s.displayNameFromHost,hint:s.nameIsId?"":o("profileNameHint",{name:$(`@${s.name}`)})},i("hidePresence","profilePresence","profilePresenceHint"),i("hideReadMarkers","profileMarkers","profileMarkersHint"),i("rejectNewContacts","profileContacts","profileContactsHint")],a=s.avatarFromHost||!d.limits?.storesFiles?"":c`<chat-own-avatar></chat-own-avatar>`;b(e,{title:o("profileTitle"),text:a,fields:r,action:o("save")},l=>{let m=r.filter(({name:p,value:h})=>l[p]!==h);return t.updateAccount(Object.fromEntries(m.map(({name:p})=>[p,l[p]])))})}var Ae=class extends k{static styles=y`
    chat-own-avatar { --size: 56px; display: flex; flex-wrap: wrap; align-items: center; gap: 8px; color: var(--ink); }
    chat-own-avatar .avatar { margin-inline-end: 6px; }
    chat-own-avatar .avatar[data-presence]::after { display: none; }
    chat-own-avatar .button { padding: 5px 11px; font-size: 0.9em; }
    chat-own-avatar p { width: 100%; font-size: 0.9em; }
    chat-own-avatar p:empty { position: absolute; }
  `;#e=g;async#t(e){this.#s(e?o("profileUploading"):g);try{await d.client.accounts.updateAccount({avatarUri:e?(await gt(e)).uri:""}),this.#s(g)}catch(t){this.#s(c`<span class="error">${S(t)}</span>`)}}#s(e){this.#e=e,this.requestUpdate()}#o(e){let t=e.target;t.files?.length&&this.#t(t.files[0]),t.value=""}render(){let e=()=>this.querySelector("input").click(),t=()=>(this.querySelector("button").focus(),this.#t());return c`${E(d.user)}
      <input type="file" accept="image/*" hidden @change=${this.#o} />
      <button type="button" class="button" @click=${e}>${o("profilePicture")}</button>
      ${d.mirror.profile(d.user)?.avatarUri?c`<button type="button" class="button" @click=${t}>${o("profileNoPicture")}</button>`:g}
      <p role="status">${this.#e}</p>`}};w("chat-own-avatar",Ae);function St(n){b(n,{title:o("exportTitle"),text:o("exportText"),action:o("exportAction")},async()=>{let e=URL.createObjectURL(await d.client.exportZip());Object.assign(document.createElement("a"),{href:e,download:`chat-${K(d.user)}.zip`}).click(),setTimeout(()=>URL.revokeObjectURL(e),ms)})}function At(n,{roomId:e,seq:t,sender:s}){let i=n.getRootNode(),{accounts:r,messages:a}=d.client,l=[{name:"complaint",type:"textarea",label:o("reportReason")}];s&&!d.mirror.blocked.includes(s)&&l.push({name:"block",type:"checkbox",label:o("reportBlock",{name:q(s)})});let m={title:o("reportTitle"),text:o("reportText"),fields:l,action:o("reportAction"),danger:!0};b(i,m,async({complaint:p,block:h})=>{h&&await r.blockAccount({user:s}),await a.reportMessage({roomId:e,seq:t,reason:p}).catch(u=>{throw ds(u)==="LIMIT"?new Error(o("reportLimit")):u}),setTimeout(()=>b(i,{title:o("reportSent")}))})}function Pt(n,e){let t=n.getRootNode(),{accounts:s}=d.client;if(d.mirror.blocked.includes(e))return void s.blockAccount({user:e,remove:!0}).catch(l=>G(t,l));let i=q(e),r=o("blockText",{name:i}),a={title:o("blockTitle",{name:i}),text:r,action:o("blockAction"),danger:!0};b(t,a,()=>s.blockAccount({user:e}))}function Q(n,e){if(!e||e===d.user)return;let t=d.mirror.blocked.includes(e);return{label:o(t?"unblockItem":"blockItem",{name:q(e)}),danger:!t,run:()=>Pt(n,e)}}function Ct(n){M(n,{title:o("blockedTitle"),body:c`<chat-blocked></chat-blocked>`})}var Pe=class extends k{static styles=[F,y`chat-blocked { display: block; padding-block: 8px; }`];render(){let{blocked:e}=d.mirror,t=s=>c`<button type="button" class="button" aria-label=${o("unblockItem",{name:K(s)})}
        @click=${()=>Pt(this,s)}>${o("unblockAction")}</button>`;return c`<ul class="users">${L(e,String,s=>Y(s,"",t(s)))}</ul>
      <div class="list-end" role="status">${e.length?g:he("block",o("blockedEmpty"))}</div>`}};w("chat-blocked",Pe);import{timestampDate as ps}from"../client.js";var Nt=n=>M(n,{title:o("sessions"),body:c`<chat-sessions></chat-sessions>`}),Ce=class extends k{static properties={sessions:{state:!0},error:{state:!0}};static styles=y`
    chat-sessions { display: grid; grid-template-columns: minmax(0, 1fr); gap: 10px; padding: 10px 16px; }
    chat-sessions li { display: flex; align-items: center; gap: 12px; padding: 8px 0; }
    chat-sessions li > span { display: grid; flex: 1; min-width: 0; }
    chat-sessions :is(svg, small, .note) { color: var(--soft); }
    chat-sessions :is(.button, .note) { font-size: 0.9em; }
    chat-sessions .button { justify-self: start; padding: 4px 11px; }
  `;connectedCallback(){super.connectedCallback(),this.#e()}async#e(e){try{await e;let{sessions:t}=await d.client.accounts.listSessions({});this.sessions=t.reverse().sort((s,i)=>+i.current-+s.current),this.error=void 0}catch(t){this.error=S(t)}}render(){return c`<ul>${this.sessions?.map(e=>this.#t(e))}</ul>
      ${this.error?c`<p class="error" role="alert">${this.error}</p>
            <button type="button" class="button" @click=${()=>this.#e()}>${o("retry")}</button>`:c`<p class="note">${o(this.sessions?"sessionsAbout":"loading")}</p>`}`}#t({id:e,label:t,current:s,createTime:i}){let{accounts:r}=d.client,a=t||o("unnamedSession"),l=[{name:"label",label:o("sessionName"),value:t,required:!0}],m=()=>b(this,{title:o("renameSession"),fields:l,action:o("save")},async f=>{await r.updateSession(f),await this.#e()}),p=()=>this.#e(r.logout({sessionId:e})),h=pe(ps(i)),u=s?o("thisSession"):o("sessionSince",{time:h});return c`<li>
      ${v("device")}<span><bdi class="ellipsis">${a}</bdi><small>${u}</small></span>
      <button type="button" class="button" @click=${s?m:p}
        aria-label=${s?g:o("endNamedSession",{name:$(a)})}
        >${o(s?"renameSessionItem":"endSession")}</button>
    </li>`}};w("chat-sessions",Ce);var hs=3e3;function gs(n,e){let{hasOwnLogin:t}=d,s=t&&!Oe();B(n,[{label:o("menuSaved"),run:()=>Tt(n)},{label:o("menuProfile"),run:()=>Et(n)},{label:o("menuBlocked"),run:()=>Ct(n)},{label:o("menuDownload"),run:()=>St(n)},...e.menuItems?.()??[],t&&V,s&&{label:o("sessions"),run:()=>Nt(n)},s&&{label:o("changePasswordItem"),run:()=>fs(n)},t&&{label:o("deleteAccountItem"),run:()=>bs(n,e,s),danger:!0},t&&{label:o(qt()?"logOutItem":"logOut"),run:()=>xs(n,e)}])}var Ne=(n,e,t="current-password")=>({name:n,label:e,autocomplete:t,type:"password",required:!0});function fs(n){let e=[Ne("oldPassword",o("currentPassword")),{...Ne("newPassword",o("newPassword"),"new-password"),hint:o("passwordHint")}],t={title:o("changePassword"),text:o("changePasswordAbout"),fields:e,action:o("changePassword")};b(n,t,s=>d.replaceToken(()=>d.client.accounts.changePassword(s)))}function bs(n,e,t){let s=[...t?[Ne("password",o("password"))]:[],{name:"erase",type:"checkbox",label:o("eraseMessages")}],i=o("deleteAccount");b(n,{title:i,text:o("deleteAccountAbout"),fields:s,action:i,danger:!0},async r=>{await d.client.accounts.deleteAccount(r),d.logOut(),e.requestUpdate(),await e.updateComplete,b(e.renderRoot,{title:o("accountDeleted")})})}var Oe=()=>{let n=d.mirror.profile(d.user);return n?n.kind===us.GUEST:d.user.startsWith("guest-")},ys=({mirror:n}=d)=>[...n.rooms,...n.threads].some(e=>e.outgoing.length)||n.listStranded().length>0,qt=()=>Oe()||ys();function xs(n,e){if(!qt())return Ot(e);let t=o(Oe()?"guestLogoutAbout":"unsentLogoutAbout");b(n,{title:o("logOutQuestion"),text:t,action:o("logOut"),danger:!0},()=>Ot(e))}async function Ot(n){let e=(async()=>n.beforeLogout?.())().catch(console.error);await Promise.race([e,new Promise(t=>setTimeout(t,hs))]),await d.logOut()}import{MemberRole as zt,RoomKind as Ut}from"../client.js";import{MemberRole as vs}from"../client.js";var{UNSPECIFIED:ws,BANNED:ce,NONE:qe,INVITED:le,READER:De,MEMBER:ge,MODERATOR:ae,OWNER:Le}=vs,Lt={[ce]:"roleBanned",[le]:"roleInvited",[De]:"roleReader",[ge]:"roleMember",[ae]:"roleModerator",[Le]:"roleOwner"},ks=8,je=50,Be=[ws,le,ce];function Dt(n,e){return async(t,s)=>{let i=[];for(let r=Number(t.charAt(0));r<Be.length;r++,t=""){let a={roomId:n,role:Be[r],pattern:e,pageSize:je,pageToken:t.slice(1)},{members:l,nextPageToken:m}=await d.client.rooms.listMembers(a,s);if(i.push(...l),m)return[i,r+m]}return[i,""]}}var ze=class extends k{static properties={roomId:{},back:{attribute:!1}};static styles=[F,y`
      chat-members { display: block; border-top: 1px solid var(--line); }
      chat-members > header { display: flex; align-items: center; gap: 8px; min-height: 48px; padding: 8px 16px 2px; }
      chat-members > header h3 { flex: 1; color: var(--soft); font-size: 0.87em; font-weight: 600; }
      chat-members > header .button { padding: 4px 10px; font-size: 0.9em; }
      chat-panel chat-members .filter { margin-block-start: 4px; }
    `];#e=new z(this,e=>e.case==="memberChanged"?e.value.roomId===this.roomId:e.case==="roomChanged"&&e.value.room?.id===this.roomId);#t=!1;firstUpdated(){this.#e.start(Dt(this.roomId,""))}render(){let e=d.mirror.get(this.roomId)?.room;if(!e)return g;let{items:t,isComplete:s}=this.#e,i=s?[...t].sort((l,m)=>m.role-l.role):t;mt(i.map(l=>l.name)),this.#t||=i.length>ks;let r=P(e,"invite")&&_(),a=l=>this.#e.startAfterPause(Dt(e.id,l));return c`<header>
        <h3>${o("memberCount",{count:e.members})}</h3>
        ${r?c`<button type="button" class="button" @click=${this.#a}>${o("inviteItem")}</button>`:g}
      </header>
      ${this.#t?re(o("membersFind"),"",a):g}
      <ul class="users">${L(i,(l,m)=>l.name||m,l=>this.#s(e,l))}</ul>
      ${this.#e.renderEnd("search",o("membersEmpty"))}`}#s(e,t){let{name:s,role:i}=t,r=[i!==ge&&o(Lt[i]),s===d.user?o("membersYou"):d.mirror.blocked.includes(s)&&o("membersBlocked")],a=[this.#o(e,s),Q(this,s)].filter(u=>!!u),l=this.#i(e,t).filter(u=>!!u),m=[...l,l.length>0&&a.length>0&&V,...a],p=o("membersActions",{name:K(s)}),h=lt(s);return Y(s,r.filter(Boolean).join(" \xB7 "),c`<span class="spoken">${h&&o(h)}</span>
        ${m.some(Boolean)?N("more",p,u=>B(u,m)):g}`)}#o(e,t){if(!t||t===d.user||D(e)||d.mirror.blocked.includes(t)||!j(this)||!_())return;let s=async()=>this.navigate({key:(await d.client.rooms.openDirectRoom({name:t})).room.id});return{label:o("membersMessage"),run:s}}#i(e,{name:t,role:s}){let i=e.role===Le;if(!t||t===d.user||!(i||e.role===ae&&s<ae))return[];let r=(a,l,m=!1)=>({label:o(a),danger:m,run:()=>this.#n(t,l,s===ce)});return s===ce?[r("membersUnban",qe)]:s===le?[r("membersUninvite",qe)]:[i&&{label:o("transferItem"),run:()=>this.#r(t)},i&&s!==ae&&r("membersMakeModerator",ae),s!==ge&&r("membersMakeMember",ge),s!==De&&r("membersMakeReader",De),r("membersRemove",qe,!0),r("membersBan",ce,!0)]}async#n(e,t,s=!1){await d.client.rooms.setRole({roomId:this.roomId,user:e,role:t,endBan:s}),await this.#e.refresh()}#r(e){let s={title:o("transferTitle",{name:q(e)}),text:o("transferText"),action:o("transferAction"),danger:!0};b(this,s,()=>this.#n(e,Le))}#a(){let{roomId:e,back:t}=this,s=c`<chat-invitees .roomId=${e}></chat-invitees>`;M(this,{title:o("inviteTitle"),body:s,back:t,roomId:e})}};w("chat-members",ze);var Fe=class extends k{static properties={roomId:{}};static styles=F;#e=new z(this,e=>e.case==="memberChanged"&&e.value.roomId===this.roomId);#t=new Map;firstUpdated(){this.querySelector("input").focus({preventScroll:!0})}#s(e){let{accounts:t,rooms:s}=d.client,i=async(r,a)=>{let l=h=>s.listMembers({roomId:this.roomId,role:h,pattern:e,pageSize:je},a),[m,...p]=await Promise.all([t.listAccounts({pattern:e,pageSize:je,pageToken:r},a),...Be.map(l)]);return this.#t=new Map(p.flatMap(h=>h.members.map(u=>[u.name,u.role]))),[m.accounts.map(h=>h.name),m.nextPageToken]};this.#e.startAfterPause(e?i:void 0)}async#o(e){try{await d.client.rooms.setRole({roomId:this.roomId,user:e,role:le}),this.#t.set(e,le),this.requestUpdate(),this.querySelector("input").focus({preventScroll:!0})}catch(t){G(this,t)}}render(){let e=i=>{let r=this.#t.get(i),a=c`<button type="button" class="button" aria-label=${o("inviteUser",{name:K(i)})}
        @click=${()=>this.#o(i)}>${o("inviteAction")}</button>`;return r?Y(i,o(Lt[r]),g):Y(i,"",a)},{isComplete:t,items:s}=this.#e;return c`${re(o("inviteFind"),"",i=>this.#s(i))}
      <ul class="users" aria-live="polite">${L(s,String,e)}</ul>
      ${this.#e.renderEnd("search",o(t?"inviteEmpty":"inviteHint"))}`}};w("chat-invitees",Fe);import{MemberRole as $s,RoomKind as Rs}from"../client.js";var{READER:Ms,MEMBER:Ue,MODERATOR:Is,OWNER:Ts,NOBODY:Es}=$s,[jt,Ss,He]=[60,3600,86400];function Bt(n,e){let t=n.getRootNode(),{rooms:s}=d.client,i=As(e),r=async()=>(await s.getRoom({roomId:e.id})).room.rules;b(t,{title:o("rulesTitle"),fields:i,action:o("save")},async a=>{let l=i.filter(({name:f,value:C})=>a[f]!==C),m=Object.fromEntries(l.map(({name:f})=>[f,Ps(f,a[f])])),p=async()=>s.updateRoom({roomId:e.id,rules:{...await r(),...m,$typeName:void 0}}),h=m.retention,u="retention"in m&&await Cs((await r())?.retention,h);if(!u)return p();setTimeout(()=>b(t,{title:o("rulesLossTitle"),text:u,action:o("rulesLossAction"),danger:!0},p))})}function As(n){let e=n.rules??{},t=(l,m)=>[String(l),o(m)],s=[t(Ms,"rulesReaders"),t(Ue,"rulesMembers"),t(Is,"rulesModerators"),t(Ts,"rulesOwner"),t(Es,"rulesNobody")],i=[t(0,"rulesOff"),...[10,30,jt,5*jt,Ss].map(We)],r=[t("","rulesDefault"),t(0,"rulesForever"),...[He,7*He,30*He].map(We)],a=(l,m)=>({name:l,label:o(m),type:"checkbox",value:!!e[l]});return[de("send","rulesSend",s,e.send||Ue),de("threadReply","rulesThreadReply",[t(0,"rulesSenders"),...s],e.threadReply??0),de("invite","rulesInvite",s,e.invite||Ue),{...de("slowMode","rulesSlowMode",i,e.slowMode?.seconds??0),hint:o("rulesSlowModeHint")},{...de("retention","rulesRetention",r,e.retention?.seconds??""),hint:o("rulesRetentionHint")},a("hideHistory","rulesHideHistory"),...n.kind===Rs.PUBLIC?[a("guestsAllowed","rulesGuests")]:[]]}function de(n,e,t,s){let i=String(s);return t.some(([r])=>r===i)||(t=[...t,We(Number(i))]),{name:n,label:o(e),type:"select",options:t,value:i}}function Ps(n,e){return n==="slowMode"||n==="retention"?e===""?void 0:{seconds:BigInt(e)}:typeof e=="boolean"?e:Number(e)}async function Cs(n,e){let{settings:t}=await d.client.cluster.getSettings({}),[s,i]=[n,e].map(r=>Number((r??t?.retention)?.seconds)||1/0);return i<s?o("rulesLossText",{duration:fe(i)}):""}var We=n=>[String(n),fe(n)];var Ns=100;function Ht(n,e){M(n,{title:o("detailsTitle"),body:c`<chat-details .roomId=${e}></chat-details>`,roomId:e})}var Ke=class extends k{static properties={roomId:{}};static styles=y`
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
  `;render(){let e=d.mirror.get(this.roomId)?.room;if(!e)return be(this)?.close(),g;let t=this.getRootNode(),s=()=>Ht(t,e.id),i=["pinned","files","mentions"].map(r=>({icon:X[r].sign,label:o(X[r].title),run:()=>Se(t,r,e.id,s)}));return c`<header>
        ${oe(e)}
        <h3>${D(e)?T(e.peer):c`<bdi>${e.displayName||e.name}</bdi>`}</h3>
        <p class="kind">${Os(e)}</p>
        ${e.topic?c`<p class="topic" dir="auto">${e.topic}</p>`:g}
      </header>
      ${Ft(i)} ${Ft(this.#e(e))}
      <chat-members .roomId=${e.id} .back=${s}></chat-members>`}#e(e){let t=e.role===zt.OWNER,s=Q(this,e.peer);return[P(e,"update")&&{icon:"pencil",label:o("renameItem"),run:()=>this.#t(e)},t&&{icon:"rules",label:o("rulesItem"),run:()=>Bt(this,e)},j(this)&&e.members<=Ns&&{icon:"archive",label:o(e.archived?"restoreItem":"archiveItem"),run:()=>this.#s(e)},s&&{...s,icon:"block"},!D(e)&&!e.key&&{icon:"leave",label:o("leaveItem"),run:()=>this.#o(e),danger:!0},t&&{icon:"trash",label:o("deleteRoomItem"),run:()=>this.#i(e),danger:!0}].filter(r=>!!r)}#t(e){let t=e.displayName||e.name,s=[{name:"name",label:o("renameName"),value:t,required:!0},{name:"topic",label:o("renameTopic"),value:e.topic}];b(this,{title:o("renameTitle"),fields:s,action:o("save")},({name:i,topic:r})=>{let a=l=>d.client.rooms.updateRoom({roomId:e.id,...l,...r!==e.topic&&{topic:r}});return i===t?a({}):e.key?a({displayName:i}):ue(i,a)})}#s(e){let t=$(A(e)),s=e.archived,i=s?{title:o("restoreTitle",{name:t}),text:o("restoreText"),action:o("restoreAction")}:{title:o("archiveTitle",{name:t}),text:o("archiveText"),action:o("archiveAction")},r=()=>d.client.rooms.archiveRoom({roomId:e.id,restore:s});b(this,i,s?r:this.#n(r))}#o(e){let t=c`${e.role===zt.OWNER?c`<p>${o("leaveAsOwner")}</p>`:g}
      <p>${o(e.kind===Ut.PRIVATE?"leavePrivate":"leavePublic")}</p>`,s=$(A(e)),i={title:o("leaveTitle",{name:s}),text:t,action:o("leaveAction"),danger:!0};b(this,i,this.#n(()=>d.client.rooms.leaveRoom({roomId:e.id})))}#i(e){let t=$(A(e)),s=o("deleteRoomText"),i={title:o("deleteRoomTitle",{name:t}),text:s,action:o("deleteRoomAction"),danger:!0};b(this,i,this.#n(()=>d.client.rooms.deleteRoom({roomId:e.id})))}#n(e){let t=be(this);return async()=>{await e(),t.navigate({key:""}),await t.close()}}};w("chat-details",Ke);function Os(n){return D(n)?dt(n.peer):n.kind!==Ut.PUBLIC?n.key?"":o("kindPrivate"):n.displayName?o("kindPublicNamed",{name:$(n.name)}):o("kindPublic")}function Ft(n){let e=t=>c`<button type="button" class=${t.danger?"danger":""} @click=${()=>t.run()}
      >${v(t.icon)}${t.label}</button>`;return n.length?c`<div class="rows">${n.map(e)}</div>`:g}import{MemberRole as Ls,reason as _t,RoomKind as Kt}from"../client.js";import{toRoom as qs}from"../client.js";var Ds=30,Wt=new WeakMap;function Ve(n,e,t=Wt.get(d.mirror)??""){let s=c`<chat-search .roomId=${e} .words=${t}></chat-search>`;M(n,{title:o("searchMessages"),body:s})}var Ze=class extends U{static properties={roomId:{},words:{}};static styles=[...U.styles,y`
      chat-search { display: block; }
      chat-search .scope { display: flex; align-items: center; gap: 8px; padding: 2px 18px; font-size: 0.9em; }
      chat-search .scope input { flex: none; width: 16px; height: 16px; margin: 4px 0; accent-color: var(--accent); }
    `];#e=!1;firstUpdated(){this.#t(this.words,!0),this.querySelector("input").focus({preventScroll:!0}),this.querySelector("input").select()}#t(e,t){Wt.set(d.mirror,e);let s=this.roomId&&(this.#e||!j(this))?qs(this.roomId):void 0,i=async(r,a)=>{let l=await d.client.messages.searchMessages({words:e,target:s,pageSize:Ds,pageToken:r},a);return[l.messages.map((m,p)=>({message:m,ranges:l.highlights[p]?.ranges})),l.nextPageToken]};t?this.pages.start(e?i:void 0):this.pages.startAfterPause(e?i:void 0)}#s(e){this.#e=e.target.checked,this.#t(this.querySelector("input").value.trim(),!0)}render(){let e=j(this)?d.mirror.get(this.roomId)?.room:void 0,{isComplete:t,items:s}=this.pages,i=o(t?"searchEmpty":"searchHint");return c`${re(o("searchWords"),this.words,(r,a)=>this.#t(r,a))}
      ${e?c`<label class="scope"><input type="checkbox" @change=${this.#s} />
            <span class="ellipsis">${o("searchOnlyIn",{name:$(A(e))})}</span></label>`:g}
      ${this.renderResults(e&&!this.#e?"":this.roomId)}
      ${this.pages.renderEnd("search",i,o("searchCount",{count:s.length}))}`}};w("chat-search",Ze);var js=150,Bs=8,zs=50,_e=class extends k{static properties={text:{},listing:{},found:{state:!0},error:{state:!0}};static styles=y`
    chat-finder { display: block; }
    chat-rooms chat-finder .entry { --size: 28px; min-height: 38px; }
    chat-finder .entry > .label { flex: 1; min-width: 0; }
    chat-finder .error { padding: 8px; }
  `;#e=new AbortController;disconnectedCallback(){super.disconnectedCallback(),this.#e.abort()}openFirst(){this.querySelector(this.found?"ul button":".result")?.click()}willUpdate(e){if(!e.has("text")&&!e.has("listing"))return;this.#e.abort();let{signal:t}=this.#e=new AbortController;this.found=this.error=void 0,setTimeout(()=>t.aborted||this.#t(),this.listing?0:js)}async#t(){let{rooms:e,accounts:t}=d.client,{signal:s}=this.#e,i=this.found,r={pattern:this.#s,pageSize:this.listing?zs:Bs},a=this.listing==="archived",l=async m=>{if(a)return e.listRooms({archived:!0,pageToken:m},{signal:s});let p=await e.searchRooms({...r,pageToken:m},{signal:s}).catch(Zt),h=r.pattern.replace(/\s+/g,"-");return!p||m||p.rooms.length||p.nextPageToken||h===r.pattern?p:e.searchRooms({pattern:h},{signal:s})};try{let[m,p]=await Promise.all([i?.nextRooms===""?void 0:l(i?.nextRooms),i?.nextAccounts===""||a?void 0:t.listAccounts({...r,pageToken:i?.nextAccounts},{signal:s}).catch(Zt)]);if(s.aborted||i!==this.found)return;this.error=void 0,this.found={rooms:[...i?.rooms??[],...m?.rooms??[]],accounts:[...i?.accounts??[],...p?.accounts??[]],nextRooms:m?.nextPageToken??"",nextAccounts:p?.nextPageToken??""},this.#o&&!m?.rooms.length&&!p?.accounts.length&&await this.#t()}catch(m){s.aborted||(this.error=S(m))}}get#s(){return this.text.replace(/^[@＠#](?=.)/,"")}get#o(){return!!(this.found?.nextRooms||this.found?.nextAccounts)}render(){let{text:e,listing:t,found:s,error:i}=this,r=t==="archived",a=r?s?.rooms.map(x=>this.#n(x))??[]:this.#i(),l=r?"noArchived":ve()?"guestHint":"nothingFound",m=s?a.length?"":o(l):i||a.length?"":o("loading"),p={text:$(e)},{mirror:h}=d,u=()=>{let[x,R]=[this.closest("chat-rooms"),Z(this.roomKey)?.id??""];this.close(),Ve(x,R,e)},f=()=>Gt(this.closest("chat-rooms"),e,this.close),C=()=>h.loadRooms().catch(x=>this.error=S(x));return c`<div class="heading" part="list-heading">
        <h2>${o(r?"archivedRooms":"findResults")}</h2>
        ${t?c`<button type="button" @click=${this.close}>${o("close")}</button>`:g}
      </div>
      <div role="status">
        ${m?c`<p class="note">${m}</p>`:g}
        ${s&&a.length?c`<span class="spoken">${o("findCount",{count:a.length})}</span>`:g}
      </div>
      ${i?c`<p class="error" role="alert">${i}</p>`:g}
      <ul>
        ${a}
        ${this.#o?me("down",o("showMoreResults"),()=>this.#t()):g}
        ${e?me("search",o("findMessages",p),u):g}
        ${i&&!s?me("down",o("retry"),()=>this.#t()):g}
        ${e&&h.hasMoreRooms?me("down",o("findOlderRooms"),C):g}
        ${e&&_()?me("plus",o("createNamedRoom",p),f):g}
      </ul>`}#i(){let{mirror:e,client:t,user:s}=d,{rooms:i=[],accounts:r=[]}=this.found??{},a=Hs(this.#s),m=e.rooms.map(u=>u.room).filter(u=>u.role!==Ls.INVITED).filter(u=>a(Fs(u))||i.some(({id:f})=>f===u.id)||r.some(({name:f})=>f===u.peer)),p=u=>()=>t.rooms.joinRoom({room:{case:"name",value:u.name}}),h=c`<span class="tag">${o("join")}</span>`;return[...m.map(u=>this.#n(u)),...i.filter(({id:u})=>!m.some(f=>f.id===u)).map(u=>this.#r(oe(u),se(u),p(u),h)),...r.filter(({name:u})=>_()&&u!==s&&!m.some(f=>f.peer===u)).map(({name:u})=>this.#r(E(u),T(u),()=>t.rooms.openDirectRoom({name:u})))]}#n(e){return this.#r(oe(e),se(e),async()=>({room:e}))}#r(e,t,s,i=g){return c`<li><button type="button" class="entry result" @click=${async()=>{let a=this.closest("chat-rooms");try{let{room:l}=await s();this.close(),ne(a,{key:l.id})}catch(l){this.error=ve()&&_t(l)==="NOT_ALLOWED"?o("guestNeedsInvitation"):S(l)}}}>
      ${e}<span class="label">${t}</span>${i}
    </button></li>`}};w("chat-finder",_e);function Zt(n){if(!["NOT_ALLOWED","PERMISSION_DENIED"].includes(_t(n)))throw n}var me=(n,e,t)=>c`<li><button type="button" class="entry" @click=${t}>
    <span class="avatar sign">${v(n)}</span><span class="ellipsis">${e}</span>
  </button></li>`,Fs=n=>`${A(n)} ${n.peer?te(d.mirror.profile(n.peer)):ut(n)}`,Us=new Intl.Collator("en",{sensitivity:"base"}),Vt=n=>n.normalize("NFKD").toLowerCase().replace(/(?![\u0900-\u0eff\u3099\u309a])[\p{Mn}\p{Default_Ignorable_Code_Point}'’\u0640]/gu,"").replace(/[ıßæœ]/g,e=>({\u0131:"i",\u00DF:"ss",\u00E6:"ae",\u0153:"oe"})[e]).normalize("NFC");function Hs(n){let e=Vt(n).split(/[\s*]+/).filter(Boolean);return t=>(t=Vt(t),e.every(s=>{for(let i=0;i+s.length<=t.length;i++)if(Us.compare(t.slice(i,i+s.length),s)===0)return!0;return!1}))}function Gt(n,e,t){let s=[{name:"title",label:o("newRoomTitle"),value:e,required:!0},{name:"topic",label:o("newRoomTopic"),hint:o("newRoomTopicHint")},{name:"isPrivate",type:"checkbox",label:o("newRoomPrivate")}];b(n,{title:o("createRoom"),fields:s,action:o("createRoom")},async({title:i,topic:r,isPrivate:a})=>{let l=a?Kt.PRIVATE:Kt.PUBLIC,{room:m}=await ue(i,p=>d.client.rooms.createRoom({...p,topic:r,kind:l}));t?.(),ne(n,{key:m.id})})}import{MemberRole as Ws,threadKey as Ks}from"../client.js";var Zs=["\u{1F44D}","\u2764\uFE0F","\u{1F602}","\u{1F389}","\u{1F440}","\u2705"],Yt=y`
  .menu > .quick { display: flex; }
  .menu > .quick:not(:last-child) { margin-bottom: 5px; padding-bottom: 5px; border-bottom: 1px solid var(--line); }
  .menu > .quick button {
    display: grid; place-items: center; flex: 1; min-width: 36px; height: 36px;
    border-radius: var(--radius); font-size: 1.25em; outline-offset: -2px;
  }
  .menu > .quick button:hover { background: var(--hover); }
  .reactors { display: grid; grid-template-columns: auto 1fr; gap: 8px 12px; margin: 0; color: var(--ink); }
  .reactors dd { margin: 0; }
`,Vs=(n,e)=>B(n,[],Xt(n,e));function _s(n,e,t){let{client:s,settings:i,user:r,mirror:a}=d,{roomId:l,seq:m}=e,p=Z(t),h=n.closest(".row"),u=e.sender===r,f=p.id!==t,x=(u||e.requester===r&&!e.type&&!e.system)&&wt(e,i?.deleteWindow)||p.role>=Ws.MODERATOR,R=(O,ee)=>({label:O,run:()=>$t(h,e,ee())}),et=()=>s.messages.pinMessage({roomId:l,seq:m,remove:!!e.pinTime}),H=O=>Object.entries(O).flatMap(([ee,tt])=>tt&&we(h,ee)?tt:[]),I=H({reply:ht(t)&&{label:o("reply"),run:()=>ke(h)?.reply(e)},thread:!f&&P(p,"threadReply")&&{label:o("replyInThread"),run:()=>ne(h,{key:Ks(e)})},edit:kt(e,t)&&{label:o("edit"),run:()=>ke(h)?.edit(e)},react:e.reactions.length>0&&{label:o("showReactions"),run:()=>Gs(h,e)},copy:e.text&&R(o("copyText"),async()=>navigator.clipboard.writeText(e.text)),"copy-id":!p.key&&R(o("copyID"),async()=>navigator.clipboard.writeText(`${l}:${m}`)),pin:!f&&P(p,"pin")&&R(o(e.pinTime?"unpin":"pin"),et),save:R(o("saveMessage"),()=>s.messages.saveMessage({roomId:l,seq:m})),hide:R(o("hideMessage"),()=>s.messages.hideMessages({roomId:l,seqs:[m]}))}),W=H({report:!u&&{label:o("reportItem"),run:()=>At(h,e),danger:!0},block:!a.blocked.includes(e.sender)&&Q(h,e.sender),delete:x&&{label:o("deleteItem"),run:()=>Ys(h,e),danger:!0}}),ts=[vt(h,e,p),I,W].filter(O=>O.length).flatMap((O,ee)=>ee?[V,...O]:O);B(n,ts,P(p,"react")&&we(h,"react")?Xt(n,e):g)}function Xt(n,e){let t=n.getRootNode();ie(t,Yt);let s=async()=>{let i=await bt(n);i&&await $e(t,e,i)};return c`<div class="quick">
    ${Zs.map(i=>c`<button type="button" role="menuitem" @click=${()=>$e(t,e,i)}>${i}</button>`)}
    <button type="button" role="menuitem" title=${o("otherReaction")} @click=${s}>${v("plus")}</button>
  </div>`}async function Gs(n,e){let t=n.getRootNode(),s=await Rt(e),i=c`<dl class="reactors">
    ${e.reactions.map(({key:r})=>c`<dt>${r}</dt><dd>${nt(s(r).map(q))}</dd>`)}
  </dl>`;ie(t,Yt),b(t,{title:o("reactions"),text:i})}function Ys(n,e){b(n,{title:o("deleteQuestion"),text:ft(e),action:o("delete"),danger:!0},async()=>{await d.client.messages.deleteMessages({roomId:e.roomId,seqs:[e.seq]}),d.mirror.refresh(e.roomId)})}import{findMentions as Xs}from"../client.js";var Qs=6,Js=30,eo=100,to=500,so=80,oo=y`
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
`,Ye=class{id;items=[];index=0;start=0;#e="";#t;#s;constructor(e,t){this.id=t,this.#s=()=>e.requestUpdate(),ie(e,oo)}get selected(){return this.items[this.index]}get isTypedOut(){let e=this.items.filter(t=>t.text.toLowerCase()===`@${this.#e.slice(1).toLowerCase()}`);return e.length===1&&e[0]===this.selected}update(e,t,s){let i=no(t,s),r=s-i.length;if(i===this.#e&&r===this.start)return;let a=f=>Ge(f,J(i.slice(1)))<Qt,l=i&&r===this.start?this.items.filter(a):[];if(this.close(),[this.#e,this.start]=[i,r],this.#o(l),!i)return;let{signal:m}=this.#t=new AbortController,p=f=>m.aborted||this.#o(f),h=i.slice(1);(i[0]===":"?io(h).then(p):ro(e,h,m,p)).catch(()=>{})}close(){this.#t?.abort(),this.items.length&&this.#o([])}reset(){this.close(),this.#e=""}move(e){this.index=(this.index+e+this.items.length)%this.items.length,this.#s()}#o(e){let t=r=>r?.chosen?.name??r?.text,s=this.index>0&&t(this.selected),i=J(this.#e.slice(1));this.items=e.sort((r,a)=>Ge(r,i)-Ge(a,i)).slice(0,Qs),this.index=Math.max(0,this.items.findIndex(r=>t(r)===s)),this.#s()}render(e){return this.items.length?c`<ul class="suggestions" part="suggestions" id=${this.id} role="listbox" aria-label=${o("suggestions")}
      @mousedown=${t=>t.preventDefault()}>${this.items.map((t,s)=>c`
      <li id="${this.id}-${s}" role="option" aria-selected=${s===this.index}
        @click=${()=>e(t)}>${t.render()}</li>`)}</ul>`:g}};function no(n,e){let t=n.slice(Math.max(0,e-64),e),s=/[@＠][^\s@＠]*$|(?<![\w:]):[a-z\d+][\w+-]+$/iu.exec(t)?.[0]??"";if(!s)return"";let i=e-s.length,r=`${n.slice(0,i)}@everyone ${n.slice(e)}`;return Xs(r,[]).ranges.some(a=>a.start===i)?s:""}async function io(n){return(await yt(n.toLowerCase())).map(({emoji:e,shortcode:t})=>({text:e,words:[t],render:()=>c`<span class="symbol">${e}</span><bdi dir="ltr" class="ellipsis">:${t}:</bdi>`}))}async function ro(n,e,t,s){let{client:i,mirror:r,user:a}=d,l=Z(n);if(!l)return;await new Promise(x=>setTimeout(x,so));let m=[];if(P(l,"mentionEveryone")&&"everyone".startsWith(e.toLowerCase())){let x=()=>c`<span class="symbol">${v("bell")}</span><bdi>@everyone</bdi>
      <small class="ellipsis">${o("notifiesAll")}</small>`;m.push({text:"@everyone",words:["everyone"],render:x})}let p=r.get(n)?.messages.map(x=>x.sender)??[],h=(x,R)=>p.lastIndexOf(R)-p.lastIndexOf(x),u=(x,R)=>+R.startsWith(J(e))-+x.startsWith(J(e)),f=[],C="";do{let x={roomId:l.id,pattern:e,pageSize:to,pageToken:C},R=await i.rooms.listMembers(x,{signal:t}),H=R.members.map(I=>I.name).filter(I=>I&&I!==a).sort((I,W)=>u(I,W)||h(I,W)).slice(0,eo);H.length&&f.push(...(await i.accounts.batchGetAccounts({names:H},{signal:t})).accounts),f.sort((I,W)=>h(I.name,W.name)),C=R.nextPageToken,(H.length||!C)&&s([...f.flatMap(ao),...m])}while(C&&f.length<Js)}function ao(n){let{name:e,nameIsId:t}=n,s=t?te(n):e;if(!s||J(s)==="everyone")return[];let i=()=>c`${E(e)}${T(e)}`,r=t?{name:e,displayName:s}:void 0;return[{text:`@${s}`,words:[s,...te(n).split(" ")],render:i,chosen:r}]}var J=n=>n.normalize("NFKD").replace(/\p{M}/gu,"").toLowerCase(),Qt=3;function Ge({words:n},e){let t=n.map(J);return t[0]===e?0:t.some(s=>s.startsWith(e))?1:t.some(s=>s.includes(e))?2:Qt}async function co(n,e){if(!Xe()||await po(n))return;let t=await createImageBitmap(n);try{return await Jt(t,t.width,t.height,/jpeg|hei/.test(e))}finally{t.close()}}async function lo(n,e){if(!Xe())return;let t=Object.assign(document.createElement("video"),{crossOrigin:"anonymous",muted:!0,src:n});try{return await new Promise((s,i)=>{t.onloadedmetadata=()=>t.currentTime=.1,t.onseeked=s,t.onerror=i,e?.addEventListener("abort",i),setTimeout(i,5e3)}),await Jt(t,t.videoWidth,t.videoHeight,!0)}finally{t.removeAttribute("src"),t.load()}}async function mo(n){let e=await createImageBitmap(n);if(!Xe())return e.close(),n;let{width:t,height:s}=e,i=Math.min(t,s,256),r=i/Math.min(t,s),a=Qe(i,i);return a.drawImage(e,(i-r*t)/2,(i-r*s)/2,r*t,r*s),e.close(),es(a,n.type==="image/jpeg")}function Xe(){let n=[200,100,50,255],e=Object.assign(Qe(4,4),{fillStyle:`rgb(${n.slice(0,3)})`});return e.fillRect(0,0,4,4),e.getImageData(0,0,4,4).data.every((t,s)=>Math.abs(t-n[s%4])<=8)}async function po(n){let e=new TextDecoder("latin1").decode(await n.slice(0,65536).arrayBuffer());return/^RIFF....WEBPVP8X/s.test(e)?(e.charCodeAt(20)&2)!==0:/^.PNG/s.test(e)?e.split("IDAT")[0].includes("acTL"):/^....ftyp(....){0,12}avis/s.test(e)}async function Jt(n,e,t,s){let i=Math.min(1,Math.sqrt(48e4/(e*t))),[r,a]=[Math.ceil(i*e),Math.ceil(i*t)],l=Qe(r,a);return l.drawImage(n,0,0,r,a),{image:await es(l,s),width:e,height:t}}function Qe(n,e){let t=new OffscreenCanvas(n,e).getContext("2d");return t.imageSmoothingQuality="high",t}var es=({canvas:n},e)=>n.convertToBlob({type:e?"image/jpeg":"image/webp",quality:.82});import{isStoredFile as uo}from"../client.js";var ho=50;function go(n,e,t){let s=xt(n);s.querySelector("chat-viewer")||s.append(Object.assign(document.createElement("chat-viewer"),{photos:e,index:t}))}var Je=class extends k{static properties={index:{state:!0},status:{state:!0},isZoomed:{state:!0}};static styles=y`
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
  `;#e;constructor(){super(),this.status="loading"}get#t(){return this.querySelector("dialog")}firstUpdated(){this.#t.showModal()}render(){let e=this.photos[this.index],t=xe(e),s=this.photos.length;return c`<dialog part="viewer" aria-label=${t} @close=${()=>this.remove()} @keydown=${this.#d}>
      <div class="bar">
        <div class="about" aria-live="polite" aria-atomic="true">
          ${rt(e)}
          <small>
            ${s>1?c`<bdi>${o("photoNumber",{number:this.index+1,count:s})}</bdi>`:g}
            <bdi>${it(e.sizeBytes)}</bdi>
          </small>
        </div>
        <button type="button" class="icon" title=${o("zoomPhoto")} aria-label=${o("zoomPhoto")}
          aria-pressed=${!!this.isZoomed} @click=${()=>this.#a()}>${v("search")}</button>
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
    </dialog>`}#s(e){let{index:t}=this,s=l=>()=>t===this.index&&(this.status=l),i=c`<img class="preview" alt="" ${ye(e.thumbnailUri)} />`,r=c`<img class="original" alt=${xe(e)} ?hidden=${this.status!=="shown"}
      @load=${s("shown")} ${ye(e.uri,s("failed"))} />`,a=this.status!=="shown"&&uo(e.thumbnailUri);return c`${a?i:g}${this.status==="failed"?g:r}`}#o(){if(this.status!=="failed")return this.status==="loading"?o("loading"):g;let e=()=>{this.status="loading",this.#i.focus()};return c`${o("viewerFailed")}<button type="button" class="button" @click=${e}>${o("retry")}</button>`}get#i(){return this.querySelector(".stage")}#n(e){this.photos.length<2||(this.status==="failed"&&this.#i.focus(),this.index=(this.index+e+this.photos.length)%this.photos.length,this.status="loading",this.isZoomed=!1)}#r(e){this.#n(this.matches(":dir(rtl)")?-e:e)}async#a(e=.5,t=.5){this.isZoomed=!this.isZoomed&&this.status==="shown",await this.updateComplete;let s=this.#i,i=(this.matches(":dir(rtl)")?e-1:e)*(s.scrollWidth-s.clientWidth);s.scrollTo(i,t*(s.scrollHeight-s.clientHeight)),this.isZoomed&&s.focus()}#l(e){let t=e.target;t===this.#i?this.#t.close():this.#a(e.offsetX/t.offsetWidth,e.offsetY/t.offsetHeight)}#d(e){if(ot(e))return;e.stopPropagation();let t={ArrowLeft:-1,ArrowRight:1}[e.key];t&&!this.isZoomed&&!e.altKey&&!e.metaKey&&this.#r(t)}#m({touches:e}){let t=e.length===1&&!this.isZoomed&&(visualViewport?.scale??1)<1.05;this.#e=t?e[0]:void 0}#c({changedTouches:[e]}){if(!this.#e)return;let[t,s]=[this.#e.clientX-e.clientX,this.#e.clientY-e.clientY];Math.abs(t)>Math.max(ho,Math.abs(s))&&this.#r(Math.sign(t))}};w("chat-viewer",Je);export{Ye as Suggestions,Gt as createRoom,mo as drawAvatar,lo as drawPoster,co as drawThumbnail,gs as openAccountMenu,_s as openMessageMenu,Vs as openReactions,Ht as showDetails,Ve as showSearch,go as showViewer};
