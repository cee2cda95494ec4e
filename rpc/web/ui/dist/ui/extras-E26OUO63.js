import{$ as C,A as ke,Aa as _t,B as Se,Ba as De,C as Et,D as Ce,Ea as te,Fa as Yt,G as Ne,Ga as Jt,H as At,Ha as Xt,I as St,Ia as k,J as Ct,Ja as Qt,K as Oe,Ka as K,L as T,La as $e,M as U,Ma as V,N as Nt,Na as w,O as le,P as de,Pa as b,Q as $,Qa as F,R as X,Ra as Me,S as me,Sa as es,T as A,Ta as ts,U as j,Ua as ss,V as Ot,Va as os,W as S,Wa as Te,X as qt,Xa as je,Y as Lt,Ya as ns,Z as Dt,Za as is,_ as jt,aa as N,ba as I,c as y,ca as zt,d as l,da as Ft,e as h,ea as pe,f as xt,fa as ue,g as wt,ga as q,h as x,ha as H,i as E,ia as z,j as kt,ja as Ut,k as we,ka as Re,l as Rt,la as B,m as $t,ma as Ht,n as Mt,na as qe,o as Tt,oa as Bt,p as D,pa as Wt,q as c,qa as Le,ra as Kt,sa as Q,t as It,ta as W,ua as Vt,w as i,wa as Zt,y as Pt,ya as ee,za as Gt}from"./chunk-QTMKTMMM.js";import{AccountKind as io}from"../client.js";import{MessageFilter as He,toRoom as eo}from"../client.js";import{threadKey as _s,timestampDate as Ys}from"../client.js";var ze=20,Zs=250,Gs=500,Z=class{items=[];#e="idle";#t;#s="";#o;#i;#n;#a;#r;#l;#d;constructor(e,t,s=n=>n){this.#r=e,this.#l=t,this.#d=s,e.addController(this)}hostConnected(){this.#a=c.mirror.subscribe(e=>{!e||!this.#l(e.kind)||(this.items=this.#d(this.items,e.kind),c.mirror.pace(kt(e),this,()=>{!this.#n&&this.#r.isConnected&&this.#c()}))}),this.refresh()}hostDisconnected(){this.#a?.(),this.#i?.abort(),clearTimeout(this.#n),this.#n=void 0}get isComplete(){return this.#e==="loaded"&&!this.#s}start(e){clearTimeout(this.#n),this.#n=void 0,this.#o=e,this.#e="idle",this.#s="",e||(this.items=[]),this.#p("",ze)}startAfterPause(e){clearTimeout(this.#n),this.#n=setTimeout(()=>this.start(e),Zs)}refresh(){return this.#p("",Math.max(this.items.length,ze),this.#e==="loaded")}#c(){this.#n=setTimeout(()=>{this.#n=void 0,this.#i?this.#c():this.refresh()},Gs)}async#m(){if(this.#e==="loading")return;let e=this.items.length;await this.#p(this.#s,ze),await this.#r.updateComplete,[...this.#r.querySelectorAll("li")].slice(e).flatMap(s=>s.querySelector("button")??[])[0]?.focus({preventScroll:!0})}async#p(e,t,s=!1){this.#i?.abort(),this.#i=void 0,this.#r.requestUpdate();let n=this.#o;if(!n)return;this.#i=new AbortController;let{signal:r}=this.#i;s||(this.#e="loading");let a=e?this.items:[],m=[],d=()=>{this.items=[...a,...m],this.#s=e};try{do{let[p,u]=await n(e,{signal:r});r.throwIfAborted(),m.push(...p),e=u,s||d(),this.#r.requestUpdate()}while(e&&m.length<t);d(),this.#e="loaded"}catch(p){if(r.aborted)return;s||(d(),this.#e="failed",this.#t=p)}this.#i=void 0,this.#r.requestUpdate()}renderEnd(e,t,s=""){let n=this.#e,r={idle:()=>se(e,t),loading:()=>l`<p class="progress">${i("loading")}</p>`,loaded:()=>this.items.length?l`<p class="spoken">${s}</p>`:se(e,t),failed:()=>l`<p class="error">${C(this.#t)}</p>`}[n](),a=n==="failed"||this.#s&&this.items.length>0;return l`<div class="list-end">
      <div role="status">${r}</div>
      ${a?l`<button type="button" class="button" @click=${()=>this.#m()}
            >${i(n==="failed"?"retry":"showMore")}</button>`:h}
    </div>`}},se=(o,e)=>l`<p class="empty">${x(o)}${e}</p>`,oe=(o,e,t)=>l`<li part="user">
    ${S(o)}
    <span class="who">${A(o)} ${e?l`<small>${e}</small>`:h}</span>
    ${t}
  </li>`;function he(o,e,t){let s=n=>{let r=n.type==="submit";r&&n.preventDefault();let a=n.currentTarget.querySelector("input");n.isComposing||t(a.value.trim(),r)};return l`<form class="filter" @submit=${s} @input=${s} @compositionend=${s}>
    ${x("search")}
    <input class="field" type="search" enterkeyhint="search" autocomplete="off" maxlength="80" aria-label=${o}
      placeholder=${o} value=${e} />
  </form>`}var G=y`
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
`;var Js=240,rs=40,Fe="\u{10FFFC}",as="\u{10FFFD}",Xs=/[\u{10fffc}\u{10fffd}]/gu,_=class extends k{static styles=[G,y`
      chat-panel .results { padding: 4px 8px 0; }
      chat-panel .results > li {
        position: relative; display: grid; grid-template-columns: auto minmax(0, 1fr) auto; align-items: start;
        padding: 9px 8px; border-radius: var(--radius);
      }
      @media (hover) { chat-panel .results > li:hover { --behind: var(--side); background: var(--side); } }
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
    `];pages=new Z(this,e=>this.isOutdatedBy(e),(e,t)=>t.case==="messageChanged"?this.withChanged(e,t.value.message):e);#e=new Map;isOutdatedBy(e){if(e.case!=="messageChanged")return e.case==="messagesHidden"||e.case==="blocksChanged";let{roomId:t,seq:s}=e.value.message;return this.pages.items.some(({message:n})=>n.roomId===t&&n.seq===s)}withChanged(e,t){return e.flatMap(s=>{let{roomId:n,seq:r,text:a}=s.message;return n!==t.roomId||r!==t.seq?s:t.deleteTime?[]:{message:t,ranges:a===t.text?s.ranges:[]}})}renderResults(e,t){c.mirror.addProfiles(this.pages.items.map(({message:r})=>r));let s=({message:r,ranges:a=[]})=>{let m=Ys(r.createTime);return l`<li part="result">
        ${r.system?l`<span class="avatar sign">${x("bell")}</span>`:S(r.sender)}
        <button type="button" class="jump" @click=${()=>this.#t(r)}>
          <span class="by">${r.system?me(r):A(r.sender)}</span>
          <small>
            ${r.roomId===e?h:this.#s(r.roomId)}
            <time datetime=${m.toISOString()}>${ke(m)}</time>
          </small>
          <span class="excerpt" dir="auto">${Qs(r,a)}</span>
        </button>
        ${t?.(r)}
        ${r.attachments.length?l`<chat-attachments .attachments=${r.attachments}></chat-attachments>`:h}
      </li>`},n=({message:r})=>`${r.roomId} ${r.seq}`;return l`<ul class="results">${U(this.pages.items,n,s)}</ul>`}#t({roomId:e,seq:t}){let s=this.#o(e)?.threadRoot;this.navigate({key:s?_s(s):e,seq:t})}#s(e){let t=this.#o(e),s=t?.threadRoot?this.#o(t.threadRoot.roomId):t;if(!s)return h;let n=t.threadRoot?l`${x("thread")}<span class="spoken">${i("thread")}</span>`:h,r=N(s)?i("placeDirect",{name:$(I(s))}):pe(s);return l`${n} <span class="ellipsis">${r}</span>`}#o(e){let t=c.mirror.get(e)?.room;if(t||this.#e.has(e))return t??this.#e.get(e);this.#e.set(e,void 0),c.client.rooms.getRoom({roomId:e}).then(s=>{this.#e.set(e,s.room),this.requestUpdate()},()=>{})}},Ue=new WeakMap;function Qs(o,e){if(Ue.has(o))return Ue.get(o);let t=[...o.text.replace(Xs,"\uFFFD")];for(let{start:p,end:u}of e)t[p]=Fe+t[p],t[u-1]+=as;let s=[...jt({...o,text:t.join("")})],n=s.indexOf(Fe),r=n>2*rs?n-rs:0,a=r+Js,d=((r?"\u2026":"")+s.slice(r,a).join("")+(a<s.length?"\u2026":"")).split(as).map(p=>{let[u,...f]=p.split(Fe);return f.length?l`${u}<mark>${f.join("")}</mark>`:u});return Ue.set(o,d),d}var ne={pinned:{sign:"pin",title:"pinnedTitle",empty:"pinnedEmpty",filter:He.PINNED},files:{sign:"file",title:"filesTitle",empty:"filesEmpty",filter:He.FILES},mentions:{sign:"mention",title:"mentionsTitle",empty:"mentionsEmpty",filter:He.MENTIONS},saved:{sign:"save",title:"savedTitle",empty:"savedEmpty",filter:void 0}};function We(o,e,t,s){let n=l`<chat-collection .kind=${e} .roomId=${t}></chat-collection>`;T(o,{title:i(ne[e].title),body:n,back:s,roomId:t})}var cs=o=>We(o,"saved",""),Be=class extends _{static properties={kind:{},roomId:{}};firstUpdated(){let{messages:e}=c.client,{filter:t}=ne[this.kind];this.pages.start(async(s,n)=>{let r=await(t?e.listMessages({target:eo(this.roomId),filter:t,pageToken:s},n):e.listSavedMessages({pageToken:s},n));return[r.messages.map(a=>({message:a})),r.nextPageToken]})}isOutdatedBy(e){if(super.isOutdatedBy(e))return!0;let t;if(e.case==="message"&&(t=e.value),e.case==="messageChanged"&&(t=e.value.message),t?.roomId!==this.roomId)return!1;let s=Ct(t.attachments).length,n={pinned:t.pinTime,files:s,mentions:t.mentions.includes(c.user)};return this.kind!=="saved"&&!!n[this.kind]}withChanged(e,t){if(this.kind!=="pinned")return super.withChanged(e,t);let s=e.filter(({message:a})=>a.seq>t.seq),n=e.filter(({message:a})=>a.seq<t.seq),r=s.length===e.length&&!this.pages.isComplete;return t.pinTime&&!r?[...s,{message:t},...n]:[...s,...n]}async#e({roomId:e,seq:t}){await F(this,c.client.messages.saveMessage({roomId:e,seq:t,remove:!0})),await this.pages.refresh()}render(){let{sign:e,empty:t}=ne[this.kind],s=n=>E("close",i("savedRemove"),()=>this.#e(n));return l`${this.renderResults(this.roomId,this.kind==="saved"?s:void 0)}
      ${this.pages.renderEnd(e,i(t))}`}};w("chat-collection",Be);import{AccountKind as to,reason as so}from"../client.js";var oo=6e4;async function ls(o){let e=o.getRootNode(),{accounts:t}=c.client,s=c.mirror.account??(await t.getOwnAccount({})).account,n=(f,g,v)=>({name:f,label:i(g),hint:i(v),type:"checkbox",value:!!s.privacy?.[f]}),r={name:"displayName",label:i("profileName"),value:s.displayName,hint:s.nameIsId?"":i("profileNameHint",{name:$(`@${s.name}`)})},a=s.displayNameFromHost||s.nameIsId&&s.kind!==to.GUEST,m=c.usersStartConversations||s.privacy?.rejectNewContacts,d=[...a?[]:[r],n("hidePresence","profilePresence","profilePresenceHint"),n("hideReadMarkers","profileMarkers","profileMarkersHint"),...m?[n("rejectNewContacts","profileContacts","profileContactsHint")]:[]],u=!s.avatarFromHost&&c.limits?.storesFiles?l`<chat-own-avatar></chat-own-avatar>`:"";b(e,{title:i("profileTitle"),text:u,fields:d,action:i("save")},f=>{let g=d.filter(({name:v,value:R})=>f[v]!==R);return t.updateAccount(Object.fromEntries(g.map(({name:v})=>[v,f[v]])))})}var Ke=class extends k{static styles=y`
    chat-own-avatar { --size: 56px; display: flex; flex-wrap: wrap; align-items: center; gap: 8px; color: var(--ink); }
    chat-own-avatar .avatar { margin-inline-end: 6px; }
    chat-own-avatar .avatar[data-presence]::after { display: none; }
    chat-own-avatar .button { padding: 5px 11px; font-size: 0.9em; }
    chat-own-avatar p { width: 100%; font-size: 0.9em; }
    chat-own-avatar p:empty { position: absolute; }
  `;#e=h;async#t(e){this.#s(e?i("profileUploading"):h);try{let{accounts:t}=c.client,s=e?(await Nt(e)).uri:"";await t.updateAccount({avatarUri:s}),this.#s(h)}catch(t){this.#s(l`<span class="error">${C(t)}</span>`)}}#s(e){this.#e=e,this.requestUpdate()}#o(e){let t=e.target;t.files?.length&&this.#t(t.files[0]),t.value=""}render(){let e=()=>this.querySelector("input").click(),t=()=>{this.querySelector("button").focus(),this.#t()};return l`${S(c.user)}
      <input type="file" accept="image/*" hidden @change=${this.#o} />
      <button type="button" class="button" @click=${e}>${i("profilePicture")}</button>
      ${c.mirror.account?.avatarUri?l`<button type="button" class="button" @click=${t}>${i("profileNoPicture")}</button>`:h}
      <p role="status">${this.#e}</p>`}};w("chat-own-avatar",Ke);function ds(o){b(o,{title:i("exportTitle"),text:i("exportText"),action:i("exportAction")},async()=>{let e=URL.createObjectURL(await c.client.exportZip());Object.assign(document.createElement("a"),{href:e,download:`chat-${X(c.user)}.zip`}).click(),setTimeout(()=>URL.revokeObjectURL(e),oo)})}function ms(o,{roomId:e,seq:t,sender:s}){let n=o.getRootNode(),{accounts:r,messages:a}=c.client,m=[{name:"complaint",type:"textarea",label:i("reportReason")}];s&&!c.mirror.blocked.includes(s)&&m.push({name:"block",type:"checkbox",label:i("reportBlock",{name:j(s)})});let d={title:i("reportTitle"),text:i("reportText"),fields:m,action:i("reportAction"),danger:!0};b(n,d,async({complaint:p,block:u})=>{u&&await r.blockAccount({user:s}),await a.reportMessage({roomId:e,seq:t,reason:p}).catch(f=>{throw so(f)==="LIMIT"?new Error(i("reportLimit")):f}),setTimeout(()=>b(n,{title:i("reportSent")}))})}function ps(o,e){let t=o.getRootNode(),{accounts:s}=c.client;if(c.mirror.blocked.includes(e))return void F(t,s.blockAccount({user:e,remove:!0}));let n=j(e),r=i("blockText",{name:n}),a={title:i("blockTitle",{name:n}),text:r,action:i("blockAction"),danger:!0};b(t,a,()=>s.blockAccount({user:e}))}function ie(o,e){if(!e||e===c.user)return;let t=c.mirror.blocked.includes(e);return{label:i(t?"unblockItem":"blockItem",{name:j(e)}),danger:!t,run:()=>ps(o,e)}}function us(o){T(o,{title:i("blockedTitle"),body:l`<chat-blocked></chat-blocked>`})}var Ve=class extends k{static styles=[G,y`chat-blocked { display: block; padding-block: 8px; }`];render(){let{blocked:e}=c.mirror,t=s=>l`<button type="button" class="button" aria-label=${i("unblockItem",{name:X(s)})}
        @click=${()=>ps(this,s)}>${i("unblockAction")}</button>`;return l`<ul class="users">${U(e,String,s=>oe(s,"",t(s)))}</ul>
      <div class="list-end" role="status">${e.length?h:se("block",i("blockedEmpty"))}</div>`}};w("chat-blocked",Ve);import{timestampDate as no}from"../client.js";var hs=o=>T(o,{title:i("sessions"),body:l`<chat-sessions></chat-sessions>`}),Ze=class extends k{static properties={sessions:{state:!0},error:{state:!0}};static styles=y`
    chat-sessions { display: grid; grid-template-columns: minmax(0, 1fr); gap: 10px; padding: 10px 16px; }
    chat-sessions li { display: flex; align-items: center; gap: 12px; padding: 8px 0; }
    chat-sessions li > span { display: grid; flex: 1; min-width: 0; }
    chat-sessions :is(svg, small, .note) { color: var(--soft); }
    chat-sessions :is(.button, .note) { font-size: 0.9em; }
    chat-sessions .button { justify-self: start; padding: 4px 11px; }
  `;connectedCallback(){super.connectedCallback(),this.#e()}async#e(e){try{await e;let{sessions:t}=await c.client.accounts.listSessions({});this.sessions=t.reverse().sort((s,n)=>+n.current-+s.current),this.error=void 0}catch(t){this.error=C(t)}}render(){return l`<ul>${this.sessions?.map(e=>this.#t(e))}</ul>
      ${this.error?l`<p class="error" role="alert">${this.error}</p>
            <button type="button" class="button" @click=${()=>this.#e()}>${i("retry")}</button>`:l`<p class="note">${i(this.sessions?"sessionsAbout":"loading")}</p>`}`}#t({id:e,label:t,current:s,createTime:n}){let{accounts:r}=c.client,a=t||i("unnamedSession"),m=[{name:"label",label:i("sessionName"),value:t,required:!0}],d=()=>b(this,{title:i("renameSession"),fields:m,action:i("save")},async g=>{await r.updateSession(g),await this.#e()}),p=()=>this.#e(r.logout({sessionId:e})),u=ke(no(n)),f=s?i("thisSession"):i("sessionSince",{time:u});return l`<li>
      ${x("device")}<span><bdi class="ellipsis">${a}</bdi><small>${f}</small></span>
      <button type="button" class="button" @click=${s?d:p}
        aria-label=${s?h:i("endNamedSession",{name:$(a)})}
        >${i(s?"renameSessionItem":"endSession")}</button>
    </li>`}};w("chat-sessions",Ze);var ro=3e3;function ao(o,e){let{hasOwnLogin:t}=c,s=t&&!_e();W(o,[B(o,"save")&&{label:i("menuSaved"),run:()=>cs(o)},{label:i("menuProfile"),run:()=>ls(o)},{label:i("menuBlocked"),run:()=>us(o)},{label:i("menuDownload"),run:()=>ds(o)},ss(),...e.menuItems?.()??[],t&&Q,s&&{label:i("sessions"),run:()=>hs(o)},s&&{label:i("changePasswordItem"),run:()=>co(o)},t&&{label:i("deleteAccountItem"),run:()=>lo(o,e,s),danger:!0},t&&{label:i(gs()?"logOutItem":"logOut"),run:()=>po(o,e)}])}var Ge=(o,e,t="current-password")=>({name:o,label:e,autocomplete:t,type:"password",required:!0});function co(o){let e=[Ge("oldPassword",i("currentPassword")),{...Ge("newPassword",i("newPassword"),"new-password"),hint:i("passwordHint")}],t={title:i("changePassword"),text:i("changePasswordAbout"),fields:e,action:i("changePassword")};b(o,t,s=>c.replaceToken(()=>c.client.accounts.changePassword(s)))}function lo(o,e,t){let s=[...t?[Ge("password",i("password"))]:[],{name:"erase",type:"checkbox",label:i("eraseMessages")}],n=i("deleteAccount");b(o,{title:n,text:i("deleteAccountAbout"),fields:s,action:n,danger:!0},async r=>{await c.client.accounts.deleteAccount(r),c.logOut(),e.requestUpdate(),await e.updateComplete,b(e.renderRoot,{title:i("accountDeleted")})})}var _e=()=>{let o=c.mirror.profile(c.user);return o?o.kind===io.GUEST:c.user.startsWith("guest-")},mo=({mirror:o}=c)=>[...o.rooms,...o.threads].some(e=>e.outgoing.length)||o.listStranded().length>0,gs=()=>_e()||mo();function po(o,e){if(!gs())return fs(e);let t=i(_e()?"guestLogoutAbout":"unsentLogoutAbout");b(o,{title:i("logOutQuestion"),text:t,action:i("logOut"),danger:!0},()=>fs(e))}async function fs(o){let e=(async()=>o.beforeLogout?.())().catch(console.error);await Promise.race([e,D(ro)]),await c.logOut()}async function ys(){let{client:o,user:e}=c,t=c.configuration.pushKey,s=Mt();(s.user!==e||s.key!==t)&&await $t(s);let{pushManager:n,scope:r}=await vs(),a=await n.subscribe({userVisibleOnly:!0,applicationServerKey:t}),m=JSON.stringify(a);await o.accounts.updateSession({pushToken:m,oldPushToken:s.token}),c.state==="open"&&c.user===e?Tt({user:e,key:t,token:m,scope:r}):await a.unsubscribe()}function uo(){return navigator.clearAppBadge?.().catch(()=>{}),ys()}async function ho(){let{client:o,user:e}=c;we(e)&&await Rt(()=>o)}async function Ye(o,e){let t=await vs(),s=async()=>(await t.getNotifications({tag:e.tag})).at(0);if(!((await s())?.data?.seq>=e.data.seq))return await t.showNotification(o,e),s()}async function vs(){let o=await navigator.serviceWorker.register(go(fo()));for(;!o.active;){let e=o.installing??o.waiting;if(!e)throw new Error("the service worker has not started; reload the page");await new Promise(t=>e.addEventListener("statechange",t,{once:!0}))}return o}function fo(){let o=c.client.endpoints.find(e=>new URL(e).origin===location.origin);return c.configuration.serviceWorker??`${o??"/chat"}/push-worker.js`}var bs;function go(o){let e={createScriptURL:t=>t};return bs??=globalThis.trustedTypes?.createPolicy("chat-worker",e)??e,bs.createScriptURL(o)}var bo=[[0,784],[.09,1175]],O,Ie,xs=()=>!!globalThis.AudioContext&&navigator.userActivation?.hasBeenActive!==!1;async function ws(){return!globalThis.AudioContext||(O??=new AudioContext,await Promise.race([O.resume().catch(()=>{}),new Promise(e=>setTimeout(e,1e3))]),O.state!=="running")?!1:(Ie=bo.map(([e,t])=>yo(O,O.currentTime+e,t)).at(-1),Ie.onended=({target:e})=>e===Ie&&O.suspend(),!0)}function yo(o,e,t){let s=e+.3,n=new GainNode(o,{gain:0});n.gain.setValueAtTime(0,e).linearRampToValueAtTime(.2,e+.01),n.gain.exponentialRampToValueAtTime(.001,s);let r=new OscillatorNode(o,{frequency:t});return r.connect(n).connect(o.destination),r.start(e),r.stop(s),r}function ks(){O||!globalThis.AudioContext||(O=new AudioContext,O.resume().then(()=>Ie?void 0:O.suspend(),()=>{}))}var xo=1e3,Rs=3e4,wo=1e4,ko=200,Pe=new Map,fe=new Map;async function Ro(o,e){let t=await Mo(o,e.message.roomId);if(!t||!ge(o)||!es(t.room,e.message))return;let s=await $o(e);if(!s||!ge(o)||Xe(s))return;let n=s.message,[r]=await Promise.all([Io(n,To(t)),Ot([n.sender])]);!r||!ge(o)||ns(n)||(is(n),!je(n.roomId)&&!Xe(s)&&await Po(t,s))}var ge=o=>c.state==="open"&&c.mirror===o,$s=()=>ts()==="granted";async function $o(o){let{roomId:e}=o.message,t=!Pe.has(e);if(Pe.set(e,o),!t)return;await D(ko);let s=Pe.get(e);return Pe.delete(e),s}function Mo(o,e){return new Promise(t=>{let s=()=>{n(),t(Te(o,e))},n=o.subscribe(()=>Te(o,e)&&s());Te(o,e)?s():setTimeout(s,wo)})}function To(o){let e=!!Ms(o.key);return e&&Zt()?4:(xs()||$s()?2:0)+(e?1:0)}async function Io(o,e){let t=`chat alert ${c.user} ${os(o)}`;await Je(`${t} ${e}`,Rs),await D(xo);let{held:s=[]}=await navigator.locks?.query().catch(()=>{})??{};return!s.some(r=>r.name.startsWith(`${t} `)&&Number(r.name.at(-1))>e)&&Je(t,Rs)}function Je(o,e){return new Promise(t=>{let s=n=>(t(!!n),n&&D(e));navigator.locks?navigator.locks.request(o,{ifAvailable:!0},s).catch(()=>t(!0)):t(!0)})}function Xe({message:o,wasWatched:e}){let t=c.mirror.get(o.roomId);return!t||[...t.messages,t.last].some(s=>s?.seq===o.seq&&s.deleteTime)?!0:t.room.readSeq>=(e?o.seq+1n:o.seq)}async function Po(o,e){let{mirror:t,user:s}=c,{sound:n=!0}=c.configuration,r=$s(),{heading:a,options:m}=Eo(o,e.message),d=n&&await Je("chat sound",400),p=r&&we(s),u=d&&!p&&await ws();if(!r||!ge(t))return;let g=await(p?Ye:Ao)(a,{...m,silent:!d||u});g&&ge(t)?So(g,e):g?.close()}function Eo({key:o,room:e},t){let s=q(o)??e,n=N(s)||zt(s)===t.sender,r=n&&!t.system?me(t):I(s),a=n||t.system?ee(t):i("preview",{name:me(t),text:ee(t)}),m=p=>p.replace(/\p{Bidi_Control}/gu,""),d={roomId:s.id,key:o,seq:Number(t.seq),url:location.href};return{heading:m(r)||i("messages"),options:{body:m(a),lang:It.language,tag:t.roomId,renotify:!0,data:d}}}async function Ao(o,e){try{let t=new Notification(o,e);return t.onclick=()=>{t.close(),window.focus(),Ts(e.data.key)},t}catch{return Ye(o,e)}}function So(o,e){let{roomId:t}=e.message,s=()=>{n(),c.beforeClose.delete(s),fe.get(t)?.notification===o&&(fe.delete(t),o.close())},n=c.observe(()=>{(Xe(e)||je(t))&&s()});c.beforeClose.add(s);let r=fe.get(t);fe.set(t,{notification:o,close:s}),r?.close()}function Ms(o){let e=q(o),t=[...Qt].filter(n=>n.hasUser),s=n=>n instanceof Gt&&!!e&&(n.room?n.room===e.id:!!e.key&&n.roomKey===e.key);return t.find(s)??t.find(n=>n.listsRooms||n.localName==="chat-room-list")}async function Ts(o){let e=c.state==="open"&&Ms(o);if(!e)return;e.localName==="chat-popup"?e.open=!0:e.scrollIntoView({block:"nearest"}),await e.updateComplete;let t=e.renderRoot.querySelector("chat-rooms, chat-conversation");t&&K(t,{key:o})}addEventListener("pagehide",()=>{for(let{notification:o,close:e}of fe.values())o.onclick&&e()});if(navigator.vendor?.startsWith("Apple")){let o=()=>c.configuration.sound!==!1&&ks();for(let e of["click","keydown"])addEventListener(e,o,!0)}try{navigator.serviceWorker.addEventListener("message",({data:o})=>o?.chatOpen&&Ts(o.chatOpen)),navigator.serviceWorker.startMessages()}catch{}import{MemberRole as Ns,RoomKind as lt}from"../client.js";import{MemberRole as Co}from"../client.js";var{UNSPECIFIED:No,BANNED:be,NONE:Qe,INVITED:ye,READER:et,MEMBER:Ee,MODERATOR:re,OWNER:tt}=Co,Es={[be]:"roleBanned",[ye]:"roleInvited",[et]:"roleReader",[Ee]:"roleMember",[re]:"roleModerator",[tt]:"roleOwner"},Oo=8,st=50,qo=100;function Is(o){let e=c.hasHostAccounts&&le(),t=c.usersStartConversations&&!e;return!!o&&!t&&o.members>qo&&o.role<re}var ot=[No,ye,be];function Ps(o,e){return async(t,s)=>{let n=[];for(let r=Number(t.charAt(0));r<ot.length;r++){let a={roomId:o,role:ot[r],pattern:e,pageSize:st,pageToken:t.slice(1)},{members:m,nextPageToken:d}=await c.client.rooms.listMembers(a,s);if(n.push(...m),d)return[n,r+d];t=""}return[n,""]}}var nt=class extends k{static properties={roomId:{},back:{attribute:!1}};static styles=[G,y`
      chat-members { display: block; border-top: 1px solid var(--line); }
      chat-members > header { display: flex; align-items: center; gap: 8px; min-height: 48px; padding: 8px 16px 2px; }
      chat-members > header h3 { flex: 1; color: var(--soft); font-size: 0.87em; font-weight: 600; }
      chat-members > header .button { padding: 4px 10px; font-size: 0.9em; }
      chat-panel chat-members .filter { margin-block-start: 4px; }
    `];#e=new Z(this,e=>e.case==="memberChanged"?e.value.roomId===this.roomId:e.case==="roomChanged"&&e.value.room?.id===this.roomId);#t=!1;#s;updated(){let e=Is(c.mirror.get(this.roomId)?.room);e!==this.#s&&(this.#s=e,this.#e.start(e?void 0:Ps(this.roomId,"")))}render(){let e=c.mirror.get(this.roomId)?.room;if(!e)return h;let t=l`<h3>${i("memberCount",{count:e.members})}</h3>`;if(Is(e))return l`<header>${t}</header>${se("lock",i("membersHidden"))}`;let{items:s,isComplete:n}=this.#e,r=n?[...s].sort((d,p)=>p.role-d.role):s;Dt(r.map(d=>d.name)),this.#t||=r.length>Oo;let a=()=>As(this,e.id,this.back),m=d=>this.#e.startAfterPause(Ps(e.id,d));return l`<header>
        ${t}
        ${Yt(e)?l`<button type="button" class="button" @click=${a}>${i("inviteItem")}</button>`:h}
      </header>
      ${this.#t?he(i("membersFind"),"",m):h}
      <ul class="users">${U(r,(d,p)=>d.name||p,d=>this.#o(e,d))}</ul>
      ${this.#e.renderEnd("search",i("membersEmpty"))}`}#o(e,t){let{name:s,role:n}=t,r=[n!==Ee&&i(Es[n]),s===c.user?i("membersYou"):c.mirror.blocked.includes(s)&&i("membersBlocked")],a=[this.#i(e,s),ie(this,s)].filter(f=>!!f),m=this.#n(e,t).filter(f=>!!f),d=[...m,m.length>0&&a.length>0&&Q,...a],p=i("membersActions",{name:X(s)}),u=qt(s);return oe(s,r.filter(Boolean).join(" \xB7 "),l`<span class="spoken">${u&&i(u)}</span>
        ${d.some(Boolean)?E("more",p,f=>W(f,d)):h}`)}#i(e,t){if(!t||t===c.user||N(e)||c.mirror.blocked.includes(t)||!H(this)||!te())return;let s=async()=>{let n=await c.client.rooms.openDirectRoom({name:t});this.navigate({key:n.room.id})};return{label:i("membersMessage"),run:s}}#n(e,{name:t,role:s}){let n=e.role===tt,r=n||e.role===re&&s<re;if(!t||t===c.user||!r)return[];let a=(m,d,p=!1)=>({label:i(m),danger:p,run:()=>this.#a(t,d,s===be)});return s===be?[a("membersUnban",Qe)]:s===ye?[a("membersUninvite",Qe)]:[n&&{label:i("transferItem"),run:()=>this.#r(t)},n&&s!==re&&a("membersMakeModerator",re),s!==Ee&&a("membersMakeMember",Ee),s!==et&&a("membersMakeReader",et),a("membersRemove",Qe,!0),a("membersBan",be,!0)]}async#a(e,t,s=!1){await c.client.rooms.setRole({roomId:this.roomId,user:e,role:t,endBan:s}),await this.#e.refresh()}#r(e){let s={title:i("transferTitle",{name:j(e)}),text:i("transferText"),action:i("transferAction"),danger:!0};b(this,s,()=>this.#a(e,tt))}};w("chat-members",nt);function As(o,e,t){let s=l`<chat-invitees .roomId=${e}></chat-invitees>`;T(o,{title:i("inviteTitle"),body:s,back:t,roomId:e})}var it=class extends k{static properties={roomId:{}};static styles=G;#e=new Z(this,e=>e.case==="memberChanged"&&e.value.roomId===this.roomId);#t=new Map;firstUpdated(){this.querySelector("input").focus({preventScroll:!0})}#s(e){let{accounts:t,rooms:s}=c.client,n=async(r,a)=>{let m=u=>s.listMembers({roomId:this.roomId,role:u,pattern:e,pageSize:st},a),[d,...p]=await Promise.all([t.listAccounts({pattern:e,pageSize:st,pageToken:r},a),...ot.map(m)]);return this.#t=new Map(p.flatMap(u=>u.members.map(f=>[f.name,f.role]))),[d.accounts.map(u=>u.name),d.nextPageToken]};this.#e.startAfterPause(e?n:void 0)}async#o(e){await c.client.rooms.setRole({roomId:this.roomId,user:e,role:ye}),this.#t.set(e,ye),this.requestUpdate(),this.querySelector("input").focus({preventScroll:!0})}render(){let e=n=>{let r=this.#t.get(n),a=l`<button type="button" class="button" aria-label=${i("inviteUser",{name:X(n)})}
        @click=${()=>F(this,this.#o(n))}>${i("inviteAction")}</button>`;return r?oe(n,i(Es[r]),h):oe(n,"",a)},{isComplete:t,items:s}=this.#e;return l`${he(i("inviteFind"),"",n=>this.#s(n))}
      <ul class="users" aria-live="polite">${U(s,String,e)}</ul>
      ${this.#e.renderEnd("search",i(t?"inviteEmpty":"inviteHint"))}`}};w("chat-invitees",it);import{MemberRole as Lo,RoomKind as Do}from"../client.js";var{READER:jo,MEMBER:rt,MODERATOR:zo,OWNER:Fo,NOBODY:Uo}=Lo,Ss=60,Ho=3600,at=86400;function Cs(o,e){let t=o.getRootNode(),{rooms:s}=c.client,n=Bo(e),r=async()=>(await s.getRoom({roomId:e.id})).room.rules;b(t,{title:i("rulesTitle"),fields:n,action:i("save")},async a=>{let m=n.filter(({name:g,value:v})=>a[g]!==v),d=Object.fromEntries(m.map(({name:g})=>[g,Wo(g,a[g])])),p=async()=>s.updateRoom({roomId:e.id,rules:{...await r(),...d,$typeName:void 0}});if(!("retention"in d))return p();let u=await r(),f=await Ko(u?.retention,d.retention);if(!f)return p();setTimeout(()=>b(t,{title:i("rulesLossTitle"),text:f,action:i("rulesLossAction"),danger:!0},p))})}function Bo(o){let e=o.rules??{},t=(m,d)=>[String(m),i(d)],s=[t(jo,"rulesReaders"),t(rt,"rulesMembers"),t(zo,"rulesModerators"),t(Fo,"rulesOwner"),t(Uo,"rulesNobody")],n=[t(0,"rulesOff"),...[10,30,Ss,5*Ss,Ho].map(ct)],r=[t("","rulesDefault"),t(0,"rulesForever"),...[at,7*at,30*at].map(ct)],a=(m,d)=>({name:m,label:i(d),type:"checkbox",value:!!e[m]});return[ve("send","rulesSend",s,e.send||rt),ve("threadReply","rulesThreadReply",[t(0,"rulesSenders"),...s],e.threadReply??0),ve("invite","rulesInvite",s,e.invite||rt),{...ve("slowMode","rulesSlowMode",n,e.slowMode?.seconds??0),hint:i("rulesSlowModeHint")},{...ve("retention","rulesRetention",r,e.retention?.seconds??""),hint:i("rulesRetentionHint")},a("hideHistory","rulesHideHistory"),...o.kind===Do.PUBLIC?[a("guestsAllowed","rulesGuests")]:[]]}function ve(o,e,t,s){let n=String(s);return t.some(([r])=>r===n)||(t=[...t,ct(Number(n))]),{name:o,label:i(e),type:"select",options:t,value:n}}function Wo(o,e){return o==="slowMode"||o==="retention"?e===""?void 0:{seconds:BigInt(e)}:typeof e=="boolean"?e:Number(e)}async function Ko(o,e){let{settings:t}=await c.client.cluster.getSettings({}),[s,n]=[o,e].map(r=>Number((r??t?.retention)?.seconds)||1/0);return n<s?i("rulesLossText",{duration:Se(n)}):""}var ct=o=>[String(o),Se(o)];var Vo=100;function qs(o,e){T(o,{title:i("detailsTitle"),body:l`<chat-details .roomId=${e}></chat-details>`,roomId:e})}var dt=class extends k{static properties={roomId:{}};static styles=y`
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
    @media (hover) { chat-details > .rows button:hover { background: var(--hover); } }
    chat-details > .rows svg { color: var(--soft); }
    chat-details > .rows .danger, chat-details > .rows .danger svg { color: var(--bad); }
  `;render(){let e=c.mirror.get(this.roomId)?.room;if(!e)return Oe(this)?.close(),h;let t=this.getRootNode(),s=()=>qs(t,e.id),r=["pinned","files","mentions"].filter(a=>a!=="pinned"||B(this,"pin")).map(a=>({icon:ne[a].sign,label:i(ne[a].title),run:()=>We(t,a,e.id,s)}));return l`<header>
        ${ue(e)}
        <h3>${N(e)?A(e.peer):l`<bdi>${e.displayName||e.name}</bdi>`}</h3>
        <p class="kind">${Zo(e)}</p>
        ${e.topic?l`<p class="topic" dir="auto">${e.topic}</p>`:h}
      </header>
      ${Os(r)} ${Os(this.#e(e))}
      <chat-members .roomId=${e.id} .back=${s}></chat-members>`}#e(e){let t=e.role===Ns.OWNER,s=H(this)&&e.members<=Vo,n=!N(e)&&!e.key,r=ie(this,e.peer);return[z(e,"update")&&{icon:"pencil",label:i("renameItem"),run:()=>this.#t(e)},t&&{icon:"rules",label:i("rulesItem"),run:()=>Cs(this,e)},s&&{icon:"archive",label:i(e.archived?"restoreItem":"archiveItem"),run:()=>this.#s(e)},r&&{...r,icon:"block"},n&&{icon:"leave",label:i("leaveItem"),run:()=>this.#o(e),danger:!0},t&&{icon:"trash",label:i("deleteRoomItem"),run:()=>this.#i(e),danger:!0}].filter(m=>!!m)}#t(e){let t=e.displayName||e.name,s=[{name:"name",label:i("renameName"),value:t,required:!0},{name:"topic",label:i("renameTopic"),value:e.topic}];b(this,{title:i("renameTitle"),fields:s,action:i("save")},({name:n,topic:r})=>{let a=d=>c.client.rooms.updateRoom({roomId:e.id,...d,...r!==e.topic&&{topic:r}});return n===t?a({}):e.key||e.kind===lt.PUBLIC&&!c.publicRooms?a({displayName:n}):Re(n,a)})}#s(e){let t=$(I(e)),s=e.archived,n=s?{title:i("restoreTitle",{name:t}),text:i("restoreText"),action:i("restoreAction")}:{title:i("archiveTitle",{name:t}),text:i("archiveText"),action:i("archiveAction")},r=()=>c.client.rooms.archiveRoom({roomId:e.id,restore:s});b(this,n,s?r:this.#n(r))}#o(e){let t=l`${e.role===Ns.OWNER?l`<p>${i("leaveAsOwner")}</p>`:h}
      <p>${i(e.kind===lt.PRIVATE?"leavePrivate":"leavePublic")}</p>`,s=$(I(e)),n={title:i("leaveTitle",{name:s}),text:t,action:i("leaveAction"),danger:!0},r=()=>c.client.rooms.leaveRoom({roomId:e.id});b(this,n,this.#n(r))}#i(e){let t=$(I(e)),s=i("deleteRoomText"),n={title:i("deleteRoomTitle",{name:t}),text:s,action:i("deleteRoomAction"),danger:!0},r=()=>c.client.rooms.deleteRoom({roomId:e.id});b(this,n,this.#n(r))}#n(e){let t=Oe(this);return async()=>{await e(),t.navigate({key:""}),await t.close()}}};w("chat-details",dt);function Zo(o){return N(o)?Lt(o.peer):o.kind!==lt.PUBLIC?o.key?"":i("kindPrivate"):o.displayName?i("kindPublicNamed",{name:$(o.name)}):i("kindPublic")}function Os(o){let e=t=>l`<button type="button" class=${t.danger?"danger":""} @click=${()=>t.run()}
      >${x(t.icon)}${t.label}</button>`;return o.length?l`<div class="rows">${o.map(e)}</div>`:h}import{MemberRole as zs,reason as Yo,RoomKind as Ds}from"../client.js";import{toRoom as Go}from"../client.js";var _o=30,Ls=new WeakMap;function pt(o,e,t=Ls.get(c.mirror)??""){let s=l`<chat-search .roomId=${e} .words=${t}></chat-search>`;T(o,{title:i("searchMessages"),body:s})}var mt=class extends _{static properties={roomId:{},words:{}};static styles=[..._.styles,y`
      chat-search { display: block; }
      chat-search .scope { display: flex; align-items: center; gap: 8px; padding: 2px 18px; font-size: 0.9em; }
      chat-search .scope input { flex: none; width: 16px; height: 16px; margin: 4px 0; accent-color: var(--accent); }
    `];#e=!1;firstUpdated(){this.#t(this.words,!0),this.querySelector("input").focus({preventScroll:!0}),this.querySelector("input").select()}#t(e,t){Ls.set(c.mirror,e);let s=this.roomId&&(this.#e||!H(this))?Go(this.roomId):void 0,n=async(r,a)=>{let m=await c.client.messages.searchMessages({words:e,target:s,pageSize:_o,pageToken:r},a);return[m.messages.map((d,p)=>({message:d,ranges:m.highlights[p]?.ranges})),m.nextPageToken]};t?this.pages.start(e?n:void 0):this.pages.startAfterPause(e?n:void 0)}#s(e){this.#e=e.target.checked,this.#t(this.querySelector("input").value.trim(),!0)}render(){let e=H(this)?c.mirror.get(this.roomId)?.room:void 0,{isComplete:t,items:s}=this.pages,n=i(t?"searchEmpty":"searchHint");return l`${he(i("searchWords"),this.words,(r,a)=>this.#t(r,a))}
      ${e?l`<label class="scope"><input type="checkbox" @change=${this.#s} />
            <span class="ellipsis">${i("searchOnlyIn",{name:$(I(e))})}</span></label>`:h}
      ${this.renderResults(e&&!this.#e?"":this.roomId)}
      ${this.pages.renderEnd("search",n,i("searchCount",{count:s.length}))}`}};w("chat-search",mt);var Jo=150,Xo=8,Qo=50,ut=class extends k{static properties={text:{},listing:{},found:{state:!0},error:{state:!0}};static styles=y`
    chat-finder { display: block; }
    chat-rooms chat-finder .entry { --size: 28px; min-height: 38px; }
    chat-finder .entry > .label { flex: 1; min-width: 0; }
    chat-finder .heading { display: flex; align-items: center; justify-content: space-between; }
    chat-rooms chat-finder .heading:has(button) { padding-block: 0; padding-inline-end: 2px; }
    chat-finder .error { padding: 8px; }
  `;#e=new AbortController;disconnectedCallback(){super.disconnectedCallback(),this.#e.abort()}openFirst(){this.querySelector(this.found?"ul button":".result")?.click()}willUpdate(e){if(!e.has("text")&&!e.has("listing"))return;this.#e.abort(),this.#e=new AbortController,this.found=void 0,this.error=void 0;let{signal:t}=this.#e;setTimeout(()=>{t.aborted||this.#t()},this.listing?0:Jo)}async#t(){let{rooms:e,accounts:t}=c.client,{signal:s}=this.#e,n=this.found,r={pattern:this.#s,pageSize:this.listing?Qo:Xo},a=this.listing==="archived",m=async d=>{if(a)return e.listRooms({archived:!0,pageToken:d},{signal:s});let p=await e.searchRooms({...r,pageToken:d},{signal:s}).catch(De),u=r.pattern.replace(/\s+/g,"-");return!p||d||p.rooms.length||p.nextPageToken||u===r.pattern?p:e.searchRooms({pattern:u},{signal:s})};try{let[d,p]=await Promise.all([n?.nextRooms===""?void 0:m(n?.nextRooms),n?.nextAccounts===""||a?void 0:t.listAccounts({...r,pageToken:n?.nextAccounts},{signal:s}).catch(De)]);if(s.aborted||n!==this.found)return;let u=d?.rooms.filter(f=>this.listing!=="all"||en(f))??[];this.error=void 0,this.found={rooms:[...n?.rooms??[],...u],accounts:[...n?.accounts??[],...p?.accounts??[]],nextRooms:d?.nextPageToken??"",nextAccounts:p&&te()?p.nextPageToken:""},this.#o&&!u.length&&!p?.accounts.length&&await this.#t()}catch(d){s.aborted||(this.error=C(d))}}get#s(){return this.text.replace(/^[@＠#](?=.)/,"")}get#o(){return!!(this.found?.nextRooms||this.found?.nextAccounts)}render(){let{text:e,listing:t,found:s,error:n}=this,r=t==="archived",a=this.#n(),m=a.length?"":this.#i(),d={text:$(e)},{mirror:p}=c,u=()=>{let v=this.closest("chat-rooms"),R=q(this.roomKey)?.id??"";this.close(),pt(v,R,e)},f=()=>Fs(this.closest("chat-rooms"),e,this.close),g=()=>p.loadRooms().catch(v=>this.error=C(v));return l`<div class="heading" part="list-heading">
        <h2>${i(r?"archivedRooms":"findResults")}</h2>
        ${t?E("close",i("close"),this.close):h}
      </div>
      <div role="status">
        ${m?l`<p class="note">${m}</p>`:h}
        ${s&&a.length?l`<span class="spoken">${i("findCount",{count:a.length})}</span>`:h}
      </div>
      ${n?l`<p class="error" role="alert">${n}</p>`:h}
      <ul>
        ${a}
        ${this.#o?xe("down",i("showMoreResults"),()=>this.#t()):h}
        ${e?xe("search",i("findMessages",d),u):h}
        ${n&&!s?xe("down",i("retry"),()=>this.#t()):h}
        ${e&&p.hasMoreRooms?xe("down",i("findOlderRooms"),g):h}
        ${e&&te()?xe("plus",i("createNamedRoom",d),f):h}
      </ul>`}#i(){return this.found?this.listing==="archived"?i("noArchived"):this.listing==="all"?i(_t()?"directoryEmpty":"findByNameHint"):i(le()?"guestHint":"nothingFound"):this.error?"":i("loading")}#n(){let{rooms:e=[],accounts:t=[]}=this.found??{};return this.listing==="archived"?e.map(n=>this.#d(n)):this.listing?[...t.filter(({name:n})=>n!==c.user).map(({name:n})=>this.#r(n)),...e.map(n=>this.#l(n))]:this.#a(e,t)}#a(e,t){let{mirror:s,user:n}=c,r=on(this.#s),m=s.rooms.map(u=>u.room).filter(u=>u.role!==zs.INVITED).filter(u=>r(tn(u))||e.some(({id:f})=>f===u.id)||t.some(({name:f})=>f===u.peer)),d=e.filter(({id:u})=>!m.some(f=>f.id===u)),p=t.filter(({name:u})=>te()&&u!==n&&!m.some(f=>f.peer===u));return[...m.map(u=>this.#d(u)),...d.map(u=>this.#l(u)),...p.map(({name:u})=>this.#r(u))]}#r(e){let t=()=>c.client.rooms.openDirectRoom({name:e});return this.#c(S(e),A(e),t)}#l(e){let t=()=>c.client.rooms.joinRoom({room:{case:"name",value:e.name}});return this.#c(ue(e),pe(e),t,l`<span class="tag">${i("join")}</span>`)}#d(e){return this.#c(ue(e),pe(e),async()=>({room:e}))}#c(e,t,s,n=h){let r=async()=>{let a=this.closest("chat-rooms");try{let{room:m}=await s();this.close(),K(a,{key:m.id})}catch(m){this.error=le()&&Yo(m)==="NOT_ALLOWED"?i("guestNeedsInvitation"):C(m)}};return l`<li><button type="button" class="entry result" @click=${()=>F(this,r())}>
      ${e}<span class="label">${t}</span>${n}
    </button></li>`}};w("chat-finder",ut);var en=o=>o.role<zs.READER,xe=(o,e,t)=>l`<li><button type="button" class="entry" @click=${t}>
    <span class="avatar sign">${x(o)}</span><span class="ellipsis">${e}</span>
  </button></li>`,tn=o=>`${I(o)} ${o.peer?de(c.mirror.profile(o.peer)):Ft(o)}`,sn=new Intl.Collator("en",{sensitivity:"base"}),js=o=>o.normalize("NFKD").toLowerCase().replace(/(?![\u0900-\u0eff\u3099\u309a])[\p{Mn}\p{Default_Ignorable_Code_Point}'’\u0640]/gu,"").replace(/[ıßæœ]/g,e=>({\u0131:"i",\u00DF:"ss",\u00E6:"ae",\u0153:"oe"})[e]).normalize("NFC");function on(o){let e=js(o).split(/[\s*]+/).filter(Boolean);return t=>(t=js(t),e.every(s=>{for(let n=0;n+s.length<=t.length;n++)if(sn.compare(t.slice(n,n+s.length),s)===0)return!0;return!1}))}function Fs(o,e,t){let{publicRooms:s}=c,n=[{name:"title",label:i("newRoomTitle"),value:e,required:!0},{name:"topic",label:i("newRoomTopic"),hint:i("newRoomTopicHint")},...s?[{name:"isPrivate",type:"checkbox",label:i("newRoomPrivate")}]:[]];b(o,{title:i("createRoom"),fields:n,action:i("createRoom")},async({title:r,topic:a,isPrivate:m})=>{let d=m||!s?Ds.PRIVATE:Ds.PUBLIC,{room:p}=await Re(r,u=>c.client.rooms.createRoom({...u,topic:a,kind:d}));t?.(),K(o,{key:p.id})})}import{MemberRole as rn,threadKey as an,timestampFromDate as cn}from"../client.js";var nn=y`
  .sheet {
    width: 100%; max-width: 480px; max-height: 85%; margin-bottom: 0; padding: 0; overscroll-behavior: contain;
    border: 0; border-radius: calc(var(--radius) * 2) calc(var(--radius) * 2) 0 0;
    background: var(--raised); color: inherit; box-shadow: var(--shadow); animation: slide 0.15s ease-out;
    -webkit-user-select: none; user-select: none;
  }
  @keyframes slide { from { opacity: 0; translate: 0 40px; } }
  .sheet::backdrop { background: #0006; }
  .sheet > p { padding: 14px 17px 4px; color: var(--soft); font-size: 0.87em; }
  .sheet > .menu { padding: 6px 6px max(10px, env(safe-area-inset-bottom)); outline: none; }
  .sheet > .menu > button { max-width: none; }
`;function Us(o,e,t,s){let n=Object.assign(document.createElement("dialog"),{className:"sheet",ariaLabel:e}),r=Object.assign(document.createElement("p"),{className:"ellipsis",dir:"auto"}),a=Vt(o,t,s,()=>n.close());r.textContent=e,n.append(r,Object.assign(a,{tabIndex:-1,autofocus:!0})),n.onclose=()=>n.remove(),n.onclick=({target:m})=>{m===n&&n.close()},V(o,nn),$e(o).append(n),n.showModal()}var ln=["\u{1F44D}","\u2764\uFE0F","\u{1F602}","\u{1F389}","\u{1F440}","\u2705"],Bs=y`
  .menu > .quick { display: flex; }
  .menu > .quick:not(:last-child) { margin-bottom: 5px; padding-bottom: 5px; border-bottom: 1px solid var(--line); }
  .menu > .quick button {
    display: grid; place-items: center; flex: 1; min-width: 36px; height: 36px;
    border-radius: var(--radius); font-size: 1.25em; outline-offset: -2px;
  }
  @media (hover) { .menu > .quick button:hover { background: var(--hover); } }
  .sheet .quick button { font-size: 1.6em; }
  .reactors { display: grid; grid-template-columns: auto 1fr; gap: 8px 12px; margin: 0; color: var(--ink); }
  .reactors dd { margin: 0; }
`,dn=(o,e)=>W(o,[],Ks(o,e));function mn(o,e,t){let{settings:s,user:n,mirror:r}=c,{roomId:a,seq:m}=e,d=q(t),p=o.closest(".row"),u=e.sender===n,f=!!r.account?.operator,g=d.id!==t,R=(u||e.requester===n&&!e.system)&&!e.type&&Bt(e,s?.deleteWindow)||d.role>=rn.MODERATOR,P=p.getRootNode(),Ae=(L,ce)=>({label:L,run:()=>navigator.clipboard.writeText(ce),done:i("codeCopied")}),Y=L=>Object.entries(L).flatMap(([ce,vt])=>vt&&B(p,ce)?vt:[]),M=Y({reply:Ut(t)&&{label:i("reply"),run:()=>qe(p)?.reply(e)},thread:!g&&z(d,"threadReply")&&{label:i("replyInThread"),run:()=>K(p,{key:an(e)})},edit:Wt(e,t)&&{label:i("edit"),run:()=>qe(p)?.edit(e)},react:e.reactions.length>0&&{label:i("showReactions"),run:()=>gn(p,e)},copy:e.text&&Ae(i("copyText"),e.text),"copy-id":f&&!d.key&&Ae(i("copyID"),`${a}:${m}`),pin:!g&&z(d,"pin")&&{label:i(e.pinTime?"unpin":"pin"),run:()=>Me(P,e,pn(!e.pinTime))},save:{label:i("saveMessage"),run:()=>Me(P,e,{...un,done:i("saved")})},hide:{label:i("hideMessage"),run:()=>Hs(P,e,i("hideQuestion"),hn)}}),J=Y({report:!u&&{label:i("reportItem"),run:()=>ms(p,e),danger:!0},block:!r.blocked.includes(e.sender)&&ie(p,e.sender),delete:R&&{label:i("deleteItem"),run:()=>Hs(P,e,i("deleteQuestion"),fn),danger:!0}}),bt=[Ht(p,e,d),M,J].filter(L=>L.length).flatMap((L,ce)=>ce?[Q,...L]:L),yt=z(d,"react")&&B(p,"react")?Ks(o,e):h;o===p?Us(p,ee(e),bt,yt):W(o,bt,yt)}var Ws=()=>cn(new Date),pn=o=>({topic:"pin",call:(e,t,s)=>e.pinMessage({...t,remove:!o},s),preview:e=>!!e.pinTime===o?e:{...e,pinTime:o?Ws():void 0}}),un={topic:"save",call:(o,e,t)=>o.saveMessage(e,t)},hn={topic:"hide",call:(o,{seq:e,...t},s)=>o.hideMessages({...t,seqs:[e]},s),preview:()=>{}},fn={topic:"delete",call:(o,{seq:e,...t},s)=>o.deleteMessages({...t,seqs:[e]},s),preview:o=>o.deleteTime?o:{...o,deleteTime:Ws(),reactions:[]}};function Ks(o,e){let t=o.getRootNode();V(t,Bs);let s=async()=>{let n=await Jt(o);n&&Le(t,e,n)};return l`<div class="quick">
    ${ln.map(n=>l`<button type="button" role="menuitem" @click=${()=>Le(t,e,n)}>${n}</button>`)}
    <button type="button" role="menuitem" title=${i("otherReaction")} @click=${s}>${x("plus")}</button>
  </div>`}async function gn(o,e){let t=o.getRootNode(),s=await Kt(e),n=l`<dl class="reactors">
    ${e.reactions.map(({key:r})=>l`<dt>${r}</dt><dd>${Pt(s(r).map(j))}</dd>`)}
  </dl>`;V(t,Bs),b(t,{title:i("reactions"),text:n})}function Hs(o,e,t,s){b(o,{title:t,text:ee(e),action:i("delete"),danger:!0},()=>Me(o,e,s))}import{findMentions as bn}from"../client.js";var yn=6,vn=30,xn=100,wn=500,kn=80,Rn=y`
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
`,ft=class{id;items=[];index=0;start=0;#e="";#t;#s;constructor(e,t){this.id=t,this.#s=()=>e.requestUpdate(),V(e,Rn)}get selected(){return this.items[this.index]}get isTypedOut(){let e=this.items.filter(t=>t.text.toLowerCase()===`@${this.#e.slice(1).toLowerCase()}`);return e.length===1&&e[0]===this.selected}update(e,t,s){let n=$n(t,s),r=s-n.length;if(n===this.#e&&r===this.start)return;let a=g=>ht(g,ae(n.slice(1)))<Vs,m=n&&r===this.start?this.items.filter(a):[];if(this.close(),this.#e=n,this.start=r,this.#o(m),!n)return;this.#t=new AbortController;let{signal:d}=this.#t,p=g=>{d.aborted||this.#o(g)},u=n.slice(1);(n[0]===":"?Mn(u).then(p):Tn(e,u,d,p)).catch(()=>{})}close(){this.#t?.abort(),this.items.length&&this.#o([])}reset(){this.close(),this.#e=""}move(e){this.index=(this.index+e+this.items.length)%this.items.length,this.#s()}#o(e){let t=a=>a?.chosen?.name??a?.text,s=this.index>0&&t(this.selected),n=ae(this.#e.slice(1));this.items=e.sort((a,m)=>ht(a,n)-ht(m,n)).slice(0,yn);let r=this.items.findIndex(a=>t(a)===s);this.index=Math.max(0,r),this.#s()}render(e){return this.items.length?l`<ul class="suggestions" part="suggestions" id=${this.id} role="listbox" aria-label=${i("suggestions")}
      @mousedown=${t=>t.preventDefault()}>${this.items.map((t,s)=>l`
      <li id="${this.id}-${s}" role="option" aria-selected=${s===this.index}
        @click=${()=>e(t)}>${t.render()}</li>`)}</ul>`:h}};function $n(o,e){let t=o.slice(Math.max(0,e-64),e),s=/[@＠][^\s@＠]*$|(?<![\w:]):[a-z\d+][\w+-]+$/iu.exec(t)?.[0]??"";if(!s)return"";let n=e-s.length,r=`${o.slice(0,n)}@everyone ${o.slice(e)}`;return bn(r,[]).ranges.some(a=>a.start===n)?s:""}async function Mn(o){return(await Xt(o.toLowerCase())).map(({emoji:e,shortcode:t})=>({text:e,words:[t],render:()=>l`<span class="symbol">${e}</span><bdi dir="ltr" class="ellipsis">:${t}:</bdi>`}))}async function Tn(o,e,t,s){let{client:n,mirror:r,user:a}=c,m=q(o);if(!m)return;await D(kn);let d=[];if(z(m,"mentionEveryone")&&"everyone".startsWith(e.toLowerCase())){let R=()=>l`<span class="symbol">${x("bell")}</span><bdi>@everyone</bdi>
      <small class="ellipsis">${i("notifiesAll")}</small>`;d.push({text:"@everyone",words:["everyone"],render:R})}let p=r.get(o)?.messages.map(R=>R.sender)??[],u=(R,P)=>p.lastIndexOf(P)-p.lastIndexOf(R),f=(R,P)=>+P.startsWith(ae(e))-+R.startsWith(ae(e)),g=[],v="";do{let R={roomId:m.id,pattern:e,pageSize:wn,pageToken:v},P=await n.rooms.listMembers(R,{signal:t}),Y=P.members.map(M=>M.name).filter(M=>M&&M!==a).sort((M,J)=>f(M,J)||u(M,J)).slice(0,xn);if(Y.length){let{accounts:M}=await n.accounts.batchGetAccounts({names:Y},{signal:t});g.push(...M)}g.sort((M,J)=>u(M.name,J.name)),v=P.nextPageToken,(Y.length||!v)&&s([...g.flatMap(In),...d])}while(v&&g.length<vn)}function In(o){let{name:e,nameIsId:t}=o,s=t?de(o):e;if(!s||ae(s)==="everyone")return[];let n=()=>l`${S(e)}${A(e)}`,r=t?{name:e,displayName:s}:void 0;return[{text:`@${s}`,words:[s,...de(o).split(" ")],render:n,chosen:r}]}var ae=o=>o.normalize("NFKD").replace(/\p{M}/gu,"").toLowerCase(),Vs=3;function ht({words:o},e){let t=o.map(ae);return t[0]===e?0:t.some(s=>s.startsWith(e))?1:t.some(s=>s.includes(e))?2:Vs}import{isStoredFile as Pn}from"../client.js";var En=50;function An(o,e,t){let s=$e(o);s.querySelector("chat-viewer")||s.append(Object.assign(document.createElement("chat-viewer"),{photos:e,index:t}))}var gt=class extends k{static properties={index:{state:!0},status:{state:!0},isZoomed:{state:!0}};static styles=y`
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
  `;#e;constructor(){super(),this.status="loading"}get#t(){return this.querySelector("dialog")}firstUpdated(){this.#t.showModal()}render(){let e=this.photos[this.index],t=Ne(e),s=this.photos.length;return l`<dialog part="viewer" aria-label=${t} @close=${()=>this.remove()} @keydown=${this.#d}>
      <div class="bar">
        <div class="about" aria-live="polite" aria-atomic="true">
          ${At(e)}
          <small>
            ${s>1?l`<bdi>${i("photoNumber",{number:this.index+1,count:s})}</bdi>`:h}
            <bdi>${Et(e.sizeBytes)}</bdi>
          </small>
        </div>
        <button type="button" class="icon" title=${i("zoomPhoto")} aria-label=${i("zoomPhoto")}
          aria-pressed=${!!this.isZoomed} @click=${()=>this.#r()}>${x("search")}</button>
        ${E("download",i("saveFile",{name:t}),()=>St(this,e))}
        ${E("close",i("close"),()=>this.#t.close())}
      </div>
      <div class="stage ${this.isZoomed?"zoomed":""}" tabindex=${this.isZoomed?0:-1} autofocus
        @click=${this.#l} @touchstart=${this.#c} @touchend=${this.#m}>
        ${xt(this.index,this.#s(e))}
      </div>
      <div class="turn" ?hidden=${s<2}>
        ${E("back",i("previousPhoto"),()=>this.#n(-1))}
        ${E("forward",i("nextPhoto"),()=>this.#n(1))}
      </div>
      <div class="notice" role="status">${this.#o()}</div>
    </dialog>`}#s(e){let{index:t}=this,s=m=>()=>{t===this.index&&(this.status=m)},n=l`<img class="preview" alt="" ${Ce(e.thumbnailUri)} />`,r=l`<img class="original" alt=${Ne(e)} ?hidden=${this.status!=="shown"}
      @load=${s("shown")} ${Ce(e.uri,s("failed"))} />`,a=this.status!=="shown"&&Pn(e.thumbnailUri);return l`${a?n:h}${this.status==="failed"?h:r}`}#o(){if(this.status!=="failed")return this.status==="loading"?i("loading"):h;let e=()=>{this.status="loading",this.#i.focus()};return l`${i("viewerFailed")}<button type="button" class="button" @click=${e}>${i("retry")}</button>`}get#i(){return this.querySelector(".stage")}#n(e){this.photos.length<2||(this.status==="failed"&&this.#i.focus(),this.index=(this.index+e+this.photos.length)%this.photos.length,this.status="loading",this.isZoomed=!1)}#a(e){this.#n(this.matches(":dir(rtl)")?-e:e)}async#r(e=.5,t=.5){this.isZoomed=!this.isZoomed&&this.status==="shown",await this.updateComplete;let s=this.#i,n=(this.matches(":dir(rtl)")?e-1:e)*(s.scrollWidth-s.clientWidth);s.scrollTo(n,t*(s.scrollHeight-s.clientHeight)),this.isZoomed&&s.focus()}#l(e){let t=e.target;t===this.#i?this.#t.close():this.#r(e.offsetX/t.offsetWidth,e.offsetY/t.offsetHeight)}#d(e){if(wt(e))return;e.stopPropagation();let t={ArrowLeft:-1,ArrowRight:1}[e.key];t&&!this.isZoomed&&!e.altKey&&!e.metaKey&&this.#a(t)}#c({touches:e}){let t=e.length===1&&!this.isZoomed&&(visualViewport?.scale??1)<1.05;this.#e=t?e[0]:void 0}#m({changedTouches:[e]}){if(!this.#e)return;let[t,s]=[this.#e.clientX-e.clientX,this.#e.clientY-e.clientY];Math.abs(t)>Math.max(En,Math.abs(s))&&this.#a(Math.sign(t))}};w("chat-viewer",gt);export{ft as Suggestions,Ro as alertUser,uo as continuePush,Fs as createRoom,ao as openAccountMenu,mn as openMessageMenu,dn as openReactions,qs as showDetails,As as showInvitees,pt as showSearch,An as showViewer,ys as subscribeToPush,ho as unsubscribeFromPush};
