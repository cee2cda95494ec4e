import{b as y,f as v}from"./chunk-VJZJQ6V3.js";import{Ab as w,Da as e,Ma as b,S as m,Sa as f,V as h,W as i,Y as u,tb as p,va as n}from"./chunk-MW2XIVDQ.js";var g=class extends b{static properties={isNew:{state:!0},isBusy:{state:!0},error:{state:!0}};static styles=h` chat-login{display:grid;flex:1;padding:16px;overflow-y:auto;background:var(--side);} chat-login form{display:grid;grid-template-columns:minmax(0,1fr);gap:14px;width:min(380px,100%);margin:auto;padding:28px;border:1px solid var(--line);border-radius:calc(var(--radius) * 2);background:var(--paper);} chat-login .logo{justify-self:center;padding:11px;border-radius:calc(var(--radius) * 1.7);background:var(--tint);color:var(--accent);} chat-login .logo svg{width:26px;height:26px;} chat-login h2{font-size:1.35em;text-align:center;} chat-login label{display:grid;gap:4px;font-weight:500;} chat-login :is(small,.other){color:var(--soft);font-weight:400;} chat-login .error:empty{display:none;} chat-login :is(.button,.other){text-align:center;} chat-login .button{padding-block:9px;} chat-login .button[aria-disabled="true"]{opacity:0.6;cursor:progress;} chat-login button.other{color:var(--accent);font-weight:550;} chat-login button.other:hover{text-decoration:underline;} `;firstUpdated(){document.activeElement===document.body&&window===top&&this.querySelector("input").focus({preventScroll:!0})}render(){let{registrationClosed:o,guestsAllowed:r}=n.settings??{},t=this.isNew&&!o,s=e(t?"createAccount":"logIn"),l=()=>{this.isNew=!t,this.error=""};return i`<form part="login" @submit=${d=>this.#t(d,!!t)}>
      <slot name="login"><span class="logo">${w("thread")}</span></slot>
      <h2>${s}</h2>
      <label>${e("loginName")}
        <input class="field" name="name" dir="auto" autocomplete="username" autocapitalize="none" spellcheck="false"
          required />
      </label>
      <label>${e("password")}
        <input class="field" name="password" type="password" required minlength=${t?8:u}
          autocomplete=${t?"new-password":"current-password"} />
        ${t?i`<small>${e("passwordHint")}</small>`:u}
      </label>
      <p class="error" role="alert">${this.error??(n.error?p(n.error):"")}</p>
      <button class="button primary" aria-disabled=${!!this.isBusy}>${s}</button>
      ${r?i`<button type="button" class="button" @click=${this.#e}>${e("continueAsGuest")}</button>`:u}
      ${o?i`<small class="other">${e("registrationClosed")}</small>`:i`<button type="button" class="other" @click=${l}
            >${e(t?"toLogin":"toRegistration")}</button>`}
    </form>`}async#t(o,r){if(o.preventDefault(),this.isBusy)return;let t=new FormData(o.target),s=t.get("name").trim(),l=t.get("password");this.isBusy=!0,this.error="";let d=x(async c=>(r&&await new m(c).accounts.register({name:s,password:l}),this.isNew=!1,c.login(s,l))).catch(c=>{this.error=p(c)});await v(this,d),this.isBusy=!1}#e(){let o=[{name:"displayName",label:e("guestName"),hint:e("guestNameHint")}],r={title:e("continueAsGuest"),text:e("guestAbout"),fields:o,action:e("guestContinue")};y(this,r,({displayName:t})=>x(s=>s.loginAsGuest(t)))}};f("chat-login",g);async function x(a){await n.logIn(a),n.client.accounts.updateSession({label:A()}).catch(()=>{})}var $={Edge:/Edg/,Firefox:/Firefox|FxiOS/,Chrome:/Chrom|CriOS/,Safari:/Safari/},S={Android:/Android/,iOS:/iPhone|iPad/,Windows:/Windows/,macOS:/Mac/,ChromeOS:/CrOS/,Linux:/Linux/};function A(){let a=t=>Object.keys(t).find(s=>t[s].test(navigator.userAgent)),o=a($),r=a(S);return o&&r?e("deviceLabel",{browser:o,system:r}):o??r??""}
