import{E as z,J as v,K as A,L as T,M as B,a as L,f as O,g as H,j as N,u as S,w as y,x,y as j,z as w}from"./chunk-6OC5FHZJ.js";import{F as h,G as W,H as f,c as $,d as p,f as q,i as b,m as t,o as I,x as D,z as M}from"./chunk-3LRCZPQL.js";import{MemberRole as V,threadKey as X,timestampDate as Y}from"../client.js";var Z=["\u{1F44D}","\u2764\uFE0F","\u{1F602}","\u{1F389}","\u{1F440}","\u2705"],P=$`
  .menu > .quick { display: flex; }
  .menu > .quick:not(:last-child) { margin-bottom: 5px; padding-bottom: 5px; border-bottom: 1px solid var(--line); }
  .menu > .quick button {
    display: grid; place-items: center; flex: 1; min-width: 36px; height: 36px;
    border-radius: var(--radius); font-size: 1.25em; outline-offset: -2px;
  }
  .menu > .quick button:hover { background: var(--hover); }
  .reactors { display: grid; grid-template-columns: auto 1fr; gap: 8px 12px; margin: 0; color: var(--ink); }
  .reactors dd { margin: 0; }
`,ue=(o,e)=>w(o,[],Q(o,e));function ge(o,e,s){let{client:n,settings:i,user:a,mirror:C}=b,{roomId:u,seq:g}=e,c=S(s),r=o.closest(".row"),l=e.sender===a,R=c.id!==s,F=l&&x(s)&&!e.type&&K(e,i?.editWindow),k=l&&K(e,i?.deleteWindow)||c.role>=V.MODERATOR,G=!l&&!!e.sender,d=(m,U)=>({label:m,run:()=>A(r,e,U())}),E=()=>import("./privacy-UH5C6ATW.js"),J=[x(s)&&{label:t("reply"),run:()=>v(r)?.reply(e)},!R&&y(c,"threadReply")&&{label:t("replyInThread"),run:()=>D(r,{key:X(e)})},F&&{label:t("edit"),run:()=>v(r)?.edit(e)},e.reactions.length>0&&{label:t("showReactions"),run:()=>_(r,e)},e.text&&d(t("copyText"),async()=>navigator.clipboard.writeText(e.text)),d(t("copyID"),async()=>navigator.clipboard.writeText(`${u}:${g}`)),!R&&y(c,"pin")&&d(t(e.pinTime?"unpin":"pin"),()=>n.messages.pinMessage({roomId:u,seq:g,remove:!!e.pinTime})),d(t("saveMessage"),()=>n.messages.saveMessage({roomId:u,seq:g})),d(t("hideMessage"),()=>n.messages.hideMessages({roomId:u,seqs:[g]})),(!l||k)&&j,!l&&{label:t("reportItem"),run:()=>f(r,E(),m=>m.reportMessage(r,e)),danger:!0},G&&!C.blocked.includes(e.sender)&&{label:t("blockItem",{name:O(H(e.sender))}),run:()=>f(r,E(),m=>m.toggleBlock(r,e.sender)),danger:!0},k&&{label:t("deleteItem"),run:()=>ee(r,e),danger:!0}];w(o,[...J],y(c,"react")?Q(o,e):q)}function Q(o,e){let s=o.getRootNode();M(s,P);let n=()=>f(s,import("./emoji-QSWJJIJY.js"),async({pickEmoji:i})=>{let a=await i(o);a&&await T(s,e,a)});return p`<div class="quick">
    ${Z.map(i=>p`<button type="button" role="menuitem" @click=${()=>T(s,e,i)}>${i}</button>`)}
    <button type="button" role="menuitem" title=${t("otherReaction")} @click=${n}>${L("plus")}</button>
  </div>`}async function _(o,e){let s=o.getRootNode();try{let n=await B(e),i=p`<dl class="reactors">
      ${e.reactions.map(({key:a})=>p`<dt>${a}</dt><dd>${I(n(a).map(N))}</dd>`)}
    </dl>`;M(s,P),h(s,{title:t("reactions"),text:i})}catch(n){W(s,n)}}function ee(o,e){h(o,{title:t("deleteQuestion"),text:z(e),action:t("delete"),danger:!0},async()=>{await b.client.messages.deleteMessages({roomId:e.roomId,seqs:[e.seq]}),b.mirror.refresh(e.roomId)})}var K=(o,e)=>!e?.seconds||Date.now()-Y(o.createTime).getTime()<Number(e.seconds)*1e3;export{ge as openMessageMenu,ue as openReactions};
