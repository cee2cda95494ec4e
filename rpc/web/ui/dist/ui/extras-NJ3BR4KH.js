import{$ as ct,A as et,B as ye,C as Q,D as $,E as U,F as tt,G as T,H as O,I as E,J as st,K as ot,L as nt,M as it,N as S,O as q,P,Q as rt,R as J,S as ee,T as H,U as L,V as A,W as at,X as me,Y as W,Z as j,aa as lt,c as y,d as c,da as K,e as u,ea as dt,f as Ye,fa as mt,g as v,ga as k,h as N,ha as te,i as d,ia as pt,ja as se,ka as w,la as ht,n as o,na as b,oa as Z,p as Xe,pa as xe,qa as ut,r as de,ra as gt,s as ue,sa as ft,t as Qe,ta as ve,u as ge,ua as bt,v as M,w as D,x as fe,y as be,z as Je}from"./chunk-UINGCB5A.js";import{AccountKind as rs}from"../client.js";import{MessageFilter as Re,toRoom as ss}from"../client.js";import{threadKey as Xt,timestampDate as Qt}from"../client.js";var we=20,Gt=250,Yt=500,z=class{items=[];#e="idle";#t;#s="";#o;#i;#n;#r;#a;#l;constructor(e,t){this.#a=e,this.#l=t,e.addController(this)}hostConnected(){this.#r=d.mirror.subscribe(e=>{e&&!this.#n&&this.#l(e.kind)&&this.#d()}),this.refresh()}hostDisconnected(){this.#r?.(),this.#i?.abort(),clearTimeout(this.#n),this.#n=void 0}get isComplete(){return this.#e==="loaded"&&!this.#s}start(e){clearTimeout(this.#n),[this.#n,this.#o,this.#e,this.#s]=[void 0,e,"idle",""],e||(this.items=[]),this.#c("",we)}startAfterPause(e){clearTimeout(this.#n),this.#n=setTimeout(()=>this.start(e),Gt)}refresh(){return this.#c("",Math.max(this.items.length,we),this.#e==="loaded")}#d(){this.#n=setTimeout(()=>{this.#n=void 0,this.#i?this.#d():this.refresh()},Yt)}async#m(){if(this.#e==="loading")return;let e=this.items.length;await this.#c(this.#s,we),await this.#a.updateComplete,[...this.#a.querySelectorAll("li")].slice(e).flatMap(s=>s.querySelector("button")??[])[0]?.focus({preventScroll:!0})}async#c(e,t,s=!1){this.#i?.abort(),this.#i=void 0,this.#a.requestUpdate();let[n,r]=[this.#o,e?this.items:[]];if(!n)return;let{signal:a}=this.#i=new AbortController;s||(this.#e="loading");let l=[],m=()=>[this.items,this.#s]=[[...r,...l],e];try{do{let[p,g]=await n(e,{signal:a});a.throwIfAborted(),l.push(...p),e=g,s||m(),this.#a.requestUpdate()}while(e&&l.length<t);m(),this.#e="loaded"}catch(p){if(a.aborted)return;s||(m(),[this.#e,this.#t]=["failed",p])}this.#i=void 0,this.#a.requestUpdate()}renderEnd(e,t,s=""){let n=this.#e,r={idle:()=>pe(e,t),loading:()=>c`<p class="progress">${o("loading")}</p>`,loaded:()=>this.items.length?c`<p class="spoken">${s}</p>`:pe(e,t),failed:()=>c`<p class="error">${S(this.#t)}</p>`}[n](),a=n==="failed"||this.#s&&this.items.length>0;return c`<div class="list-end">
      <div role="status">${r}</div>
      ${a?c`<button type="button" class="button" @click=${()=>this.#m()}
            >${o(n==="failed"?"retry":"showMore")}</button>`:u}
    </div>`}},pe=(i,e)=>c`<p class="empty">${v(i)}${e}</p>`,V=(i,e,t)=>c`<li part="user">
    ${E(i)}
    <span class="who">${T(i)} ${e?c`<small>${e}</small>`:u}</span>
    ${t}
  </li>`;function oe(i,e,t){let s=n=>{let r=n.type==="submit";r&&n.preventDefault();let a=n.currentTarget.querySelector("input");n.isComposing||t(a.value.trim(),r)};return c`<form class="filter" @submit=${s} @input=${s} @compositionend=${s}>
    ${v("search")}
    <input class="field" type="search" enterkeyhint="search" autocomplete="off" maxlength="80" aria-label=${i}
      placeholder=${i} value=${e} />
  </form>`}var B=y`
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
`;var[Jt,yt]=[240,40],[ke,xt,es]=["\u{10FFFC}","\u{10FFFD}",/[\u{10fffc}\u{10fffd}]/gu],F=class extends k{static styles=[B,y`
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
    `];pages=new z(this,e=>this.isOutdatedBy(e));#e=new Map;isOutdatedBy(e){if(e.case!=="messageChanged")return e.case==="messagesHidden"||e.case==="blocksChanged";let{roomId:t,seq:s}=e.value.message;return this.pages.items.some(({message:n})=>n.roomId===t&&n.seq===s)}renderResults(e,t){let s=({message:r,ranges:a=[]})=>{let l=Qt(r.createTime);return c`<li part="result">
        ${r.system?c`<span class="avatar sign">${v("bell")}</span>`:E(r.sender)}
        <button type="button" class="jump" @click=${()=>this.#t(r)}>
          <span class="by">${r.system?tt(r):T(r.sender)}</span>
          <small>
            ${r.roomId===e?u:this.#s(r.roomId)}
            <time datetime=${l.toISOString()}>${de(l)}</time>
          </small>
          <span class="excerpt" dir="auto">${ts(r,a)}</span>
        </button>
        ${t?.(r)}
        ${r.attachments.length?c`<chat-attachments .attachments=${r.attachments}></chat-attachments>`:u}
      </li>`},n=({message:r})=>`${r.roomId} ${r.seq}`;return c`<ul class="results">${D(this.pages.items,n,s)}</ul>`}#t({roomId:e,seq:t}){let s=this.#o(e)?.threadRoot;this.navigate({key:s?Xt(s):e,seq:t})}#s(e){let t=this.#o(e),s=t?.threadRoot?this.#o(t.threadRoot.roomId):t;if(!s)return u;let n=t.threadRoot?c`${v("thread")}<span class="spoken">${o("thread")}</span>`:u,r=q(s)?o("placeDirect",{name:$(P(s))}):J(s);return c`${n} <span class="ellipsis">${r}</span>`}#o(e){let t=d.mirror.get(e)?.room;if(t||this.#e.has(e))return t??this.#e.get(e);this.#e.set(e,void 0),d.client.rooms.getRoom({roomId:e}).then(s=>(this.#e.set(e,s.room),this.requestUpdate()),()=>{})}},$e=new WeakMap;function ts(i,e){if($e.has(i))return $e.get(i);let t=[...i.text.replace(es,"\uFFFD")];for(let{start:p,end:g}of e)t[p]=ke+t[p],t[g-1]+=xt;let s=[...it({...i,text:t.join("")})],n=s.indexOf(ke),r=n>2*yt?n-yt:0,a=r+Jt,m=((r?"\u2026":"")+s.slice(r,a).join("")+(a<s.length?"\u2026":"")).split(xt).map(p=>{let[g,...h]=p.split(ke);return h.length?c`${g}<mark>${h.join("")}</mark>`:g});return $e.set(i,m),m}var _={pinned:{sign:"pin",title:"pinnedTitle",empty:"pinnedEmpty",filter:Re.PINNED},files:{sign:"file",title:"filesTitle",empty:"filesEmpty",filter:Re.FILES},mentions:{sign:"mention",title:"mentionsTitle",empty:"mentionsEmpty",filter:Re.MENTIONS},saved:{sign:"save",title:"savedTitle",empty:"savedEmpty",filter:void 0}};function Ie(i,e,t,s){let n=c`<chat-collection .kind=${e} .roomId=${t}></chat-collection>`;M(i,{title:o(_[e].title),body:n,back:s,roomId:t})}var vt=i=>Ie(i,"saved",""),Me=class extends F{static properties={kind:{},roomId:{}};firstUpdated(){let{messages:e}=d.client,{filter:t}=_[this.kind];this.pages.start(async(s,n)=>{let r=await(t?e.listMessages({target:ss(this.roomId),filter:t,pageToken:s},n):e.listSavedMessages({pageToken:s},n));return[r.messages.map(a=>({message:a})),r.nextPageToken]})}isOutdatedBy(e){let t=e.case==="message"?e.value:e.case==="messageChanged"?e.value.message:void 0;if(super.isOutdatedBy(e))return!0;if(t?.roomId!==this.roomId)return!1;let s={pinned:t.pinTime,files:t.attachments.length,mentions:t.mentions.includes(d.user)};return this.kind!=="saved"&&!!s[this.kind]}async#e({roomId:e,seq:t}){await d.client.messages.saveMessage({roomId:e,seq:t,remove:!0}).catch(s=>Z(this,s)),await this.pages.refresh()}render(){let{sign:e,empty:t}=_[this.kind],s=n=>N("close",o("savedRemove"),()=>this.#e(n));return c`${this.renderResults(this.roomId,this.kind==="saved"?s:void 0)}
      ${this.pages.renderEnd(e,o(t))}`}};w("chat-collection",Me);import{reason as os}from"../client.js";var ns=6e4;async function wt(i){let e=i.getRootNode(),{accounts:t}=d.client,s=d.mirror.profile(d.user)??(await t.getOwnAccount({})).account,n=(l,m,p)=>({name:l,label:o(m),hint:o(p),type:"checkbox",value:!!s.privacy?.[l]}),r=[{name:"displayName",label:o("profileName"),value:s.displayName,readOnly:s.displayNameFromHost,hint:s.nameIsId?"":o("profileNameHint",{name:$(`@${s.name}`)})},n("hidePresence","profilePresence","profilePresenceHint"),n("hideReadMarkers","profileMarkers","profileMarkersHint"),n("rejectNewContacts","profileContacts","profileContactsHint")],a=s.avatarFromHost||!d.limits?.storesFiles?"":c`<chat-own-avatar></chat-own-avatar>`;b(e,{title:o("profileTitle"),text:a,fields:r,action:o("save")},l=>{let m=r.filter(({name:p,value:g})=>l[p]!==g);return t.updateAccount(Object.fromEntries(m.map(({name:p})=>[p,l[p]])))})}var Te=class extends k{static styles=y`
    chat-own-avatar { --size: 56px; display: flex; flex-wrap: wrap; align-items: center; gap: 8px; color: var(--ink); }
    chat-own-avatar .avatar { margin-inline-end: 6px; }
    chat-own-avatar .avatar[data-presence]::after { display: none; }
    chat-own-avatar .button { padding: 5px 11px; font-size: 0.9em; }
    chat-own-avatar p { width: 100%; font-size: 0.9em; }
    chat-own-avatar p:empty { position: absolute; }
  `;#e=u;async#t(e){this.#s(e?o("profileUploading"):u);try{await d.client.accounts.updateAccount({avatarUri:e?(await ct(e)).uri:""}),this.#s(u)}catch(t){this.#s(c`<span class="error">${S(t)}</span>`)}}#s(e){this.#e=e,this.requestUpdate()}#o(e){let t=e.target;t.files?.length&&this.#t(t.files[0]),t.value=""}render(){let e=()=>this.querySelector("input").click(),t=()=>(this.querySelector("button").focus(),this.#t());return c`${E(d.user)}
      <input type="file" accept="image/*" hidden @change=${this.#o} />
      <button type="button" class="button" @click=${e}>${o("profilePicture")}</button>
      ${d.mirror.profile(d.user)?.avatarUri?c`<button type="button" class="button" @click=${t}>${o("profileNoPicture")}</button>`:u}
      <p role="status">${this.#e}</p>`}};w("chat-own-avatar",Te);function kt(i){b(i,{title:o("exportTitle"),text:o("exportText"),action:o("exportAction")},async()=>{let e=URL.createObjectURL(await d.client.exportZip());Object.assign(document.createElement("a"),{href:e,download:`chat-${U(d.user)}.zip`}).click(),setTimeout(()=>URL.revokeObjectURL(e),ns)})}function $t(i,{roomId:e,seq:t,sender:s}){let n=i.getRootNode(),{accounts:r,messages:a}=d.client,l=[{name:"complaint",type:"textarea",label:o("reportReason")}];s&&!d.mirror.blocked.includes(s)&&l.push({name:"block",type:"checkbox",label:o("reportBlock",{name:O(s)})});let m={title:o("reportTitle"),text:o("reportText"),fields:l,action:o("reportAction"),danger:!0};b(n,m,async({complaint:p,block:g})=>{g&&await r.blockAccount({user:s}),await a.reportMessage({roomId:e,seq:t,reason:p}).catch(h=>{throw os(h)==="LIMIT"?new Error(o("reportLimit")):h}),setTimeout(()=>b(n,{title:o("reportSent")}))})}function Rt(i,e){let t=i.getRootNode(),{accounts:s}=d.client;if(d.mirror.blocked.includes(e))return void s.blockAccount({user:e,remove:!0}).catch(l=>Z(t,l));let n=O(e),r=o("blockText",{name:n}),a={title:o("blockTitle",{name:n}),text:r,action:o("blockAction"),danger:!0};b(t,a,()=>s.blockAccount({user:e}))}function G(i,e){if(!e||e===d.user)return;let t=d.mirror.blocked.includes(e);return{label:o(t?"unblockItem":"blockItem",{name:O(e)}),danger:!t,run:()=>Rt(i,e)}}function Mt(i){M(i,{title:o("blockedTitle"),body:c`<chat-blocked></chat-blocked>`})}var Ee=class extends k{static styles=[B,y`chat-blocked { display: block; padding-block: 8px; }`];render(){let{blocked:e}=d.mirror,t=s=>c`<button type="button" class="button" aria-label=${o("unblockItem",{name:U(s)})}
        @click=${()=>Rt(this,s)}>${o("unblockAction")}</button>`;return c`<ul class="users">${D(e,String,s=>V(s,"",t(s)))}</ul>
      <div class="list-end" role="status">${e.length?u:pe("block",o("blockedEmpty"))}</div>`}};w("chat-blocked",Ee);import{timestampDate as is}from"../client.js";var It=i=>M(i,{title:o("sessions"),body:c`<chat-sessions></chat-sessions>`}),Se=class extends k{static properties={sessions:{state:!0},error:{state:!0}};static styles=y`
    chat-sessions { display: grid; grid-template-columns: minmax(0, 1fr); gap: 10px; padding: 10px 16px; }
    chat-sessions li { display: flex; align-items: center; gap: 12px; padding: 8px 0; }
    chat-sessions li > span { display: grid; flex: 1; min-width: 0; }
    chat-sessions :is(svg, small, .note) { color: var(--soft); }
    chat-sessions :is(.button, .note) { font-size: 0.9em; }
    chat-sessions .button { justify-self: start; padding: 4px 11px; }
  `;connectedCallback(){super.connectedCallback(),this.#e()}async#e(e){try{await e;let{sessions:t}=await d.client.accounts.listSessions({});this.sessions=t.reverse().sort((s,n)=>+n.current-+s.current),this.error=void 0}catch(t){this.error=S(t)}}render(){return c`<ul>${this.sessions?.map(e=>this.#t(e))}</ul>
      ${this.error?c`<p class="error" role="alert">${this.error}</p>
            <button type="button" class="button" @click=${()=>this.#e()}>${o("retry")}</button>`:c`<p class="note">${o(this.sessions?"sessionsAbout":"loading")}</p>`}`}#t({id:e,label:t,current:s,createTime:n}){let{accounts:r}=d.client,a=t||o("unnamedSession"),l=[{name:"label",label:o("sessionName"),value:t,required:!0}],m=()=>b(this,{title:o("renameSession"),fields:l,action:o("save")},async f=>{await r.updateSession(f),await this.#e()}),p=()=>this.#e(r.logout({sessionId:e})),g=de(is(n)),h=s?o("thisSession"):o("sessionSince",{time:g});return c`<li>
      ${v("device")}<span><bdi class="ellipsis">${a}</bdi><small>${h}</small></span>
      <button type="button" class="button" @click=${s?m:p}
        aria-label=${s?u:o("endNamedSession",{name:$(a)})}
        >${o(s?"renameSessionItem":"endSession")}</button>
    </li>`}};w("chat-sessions",Se);var as=3e3;function cs(i,e){let{hasOwnLogin:t}=d,s=t&&!Ae();j(i,[{label:o("menuSaved"),run:()=>vt(i)},{label:o("menuProfile"),run:()=>wt(i)},{label:o("menuBlocked"),run:()=>Mt(i)},{label:o("menuDownload"),run:()=>kt(i)},...e.menuItems?.()??[],t&&W,s&&{label:o("sessions"),run:()=>It(i)},s&&{label:o("changePasswordItem"),run:()=>ls(i)},t&&{label:o("deleteAccountItem"),run:()=>ds(i,e,s),danger:!0},t&&{label:o(Et()?"logOutItem":"logOut"),run:()=>ps(i,e)}])}var Pe=(i,e,t="current-password")=>({name:i,label:e,autocomplete:t,type:"password",required:!0});function ls(i){let e=[Pe("oldPassword",o("currentPassword")),{...Pe("newPassword",o("newPassword"),"new-password"),hint:o("passwordHint")}],t={title:o("changePassword"),text:o("changePasswordAbout"),fields:e,action:o("changePassword")};b(i,t,s=>d.replaceToken(()=>d.client.accounts.changePassword(s)))}function ds(i,e,t){let s=[...t?[Pe("password",o("password"))]:[],{name:"erase",type:"checkbox",label:o("eraseMessages")}],n=o("deleteAccount");b(i,{title:n,text:o("deleteAccountAbout"),fields:s,action:n,danger:!0},async r=>{await d.client.accounts.deleteAccount(r),d.logOut(),e.requestUpdate(),await e.updateComplete,b(e.renderRoot,{title:o("accountDeleted")})})}var Ae=()=>{let i=d.mirror.profile(d.user);return i?i.kind===rs.GUEST:d.user.startsWith("guest-")},ms=({mirror:i}=d)=>[...i.rooms,...i.threads].some(e=>e.outgoing.length)||i.listStranded().length>0,Et=()=>Ae()||ms();function ps(i,e){if(!Et())return Tt(e);let t=o(Ae()?"guestLogoutAbout":"unsentLogoutAbout");b(i,{title:o("logOutQuestion"),text:t,action:o("logOut"),danger:!0},()=>Tt(e))}async function Tt(i){let e=(async()=>i.beforeLogout?.())().catch(console.error);await Promise.race([e,new Promise(t=>setTimeout(t,as))]),await d.logOut()}import{MemberRole as Nt,RoomKind as qt}from"../client.js";import{MemberRole as hs}from"../client.js";var{UNSPECIFIED:us,BANNED:ie,NONE:Ce,INVITED:re,READER:Ne,MEMBER:he,MODERATOR:ne,OWNER:Oe}=hs,Pt={[ie]:"roleBanned",[re]:"roleInvited",[Ne]:"roleReader",[he]:"roleMember",[ne]:"roleModerator",[Oe]:"roleOwner"},gs=8,qe=50,De=[us,re,ie];function St(i,e){return async(t,s)=>{let n=[];for(let r=Number(t.charAt(0));r<De.length;r++,t=""){let a={roomId:i,role:De[r],pattern:e,pageSize:qe,pageToken:t.slice(1)},{members:l,nextPageToken:m}=await d.client.rooms.listMembers(a,s);if(n.push(...l),m)return[n,r+m]}return[n,""]}}var Le=class extends k{static properties={roomId:{},back:{attribute:!1}};static styles=[B,y`
      chat-members { display: block; border-top: 1px solid var(--line); }
      chat-members > header { display: flex; align-items: center; gap: 8px; min-height: 48px; padding: 8px 16px 2px; }
      chat-members > header h3 { flex: 1; color: var(--soft); font-size: 0.87em; font-weight: 600; }
      chat-members > header .button { padding: 4px 10px; font-size: 0.9em; }
      chat-panel chat-members .filter { margin-block-start: 4px; }
    `];#e=new z(this,e=>e.case==="memberChanged"?e.value.roomId===this.roomId:e.case==="roomChanged"&&e.value.room?.id===this.roomId);#t=!1;firstUpdated(){this.#e.start(St(this.roomId,""))}render(){let e=d.mirror.get(this.roomId)?.room;if(!e)return u;let{items:t,isComplete:s}=this.#e,n=s?[...t].sort((l,m)=>m.role-l.role):t;nt(n.map(l=>l.name)),this.#t||=n.length>gs;let r=A(e,"invite")&&K(),a=l=>this.#e.startAfterPause(St(e.id,l));return c`<header>
        <h3>${o("memberCount",{count:e.members})}</h3>
        ${r?c`<button type="button" class="button" @click=${this.#a}>${o("inviteItem")}</button>`:u}
      </header>
      ${this.#t?oe(o("membersFind"),"",a):u}
      <ul class="users">${D(n,(l,m)=>l.name||m,l=>this.#s(e,l))}</ul>
      ${this.#e.renderEnd("search",o("membersEmpty"))}`}#s(e,t){let{name:s,role:n}=t,r=[n!==he&&o(Pt[n]),s===d.user?o("membersYou"):d.mirror.blocked.includes(s)&&o("membersBlocked")],a=[this.#o(e,s),G(this,s)].filter(h=>!!h),l=this.#i(e,t).filter(h=>!!h),m=[...l,l.length>0&&a.length>0&&W,...a],p=o("membersActions",{name:U(s)}),g=st(s);return V(s,r.filter(Boolean).join(" \xB7 "),c`<span class="spoken">${g&&o(g)}</span>
        ${m.some(Boolean)?N("more",p,h=>j(h,m)):u}`)}#o(e,t){if(!t||t===d.user||q(e)||d.mirror.blocked.includes(t)||!L(this)||!K())return;let s=async()=>this.navigate({key:(await d.client.rooms.openDirectRoom({name:t})).room.id});return{label:o("membersMessage"),run:s}}#i(e,{name:t,role:s}){let n=e.role===Oe;if(!t||t===d.user||!(n||e.role===ne&&s<ne))return[];let r=(a,l,m=!1)=>({label:o(a),danger:m,run:()=>this.#n(t,l,s===ie)});return s===ie?[r("membersUnban",Ce)]:s===re?[r("membersUninvite",Ce)]:[n&&{label:o("transferItem"),run:()=>this.#r(t)},n&&s!==ne&&r("membersMakeModerator",ne),s!==he&&r("membersMakeMember",he),s!==Ne&&r("membersMakeReader",Ne),r("membersRemove",Ce,!0),r("membersBan",ie,!0)]}async#n(e,t,s=!1){await d.client.rooms.setRole({roomId:this.roomId,user:e,role:t,endBan:s}),await this.#e.refresh()}#r(e){let s={title:o("transferTitle",{name:O(e)}),text:o("transferText"),action:o("transferAction"),danger:!0};b(this,s,()=>this.#n(e,Oe))}#a(){let{roomId:e,back:t}=this,s=c`<chat-invitees .roomId=${e}></chat-invitees>`;M(this,{title:o("inviteTitle"),body:s,back:t,roomId:e})}};w("chat-members",Le);var je=class extends k{static properties={roomId:{}};static styles=B;#e=new z(this,e=>e.case==="memberChanged"&&e.value.roomId===this.roomId);#t=new Map;firstUpdated(){this.querySelector("input").focus({preventScroll:!0})}#s(e){let{accounts:t,rooms:s}=d.client,n=async(r,a)=>{let l=g=>s.listMembers({roomId:this.roomId,role:g,pattern:e,pageSize:qe},a),[m,...p]=await Promise.all([t.listAccounts({pattern:e,pageSize:qe,pageToken:r},a),...De.map(l)]);return this.#t=new Map(p.flatMap(g=>g.members.map(h=>[h.name,h.role]))),[m.accounts.map(g=>g.name),m.nextPageToken]};this.#e.startAfterPause(e?n:void 0)}async#o(e){try{await d.client.rooms.setRole({roomId:this.roomId,user:e,role:re}),this.#t.set(e,re),this.requestUpdate(),this.querySelector("input").focus({preventScroll:!0})}catch(t){Z(this,t)}}render(){let e=n=>{let r=this.#t.get(n),a=c`<button type="button" class="button" aria-label=${o("inviteUser",{name:U(n)})}
        @click=${()=>this.#o(n)}>${o("inviteAction")}</button>`;return r?V(n,o(Pt[r]),u):V(n,"",a)},{isComplete:t,items:s}=this.#e;return c`${oe(o("inviteFind"),"",n=>this.#s(n))}
      <ul class="users" aria-live="polite">${D(s,String,e)}</ul>
      ${this.#e.renderEnd("search",o(t?"inviteEmpty":"inviteHint"))}`}};w("chat-invitees",je);import{MemberRole as fs,RoomKind as bs}from"../client.js";var{READER:ys,MEMBER:ze,MODERATOR:xs,OWNER:vs,NOBODY:ws}=fs,[At,ks,Be]=[60,3600,86400];function Ct(i,e){let t=i.getRootNode(),{rooms:s}=d.client,n=$s(e),r=async()=>(await s.getRoom({roomId:e.id})).room.rules;b(t,{title:o("rulesTitle"),fields:n,action:o("save")},async a=>{let l=n.filter(({name:f,value:C})=>a[f]!==C),m=Object.fromEntries(l.map(({name:f})=>[f,Rs(f,a[f])])),p=async()=>s.updateRoom({roomId:e.id,rules:{...await r(),...m,$typeName:void 0}}),g=m.retention,h="retention"in m&&await Ms((await r())?.retention,g);if(!h)return p();setTimeout(()=>b(t,{title:o("rulesLossTitle"),text:h,action:o("rulesLossAction"),danger:!0},p))})}function $s(i){let e=i.rules??{},t=(l,m)=>[String(l),o(m)],s=[t(ys,"rulesReaders"),t(ze,"rulesMembers"),t(xs,"rulesModerators"),t(vs,"rulesOwner"),t(ws,"rulesNobody")],n=[t(0,"rulesOff"),...[10,30,At,5*At,ks].map(Fe)],r=[t("","rulesDefault"),t(0,"rulesForever"),...[Be,7*Be,30*Be].map(Fe)],a=(l,m)=>({name:l,label:o(m),type:"checkbox",value:!!e[l]});return[ae("send","rulesSend",s,e.send||ze),ae("threadReply","rulesThreadReply",[t(0,"rulesSenders"),...s],e.threadReply??0),ae("invite","rulesInvite",s,e.invite||ze),{...ae("slowMode","rulesSlowMode",n,e.slowMode?.seconds??0),hint:o("rulesSlowModeHint")},{...ae("retention","rulesRetention",r,e.retention?.seconds??""),hint:o("rulesRetentionHint")},a("hideHistory","rulesHideHistory"),...i.kind===bs.PUBLIC?[a("guestsAllowed","rulesGuests")]:[]]}function ae(i,e,t,s){let n=String(s);return t.some(([r])=>r===n)||(t=[...t,Fe(Number(n))]),{name:i,label:o(e),type:"select",options:t,value:n}}function Rs(i,e){return i==="slowMode"||i==="retention"?e===""?void 0:{seconds:BigInt(e)}:typeof e=="boolean"?e:Number(e)}async function Ms(i,e){let{settings:t}=await d.client.cluster.getSettings({}),[s,n]=[i,e].map(r=>Number((r??t?.retention)?.seconds)||1/0);return n<s?o("rulesLossText",{duration:ue(n)}):""}var Fe=i=>[String(i),ue(i)];var Is=100;function Dt(i,e){M(i,{title:o("detailsTitle"),body:c`<chat-details .roomId=${e}></chat-details>`,roomId:e})}var Ue=class extends k{static properties={roomId:{}};static styles=y`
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
  `;render(){let e=d.mirror.get(this.roomId)?.room;if(!e)return ge(this)?.close(),u;let t=this.getRootNode(),s=()=>Dt(t,e.id),n=["pinned","files","mentions"].map(r=>({icon:_[r].sign,label:o(_[r].title),run:()=>Ie(t,r,e.id,s)}));return c`<header>
        ${ee(e)}
        <h3>${q(e)?T(e.peer):c`<bdi>${e.displayName||e.name}</bdi>`}</h3>
        <p class="kind">${Ts(e)}</p>
        ${e.topic?c`<p class="topic" dir="auto">${e.topic}</p>`:u}
      </header>
      ${Ot(n)} ${Ot(this.#e(e))}
      <chat-members .roomId=${e.id} .back=${s}></chat-members>`}#e(e){let t=e.role===Nt.OWNER,s=G(this,e.peer);return[A(e,"update")&&{icon:"pencil",label:o("renameItem"),run:()=>this.#t(e)},t&&{icon:"rules",label:o("rulesItem"),run:()=>Ct(this,e)},L(this)&&e.members<=Is&&{icon:"archive",label:o(e.archived?"restoreItem":"archiveItem"),run:()=>this.#s(e)},s&&{...s,icon:"block"},!q(e)&&!e.key&&{icon:"leave",label:o("leaveItem"),run:()=>this.#o(e),danger:!0},t&&{icon:"trash",label:o("deleteRoomItem"),run:()=>this.#i(e),danger:!0}].filter(r=>!!r)}#t(e){let t=e.displayName||e.name,s=[{name:"name",label:o("renameName"),value:t,required:!0},{name:"topic",label:o("renameTopic"),value:e.topic}];b(this,{title:o("renameTitle"),fields:s,action:o("save")},({name:n,topic:r})=>{let a=l=>d.client.rooms.updateRoom({roomId:e.id,...l,...r!==e.topic&&{topic:r}});return n===t?a({}):e.key?a({displayName:n}):me(n,a)})}#s(e){let t=$(P(e)),s=e.archived,n=s?{title:o("restoreTitle",{name:t}),text:o("restoreText"),action:o("restoreAction")}:{title:o("archiveTitle",{name:t}),text:o("archiveText"),action:o("archiveAction")},r=()=>d.client.rooms.archiveRoom({roomId:e.id,restore:s});b(this,n,s?r:this.#n(r))}#o(e){let t=c`${e.role===Nt.OWNER?c`<p>${o("leaveAsOwner")}</p>`:u}
      <p>${o(e.kind===qt.PRIVATE?"leavePrivate":"leavePublic")}</p>`,s=$(P(e)),n={title:o("leaveTitle",{name:s}),text:t,action:o("leaveAction"),danger:!0};b(this,n,this.#n(()=>d.client.rooms.leaveRoom({roomId:e.id})))}#i(e){let t=$(P(e)),s=o("deleteRoomText"),n={title:o("deleteRoomTitle",{name:t}),text:s,action:o("deleteRoomAction"),danger:!0};b(this,n,this.#n(()=>d.client.rooms.deleteRoom({roomId:e.id})))}#n(e){let t=ge(this);return async()=>{await e(),t.navigate({key:""}),await t.close()}}};w("chat-details",Ue);function Ts(i){return q(i)?ot(i.peer):i.kind!==qt.PUBLIC?o("kindPrivate"):i.displayName?o("kindPublicNamed",{name:$(i.name)}):o("kindPublic")}function Ot(i){let e=t=>c`<button type="button" class=${t.danger?"danger":""} @click=${()=>t.run()}
      >${v(t.icon)}${t.label}</button>`;return i.length?c`<div class="rows">${i.map(e)}</div>`:u}import{MemberRole as Ps,reason as Ft,RoomKind as jt}from"../client.js";import{toRoom as Es}from"../client.js";var Ss=30,Lt=new WeakMap;function We(i,e,t=Lt.get(d.mirror)??""){let s=c`<chat-search .roomId=${e} .words=${t}></chat-search>`;M(i,{title:o("searchMessages"),body:s})}var He=class extends F{static properties={roomId:{},words:{}};static styles=[...F.styles,y`
      chat-search { display: block; }
      chat-search .scope { display: flex; align-items: center; gap: 8px; padding: 2px 18px; font-size: 0.9em; }
      chat-search .scope input { flex: none; width: 16px; height: 16px; margin: 4px 0; accent-color: var(--accent); }
    `];#e=!1;firstUpdated(){this.#t(this.words,!0),this.querySelector("input").focus({preventScroll:!0}),this.querySelector("input").select()}#t(e,t){Lt.set(d.mirror,e);let s=this.roomId&&(this.#e||!L(this))?Es(this.roomId):void 0,n=async(r,a)=>{let l=await d.client.messages.searchMessages({words:e,target:s,pageSize:Ss,pageToken:r},a);return[l.messages.map((m,p)=>({message:m,ranges:l.highlights[p]?.ranges})),l.nextPageToken]};t?this.pages.start(e?n:void 0):this.pages.startAfterPause(e?n:void 0)}#s(e){this.#e=e.target.checked,this.#t(this.querySelector("input").value.trim(),!0)}render(){let e=L(this)?d.mirror.get(this.roomId)?.room:void 0,{isComplete:t,items:s}=this.pages,n=o(t?"searchEmpty":"searchHint");return c`${oe(o("searchWords"),this.words,(r,a)=>this.#t(r,a))}
      ${e?c`<label class="scope"><input type="checkbox" @change=${this.#s} />
            <span class="ellipsis">${o("searchOnlyIn",{name:$(P(e))})}</span></label>`:u}
      ${this.renderResults(e&&!this.#e?"":this.roomId)}
      ${this.pages.renderEnd("search",n,o("searchCount",{count:s.length}))}`}};w("chat-search",He);var As=150,Cs=8,Ns=50,Ke=class extends k{static properties={text:{},listing:{},found:{state:!0},error:{state:!0}};static styles=y`
    chat-finder { display: block; }
    chat-rooms chat-finder .entry { --size: 28px; min-height: 38px; }
    chat-finder .entry > .label { flex: 1; min-width: 0; }
    chat-finder .error { padding: 8px; }
  `;#e=new AbortController;disconnectedCallback(){super.disconnectedCallback(),this.#e.abort()}openFirst(){this.querySelector(this.found?"ul button":".result")?.click()}willUpdate(e){if(!e.has("text")&&!e.has("listing"))return;this.#e.abort();let{signal:t}=this.#e=new AbortController;this.found=this.error=void 0,setTimeout(()=>t.aborted||this.#t(),this.listing?0:As)}async#t(){let{rooms:e,accounts:t}=d.client,{signal:s}=this.#e,n=this.found,r={pattern:this.#s,pageSize:this.listing?Ns:Cs},a=this.listing==="archived",l=async m=>{if(a)return e.listRooms({archived:!0,pageToken:m},{signal:s});let p=await e.searchRooms({...r,pageToken:m},{signal:s}).catch(zt),g=r.pattern.replace(/\s+/g,"-");return!p||m||p.rooms.length||p.nextPageToken||g===r.pattern?p:e.searchRooms({pattern:g},{signal:s})};try{let[m,p]=await Promise.all([n?.nextRooms===""?void 0:l(n?.nextRooms),n?.nextAccounts===""||a?void 0:t.listAccounts({...r,pageToken:n?.nextAccounts},{signal:s}).catch(zt)]);if(s.aborted||n!==this.found)return;this.error=void 0,this.found={rooms:[...n?.rooms??[],...m?.rooms??[]],accounts:[...n?.accounts??[],...p?.accounts??[]],nextRooms:m?.nextPageToken??"",nextAccounts:p?.nextPageToken??""},this.#o&&!m?.rooms.length&&!p?.accounts.length&&await this.#t()}catch(m){s.aborted||(this.error=S(m))}}get#s(){return this.text.replace(/^[@＠#](?=.)/,"")}get#o(){return!!(this.found?.nextRooms||this.found?.nextAccounts)}render(){let{text:e,listing:t,found:s,error:n}=this,r=t==="archived",a=r?s?.rooms.map(x=>this.#n(x))??[]:this.#i(),l=r?"noArchived":ye()?"guestHint":"nothingFound",m=s?a.length?"":o(l):n||a.length?"":o("loading"),p={text:$(e)},{mirror:g}=d,h=()=>{let[x,R]=[this.closest("chat-rooms"),H(this.roomKey)?.id??""];this.close(),We(x,R,e)},f=()=>Ut(this.closest("chat-rooms"),e,this.close),C=()=>g.loadRooms().catch(x=>this.error=S(x));return c`<div class="heading" part="list-heading">
        <h2>${o(r?"archivedRooms":"findResults")}</h2>
        ${t?c`<button type="button" @click=${this.close}>${o("close")}</button>`:u}
      </div>
      <div role="status">
        ${m?c`<p class="note">${m}</p>`:u}
        ${s&&a.length?c`<span class="spoken">${o("findCount",{count:a.length})}</span>`:u}
      </div>
      ${n?c`<p class="error" role="alert">${n}</p>`:u}
      <ul>
        ${a}
        ${this.#o?ce("down",o("showMoreResults"),()=>this.#t()):u}
        ${e?ce("search",o("findMessages",p),h):u}
        ${n&&!s?ce("down",o("retry"),()=>this.#t()):u}
        ${e&&g.hasMoreRooms?ce("down",o("findOlderRooms"),C):u}
        ${e&&K()?ce("plus",o("createNamedRoom",p),f):u}
      </ul>`}#i(){let{mirror:e,client:t,user:s}=d,{rooms:n=[],accounts:r=[]}=this.found??{},a=Ds(this.#s),m=e.rooms.map(h=>h.room).filter(h=>h.role!==Ps.INVITED).filter(h=>a(Os(h))||n.some(({id:f})=>f===h.id)||r.some(({name:f})=>f===h.peer)),p=h=>()=>t.rooms.joinRoom({room:{case:"name",value:h.name}}),g=c`<span class="tag">${o("join")}</span>`;return[...m.map(h=>this.#n(h)),...n.filter(({id:h})=>!m.some(f=>f.id===h)).map(h=>this.#r(ee(h),J(h),p(h),g)),...r.filter(({name:h})=>K()&&h!==s&&!m.some(f=>f.peer===h)).map(({name:h})=>this.#r(E(h),T(h),()=>t.rooms.openDirectRoom({name:h})))]}#n(e){return this.#r(ee(e),J(e),async()=>({room:e}))}#r(e,t,s,n=u){return c`<li><button type="button" class="entry result" @click=${async()=>{let a=this.closest("chat-rooms");try{let{room:l}=await s();this.close(),te(a,{key:l.id})}catch(l){this.error=ye()&&Ft(l)==="NOT_ALLOWED"?o("guestNeedsInvitation"):S(l)}}}>
      ${e}<span class="label">${t}</span>${n}
    </button></li>`}};w("chat-finder",Ke);function zt(i){if(!["NOT_ALLOWED","PERMISSION_DENIED"].includes(Ft(i)))throw i}var ce=(i,e,t)=>c`<li><button type="button" class="entry" @click=${t}>
    <span class="avatar sign">${v(i)}</span><span class="ellipsis">${e}</span>
  </button></li>`,Os=i=>`${P(i)} ${i.peer?Q(d.mirror.profile(i.peer)):rt(i)}`,qs=new Intl.Collator("en",{sensitivity:"base"}),Bt=i=>i.normalize("NFKD").toLowerCase().replace(/(?![\u0900-\u0eff\u3099\u309a])[\p{Mn}\p{Default_Ignorable_Code_Point}'’\u0640]/gu,"").replace(/[ıßæœ]/g,e=>({\u0131:"i",\u00DF:"ss",\u00E6:"ae",\u0153:"oe"})[e]).normalize("NFC");function Ds(i){let e=Bt(i).split(/[\s*]+/).filter(Boolean);return t=>(t=Bt(t),e.every(s=>{for(let n=0;n+s.length<=t.length;n++)if(qs.compare(t.slice(n,n+s.length),s)===0)return!0;return!1}))}function Ut(i,e,t){let s=[{name:"title",label:o("newRoomTitle"),value:e,required:!0},{name:"topic",label:o("newRoomTopic"),hint:o("newRoomTopicHint")},{name:"isPrivate",type:"checkbox",label:o("newRoomPrivate")}];b(i,{title:o("createRoom"),fields:s,action:o("createRoom")},async({title:n,topic:r,isPrivate:a})=>{let l=a?jt.PRIVATE:jt.PUBLIC,{room:m}=await me(n,p=>d.client.rooms.createRoom({...p,topic:r,kind:l}));t?.(),te(i,{key:m.id})})}import{MemberRole as Ls,threadKey as js}from"../client.js";var zs=["\u{1F44D}","\u2764\uFE0F","\u{1F602}","\u{1F389}","\u{1F440}","\u2705"],Ht=y`
  .menu > .quick { display: flex; }
  .menu > .quick:not(:last-child) { margin-bottom: 5px; padding-bottom: 5px; border-bottom: 1px solid var(--line); }
  .menu > .quick button {
    display: grid; place-items: center; flex: 1; min-width: 36px; height: 36px;
    border-radius: var(--radius); font-size: 1.25em; outline-offset: -2px;
  }
  .menu > .quick button:hover { background: var(--hover); }
  .reactors { display: grid; grid-template-columns: auto 1fr; gap: 8px 12px; margin: 0; color: var(--ink); }
  .reactors dd { margin: 0; }
`,Bs=(i,e)=>j(i,[],Wt(i,e));function Fs(i,e,t){let{client:s,settings:n,user:r,mirror:a}=d,{roomId:l,seq:m}=e,p=H(t),g=i.closest(".row"),h=e.sender===r,f=p.id!==t,x=(h||e.requester===r&&!e.type&&!e.system)&&ut(e,n?.deleteWindow)||p.role>=Ls.MODERATOR,R=(X,I)=>({label:X,run:()=>ft(g,e,I())}),Ge=[at(t)&&{label:o("reply"),run:()=>xe(g)?.reply(e)},!f&&A(p,"threadReply")&&{label:o("replyInThread"),run:()=>te(g,{key:js(e)})},gt(e,t)&&{label:o("edit"),run:()=>xe(g)?.edit(e)},e.reactions.length>0&&{label:o("showReactions"),run:()=>Us(g,e)},e.text&&R(o("copyText"),async()=>navigator.clipboard.writeText(e.text)),R(o("copyID"),async()=>navigator.clipboard.writeText(`${l}:${m}`)),!f&&A(p,"pin")&&R(o(e.pinTime?"unpin":"pin"),()=>s.messages.pinMessage({roomId:l,seq:m,remove:!!e.pinTime})),R(o("saveMessage"),()=>s.messages.saveMessage({roomId:l,seq:m})),R(o("hideMessage"),()=>s.messages.hideMessages({roomId:l,seqs:[m]})),(!h||x)&&W,!h&&{label:o("reportItem"),run:()=>$t(g,e),danger:!0},!a.blocked.includes(e.sender)&&G(g,e.sender),x&&{label:o("deleteItem"),run:()=>Hs(g,e),danger:!0}];j(i,[...Ge],A(p,"react")?Wt(i,e):u)}function Wt(i,e){let t=i.getRootNode();se(t,Ht);let s=async()=>{let n=await dt(i);n&&await ve(t,e,n)};return c`<div class="quick">
    ${zs.map(n=>c`<button type="button" role="menuitem" @click=${()=>ve(t,e,n)}>${n}</button>`)}
    <button type="button" role="menuitem" title=${o("otherReaction")} @click=${s}>${v("plus")}</button>
  </div>`}async function Us(i,e){let t=i.getRootNode(),s=await bt(e),n=c`<dl class="reactors">
    ${e.reactions.map(({key:r})=>c`<dt>${r}</dt><dd>${Xe(s(r).map(O))}</dd>`)}
  </dl>`;se(t,Ht),b(t,{title:o("reactions"),text:n})}function Hs(i,e){b(i,{title:o("deleteQuestion"),text:lt(e),action:o("delete"),danger:!0},async()=>{await d.client.messages.deleteMessages({roomId:e.roomId,seqs:[e.seq]}),d.mirror.refresh(e.roomId)})}import{findMentions as Ws}from"../client.js";var Ks=6,Zs=30,Vs=100,_s=500,Gs=80,Ys=y`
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
`,Ve=class{id;items=[];index=0;start=0;#e="";#t;#s;constructor(e,t){this.id=t,this.#s=()=>e.requestUpdate(),se(e,Ys)}get selected(){return this.items[this.index]}get isTypedOut(){let e=this.items.filter(t=>t.text.toLowerCase()===`@${this.#e.slice(1).toLowerCase()}`);return e.length===1&&e[0]===this.selected}update(e,t,s){let n=Xs(t,s),r=s-n.length;if(n===this.#e&&r===this.start)return;let a=f=>Ze(f,Y(n.slice(1)))<Kt,l=n&&r===this.start?this.items.filter(a):[];if(this.close(),[this.#e,this.start]=[n,r],this.#o(l),!n)return;let{signal:m}=this.#t=new AbortController,p=f=>m.aborted||this.#o(f),g=n.slice(1);(n[0]===":"?Qs(g).then(p):Js(e,g,m,p)).catch(()=>{})}close(){this.#t?.abort(),this.items.length&&this.#o([])}reset(){this.close(),this.#e=""}move(e){this.index=(this.index+e+this.items.length)%this.items.length,this.#s()}#o(e){let t=r=>r?.chosen?.name??r?.text,s=this.index>0&&t(this.selected),n=Y(this.#e.slice(1));this.items=e.sort((r,a)=>Ze(r,n)-Ze(a,n)).slice(0,Ks),this.index=Math.max(0,this.items.findIndex(r=>t(r)===s)),this.#s()}render(e){return this.items.length?c`<ul class="suggestions" part="suggestions" id=${this.id} role="listbox" aria-label=${o("suggestions")}
      @mousedown=${t=>t.preventDefault()}>${this.items.map((t,s)=>c`
      <li id="${this.id}-${s}" role="option" aria-selected=${s===this.index}
        @click=${()=>e(t)}>${t.render()}</li>`)}</ul>`:u}};function Xs(i,e){let t=i.slice(Math.max(0,e-64),e),s=/[@＠][^\s@＠]*$|(?<![\w:]):[a-z\d+][\w+-]+$/iu.exec(t)?.[0]??"";if(!s)return"";let n=e-s.length,r=`${i.slice(0,n)}@everyone ${i.slice(e)}`;return Ws(r,[]).ranges.some(a=>a.start===n)?s:""}async function Qs(i){return(await mt(i.toLowerCase())).map(({emoji:e,shortcode:t})=>({text:e,words:[t],render:()=>c`<span class="symbol">${e}</span><bdi dir="ltr" class="ellipsis">:${t}:</bdi>`}))}async function Js(i,e,t,s){let{client:n,mirror:r,user:a}=d,l=H(i);if(!l)return;await new Promise(x=>setTimeout(x,Gs));let m=[];if(A(l,"mentionEveryone")&&"everyone".startsWith(e.toLowerCase())){let x=()=>c`<span class="symbol">${v("bell")}</span><bdi>@everyone</bdi>
      <small class="ellipsis">${o("notifiesAll")}</small>`;m.push({text:"@everyone",words:["everyone"],render:x})}let p=r.get(i)?.messages.map(x=>x.sender)??[],g=(x,R)=>p.lastIndexOf(R)-p.lastIndexOf(x),h=(x,R)=>+R.startsWith(Y(e))-+x.startsWith(Y(e)),f=[],C="";do{let x={roomId:l.id,pattern:e,pageSize:_s,pageToken:C},R=await n.rooms.listMembers(x,{signal:t}),X=R.members.map(I=>I.name).filter(I=>I&&I!==a).sort((I,le)=>h(I,le)||g(I,le)).slice(0,Vs);X.length&&f.push(...(await n.accounts.batchGetAccounts({names:X},{signal:t})).accounts),f.sort((I,le)=>g(I.name,le.name)),C=R.nextPageToken,(X.length||!C)&&s([...f.flatMap(eo),...m])}while(C&&f.length<Zs)}function eo(i){let{name:e,nameIsId:t}=i,s=t?Q(i):e;if(!s||Y(s)==="everyone")return[];let n=()=>c`${E(e)}${T(e)}`,r=t?{name:e,displayName:s}:void 0;return[{text:`@${s}`,words:[s,...Q(i).split(" ")],render:n,chosen:r}]}var Y=i=>i.normalize("NFKD").replace(/\p{M}/gu,"").toLowerCase(),Kt=3;function Ze({words:i},e){let t=i.map(Y);return t[0]===e?0:t.some(s=>s.startsWith(e))?1:t.some(s=>s.includes(e))?2:Kt}async function to(i,e){let t=await createImageBitmap(i);try{return await Zt(t,t.width,t.height,/jpeg|hei/.test(e))}finally{t.close()}}async function so(i,e){let t=Object.assign(document.createElement("video"),{crossOrigin:"anonymous",muted:!0,src:i});try{return await new Promise((s,n)=>{t.onloadedmetadata=()=>t.currentTime=.1,t.onseeked=s,t.onerror=n,e?.addEventListener("abort",n),setTimeout(n,5e3)}),await Zt(t,t.videoWidth,t.videoHeight,!0)}finally{t.removeAttribute("src"),t.load()}}async function oo(i){let e=await createImageBitmap(i),{width:t,height:s}=e,n=Math.min(t,s,256),r=n/Math.min(t,s),a=Vt(n,n);return a.drawImage(e,(n-r*t)/2,(n-r*s)/2,r*t,r*s),e.close(),_t(a,i.type==="image/jpeg")}async function Zt(i,e,t,s){let n=Math.min(1,Math.sqrt(48e4/(e*t))),[r,a]=[Math.ceil(n*e),Math.ceil(n*t)],l=Vt(r,a);return l.drawImage(i,0,0,r,a),{image:await _t(l,s),width:e,height:t}}function Vt(i,e){let t=new OffscreenCanvas(i,e).getContext("2d");return t.imageSmoothingQuality="high",t}var _t=({canvas:i},e)=>i.convertToBlob({type:e?"image/jpeg":"image/webp",quality:.82});import{isStoredFile as no}from"../client.js";var io=50;function ro(i,e,t){let s=pt(i);s.querySelector("chat-viewer")||s.append(Object.assign(document.createElement("chat-viewer"),{photos:e,index:t}))}var _e=class extends k{static properties={index:{state:!0},status:{state:!0},isZoomed:{state:!0}};static styles=y`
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
  `;#e;constructor(){super(),this.status="loading"}get#t(){return this.querySelector("dialog")}firstUpdated(){this.#t.showModal()}render(){let e=this.photos[this.index],t=be(e),s=this.photos.length;return c`<dialog part="viewer" aria-label=${t} @close=${()=>this.remove()} @keydown=${this.#d}>
      <div class="bar">
        <div class="about" aria-live="polite" aria-atomic="true">
          ${Je(e)}
          <small>
            ${s>1?c`<bdi>${o("photoNumber",{number:this.index+1,count:s})}</bdi>`:u}
            <bdi>${Qe(e.sizeBytes)}</bdi>
          </small>
        </div>
        <button type="button" class="icon" title=${o("zoomPhoto")} aria-label=${o("zoomPhoto")}
          aria-pressed=${!!this.isZoomed} @click=${()=>this.#a()}>${v("search")}</button>
        ${N("download",o("saveFile",{name:t}),()=>et(this,e))}
        ${N("close",o("close"),()=>this.#t.close())}
      </div>
      <div class="stage ${this.isZoomed?"zoomed":""}" tabindex=${this.isZoomed?0:-1} autofocus
        @click=${this.#l} @touchstart=${this.#m} @touchend=${this.#c}>
        ${Ye(this.index,this.#s(e))}
      </div>
      <div class="turn" ?hidden=${s<2}>
        ${N("back",o("previousPhoto"),()=>this.#n(-1))}
        ${N("forward",o("nextPhoto"),()=>this.#n(1))}
      </div>
      <div class="notice" role="status">${this.#o()}</div>
    </dialog>`}#s(e){let{index:t}=this,s=l=>()=>t===this.index&&(this.status=l),n=c`<img class="preview" alt="" ${fe(e.thumbnailUri)} />`,r=c`<img class="original" alt=${be(e)} ?hidden=${this.status!=="shown"}
      @load=${s("shown")} ${fe(e.uri,s("failed"))} />`,a=this.status!=="shown"&&no(e.thumbnailUri);return c`${a?n:u}${this.status==="failed"?u:r}`}#o(){if(this.status!=="failed")return this.status==="loading"?o("loading"):u;let e=()=>{this.status="loading",this.#i.focus()};return c`${o("viewerFailed")}<button type="button" class="button" @click=${e}>${o("retry")}</button>`}get#i(){return this.querySelector(".stage")}#n(e){this.photos.length<2||(this.status==="failed"&&this.#i.focus(),this.index=(this.index+e+this.photos.length)%this.photos.length,this.status="loading",this.isZoomed=!1)}#r(e){this.#n(this.matches(":dir(rtl)")?-e:e)}async#a(e=.5,t=.5){this.isZoomed=!this.isZoomed&&this.status==="shown",await this.updateComplete;let s=this.#i,n=(this.matches(":dir(rtl)")?e-1:e)*(s.scrollWidth-s.clientWidth);s.scrollTo(n,t*(s.scrollHeight-s.clientHeight)),this.isZoomed&&s.focus()}#l(e){let t=e.target;t===this.#i?this.#t.close():this.#a(e.offsetX/t.offsetWidth,e.offsetY/t.offsetHeight)}#d(e){if(ht(e))return;e.stopPropagation();let t={ArrowLeft:-1,ArrowRight:1}[e.key];t&&!this.isZoomed&&!e.altKey&&!e.metaKey&&this.#r(t)}#m({touches:e}){let t=e.length===1&&!this.isZoomed&&(visualViewport?.scale??1)<1.05;this.#e=t?e[0]:void 0}#c({changedTouches:[e]}){if(!this.#e)return;let[t,s]=[this.#e.clientX-e.clientX,this.#e.clientY-e.clientY];Math.abs(t)>Math.max(io,Math.abs(s))&&this.#r(Math.sign(t))}};w("chat-viewer",_e);export{Ve as Suggestions,Ut as createRoom,oo as drawAvatar,so as drawPoster,to as drawThumbnail,cs as openAccountMenu,Fs as openMessageMenu,Bs as openReactions,Dt as showDetails,We as showSearch,ro as showViewer};
