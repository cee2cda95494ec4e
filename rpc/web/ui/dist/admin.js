/*! chat: Apache-2.0. ui/licenses.txt has the notices of these parts:
  @bufbuild/protobuf: (Apache-2.0 AND BSD-3-Clause)
  @connectrpc/connect: Apache-2.0
  @connectrpc/connect-web: Apache-2.0
  @noble/hashes: MIT
*/
var x;(function(e){e[e.Canceled=1]="Canceled",e[e.Unknown=2]="Unknown",e[e.InvalidArgument=3]="InvalidArgument",e[e.DeadlineExceeded=4]="DeadlineExceeded",e[e.NotFound=5]="NotFound",e[e.AlreadyExists=6]="AlreadyExists",e[e.PermissionDenied=7]="PermissionDenied",e[e.ResourceExhausted=8]="ResourceExhausted",e[e.FailedPrecondition=9]="FailedPrecondition",e[e.Aborted=10]="Aborted",e[e.OutOfRange=11]="OutOfRange",e[e.Unimplemented=12]="Unimplemented",e[e.Internal=13]="Internal",e[e.Unavailable=14]="Unavailable",e[e.DataLoss=15]="DataLoss",e[e.Unauthenticated=16]="Unauthenticated"})(x||(x={}));function me(e,t){return e!==null&&typeof e=="object"&&"$typeName"in e&&typeof e.$typeName=="string"?t===void 0?!0:t.typeName===e.$typeName:!1}var m;(function(e){e[e.DOUBLE=1]="DOUBLE",e[e.FLOAT=2]="FLOAT",e[e.INT64=3]="INT64",e[e.UINT64=4]="UINT64",e[e.INT32=5]="INT32",e[e.FIXED64=6]="FIXED64",e[e.FIXED32=7]="FIXED32",e[e.BOOL=8]="BOOL",e[e.STRING=9]="STRING",e[e.BYTES=12]="BYTES",e[e.UINT32=13]="UINT32",e[e.SFIXED32=15]="SFIXED32",e[e.SFIXED64=16]="SFIXED64",e[e.SINT32=17]="SINT32",e[e.SINT64=18]="SINT64"})(m||(m={}));function Ie(){let e=this.buf,t=this.pos,n=0,u=0;for(let o=0;o<28;o+=7){let a=e[t++];if(n|=(a&127)<<o,(a&128)==0){this.pos=t,this.assertBounds(),this.varint64Lo=n,this.varint64Hi=u;return}}let s=e[t++];if(n|=(s&15)<<28,u=(s&112)>>4,(s&128)==0){this.pos=t,this.assertBounds(),this.varint64Lo=n,this.varint64Hi=u;return}for(let o=3;o<=31;o+=7){let a=e[t++];if(u|=(a&127)<<o,(a&128)==0){this.pos=t,this.assertBounds(),this.varint64Lo=n,this.varint64Hi=u;return}}throw new Error("invalid varint")}var Q=4294967296;function de(e){let t=e[0]==="-";t&&(e=e.slice(1));let n=1e6,u=0,s=0;function o(a,r){let c=Number(e.slice(a,r));s*=n,u=u*n+c,u>=Q&&(s=s+(u/Q|0),u=u%Q)}return o(-24,-18),o(-18,-12),o(-12,-6),o(-6),t?Te(u,s):le(u,s)}function Ne(e,t){let n=le(e,t),u=n.hi&2147483648;u&&(n=Te(n.lo,n.hi));let s=fe(n.lo,n.hi);return u?"-"+s:s}function fe(e,t){if({lo:e,hi:t}=U0(e,t),t<=2097151)return String(Q*t+e);let n=e&16777215,u=(e>>>24|t<<8)&16777215,s=t>>16&65535,o=n+u*6777216+s*6710656,a=u+s*8147497,r=s*2,c=1e7;return o>=c&&(a+=Math.floor(o/c),o%=c),a>=c&&(r+=Math.floor(a/c),a%=c),r.toString()+Me(a)+Me(o)}function U0(e,t){return{lo:e>>>0,hi:t>>>0}}function le(e,t){return{lo:e|0,hi:t|0}}function Te(e,t){return t=~t,e?e=~e+1:t+=1,le(e,t)}var Me=e=>{let t=String(e);return"0000000".slice(t.length)+t};function qe(e,t){if(e>>>0<128){t.push(e);return}if(e>=0){for(;e>127;)t.push(e&127|128),e=e>>>7;t.push(e)}else{for(let n=0;n<9;n++)t.push(e&127|128),e=e>>7;t.push(1)}}function Le(){let e=this.buf[this.pos++];if((e&128)===0)return this.assertBounds(),e;let t=e&127;if(e=this.buf[this.pos++],t|=(e&127)<<7,(e&128)===0)return this.assertBounds(),t;if(e=this.buf[this.pos++],t|=(e&127)<<14,(e&128)===0)return this.assertBounds(),t;if(e=this.buf[this.pos++],t|=(e&127)<<21,(e&128)===0)return this.assertBounds(),t;e=this.buf[this.pos++],t|=(e&15)<<28;for(let n=5;(e&128)!==0&&n<10;n++)e=this.buf[this.pos++];if((e&128)!==0)throw new Error("invalid varint");return this.assertBounds(),t>>>0}var _=C0();function C0(){let e=new DataView(new ArrayBuffer(8));if(typeof BigInt=="function"&&typeof e.getBigInt64=="function"&&typeof e.getBigUint64=="function"&&typeof e.setBigInt64=="function"&&typeof e.setBigUint64=="function"&&(!!globalThis.Deno||!!globalThis.Bun||typeof process!="object"||typeof process.env!="object"||process.env.BUF_BIGINT_DISABLE!=="1")){let n=BigInt("-9223372036854775808"),u=BigInt("9223372036854775807"),s=BigInt("0"),o=BigInt("18446744073709551615");return{zero:BigInt(0),supported:!0,parse(a){let r=typeof a=="bigint"?a:BigInt(a);if(r>u||r<n)throw new Error(`invalid int64: ${a}`);return r},uParse(a){let r=typeof a=="bigint"?a:BigInt(a);if(r>o||r<s)throw new Error(`invalid uint64: ${a}`);return r},enc(a){return e.setBigInt64(0,this.parse(a),!0),{lo:e.getInt32(0,!0),hi:e.getInt32(4,!0)}},uEnc(a){return e.setBigInt64(0,this.uParse(a),!0),{lo:e.getInt32(0,!0),hi:e.getInt32(4,!0)}},dec(a,r){return e.setInt32(0,a,!0),e.setInt32(4,r,!0),e.getBigInt64(0,!0)},uDec(a,r){return e.setInt32(0,a,!0),e.setInt32(4,r,!0),e.getBigUint64(0,!0)}}}return{zero:"0",supported:!1,parse(n){return typeof n!="string"&&(n=n.toString()),Ae(n),n},uParse(n){return typeof n!="string"&&(n=n.toString()),Ge(n),n},enc(n){return typeof n!="string"&&(n=n.toString()),Ae(n),de(n)},uEnc(n){return typeof n!="string"&&(n=n.toString()),Ge(n),de(n)},dec(n,u){return Ne(n,u)},uDec(n,u){return fe(n,u)}}}function Ae(e){if(!/^-?[0-9]+$/.test(e))throw new Error("invalid int64: "+e)}function Ge(e){if(!/^[0-9]+$/.test(e))throw new Error("invalid uint64: "+e)}function V(e,t){switch(e){case m.STRING:return"";case m.BOOL:return!1;case m.DOUBLE:case m.FLOAT:return 0;case m.INT64:case m.UINT64:case m.SFIXED64:case m.FIXED64:case m.SINT64:return t?"0":_.zero;case m.BYTES:return new Uint8Array(0);default:return 0}}function G(e,t){return Object.prototype.hasOwnProperty.call(e,t)&&e[t]!==void 0}function D(e,t,n){t==="__proto__"?Object.defineProperty(e,"__proto__",{value:n,writable:!0,enumerable:!0,configurable:!0}):e[t]=n}function Y(e){return e!==null&&typeof e=="object"&&!Array.isArray(e)}function ee(e){let t=e.fields[0];return F0(e.typeName)&&t!==void 0&&t.fieldKind=="scalar"&&t.name=="value"&&t.number==1}var B0=new Set(["google.protobuf.DoubleValue","google.protobuf.FloatValue","google.protobuf.Int64Value","google.protobuf.UInt64Value","google.protobuf.Int32Value","google.protobuf.UInt32Value","google.protobuf.BoolValue","google.protobuf.StringValue","google.protobuf.BytesValue"]);function F0(e){return B0.has(e)}var K0=999,V0=998,Oe=2;function O(e,t){return me(t,e)?t:we(e)(t)}var De=new WeakMap;function we(e){let t=De.get(e);return t===void 0&&(t=Y0(e),De.set(e,t)),t}var ge=0,ke=1,Pe=2,Ue=3;function Y0(e){let t=e.typeName,{properties:n,prototype:u}=H0(e);return s=>{let o;u!==void 0?(o=Object.create(u),o.$typeName=t):o={$typeName:t};for(let a=0;a<n.length;a++){let r=n[a],c=r.name,i=s?.[c];switch(r.kind){case ge:i!=null?o[c]=r.convert!==void 0?r.convert(i):i:r.constant!==void 0&&(o[c]=r.constant);break;case ke:o[c]=r.convert!==void 0&&Array.isArray(i)?i.map(r.convert):i??[];break;case Pe:if(r.convert===void 0||!Y(i))o[c]=i??{};else{let p={},l=Object.keys(i);for(let g=0;g<l.length;g++)D(p,l[g],r.convert(i[l[g]]));o[c]=p}break;case Ue:{let p=i;if(p?.case!=null){let l=r.convert.get(p.case);if(l!==void 0){o[c]={case:p.case,value:l(p.value)};break}}o[c]={case:void 0};break}}}return o}}function H0(e){var t,n;let u=[],s={},o=W0(e);for(let a of e.members){let r=a.localName;if(a.kind=="oneof"){u.push({name:r,kind:Ue,constant:void 0,convert:$0(a)});continue}switch(a.fieldKind){case"message":{u.push({name:r,kind:ge,constant:void 0,convert:te(a)});break}case"list":{u.push({name:r,kind:ke,constant:void 0,convert:a.listKind=="message"?(t=te(a))!==null&&t!==void 0?t:(c=>c):a.scalar==m.BYTES?H:void 0});break}case"map":{u.push({name:r,kind:Pe,constant:void 0,convert:a.mapKind=="message"?(n=te(a))!==null&&n!==void 0?n:(c=>c):a.scalar==m.BYTES?H:void 0});break}default:{let c=j0(a);u.push({name:r,kind:ge,constant:a.presence==Oe?c:void 0,convert:a.fieldKind=="scalar"&&a.scalar==m.BYTES?H:void 0}),o&&(s[r]=c);break}}}return{properties:u,prototype:o?s:void 0}}function $0(e){let t=new Map;for(let n of e.fields){let u;n.fieldKind=="message"?u=te(n):n.fieldKind=="scalar"&&n.scalar==m.BYTES&&(u=H),t.set(n.localName,u??(s=>s))}return t}function te(e){if(e.fieldKind=="message"&&!e.oneof&&ee(e.message))return e.message.fields[0].scalar==m.BYTES?H:void 0;if(e.message.typeName=="google.protobuf.Struct"&&e.parent.typeName!=="google.protobuf.Value")return;let t=e.message,n;return u=>!Y(u)||me(u,t)?u:(n??(n=we(t)),n(u))}function H(e){return Array.isArray(e)?new Uint8Array(e):e}function W0(e){switch(e.file.edition){case K0:return!1;case V0:return!0;default:return e.fields.some(t=>t.presence!=Oe&&t.fieldKind!="message"&&!t.oneof)}}function j0(e){let t=e.getDefaultValue();return t!==void 0?e.fieldKind=="scalar"&&e.longAsString?t.toString():t:e.fieldKind=="scalar"?V(e.scalar,e.longAsString):e.enum.values[0].number}var Re;function X0(e){var t;Re=Object.assign(Object.assign({},e),{encodeUtf8Into:(t=e.encodeUtf8Into)!==null&&t!==void 0?t:Be(e.encodeUtf8.bind(e))})}function Ce(){if(!Re){let e=globalThis;if(!e.TextEncoder||!e.TextDecoder)throw new Error("encoding API missing: install TextEncoder and TextDecoder on globalThis");let t=new e.TextEncoder,n=new e.TextDecoder("utf-8",{ignoreBOM:!0}),u,s={encodeUtf8(a){return t.encode(a)},decodeUtf8(a,r){return r?(u||(u=new e.TextDecoder("utf-8",{fatal:!0,ignoreBOM:!0})),u.decode(a)):n.decode(a)},checkUtf8(a){try{return encodeURIComponent(a),!0}catch{return!1}}};t.encodeInto&&(s.encodeUtf8Into=t.encodeInto.bind(t));let o=String.prototype.isWellFormed;o&&(s.checkUtf8=a=>o.call(a)),X0(s)}return Re}function Be(e){return(t,n)=>{let u=e(t);return n.set(u),{written:u.byteLength}}}var v;(function(e){e[e.Varint=0]="Varint",e[e.Bit64=1]="Bit64",e[e.LengthDelimited=2]="LengthDelimited",e[e.StartGroup=3]="StartGroup",e[e.EndGroup=4]="EndGroup",e[e.Bit32=5]="Bit32"})(v||(v={}));var z0=new Uint8Array(0),qu=new DataView(z0.buffer),Z0=32;var w=class{constructor(t,n=Ce().decodeUtf8){this.decodeUtf8=n,this.varint64Lo=0,this.varint64Hi=0,this.varint64=Ie,this.uint32=Le,this.buf=t,this.len=t.length,this.pos=0,this.view=new DataView(t.buffer,t.byteOffset,t.byteLength)}tag(){let t=this.pos,n=this.uint32(),u=this.pos-t;if(u>5||u==5&&this.buf[this.pos-1]>15)throw new Error("illegal tag: varint overflows uint32");let s=n>>>3,o=n&7;if(s<=0||o>5)throw new Error("illegal tag: field no "+s+" wire type "+o);return[s,o]}skip(t,n,u=100){let s=this.pos;switch(t){case v.Varint:for(;this.buf[this.pos++]&128;);break;case v.Bit64:this.pos+=4;case v.Bit32:this.pos+=4;break;case v.LengthDelimited:let o=this.uint32();this.pos+=o;break;case v.StartGroup:if(u<=0)throw new Error("maximum recursion depth reached");for(;;){let[a,r]=this.tag();if(r===v.EndGroup){if(n!==void 0&&a!==n)throw new Error("invalid end group tag");break}this.skip(r,a,u-1)}break;default:throw new Error("cant skip wire type "+t)}return this.assertBounds(),this.buf.subarray(s,this.pos)}assertBounds(){if(this.pos>this.len)throw new RangeError("premature EOF")}int32(){return this.uint32()|0}sint32(){let t=this.uint32();return t>>>1^-(t&1)}int64(){return this.varint64(),_.dec(this.varint64Lo,this.varint64Hi)}uint64(){return this.varint64(),_.uDec(this.varint64Lo,this.varint64Hi)}sint64(){this.varint64();let t=this.varint64Lo,n=this.varint64Hi,u=-(t&1);return t=(t>>>1|(n&1)<<31)^u,n=n>>>1^u,_.dec(t,n)}bool(){let t=this.buf[this.pos];return t<128?(this.pos++,t!==0):(this.varint64(),this.varint64Lo!==0||this.varint64Hi!==0)}fixed32(){return this.view.getUint32((this.pos+=4)-4,!0)}sfixed32(){return this.view.getInt32((this.pos+=4)-4,!0)}fixed64(){return _.uDec(this.sfixed32(),this.sfixed32())}sfixed64(){return _.dec(this.sfixed32(),this.sfixed32())}float(){return this.view.getFloat32((this.pos+=4)-4,!0)}double(){return this.view.getFloat64((this.pos+=8)-8,!0)}bytes(){let t=this.uint32(),n=this.pos;return this.pos+=t,this.assertBounds(),this.buf.subarray(n,n+t)}string(t){let n=this.uint32(),u=this.pos;this.pos+=n,this.assertBounds();let s=this.buf;if(n<=Z0){let o=new Array(n);for(let a=0;a<n;a++){let r=s[u+a];if(r>127)return this.decodeUtf8(s.subarray(u,this.pos),t);o[a]=r}return String.fromCharCode.apply(String,o)}return this.decodeUtf8(s.subarray(u,this.pos),t)}};var J0=0;function ue(e){if(Q0(e))return{toMessage:n=>Fe(n),toLocal:n=>Ke(n)};if(e.fieldKind=="message"&&!e.oneof&&ee(e.message)){let n=e.message,u=n.fields[0].localName;return{toMessage:s=>{let o=O(n);return s!==void 0&&(o[u]=s),o},toLocal:s=>s[u]}}let t=e.message;return{toMessage:n=>n===void 0?O(t):n,toLocal:n=>n}}function Q0(e){return e.message.typeName=="google.protobuf.Struct"&&e.parent.typeName!="google.protobuf.Value"}function Fe(e){let t={$typeName:"google.protobuf.Struct",fields:{}};if(Y(e))for(let n of Object.keys(e))D(t.fields,n,Ye(e[n]));return t}function Ke(e){let t={};for(let n of Object.keys(e.fields))D(t,n,Ve(e.fields[n]));return t}function Ve(e){switch(e.kind.case){case"structValue":return Ke(e.kind.value);case"listValue":return e.kind.value.values.map(Ve);case"nullValue":case void 0:return null;default:return e.kind.value}}function Ye(e){let t={$typeName:"google.protobuf.Value",kind:{case:void 0}};switch(typeof e){case"number":t.kind={case:"numberValue",value:e};break;case"string":t.kind={case:"stringValue",value:e};break;case"boolean":t.kind={case:"boolValue",value:e};break;case"object":if(e===null)t.kind={case:"nullValue",value:J0};else if(Array.isArray(e)){let n={$typeName:"google.protobuf.ListValue",values:[]};if(Array.isArray(e))for(let u of e)n.values.push(Ye(u));t.kind={case:"listValue",value:n}}else t.kind={case:"structValue",value:Fe(e)};break}return t}var He=Uint8Array.prototype.setFromBase64;function We(e){let t=e.length,n=t-(t+3>>2);(t&3)==0&&e[t-1]=="="&&(n-=e[t-2]=="="?2:1);let u=new Uint8Array(n),s=-1;if(He)try{let o=He.call(u,e);o.read==t&&(s=o.written)}catch{}return s<0&&(s=et(u,e)),s==n?u:u.subarray(0,s)}function et(e,t){let n=ut(),u=0,s=0,o,a=0;for(let r=0;r<t.length;r++){if(o=n[t.charCodeAt(r)],o===void 0)switch(t[r]){case"=":s=0;case`
`:case"\r":case"	":case" ":continue;default:throw Error("invalid base64 string")}switch(s){case 0:a=o,s=1;break;case 1:e[u++]=a<<2|(o&48)>>4,a=o,s=2;break;case 2:e[u++]=(a&15)<<4|(o&60)>>2,a=o,s=3;break;case 3:e[u++]=(a&3)<<6|o,s=0;break}}if(s==1)throw Error("invalid base64 string");return u}var ku=Uint8Array.prototype.toBase64;var ne,$e,U;function tt(e){return ne||(ne="ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".split(""),$e=ne.slice(0,-2).concat("-","_")),e=="url"?$e:ne}function ut(){if(!U){U=[];let e=tt("std");for(let t=0;t<e.length;t++)U[e[t].charCodeAt(0)]=t;U[45]=e.indexOf("+"),U[95]=e.indexOf("/")}return U}function C(e){let t=!1,n=[];for(let u=0;u<e.length;u++){let s=e.charAt(u);switch(s){case"_":t=!0;break;case"0":case"1":case"2":case"3":case"4":case"5":case"6":case"7":case"8":case"9":n.push(s),t=!1;break;default:t&&(t=!1,s=s.toUpperCase()),n.push(s);break}}return n.join("")}var nt=new Set(["constructor","toString","toJSON","valueOf"]);function B(e){return nt.has(e)?e+"$":e}function $(e){for(let t of e.field)G(t,"jsonName")||(t.jsonName=C(t.name));e.nestedType.forEach($)}function je(e,t){let n=e.values.find(u=>u.name===t);if(!n)throw new Error(`cannot parse ${e} default value: ${t}`);return n.number}function Xe(e,t){switch(e){case m.STRING:return t;case m.BYTES:{let n=st(t);if(n===!1)throw new Error(`cannot parse ${m[e]} default value: ${t}`);return n}case m.INT64:case m.SFIXED64:case m.SINT64:return _.parse(t);case m.UINT64:case m.FIXED64:return _.uParse(t);case m.DOUBLE:case m.FLOAT:switch(t){case"inf":return Number.POSITIVE_INFINITY;case"-inf":return Number.NEGATIVE_INFINITY;case"nan":return Number.NaN;default:return parseFloat(t)}case m.BOOL:return t==="true";case m.INT32:case m.UINT32:case m.SINT32:case m.FIXED32:case m.SFIXED32:return parseInt(t,10)}}function st(e){let t=[],n={tail:e,c:"",next(){return this.tail.length==0?!1:(this.c=this.tail[0],this.tail=this.tail.substring(1),!0)},take(u){if(this.tail.length>=u){let s=this.tail.substring(0,u);return this.tail=this.tail.substring(u),s}return!1}};for(;n.next();)switch(n.c){case"\\":if(n.next())switch(n.c){case"\\":t.push(n.c.charCodeAt(0));break;case"b":t.push(8);break;case"f":t.push(12);break;case"n":t.push(10);break;case"r":t.push(13);break;case"t":t.push(9);break;case"v":t.push(11);break;case"0":case"1":case"2":case"3":case"4":case"5":case"6":case"7":{let u=n.c,s=n.take(2);if(s===!1)return!1;let o=parseInt(u+s,8);if(Number.isNaN(o))return!1;t.push(o);break}case"x":{let u=n.c,s=n.take(2);if(s===!1)return!1;let o=parseInt(u+s,16);if(Number.isNaN(o))return!1;t.push(o);break}case"u":{let u=n.c,s=n.take(4);if(s===!1)return!1;let o=parseInt(u+s,16);if(Number.isNaN(o))return!1;let a=new Uint8Array(4);new DataView(a.buffer).setInt32(0,o,!0),t.push(a[0],a[1],a[2],a[3]);break}case"U":{let u=n.c,s=n.take(8);if(s===!1)return!1;let o=_.uEnc(u+s),a=new Uint8Array(8),r=new DataView(a.buffer);r.setInt32(0,o.lo,!0),r.setInt32(4,o.hi,!0),t.push(a[0],a[1],a[2],a[3],a[4],a[5],a[6],a[7]);break}}break;default:t.push(n.c.charCodeAt(0))}return new Uint8Array(t)}function*se(e){switch(e.kind){case"file":for(let t of e.messages)yield t,yield*se(t);yield*e.enums,yield*e.services,yield*e.extensions;break;case"message":for(let t of e.nestedMessages)yield t,yield*se(t);yield*e.nestedEnums,yield*e.nestedExtensions;break}}function oe(e,t){return ot([e,t])}function ot(e,t){let n=at();if(!e.length)return n;if("$typeName"in e[0]&&e[0].$typeName=="google.protobuf.FileDescriptorSet"){for(let u of e[0].file)t?.(u),Qe(u,n);return n}if("$typeName"in e[0]){let a=function(r){let c=[];for(let i of r.dependency){if(n.getFile(i)!=null||o.has(i))continue;let p=s(i);if(!p)throw new Error(`Unable to resolve ${i}, imported by ${r.name}`);"kind"in p?n.addFile(p,!1,!0):(o.add(p.name),c.push(p))}return c.concat(...c.map(a))},u=e[0],s=e[1],o=new Set;for(let r of[u,...a(u)].reverse())t?.(r),Qe(r,n)}else for(let u of e)for(let s of u.files)n.addFile(s);return n}function at(){let e=new Map,t=new Map,n=new Map;return{kind:"registry",types:e,extendees:t,[Symbol.iterator](){return e.values()},get files(){return n.values()},addFile(u,s,o){if(n.set(u.proto.name,u),!s)for(let a of se(u))this.add(a);if(o)for(let a of u.dependencies)this.addFile(a,s,o)},add(u){if(u.kind=="extension"){let s=t.get(u.extendee.typeName);s||t.set(u.extendee.typeName,s=new Map),s.set(u.number,u)}e.set(u.typeName,u)},get(u){return e.get(u)},getFile(u){return n.get(u)},getMessage(u){let s=e.get(u);return s?.kind=="message"?s:void 0},getEnum(u){let s=e.get(u);return s?.kind=="enum"?s:void 0},getExtension(u){let s=e.get(u);return s?.kind=="extension"?s:void 0},getExtensionFor(u,s){var o;return(o=t.get(u.typeName))===null||o===void 0?void 0:o.get(s)},getService(u){let s=e.get(u);return s?.kind=="service"?s:void 0}}}var rt=998,it=999,ct=9999,pt=9,j=10,W=11,mt=12,ze=14,Se=3,dt=2,Ze=1,ft=0,he=1,Je=2,lt=3,gt=1,Rt=2,ht=1,bt=2;var vt=1002,t0={998:{fieldPresence:1,enumType:2,repeatedFieldEncoding:2,utf8Validation:3,messageEncoding:1,jsonFormat:2,enforceNamingStyle:2,defaultSymbolVisibility:1,enforceProtoLimits:1},999:{fieldPresence:2,enumType:1,repeatedFieldEncoding:1,utf8Validation:2,messageEncoding:1,jsonFormat:1,enforceNamingStyle:2,defaultSymbolVisibility:1,enforceProtoLimits:1},1e3:{fieldPresence:1,enumType:1,repeatedFieldEncoding:1,utf8Validation:2,messageEncoding:1,jsonFormat:1,enforceNamingStyle:2,defaultSymbolVisibility:1,enforceProtoLimits:1},1001:{fieldPresence:1,enumType:1,repeatedFieldEncoding:1,utf8Validation:2,messageEncoding:1,jsonFormat:1,enforceNamingStyle:1,defaultSymbolVisibility:2,enforceProtoLimits:1},1002:{fieldPresence:1,enumType:1,repeatedFieldEncoding:1,utf8Validation:2,messageEncoding:1,jsonFormat:1,enforceNamingStyle:3,defaultSymbolVisibility:4,enforceProtoLimits:2}};function Qe(e,t){var n,u;let s={kind:"file",proto:e,deprecated:(u=(n=e.options)===null||n===void 0?void 0:n.deprecated)!==null&&u!==void 0?u:!1,edition:Et(e),name:e.name.replace(/\.proto$/,""),dependencies:xt(e,t),enums:[],messages:[],extensions:[],services:[],toString(){return`file ${e.name}`}},o=new Map,a={get(r){return o.get(r)},add(r){var c;M(((c=r.proto.options)===null||c===void 0?void 0:c.mapEntry)===!0),o.set(r.typeName,r)}};for(let r of e.enumType)u0(r,s,void 0,t);for(let r of e.messageType)n0(r,s,void 0,t,a);for(let r of e.service)yt(r,s,t);be(s,t);for(let r of o.values())ve(r,t,a);for(let r of s.messages)ve(r,t,a),be(r,t);t.addFile(s,!0)}function be(e,t){switch(e.kind){case"file":for(let n of e.proto.extension){let u=ye(n,e,t);e.extensions.push(u),t.add(u)}break;case"message":for(let n of e.proto.extension){let u=ye(n,e,t);e.nestedExtensions.push(u),t.add(u)}for(let n of e.nestedMessages)be(n,t);break}}function ve(e,t,n){let u=e.proto.oneofDecl.map(o=>_t(o,e)),s=new Set;for(let o of e.proto.field){let a=Tt(o,u),r=ye(o,e,t,a,n);e.fields.push(r),e.field[r.localName]=r,a===void 0?e.members.push(r):(a.fields.push(r),s.has(a)||(s.add(a),e.members.push(a)))}for(let o of u.filter(a=>s.has(a)))e.oneofs.push(o);for(let o of e.nestedMessages)ve(o,t,n)}function u0(e,t,n,u){var s,o,a,r,c,i,p,l,g;let d=Mt(e.name,e.value),f={kind:"enum",proto:e,deprecated:(o=(s=e.options)===null||s===void 0?void 0:s.deprecated)!==null&&o!==void 0?o:!1,file:t,parent:n,open:!0,name:e.name,typeName:ae(e,n,t),value:{},values:[],sharedPrefix:d,toString(){return`enum ${this.typeName}`}};f.open=Gt(f),u.add(f);for(let R of e.value){let b=R.name,T={kind:"enum_value",proto:R,deprecated:(r=(a=R.options)===null||a===void 0?void 0:a.deprecated)!==null&&r!==void 0?r:!1,parent:f,name:b,localName:B(d==null?b:b.substring(d.length)),number:R.number,jsonName:(c=It(R))!==null&&c!==void 0?c:b,toString(){return`enum value ${f.typeName}.${b}`}};f.values.push(T),(i=(l=f.value)[g=R.number])!==null&&i!==void 0||(l[g]=T)}((p=n?.nestedEnums)!==null&&p!==void 0?p:t.enums).push(f)}function n0(e,t,n,u,s){var o,a,r,c;let i={kind:"message",proto:e,deprecated:(a=(o=e.options)===null||o===void 0?void 0:o.deprecated)!==null&&a!==void 0?a:!1,file:t,parent:n,name:e.name,typeName:ae(e,n,t),fields:[],field:{},oneofs:[],members:[],nestedEnums:[],nestedMessages:[],nestedExtensions:[],toString(){return`message ${this.typeName}`}};((r=e.options)===null||r===void 0?void 0:r.mapEntry)===!0?s.add(i):(((c=n?.nestedMessages)!==null&&c!==void 0?c:t.messages).push(i),u.add(i));for(let p of e.enumType)u0(p,t,i,u);for(let p of e.nestedType)n0(p,t,i,u,s)}function yt(e,t,n){var u,s;let o={kind:"service",proto:e,deprecated:(s=(u=e.options)===null||u===void 0?void 0:u.deprecated)!==null&&s!==void 0?s:!1,file:t,name:e.name,typeName:ae(e,void 0,t),methods:[],method:{},toString(){return`service ${this.typeName}`}};t.services.push(o),n.add(o);for(let a of e.method){let r=St(a,o,n);o.methods.push(r),o.method[r.localName]=r}}function St(e,t,n){var u,s,o,a;let r;e.clientStreaming&&e.serverStreaming?r="bidi_streaming":e.clientStreaming?r="client_streaming":e.serverStreaming?r="server_streaming":r="unary";let c=n.getMessage(q(e.inputType)),i=n.getMessage(q(e.outputType));M(c,`invalid MethodDescriptorProto: input_type ${e.inputType} not found`),M(i,`invalid MethodDescriptorProto: output_type ${e.inputType} not found`);let p=e.name;return{kind:"rpc",proto:e,deprecated:(s=(u=e.options)===null||u===void 0?void 0:u.deprecated)!==null&&s!==void 0?s:!1,parent:t,name:p,localName:B(p.length?B(p[0].toLowerCase()+p.substring(1)):p),methodKind:r,input:c,output:i,idempotency:(a=(o=e.options)===null||o===void 0?void 0:o.idempotencyLevel)!==null&&a!==void 0?a:ft,toString(){return`rpc ${t.typeName}.${p}`}}}function _t(e,t){return{kind:"oneof",proto:e,deprecated:!1,parent:t,fields:[],name:e.name,localName:B(C(e.name)),toString(){return`oneof ${t.typeName}.${this.name}`}}}function ye(e,t,n,u,s){var o,a,r;let c=s===void 0,i={kind:"field",proto:e,deprecated:(a=(o=e.options)===null||o===void 0?void 0:o.deprecated)!==null&&a!==void 0?a:!1,name:e.name,number:e.number,scalar:void 0,message:void 0,enum:void 0,presence:qt(e,u,c,t),utf8Validation:Dt(e,t),listKind:void 0,mapKind:void 0,mapKey:void 0,delimitedEncoding:void 0,packed:void 0,longAsString:!1,getDefaultValue:void 0},p;if(c){let f=t.kind=="file"?t:t.file,R=t.kind=="file"?void 0:t,b=ae(e,R,f);i.kind="extension",i.file=f,i.parent=R,i.oneof=void 0,i.typeName=b,i.jsonName=`[${b}]`,p=()=>`extension ${b}`;let T=n.getMessage(q(e.extendee));M(T,`invalid FieldDescriptorProto: extendee ${e.extendee} not found`),i.extendee=T}else{let f=t;M(f.kind=="message"),i.parent=f,i.oneof=u,i.localName=u?C(e.name):B(C(e.name)),i.jsonName=e.jsonName,p=()=>`field ${f.typeName}.${e.name}`}Object.defineProperty(i,"toString",{value:p,writable:!0,enumerable:!0,configurable:!0});let l=e.label,g=e.type,d=(r=e.options)===null||r===void 0?void 0:r.jstype;if(l===Se){let f=g==W?s?.get(q(e.typeName)):void 0;if(f){i.fieldKind="map";let{key:R,value:b}=At(f);return i.mapKey=R.scalar,i.mapKind=b.fieldKind,i.message=b.message,i.delimitedEncoding=!1,i.enum=b.enum,i.scalar=b.scalar,i}switch(i.fieldKind="list",g){case W:case j:i.listKind="message",i.message=n.getMessage(q(e.typeName)),M(i.message),i.delimitedEncoding=e0(e,t);break;case ze:i.listKind="enum",i.enum=n.getEnum(q(e.typeName)),M(i.enum);break;default:i.listKind="scalar",i.scalar=g,i.longAsString=d==Ze;break}return i.packed=Lt(e,t),i}switch(g){case W:case j:i.fieldKind="message",i.message=n.getMessage(q(e.typeName)),M(i.message,`invalid FieldDescriptorProto: type_name ${e.typeName} not found`),i.delimitedEncoding=e0(e,t),i.getDefaultValue=()=>{};break;case ze:{let f=n.getEnum(q(e.typeName));M(f!==void 0,`invalid FieldDescriptorProto: type_name ${e.typeName} not found`),i.fieldKind="enum",i.enum=n.getEnum(q(e.typeName)),i.getDefaultValue=()=>G(e,"defaultValue")?je(f,e.defaultValue):void 0;break}default:{i.fieldKind="scalar",i.scalar=g,i.longAsString=d==Ze,i.getDefaultValue=()=>G(e,"defaultValue")?Xe(g,e.defaultValue):void 0;break}}return i}function Et(e){switch(e.syntax){case"":case"proto2":return rt;case"proto3":return it;case"editions":if(e.edition===ct)return vt;if(e.edition in t0)return e.edition;throw new Error(`${e.name}: unsupported edition`);default:throw new Error(`${e.name}: unsupported syntax "${e.syntax}"`)}}function xt(e,t){return e.dependency.map(n=>{let u=t.getFile(n);if(!u)throw new Error(`Cannot find ${n}, imported by ${e.name}`);return u})}function Mt(e,t){let n=Nt(e)+"_";for(let u of t){if(!u.name.toLowerCase().startsWith(n))return;let s=u.name.substring(n.length);if(s.length==0||/^\d/.test(s))return}return n}function It(e){var t,n;let o;for(let a of(n=(t=e.options)===null||t===void 0?void 0:t.$unknown)!==null&&n!==void 0?n:[]){if(a.no!==998||a.wireType!==v.LengthDelimited)continue;let r=new w(new w(a.data).bytes());for(;r.pos<r.len;){let[c,i]=r.tag();c===1&&i===v.LengthDelimited?o=r.string():r.skip(i,c)}}return o}function Nt(e){return(e.substring(0,1)+e.substring(1).replace(/[A-Z]/g,t=>"_"+t)).toLowerCase()}function ae(e,t,n){let u;return t?u=`${t.typeName}.${e.name}`:n.proto.package.length>0?u=`${n.proto.package}.${e.name}`:u=`${e.name}`,u}function q(e){return e.startsWith(".")?e.substring(1):e}function Tt(e,t){if(!G(e,"oneofIndex")||e.proto3Optional)return;let n=t[e.oneofIndex];return M(n,`invalid FieldDescriptorProto: oneof #${e.oneofIndex} for field #${e.number} not found`),n}function qt(e,t,n,u){if(e.label==dt)return lt;if(e.label==Se)return Je;if(t||e.proto3Optional||n)return he;let s=k("fieldPresence",{proto:e,parent:u});return s==Je&&(e.type==W||e.type==j)?he:s}function Lt(e,t){if(e.label!=Se)return!1;switch(e.type){case pt:case mt:case j:case W:return!1}let n=e.options;return n&&G(n,"packed")?n.packed:gt==k("repeatedFieldEncoding",{proto:e,parent:t})}function At(e){let t=e.fields.find(u=>u.number===1),n=e.fields.find(u=>u.number===2);return M(t&&t.fieldKind=="scalar"&&t.scalar!=m.BYTES&&t.scalar!=m.FLOAT&&t.scalar!=m.DOUBLE&&n&&n.fieldKind!="list"&&n.fieldKind!="map"),{key:t,value:n}}function Gt(e){var t;return ht==k("enumType",{proto:e.proto,parent:(t=e.parent)!==null&&t!==void 0?t:e.file})}function e0(e,t){return e.type==j?!0:Rt==k("messageEncoding",{proto:e,parent:t})}function Dt(e,t){return bt==k("utf8Validation",{proto:e,parent:t})}function k(e,t){var n,u;let s=(n=t.proto.options)===null||n===void 0?void 0:n.features;if(s){let o=s[e];if(o!=0)return o}if("kind"in t){if(t.kind=="message")return k(e,(u=t.parent)!==null&&u!==void 0?u:t.file);let o=t0[t.edition];if(!o)throw new Error(`feature default for edition ${t.edition} not found`);return o[e]}return k(e,t.parent)}function M(e,t){if(!e)throw new Error(t)}function s0(e){let t=Ot(e);return t.messageType.forEach($),oe(t,()=>{}).getFile(t.name)}function Ot(e){return Object.assign(Object.create({syntax:"",edition:0}),Object.assign(Object.assign({$typeName:"google.protobuf.FileDescriptorProto",dependency:[],publicDependency:[],weakDependency:[],optionDependency:[],service:[],extension:[]},e),{messageType:e.messageType.map(o0),enumType:e.enumType.map(a0)}))}function o0(e){var t,n,u,s,o,a,r,c;return Object.assign(Object.create({visibility:0}),{$typeName:"google.protobuf.DescriptorProto",name:e.name,field:(n=(t=e.field)===null||t===void 0?void 0:t.map(wt))!==null&&n!==void 0?n:[],extension:[],nestedType:(s=(u=e.nestedType)===null||u===void 0?void 0:u.map(o0))!==null&&s!==void 0?s:[],enumType:(a=(o=e.enumType)===null||o===void 0?void 0:o.map(a0))!==null&&a!==void 0?a:[],extensionRange:(c=(r=e.extensionRange)===null||r===void 0?void 0:r.map(p=>Object.assign({$typeName:"google.protobuf.DescriptorProto.ExtensionRange"},p)))!==null&&c!==void 0?c:[],oneofDecl:[],reservedRange:[],reservedName:[]})}function wt(e){return Object.assign(Object.create({label:1,typeName:"",extendee:"",defaultValue:"",oneofIndex:0,jsonName:"",proto3Optional:!1}),Object.assign(Object.assign({$typeName:"google.protobuf.FieldDescriptorProto"},e),{options:e.options?kt(e.options):void 0}))}function kt(e){var t,n,u;return Object.assign(Object.create({ctype:0,packed:!1,jstype:0,lazy:!1,unverifiedLazy:!1,deprecated:!1,weak:!1,debugRedact:!1,retention:0}),Object.assign(Object.assign({$typeName:"google.protobuf.FieldOptions"},e),{targets:(t=e.targets)!==null&&t!==void 0?t:[],editionDefaults:(u=(n=e.editionDefaults)===null||n===void 0?void 0:n.map(o=>Object.assign({$typeName:"google.protobuf.FieldOptions.EditionDefault"},o)))!==null&&u!==void 0?u:[],uninterpretedOption:[]}))}function a0(e){return Object.assign(Object.create({visibility:0}),{$typeName:"google.protobuf.EnumDescriptorProto",name:e.name,reservedName:[],reservedRange:[],value:e.value.map(n=>Object.assign({$typeName:"google.protobuf.EnumValueDescriptorProto"},n))})}function I(e,t,...n){return n.reduce((u,s)=>u.nestedMessages[s],e.messages[t])}var _e=s0({name:"google/protobuf/descriptor.proto",package:"google.protobuf",messageType:[{name:"FileDescriptorSet",field:[{name:"file",number:1,type:11,label:3,typeName:".google.protobuf.FileDescriptorProto"}],extensionRange:[{start:536e6,end:536000001}]},{name:"FileDescriptorProto",field:[{name:"name",number:1,type:9,label:1},{name:"package",number:2,type:9,label:1},{name:"dependency",number:3,type:9,label:3},{name:"public_dependency",number:10,type:5,label:3},{name:"weak_dependency",number:11,type:5,label:3},{name:"option_dependency",number:15,type:9,label:3},{name:"message_type",number:4,type:11,label:3,typeName:".google.protobuf.DescriptorProto"},{name:"enum_type",number:5,type:11,label:3,typeName:".google.protobuf.EnumDescriptorProto"},{name:"service",number:6,type:11,label:3,typeName:".google.protobuf.ServiceDescriptorProto"},{name:"extension",number:7,type:11,label:3,typeName:".google.protobuf.FieldDescriptorProto"},{name:"options",number:8,type:11,label:1,typeName:".google.protobuf.FileOptions"},{name:"source_code_info",number:9,type:11,label:1,typeName:".google.protobuf.SourceCodeInfo"},{name:"syntax",number:12,type:9,label:1},{name:"edition",number:14,type:14,label:1,typeName:".google.protobuf.Edition"}]},{name:"DescriptorProto",field:[{name:"name",number:1,type:9,label:1},{name:"field",number:2,type:11,label:3,typeName:".google.protobuf.FieldDescriptorProto"},{name:"extension",number:6,type:11,label:3,typeName:".google.protobuf.FieldDescriptorProto"},{name:"nested_type",number:3,type:11,label:3,typeName:".google.protobuf.DescriptorProto"},{name:"enum_type",number:4,type:11,label:3,typeName:".google.protobuf.EnumDescriptorProto"},{name:"extension_range",number:5,type:11,label:3,typeName:".google.protobuf.DescriptorProto.ExtensionRange"},{name:"oneof_decl",number:8,type:11,label:3,typeName:".google.protobuf.OneofDescriptorProto"},{name:"options",number:7,type:11,label:1,typeName:".google.protobuf.MessageOptions"},{name:"reserved_range",number:9,type:11,label:3,typeName:".google.protobuf.DescriptorProto.ReservedRange"},{name:"reserved_name",number:10,type:9,label:3},{name:"visibility",number:11,type:14,label:1,typeName:".google.protobuf.SymbolVisibility"}],nestedType:[{name:"ExtensionRange",field:[{name:"start",number:1,type:5,label:1},{name:"end",number:2,type:5,label:1},{name:"options",number:3,type:11,label:1,typeName:".google.protobuf.ExtensionRangeOptions"}]},{name:"ReservedRange",field:[{name:"start",number:1,type:5,label:1},{name:"end",number:2,type:5,label:1}]}]},{name:"ExtensionRangeOptions",field:[{name:"uninterpreted_option",number:999,type:11,label:3,typeName:".google.protobuf.UninterpretedOption"},{name:"declaration",number:2,type:11,label:3,typeName:".google.protobuf.ExtensionRangeOptions.Declaration",options:{retention:2}},{name:"features",number:50,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"verification",number:3,type:14,label:1,typeName:".google.protobuf.ExtensionRangeOptions.VerificationState",defaultValue:"UNVERIFIED",options:{retention:2}}],nestedType:[{name:"Declaration",field:[{name:"number",number:1,type:5,label:1},{name:"full_name",number:2,type:9,label:1},{name:"type",number:3,type:9,label:1},{name:"reserved",number:5,type:8,label:1},{name:"repeated",number:6,type:8,label:1}]}],enumType:[{name:"VerificationState",value:[{name:"DECLARATION",number:0},{name:"UNVERIFIED",number:1}]}],extensionRange:[{start:990,end:999},{start:1e3,end:536870912}]},{name:"FieldDescriptorProto",field:[{name:"name",number:1,type:9,label:1},{name:"number",number:3,type:5,label:1},{name:"label",number:4,type:14,label:1,typeName:".google.protobuf.FieldDescriptorProto.Label"},{name:"type",number:5,type:14,label:1,typeName:".google.protobuf.FieldDescriptorProto.Type"},{name:"type_name",number:6,type:9,label:1},{name:"extendee",number:2,type:9,label:1},{name:"default_value",number:7,type:9,label:1},{name:"oneof_index",number:9,type:5,label:1},{name:"json_name",number:10,type:9,label:1},{name:"options",number:8,type:11,label:1,typeName:".google.protobuf.FieldOptions"},{name:"proto3_optional",number:17,type:8,label:1}],enumType:[{name:"Type",value:[{name:"TYPE_DOUBLE",number:1},{name:"TYPE_FLOAT",number:2},{name:"TYPE_INT64",number:3},{name:"TYPE_UINT64",number:4},{name:"TYPE_INT32",number:5},{name:"TYPE_FIXED64",number:6},{name:"TYPE_FIXED32",number:7},{name:"TYPE_BOOL",number:8},{name:"TYPE_STRING",number:9},{name:"TYPE_GROUP",number:10},{name:"TYPE_MESSAGE",number:11},{name:"TYPE_BYTES",number:12},{name:"TYPE_UINT32",number:13},{name:"TYPE_ENUM",number:14},{name:"TYPE_SFIXED32",number:15},{name:"TYPE_SFIXED64",number:16},{name:"TYPE_SINT32",number:17},{name:"TYPE_SINT64",number:18}]},{name:"Label",value:[{name:"LABEL_OPTIONAL",number:1},{name:"LABEL_REPEATED",number:3},{name:"LABEL_REQUIRED",number:2}]}]},{name:"OneofDescriptorProto",field:[{name:"name",number:1,type:9,label:1},{name:"options",number:2,type:11,label:1,typeName:".google.protobuf.OneofOptions"}]},{name:"EnumDescriptorProto",field:[{name:"name",number:1,type:9,label:1},{name:"value",number:2,type:11,label:3,typeName:".google.protobuf.EnumValueDescriptorProto"},{name:"options",number:3,type:11,label:1,typeName:".google.protobuf.EnumOptions"},{name:"reserved_range",number:4,type:11,label:3,typeName:".google.protobuf.EnumDescriptorProto.EnumReservedRange"},{name:"reserved_name",number:5,type:9,label:3},{name:"visibility",number:6,type:14,label:1,typeName:".google.protobuf.SymbolVisibility"}],nestedType:[{name:"EnumReservedRange",field:[{name:"start",number:1,type:5,label:1},{name:"end",number:2,type:5,label:1}]}]},{name:"EnumValueDescriptorProto",field:[{name:"name",number:1,type:9,label:1},{name:"number",number:2,type:5,label:1},{name:"options",number:3,type:11,label:1,typeName:".google.protobuf.EnumValueOptions"}]},{name:"ServiceDescriptorProto",field:[{name:"name",number:1,type:9,label:1},{name:"method",number:2,type:11,label:3,typeName:".google.protobuf.MethodDescriptorProto"},{name:"options",number:3,type:11,label:1,typeName:".google.protobuf.ServiceOptions"}]},{name:"MethodDescriptorProto",field:[{name:"name",number:1,type:9,label:1},{name:"input_type",number:2,type:9,label:1},{name:"output_type",number:3,type:9,label:1},{name:"options",number:4,type:11,label:1,typeName:".google.protobuf.MethodOptions"},{name:"client_streaming",number:5,type:8,label:1,defaultValue:"false"},{name:"server_streaming",number:6,type:8,label:1,defaultValue:"false"}]},{name:"FileOptions",field:[{name:"java_package",number:1,type:9,label:1},{name:"java_outer_classname",number:8,type:9,label:1},{name:"java_multiple_files",number:10,type:8,label:1,defaultValue:"false",options:{}},{name:"java_generate_equals_and_hash",number:20,type:8,label:1,options:{deprecated:!0}},{name:"java_string_check_utf8",number:27,type:8,label:1,defaultValue:"false"},{name:"optimize_for",number:9,type:14,label:1,typeName:".google.protobuf.FileOptions.OptimizeMode",defaultValue:"SPEED"},{name:"go_package",number:11,type:9,label:1},{name:"cc_generic_services",number:16,type:8,label:1,defaultValue:"false"},{name:"java_generic_services",number:17,type:8,label:1,defaultValue:"false"},{name:"py_generic_services",number:18,type:8,label:1,defaultValue:"false"},{name:"deprecated",number:23,type:8,label:1,defaultValue:"false"},{name:"cc_enable_arenas",number:31,type:8,label:1,defaultValue:"true",options:{}},{name:"objc_class_prefix",number:36,type:9,label:1},{name:"csharp_namespace",number:37,type:9,label:1},{name:"swift_prefix",number:39,type:9,label:1},{name:"php_class_prefix",number:40,type:9,label:1},{name:"php_namespace",number:41,type:9,label:1},{name:"php_metadata_namespace",number:44,type:9,label:1},{name:"ruby_package",number:45,type:9,label:1},{name:"features",number:50,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"uninterpreted_option",number:999,type:11,label:3,typeName:".google.protobuf.UninterpretedOption"}],enumType:[{name:"OptimizeMode",value:[{name:"SPEED",number:1},{name:"CODE_SIZE",number:2},{name:"LITE_RUNTIME",number:3}]}],extensionRange:[{start:990,end:999},{start:1e3,end:536870912}]},{name:"MessageOptions",field:[{name:"message_set_wire_format",number:1,type:8,label:1,defaultValue:"false"},{name:"no_standard_descriptor_accessor",number:2,type:8,label:1,defaultValue:"false"},{name:"deprecated",number:3,type:8,label:1,defaultValue:"false"},{name:"map_entry",number:7,type:8,label:1},{name:"deprecated_legacy_json_field_conflicts",number:11,type:8,label:1,options:{deprecated:!0}},{name:"features",number:12,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"uninterpreted_option",number:999,type:11,label:3,typeName:".google.protobuf.UninterpretedOption"}],extensionRange:[{start:990,end:999},{start:1e3,end:536870912}]},{name:"FieldOptions",field:[{name:"ctype",number:1,type:14,label:1,typeName:".google.protobuf.FieldOptions.CType",defaultValue:"STRING"},{name:"packed",number:2,type:8,label:1},{name:"jstype",number:6,type:14,label:1,typeName:".google.protobuf.FieldOptions.JSType",defaultValue:"JS_NORMAL"},{name:"lazy",number:5,type:8,label:1,defaultValue:"false"},{name:"unverified_lazy",number:15,type:8,label:1,defaultValue:"false"},{name:"deprecated",number:3,type:8,label:1,defaultValue:"false"},{name:"weak",number:10,type:8,label:1,defaultValue:"false",options:{deprecated:!0}},{name:"debug_redact",number:16,type:8,label:1,defaultValue:"false"},{name:"retention",number:17,type:14,label:1,typeName:".google.protobuf.FieldOptions.OptionRetention"},{name:"targets",number:19,type:14,label:3,typeName:".google.protobuf.FieldOptions.OptionTargetType"},{name:"edition_defaults",number:20,type:11,label:3,typeName:".google.protobuf.FieldOptions.EditionDefault"},{name:"features",number:21,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"feature_support",number:22,type:11,label:1,typeName:".google.protobuf.FieldOptions.FeatureSupport"},{name:"uninterpreted_option",number:999,type:11,label:3,typeName:".google.protobuf.UninterpretedOption"}],nestedType:[{name:"EditionDefault",field:[{name:"edition",number:3,type:14,label:1,typeName:".google.protobuf.Edition"},{name:"value",number:2,type:9,label:1}]},{name:"FeatureSupport",field:[{name:"edition_introduced",number:1,type:14,label:1,typeName:".google.protobuf.Edition"},{name:"edition_deprecated",number:2,type:14,label:1,typeName:".google.protobuf.Edition"},{name:"deprecation_warning",number:3,type:9,label:1},{name:"edition_removed",number:4,type:14,label:1,typeName:".google.protobuf.Edition"},{name:"removal_error",number:5,type:9,label:1}]}],enumType:[{name:"CType",value:[{name:"STRING",number:0},{name:"CORD",number:1},{name:"STRING_PIECE",number:2}]},{name:"JSType",value:[{name:"JS_NORMAL",number:0},{name:"JS_STRING",number:1},{name:"JS_NUMBER",number:2}]},{name:"OptionRetention",value:[{name:"RETENTION_UNKNOWN",number:0},{name:"RETENTION_RUNTIME",number:1},{name:"RETENTION_SOURCE",number:2}]},{name:"OptionTargetType",value:[{name:"TARGET_TYPE_UNKNOWN",number:0},{name:"TARGET_TYPE_FILE",number:1},{name:"TARGET_TYPE_EXTENSION_RANGE",number:2},{name:"TARGET_TYPE_MESSAGE",number:3},{name:"TARGET_TYPE_FIELD",number:4},{name:"TARGET_TYPE_ONEOF",number:5},{name:"TARGET_TYPE_ENUM",number:6},{name:"TARGET_TYPE_ENUM_ENTRY",number:7},{name:"TARGET_TYPE_SERVICE",number:8},{name:"TARGET_TYPE_METHOD",number:9}]}],extensionRange:[{start:990,end:999},{start:1e3,end:536870912}]},{name:"OneofOptions",field:[{name:"features",number:1,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"uninterpreted_option",number:999,type:11,label:3,typeName:".google.protobuf.UninterpretedOption"}],extensionRange:[{start:990,end:999},{start:1e3,end:536870912}]},{name:"EnumOptions",field:[{name:"allow_alias",number:2,type:8,label:1},{name:"deprecated",number:3,type:8,label:1,defaultValue:"false"},{name:"deprecated_legacy_json_field_conflicts",number:6,type:8,label:1,options:{deprecated:!0}},{name:"features",number:7,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"uninterpreted_option",number:999,type:11,label:3,typeName:".google.protobuf.UninterpretedOption"}],extensionRange:[{start:990,end:999},{start:1e3,end:536870912}]},{name:"EnumValueOptions",field:[{name:"deprecated",number:1,type:8,label:1,defaultValue:"false"},{name:"features",number:2,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"debug_redact",number:3,type:8,label:1,defaultValue:"false"},{name:"feature_support",number:4,type:11,label:1,typeName:".google.protobuf.FieldOptions.FeatureSupport"},{name:"uninterpreted_option",number:999,type:11,label:3,typeName:".google.protobuf.UninterpretedOption"}],extensionRange:[{start:990,end:999},{start:1e3,end:536870912}]},{name:"ServiceOptions",field:[{name:"features",number:34,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"deprecated",number:33,type:8,label:1,defaultValue:"false"},{name:"uninterpreted_option",number:999,type:11,label:3,typeName:".google.protobuf.UninterpretedOption"}],extensionRange:[{start:990,end:999},{start:1e3,end:536870912}]},{name:"MethodOptions",field:[{name:"deprecated",number:33,type:8,label:1,defaultValue:"false"},{name:"idempotency_level",number:34,type:14,label:1,typeName:".google.protobuf.MethodOptions.IdempotencyLevel",defaultValue:"IDEMPOTENCY_UNKNOWN"},{name:"features",number:35,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"uninterpreted_option",number:999,type:11,label:3,typeName:".google.protobuf.UninterpretedOption"}],enumType:[{name:"IdempotencyLevel",value:[{name:"IDEMPOTENCY_UNKNOWN",number:0},{name:"NO_SIDE_EFFECTS",number:1},{name:"IDEMPOTENT",number:2}]}],extensionRange:[{start:990,end:999},{start:1e3,end:536870912}]},{name:"UninterpretedOption",field:[{name:"name",number:2,type:11,label:3,typeName:".google.protobuf.UninterpretedOption.NamePart"},{name:"identifier_value",number:3,type:9,label:1},{name:"positive_int_value",number:4,type:4,label:1},{name:"negative_int_value",number:5,type:3,label:1},{name:"double_value",number:6,type:1,label:1},{name:"string_value",number:7,type:12,label:1},{name:"aggregate_value",number:8,type:9,label:1}],nestedType:[{name:"NamePart",field:[{name:"name_part",number:1,type:9,label:2},{name:"is_extension",number:2,type:8,label:2}]}]},{name:"FeatureSet",field:[{name:"field_presence",number:1,type:14,label:1,typeName:".google.protobuf.FeatureSet.FieldPresence",options:{retention:1,targets:[4,1],editionDefaults:[{value:"EXPLICIT",edition:900},{value:"IMPLICIT",edition:999},{value:"EXPLICIT",edition:1e3}]}},{name:"enum_type",number:2,type:14,label:1,typeName:".google.protobuf.FeatureSet.EnumType",options:{retention:1,targets:[6,1],editionDefaults:[{value:"CLOSED",edition:900},{value:"OPEN",edition:999}]}},{name:"repeated_field_encoding",number:3,type:14,label:1,typeName:".google.protobuf.FeatureSet.RepeatedFieldEncoding",options:{retention:1,targets:[4,1],editionDefaults:[{value:"EXPANDED",edition:900},{value:"PACKED",edition:999}]}},{name:"utf8_validation",number:4,type:14,label:1,typeName:".google.protobuf.FeatureSet.Utf8Validation",options:{retention:1,targets:[4,1],editionDefaults:[{value:"NONE",edition:900},{value:"VERIFY",edition:999}]}},{name:"message_encoding",number:5,type:14,label:1,typeName:".google.protobuf.FeatureSet.MessageEncoding",options:{retention:1,targets:[4,1],editionDefaults:[{value:"LENGTH_PREFIXED",edition:900}]}},{name:"json_format",number:6,type:14,label:1,typeName:".google.protobuf.FeatureSet.JsonFormat",options:{retention:1,targets:[3,6,1],editionDefaults:[{value:"LEGACY_BEST_EFFORT",edition:900},{value:"ALLOW",edition:999}]}},{name:"enforce_naming_style",number:7,type:14,label:1,typeName:".google.protobuf.FeatureSet.EnforceNamingStyle",options:{retention:2,targets:[1,2,3,4,5,6,7,8,9],editionDefaults:[{value:"STYLE_LEGACY",edition:900},{value:"STYLE2024",edition:1001},{value:"STYLE2026",edition:1002}]}},{name:"default_symbol_visibility",number:8,type:14,label:1,typeName:".google.protobuf.FeatureSet.VisibilityFeature.DefaultSymbolVisibility",options:{retention:2,targets:[1],editionDefaults:[{value:"EXPORT_ALL",edition:900},{value:"EXPORT_TOP_LEVEL",edition:1001},{value:"STRICT",edition:1002}]}},{name:"enforce_proto_limits",number:9,type:14,label:1,typeName:".google.protobuf.FeatureSet.ProtoLimitsFeature.EnforceProtoLimits",options:{retention:2,targets:[6,3,4,5],editionDefaults:[{value:"LEGACY_NO_EXPLICIT_LIMITS",edition:900},{value:"PROTO_LIMITS2026",edition:1002}]}}],nestedType:[{name:"VisibilityFeature",enumType:[{name:"DefaultSymbolVisibility",value:[{name:"DEFAULT_SYMBOL_VISIBILITY_UNKNOWN",number:0},{name:"EXPORT_ALL",number:1},{name:"EXPORT_TOP_LEVEL",number:2},{name:"LOCAL_ALL",number:3},{name:"STRICT",number:4}]}]},{name:"ProtoLimitsFeature",enumType:[{name:"EnforceProtoLimits",value:[{name:"PROTO_LIMITS_UNKNOWN",number:0},{name:"LEGACY_NO_EXPLICIT_LIMITS",number:1},{name:"PROTO_LIMITS2026",number:2}]}]}],enumType:[{name:"FieldPresence",value:[{name:"FIELD_PRESENCE_UNKNOWN",number:0},{name:"EXPLICIT",number:1},{name:"IMPLICIT",number:2},{name:"LEGACY_REQUIRED",number:3}]},{name:"EnumType",value:[{name:"ENUM_TYPE_UNKNOWN",number:0},{name:"OPEN",number:1},{name:"CLOSED",number:2}]},{name:"RepeatedFieldEncoding",value:[{name:"REPEATED_FIELD_ENCODING_UNKNOWN",number:0},{name:"PACKED",number:1},{name:"EXPANDED",number:2}]},{name:"Utf8Validation",value:[{name:"UTF8_VALIDATION_UNKNOWN",number:0},{name:"VERIFY",number:2},{name:"NONE",number:3}]},{name:"MessageEncoding",value:[{name:"MESSAGE_ENCODING_UNKNOWN",number:0},{name:"LENGTH_PREFIXED",number:1},{name:"DELIMITED",number:2}]},{name:"JsonFormat",value:[{name:"JSON_FORMAT_UNKNOWN",number:0},{name:"ALLOW",number:1},{name:"LEGACY_BEST_EFFORT",number:2}]},{name:"EnforceNamingStyle",value:[{name:"ENFORCE_NAMING_STYLE_UNKNOWN",number:0},{name:"STYLE2024",number:1},{name:"STYLE_LEGACY",number:2},{name:"STYLE2026",number:3}]}],extensionRange:[{start:1e3,end:9995},{start:9995,end:1e4},{start:1e4,end:10001}]},{name:"FeatureSetDefaults",field:[{name:"defaults",number:1,type:11,label:3,typeName:".google.protobuf.FeatureSetDefaults.FeatureSetEditionDefault"},{name:"minimum_edition",number:4,type:14,label:1,typeName:".google.protobuf.Edition"},{name:"maximum_edition",number:5,type:14,label:1,typeName:".google.protobuf.Edition"}],nestedType:[{name:"FeatureSetEditionDefault",field:[{name:"edition",number:3,type:14,label:1,typeName:".google.protobuf.Edition"},{name:"overridable_features",number:4,type:11,label:1,typeName:".google.protobuf.FeatureSet"},{name:"fixed_features",number:5,type:11,label:1,typeName:".google.protobuf.FeatureSet"}]}]},{name:"SourceCodeInfo",field:[{name:"location",number:1,type:11,label:3,typeName:".google.protobuf.SourceCodeInfo.Location"}],nestedType:[{name:"Location",field:[{name:"path",number:1,type:5,label:3,options:{packed:!0}},{name:"span",number:2,type:5,label:3,options:{packed:!0}},{name:"leading_comments",number:3,type:9,label:1},{name:"trailing_comments",number:4,type:9,label:1},{name:"leading_detached_comments",number:6,type:9,label:3}]}],extensionRange:[{start:536e6,end:536000001}]},{name:"GeneratedCodeInfo",field:[{name:"annotation",number:1,type:11,label:3,typeName:".google.protobuf.GeneratedCodeInfo.Annotation"}],nestedType:[{name:"Annotation",field:[{name:"path",number:1,type:5,label:3,options:{packed:!0}},{name:"source_file",number:2,type:9,label:1},{name:"begin",number:3,type:5,label:1},{name:"end",number:4,type:5,label:1},{name:"semantic",number:5,type:14,label:1,typeName:".google.protobuf.GeneratedCodeInfo.Annotation.Semantic"}],enumType:[{name:"Semantic",value:[{name:"NONE",number:0},{name:"SET",number:1},{name:"ALIAS",number:2}]}]}]}],enumType:[{name:"Edition",value:[{name:"EDITION_UNKNOWN",number:0},{name:"EDITION_LEGACY",number:900},{name:"EDITION_PROTO2",number:998},{name:"EDITION_PROTO3",number:999},{name:"EDITION_2023",number:1e3},{name:"EDITION_2024",number:1001},{name:"EDITION_2026",number:1002},{name:"EDITION_UNSTABLE",number:9999},{name:"EDITION_1_TEST_ONLY",number:1},{name:"EDITION_2_TEST_ONLY",number:2},{name:"EDITION_99997_TEST_ONLY",number:99997},{name:"EDITION_99998_TEST_ONLY",number:99998},{name:"EDITION_99999_TEST_ONLY",number:99999},{name:"EDITION_MAX",number:2147483647}]},{name:"SymbolVisibility",value:[{name:"VISIBILITY_UNSET",number:0},{name:"VISIBILITY_LOCAL",number:1},{name:"VISIBILITY_EXPORT",number:2}]}]});var T0=I(_e,1);var r0;(function(e){e[e.DECLARATION=0]="DECLARATION",e[e.UNVERIFIED=1]="UNVERIFIED"})(r0||(r0={}));var i0;(function(e){e[e.DOUBLE=1]="DOUBLE",e[e.FLOAT=2]="FLOAT",e[e.INT64=3]="INT64",e[e.UINT64=4]="UINT64",e[e.INT32=5]="INT32",e[e.FIXED64=6]="FIXED64",e[e.FIXED32=7]="FIXED32",e[e.BOOL=8]="BOOL",e[e.STRING=9]="STRING",e[e.GROUP=10]="GROUP",e[e.MESSAGE=11]="MESSAGE",e[e.BYTES=12]="BYTES",e[e.UINT32=13]="UINT32",e[e.ENUM=14]="ENUM",e[e.SFIXED32=15]="SFIXED32",e[e.SFIXED64=16]="SFIXED64",e[e.SINT32=17]="SINT32",e[e.SINT64=18]="SINT64"})(i0||(i0={}));var c0;(function(e){e[e.OPTIONAL=1]="OPTIONAL",e[e.REPEATED=3]="REPEATED",e[e.REQUIRED=2]="REQUIRED"})(c0||(c0={}));var p0;(function(e){e[e.SPEED=1]="SPEED",e[e.CODE_SIZE=2]="CODE_SIZE",e[e.LITE_RUNTIME=3]="LITE_RUNTIME"})(p0||(p0={}));var m0;(function(e){e[e.STRING=0]="STRING",e[e.CORD=1]="CORD",e[e.STRING_PIECE=2]="STRING_PIECE"})(m0||(m0={}));var d0;(function(e){e[e.JS_NORMAL=0]="JS_NORMAL",e[e.JS_STRING=1]="JS_STRING",e[e.JS_NUMBER=2]="JS_NUMBER"})(d0||(d0={}));var f0;(function(e){e[e.RETENTION_UNKNOWN=0]="RETENTION_UNKNOWN",e[e.RETENTION_RUNTIME=1]="RETENTION_RUNTIME",e[e.RETENTION_SOURCE=2]="RETENTION_SOURCE"})(f0||(f0={}));var l0;(function(e){e[e.TARGET_TYPE_UNKNOWN=0]="TARGET_TYPE_UNKNOWN",e[e.TARGET_TYPE_FILE=1]="TARGET_TYPE_FILE",e[e.TARGET_TYPE_EXTENSION_RANGE=2]="TARGET_TYPE_EXTENSION_RANGE",e[e.TARGET_TYPE_MESSAGE=3]="TARGET_TYPE_MESSAGE",e[e.TARGET_TYPE_FIELD=4]="TARGET_TYPE_FIELD",e[e.TARGET_TYPE_ONEOF=5]="TARGET_TYPE_ONEOF",e[e.TARGET_TYPE_ENUM=6]="TARGET_TYPE_ENUM",e[e.TARGET_TYPE_ENUM_ENTRY=7]="TARGET_TYPE_ENUM_ENTRY",e[e.TARGET_TYPE_SERVICE=8]="TARGET_TYPE_SERVICE",e[e.TARGET_TYPE_METHOD=9]="TARGET_TYPE_METHOD"})(l0||(l0={}));var g0;(function(e){e[e.IDEMPOTENCY_UNKNOWN=0]="IDEMPOTENCY_UNKNOWN",e[e.NO_SIDE_EFFECTS=1]="NO_SIDE_EFFECTS",e[e.IDEMPOTENT=2]="IDEMPOTENT"})(g0||(g0={}));var R0;(function(e){e[e.DEFAULT_SYMBOL_VISIBILITY_UNKNOWN=0]="DEFAULT_SYMBOL_VISIBILITY_UNKNOWN",e[e.EXPORT_ALL=1]="EXPORT_ALL",e[e.EXPORT_TOP_LEVEL=2]="EXPORT_TOP_LEVEL",e[e.LOCAL_ALL=3]="LOCAL_ALL",e[e.STRICT=4]="STRICT"})(R0||(R0={}));var h0;(function(e){e[e.PROTO_LIMITS_UNKNOWN=0]="PROTO_LIMITS_UNKNOWN",e[e.LEGACY_NO_EXPLICIT_LIMITS=1]="LEGACY_NO_EXPLICIT_LIMITS",e[e.PROTO_LIMITS2026=2]="PROTO_LIMITS2026"})(h0||(h0={}));var b0;(function(e){e[e.FIELD_PRESENCE_UNKNOWN=0]="FIELD_PRESENCE_UNKNOWN",e[e.EXPLICIT=1]="EXPLICIT",e[e.IMPLICIT=2]="IMPLICIT",e[e.LEGACY_REQUIRED=3]="LEGACY_REQUIRED"})(b0||(b0={}));var v0;(function(e){e[e.ENUM_TYPE_UNKNOWN=0]="ENUM_TYPE_UNKNOWN",e[e.OPEN=1]="OPEN",e[e.CLOSED=2]="CLOSED"})(v0||(v0={}));var y0;(function(e){e[e.REPEATED_FIELD_ENCODING_UNKNOWN=0]="REPEATED_FIELD_ENCODING_UNKNOWN",e[e.PACKED=1]="PACKED",e[e.EXPANDED=2]="EXPANDED"})(y0||(y0={}));var S0;(function(e){e[e.UTF8_VALIDATION_UNKNOWN=0]="UTF8_VALIDATION_UNKNOWN",e[e.VERIFY=2]="VERIFY",e[e.NONE=3]="NONE"})(S0||(S0={}));var _0;(function(e){e[e.MESSAGE_ENCODING_UNKNOWN=0]="MESSAGE_ENCODING_UNKNOWN",e[e.LENGTH_PREFIXED=1]="LENGTH_PREFIXED",e[e.DELIMITED=2]="DELIMITED"})(_0||(_0={}));var E0;(function(e){e[e.JSON_FORMAT_UNKNOWN=0]="JSON_FORMAT_UNKNOWN",e[e.ALLOW=1]="ALLOW",e[e.LEGACY_BEST_EFFORT=2]="LEGACY_BEST_EFFORT"})(E0||(E0={}));var x0;(function(e){e[e.ENFORCE_NAMING_STYLE_UNKNOWN=0]="ENFORCE_NAMING_STYLE_UNKNOWN",e[e.STYLE2024=1]="STYLE2024",e[e.STYLE_LEGACY=2]="STYLE_LEGACY",e[e.STYLE2026=3]="STYLE2026"})(x0||(x0={}));var M0;(function(e){e[e.NONE=0]="NONE",e[e.SET=1]="SET",e[e.ALIAS=2]="ALIAS"})(M0||(M0={}));var I0;(function(e){e[e.EDITION_UNKNOWN=0]="EDITION_UNKNOWN",e[e.EDITION_LEGACY=900]="EDITION_LEGACY",e[e.EDITION_PROTO2=998]="EDITION_PROTO2",e[e.EDITION_PROTO3=999]="EDITION_PROTO3",e[e.EDITION_2023=1e3]="EDITION_2023",e[e.EDITION_2024=1001]="EDITION_2024",e[e.EDITION_2026=1002]="EDITION_2026",e[e.EDITION_UNSTABLE=9999]="EDITION_UNSTABLE",e[e.EDITION_1_TEST_ONLY=1]="EDITION_1_TEST_ONLY",e[e.EDITION_2_TEST_ONLY=2]="EDITION_2_TEST_ONLY",e[e.EDITION_99997_TEST_ONLY=99997]="EDITION_99997_TEST_ONLY",e[e.EDITION_99998_TEST_ONLY=99998]="EDITION_99998_TEST_ONLY",e[e.EDITION_99999_TEST_ONLY=99999]="EDITION_99999_TEST_ONLY",e[e.EDITION_MAX=2147483647]="EDITION_MAX"})(I0||(I0={}));var N0;(function(e){e[e.VISIBILITY_UNSET=0]="VISIBILITY_UNSET",e[e.VISIBILITY_LOCAL=1]="VISIBILITY_LOCAL",e[e.VISIBILITY_EXPORT=2]="VISIBILITY_EXPORT"})(N0||(N0={}));function Pt(e){return Object.assign(Object.assign({readUnknownFields:!0,recursionLimit:100},e),{depth:0})}function X(e,t,n){let u=O(e);return Ee(e).read(u,new w(t),Pt(n),t.byteLength),u}var q0=new WeakMap;function Ee(e){let t=q0.get(e);return t===void 0&&(t=Ut(e)),t}function Ut(e){let t=String(e),n=new Map,u={read:Ct(t,n),readGroup:Bt(t,n)};q0.set(e,u);for(let s of e.fields)n.set(s.number,Ft(s));return u}function Ct(e,t){return(n,u,s,o)=>{var a;if(++s.depth>s.recursionLimit)throw new Error(`cannot decode ${e} from binary: maximum recursion depth of ${s.recursionLimit} reached`);let r=u.pos+o,c=(a=n.$unknown)!==null&&a!==void 0?a:[];for(;u.pos<r;){let[i,p]=u.tag(),l=t.get(i);if(l===void 0){let g=u.skip(p,i,s.recursionLimit-s.depth);s.readUnknownFields&&c.push({no:i,wireType:p,data:g});continue}l(n,u,s,p)}c.length>0&&(n.$unknown=c),s.depth--}}function Bt(e,t){return(n,u,s,o)=>{var a;if(++s.depth>s.recursionLimit)throw new Error(`cannot decode ${e} from binary: maximum recursion depth of ${s.recursionLimit} reached`);let r,c,i=(a=n.$unknown)!==null&&a!==void 0?a:[];for(;u.pos<u.len&&([r,c]=u.tag(),c!=v.EndGroup);){let p=t.get(r);if(p===void 0){let l=u.skip(c,r,s.recursionLimit-s.depth);s.readUnknownFields&&i.push({no:r,wireType:c,data:l});continue}p(n,u,s,c)}if(c!=v.EndGroup||r!==o)throw new Error("invalid end group tag");i.length>0&&(n.$unknown=i),s.depth--}}function Ft(e){switch(e.fieldKind){case"scalar":return Kt(e);case"enum":return Vt(e);case"message":return Yt(e);case"list":return Ht(e);case"map":return $t(e)}}function Kt(e){let t=re(e.scalar,e.utf8Validation,e.longAsString),n=e.localName;if(e.oneof){let u=e.oneof.localName;return(s,o)=>{s[u]={case:n,value:t(o)}}}return(u,s)=>{u[n]=t(s)}}function Vt(e){var t;let n=e.localName,u=(t=e.oneof)===null||t===void 0?void 0:t.localName;if(e.enum.open)return u!==void 0?(a,r)=>{a[u]={case:n,value:r.int32()}}:(a,r)=>{a[n]=r.int32()};let s=e.enum.values,o=e.number;return(a,r,c,i)=>{var p;let l=r.int32();if(s.some(g=>g.number===l))u!==void 0?a[u]={case:n,value:l}:a[n]=l;else if(c.readUnknownFields){let g=[];qe(l,g);let d=(p=a.$unknown)!==null&&p!==void 0?p:[];d.push({no:o,wireType:i,data:new Uint8Array(g)}),a.$unknown=d}}}function Yt(e){let t=e.localName,{toMessage:n,toLocal:u}=ue(e),s=L0(e);if(e.oneof){let o=e.oneof.localName;return(a,r,c)=>{let i=a[o],p=n(i.case===t?i.value:void 0);s(p,r,c),a[o]={case:t,value:u(p)}}}return(o,a,r)=>{let c=n(o[t]);s(c,a,r),o[t]=u(c)}}function L0(e){let t=Ee(e.message);if(e.delimitedEncoding){let n=e.number;return(u,s,o)=>t.readGroup(u,s,o,n)}return(n,u,s)=>t.read(n,u,s,u.uint32())}function Ht(e){let t=e.localName;if(e.listKind=="message"){let{toMessage:a,toLocal:r}=ue(e),c=L0(e);return(i,p,l)=>{let g=a(void 0);c(g,p,l),i[t].push(r(g))}}let n=e.listKind=="enum"?m.INT32:e.scalar,u=e.listKind=="scalar"?e.longAsString:!1,s=re(n,e.utf8Validation,u),o=n!=m.STRING&&n!=m.BYTES;return(a,r,c,i)=>{let p=a[t];if(i==v.LengthDelimited&&o){let l=r.uint32()+r.pos;for(;r.pos<l;)p.push(s(r))}else p.push(s(r))}}function $t(e){let t=e.localName,n=re(e.mapKey,e.utf8Validation,!1),u=V(e.mapKey,!1),s,o;switch(e.mapKind){case"scalar":{let a=e.scalar,r=re(a,e.utf8Validation,!1);if(s=c=>r(c),a==m.BYTES)o=()=>new Uint8Array(0);else{let c=V(a,!1);o=()=>c}break}case"enum":{let a=e.enum.values[0].number;s=r=>r.int32(),o=()=>a;break}case"message":{let{toMessage:a,toLocal:r}=ue(e),c=Ee(e.message).read;s=(i,p,l)=>{let g=a(l);return c(g,i,p,i.uint32()),r(g)},o=()=>r(a(void 0));break}}return(a,r,c)=>{let i=a[t],p,l,g=r.uint32(),d=r.pos+g;for(;r.pos<d;){let[f,R]=r.tag();switch(f){case 1:p=n(r);break;case 2:l=s(r,c,l);break;default:r.skip(R,f,c.recursionLimit-c.depth)}}p===void 0&&(p=u),l===void 0&&(l=o()),D(i,p,l)}}function re(e,t,n){switch(e){case m.STRING:return u=>u.string(t);case m.BOOL:return u=>u.bool();case m.DOUBLE:return u=>u.double();case m.FLOAT:return u=>u.float();case m.INT32:return u=>u.int32();case m.INT64:return n?u=>String(u.int64()):u=>u.int64();case m.UINT64:return n?u=>String(u.uint64()):u=>u.uint64();case m.FIXED64:return n?u=>String(u.fixed64()):u=>u.fixed64();case m.BYTES:return u=>u.bytes();case m.FIXED32:return u=>u.fixed32();case m.SFIXED32:return u=>u.sfixed32();case m.SFIXED64:return n?u=>String(u.sfixed64()):u=>u.sfixed64();case m.SINT64:return n?u=>String(u.sint64()):u=>u.sint64();case m.UINT32:return u=>u.uint32();case m.SINT32:return u=>u.sint32()}}function h(e,t){var n;let u=X(T0,We(e));return u.messageType.forEach($),u.dependency=(n=t?.map(o=>o.proto.name))!==null&&n!==void 0?n:[],oe(u,o=>t?.find(a=>a.proto.name===o)).getFile(u.name)}var y=h("Ch9nb29nbGUvcHJvdG9idWYvdGltZXN0YW1wLnByb3RvEg9nb29nbGUucHJvdG9idWYiKwoJVGltZXN0YW1wEg8KB3NlY29uZHMYASABKAMSDQoFbmFub3MYAiABKAVChQEKE2NvbS5nb29nbGUucHJvdG9idWZCDlRpbWVzdGFtcFByb3RvUAFaMmdvb2dsZS5nb2xhbmcub3JnL3Byb3RvYnVmL3R5cGVzL2tub3duL3RpbWVzdGFtcHBi+AEBogIDR1BCqgIeR29vZ2xlLlByb3RvYnVmLldlbGxLbm93blR5cGVzYgZwcm90bzM");var E=h("Ch5nb29nbGUvcHJvdG9idWYvZHVyYXRpb24ucHJvdG8SD2dvb2dsZS5wcm90b2J1ZiIqCghEdXJhdGlvbhIPCgdzZWNvbmRzGAEgASgDEg0KBW5hbm9zGAIgASgFQoMBChNjb20uZ29vZ2xlLnByb3RvYnVmQg1EdXJhdGlvblByb3RvUAFaMWdvb2dsZS5nb2xhbmcub3JnL3Byb3RvYnVmL3R5cGVzL2tub3duL2R1cmF0aW9ucGL4AQGiAgNHUEKqAh5Hb29nbGUuUHJvdG9idWYuV2VsbEtub3duVHlwZXNiBnByb3RvMw");var ie=h("CiBnb29nbGUvcHJvdG9idWYvZmllbGRfbWFzay5wcm90bxIPZ29vZ2xlLnByb3RvYnVmIhoKCUZpZWxkTWFzaxINCgVwYXRocxgBIAMoCUKFAQoTY29tLmdvb2dsZS5wcm90b2J1ZkIORmllbGRNYXNrUHJvdG9QAVoyZ29vZ2xlLmdvbGFuZy5vcmcvcHJvdG9idWYvdHlwZXMva25vd24vZmllbGRtYXNrcGL4AQGiAgNHUEKqAh5Hb29nbGUuUHJvdG9idWYuV2VsbEtub3duVHlwZXNiBnByb3RvMw");function xe(e){let t=x[e];return typeof t!="string"?e.toString():t[0].toLowerCase()+t.substring(1).replace(/[A-Z]/g,n=>"_"+n.toLowerCase())}var z=class e extends Error{constructor(t,n=x.Unknown,u,s,o){super(Wt(t,n)),this.name="ConnectError",this.isWireError=!1,Object.setPrototypeOf(this,new.target.prototype),this.rawMessage=t,this.code=n,this.metadata=new Headers(u??{}),this.details=s??[],this.cause=o}static from(t,n=x.Unknown){return t instanceof e?t:t instanceof Error?t.name=="AbortError"||t.name=="TimeoutError"?new e(t.message,x.Canceled):new e(t.message,n,void 0,void 0,t):new e(String(t),n,void 0,void 0,t)}static[Symbol.hasInstance](t){return t instanceof Error?Object.getPrototypeOf(t)===e.prototype?!0:t.name==="ConnectError"&&"code"in t&&typeof t.code=="number"&&"metadata"in t&&"details"in t&&Array.isArray(t.details)&&"rawMessage"in t&&typeof t.rawMessage=="string"&&"cause"in t:!1}findDetails(t){let n=t.kind==="message"?{getMessage:s=>s===t.typeName?t:void 0}:t,u=[];for(let s of this.details){if("desc"in s){n.getMessage(s.desc.typeName)&&u.push(O(s.desc,s.value));continue}let o=n.getMessage(s.type);if(o)try{u.push(X(o,s.value))}catch{}}return u}};function Wt(e,t){return e.length?`[${xe(t)}] ${e}`:`[${xe(t)}]`}function A0(e,t){let n={};for(let u of e.methods){let s=t(u);s!=null&&(n[u.localName]=s)}return n}var jt=function(e){if(!Symbol.asyncIterator)throw new TypeError("Symbol.asyncIterator is not defined.");var t=e[Symbol.asyncIterator],n;return t?t.call(e):(e=typeof __values=="function"?__values(e):e[Symbol.iterator](),n={},u("next"),u("throw"),u("return"),n[Symbol.asyncIterator]=function(){return this},n);function u(o){n[o]=e[o]&&function(a){return new Promise(function(r,c){a=e[o](a),s(r,c,a.done,a.value)})}}function s(o,a,r,c){Promise.resolve(c).then(function(i){o({value:i,done:r})},a)}},Z=function(e){return this instanceof Z?(this.v=e,this):new Z(e)},Xt=function(e,t,n){if(!Symbol.asyncIterator)throw new TypeError("Symbol.asyncIterator is not defined.");var u=n.apply(e,t||[]),s,o=[];return s=Object.create((typeof AsyncIterator=="function"?AsyncIterator:Object).prototype),r("next"),r("throw"),r("return",a),s[Symbol.asyncIterator]=function(){return this},s;function a(d){return function(f){return Promise.resolve(f).then(d,l)}}function r(d,f){u[d]&&(s[d]=function(R){return new Promise(function(b,T){o.push([d,R,b,T])>1||c(d,R)})},f&&(s[d]=f(s[d])))}function c(d,f){try{i(u[d](f))}catch(R){g(o[0][3],R)}}function i(d){d.value instanceof Z?Promise.resolve(d.value.v).then(p,l):g(o[0][2],d)}function p(d){c("next",d)}function l(d){c("throw",d)}function g(d,f){d(f),o.shift(),o.length&&c(o[0][0],o[0][1])}},zt=function(e){var t,n;return t={},u("next"),u("throw",function(s){throw s}),u("return"),t[Symbol.iterator]=function(){return this},t;function u(s,o){t[s]=e[s]?function(a){return(n=!n)?{value:Z(e[s](a)),done:!1}:o?o(a):a}:o}};function G0(e){return Xt(this,arguments,function*(){yield Z(yield*zt(jt(e)))})}var D0=function(e){if(!Symbol.asyncIterator)throw new TypeError("Symbol.asyncIterator is not defined.");var t=e[Symbol.asyncIterator],n;return t?t.call(e):(e=typeof __values=="function"?__values(e):e[Symbol.iterator](),n={},u("next"),u("throw"),u("return"),n[Symbol.asyncIterator]=function(){return this},n);function u(o){n[o]=e[o]&&function(a){return new Promise(function(r,c){a=e[o](a),s(r,c,a.done,a.value)})}}function s(o,a,r,c){Promise.resolve(c).then(function(i){o({value:i,done:r})},a)}},F=function(e){return this instanceof F?(this.v=e,this):new F(e)},Zt=function(e){var t,n;return t={},u("next"),u("throw",function(s){throw s}),u("return"),t[Symbol.iterator]=function(){return this},t;function u(s,o){t[s]=e[s]?function(a){return(n=!n)?{value:F(e[s](a)),done:!1}:o?o(a):a}:o}},Jt=function(e,t,n){if(!Symbol.asyncIterator)throw new TypeError("Symbol.asyncIterator is not defined.");var u=n.apply(e,t||[]),s,o=[];return s=Object.create((typeof AsyncIterator=="function"?AsyncIterator:Object).prototype),r("next"),r("throw"),r("return",a),s[Symbol.asyncIterator]=function(){return this},s;function a(d){return function(f){return Promise.resolve(f).then(d,l)}}function r(d,f){u[d]&&(s[d]=function(R){return new Promise(function(b,T){o.push([d,R,b,T])>1||c(d,R)})},f&&(s[d]=f(s[d])))}function c(d,f){try{i(u[d](f))}catch(R){g(o[0][3],R)}}function i(d){d.value instanceof F?Promise.resolve(d.value.v).then(p,l):g(o[0][2],d)}function p(d){c("next",d)}function l(d){c("throw",d)}function g(d,f){d(f),o.shift(),o.length&&c(o[0][0],o[0][1])}};function J(e,t){return A0(e,n=>{switch(n.methodKind){case"unary":return Qt(t,n);case"server_streaming":return eu(t,n);case"client_streaming":return tu(t,n);case"bidi_streaming":return uu(t,n);default:return null}})}function Qt(e,t){return async(n,u)=>{var s,o;let a=await e.unary(t,u?.signal,u?.timeoutMs,u?.headers,n,u?.contextValues);return(s=u?.onHeader)===null||s===void 0||s.call(u,a.header),(o=u?.onTrailer)===null||o===void 0||o.call(u,a.trailer),a.message}}function eu(e,t){return(n,u)=>O0(e.stream(t,u?.signal,u?.timeoutMs,u?.headers,G0([n]),u?.contextValues),u)}function tu(e,t){return async(n,u)=>{var s,o,a,r,c,i;let p=await e.stream(t,u?.signal,u?.timeoutMs,u?.headers,n,u?.contextValues);(c=u?.onHeader)===null||c===void 0||c.call(u,p.header);let l,g=0;try{for(var d=!0,f=D0(p.message),R;R=await f.next(),s=R.done,!s;d=!0)r=R.value,d=!1,l=r,g++}catch(b){o={error:b}}finally{try{!d&&!s&&(a=f.return)&&await a.call(f)}finally{if(o)throw o.error}}if(!l)throw new z("protocol error: missing response message",x.Unimplemented);if(g>1)throw new z("protocol error: received extra messages for client streaming method",x.Unimplemented);return(i=u?.onTrailer)===null||i===void 0||i.call(u,p.trailer),l}}function uu(e,t){return(n,u)=>O0(e.stream(t,u?.signal,u?.timeoutMs,u?.headers,n,u?.contextValues),u)}function O0(e,t){return(function(){return Jt(this,arguments,function*(){var n,u;let s=yield F(e);(n=t?.onHeader)===null||n===void 0||n.call(t,s.header),yield F(yield*Zt(D0(s.message))),(u=t?.onTrailer)===null||u===void 0||u.call(t,s.trailer)})})()}function N(e,t,...n){if(n.length>0)throw new Error;return e.services[t]}var S=h(btoa(`
raftchat/v1/method.proto\vraftchat.v1*\xA7

MethodKind\x1B
METHOD_KIND_UNSPECIFIED\0
METHOD_KIND_READ
METHOD_KIND_LONG_READ
METHOD_KIND_CHANGE\x1B
METHOD_KIND_LONG_CHANGE
METHOD_KIND_SIGNAL:Z
\vmethod_kind.google.protobuf.MethodOptions\x91\xDCo (2.raftchat.v1.MethodKindR
methodKind:G
replaces_value.google.protobuf.MethodOptions\x92\xDCo (\bR\rreplacesValueB$Z"example.com/chat/rpc/chatpb;chatpbbproto3`),[_e]);var L=h(btoa(`
raftchat/v1/profile.proto\vraftchat.v1"\x97
\x07Profile\f
name (	
\fdisplay_name (	

avatar_uri (	&
kind (2.raftchat.v1.AccountKind

name_is_id (\b
avatar_from_host (\b*r
\vAccountKind
ACCOUNT_KIND_UNSPECIFIED\0
ACCOUNT_KIND_PERSON
ACCOUNT_KIND_GUEST
ACCOUNT_KIND_BOTB$Z"example.com/chat/rpc/chatpb;chatpbbproto3`));var A=h(btoa(`
raftchat/v1/message.proto\vraftchat.v1"\xB1
\x07Message
\x07room_id (	\v
seq (
sender (	\f
text (	/
\vcreate_time (\v2.google.protobuf.Timestamp
\brevision (\r/
\vupdate_time\x07 (\v2.google.protobuf.Timestamp/
\vdelete_time\b (\v2.google.protobuf.Timestamp
\breply_to	 (
\bmentions
 (	
mentions_everyone\v (\b
silent\f (\b,
\vattachments\r (\v2.raftchat.v1.Attachment\f
data (	(
	reactions (\v2.raftchat.v1.Reaction,
\bpin_time (\v2.google.protobuf.Timestamp
\rown_reactions (	
	thread_id (	
thread_replies (5
thread_reply_time (\v2.google.protobuf.Timestamp\f
type- (	
system. (\b.
\fstream_state/ (2.raftchat.v1.StreamState
\x07choices0 (	
	requester1 (	,
sender_profile (\v2.raftchat.v1.Profile.
mention_profiles (\v2.raftchat.v1.Profile
keeps_read_marker< (\b")
	MessageId
\x07room_id (	\v
seq ("\xA3

Attachment\v
uri (	\f
name (	

media_type (	

size_bytes (
sha256 (\f\f
data (	
\rthumbnail_uri\x07 (	\r
width\b (\r
height	 (\r"&
\bReaction\v
key (	\r
count ("+
\rUserReactions\f
user (	\f
keys (	"t
Target
\x07room_id (	H\0
user (	H\0-
\vthread_root (\v2.raftchat.v1.MessageIdH\0
\broom_key- (	H\0B
to"\xB4
\vSendRequest
\foperation_id (	#
target (\v2.raftchat.v1.Target\f
text (	
\breply_to (
\bmentions (	
mentions_everyone (\b
silent\x07 (\b,
\vattachments\b (\v2.raftchat.v1.Attachment\f
data	 (	\f
type- (	
stream. (\b
\x07choices/ (	
\bseen_seq< (H\0\x88B\v
	_seen_seq"5
\fSendResponse%
\x07receipt (\v2.raftchat.v1.Receipt"\x9C
AppendMessageRequest
\x07room_id (	\v
seq (
offset (\r\f
text (	
finish (\b
	interrupt (\b
\x07choices\x07 (	
\foperation_id\b (	"
AppendMessageResponse"H
StopMessageRequest
\x07room_id (	\v
seq (
\foperation_id (	"
StopMessageResponse"k
\x07Receipt
\x07room_id (	\v
seq (/
\vcreate_time (\v2.google.protobuf.Timestamp
	duplicate (\b"\xD7
ListMessagesRequest#
target (\v2.raftchat.v1.Target
	page_size (

page_token (	!
order (2.raftchat.v1.Order
	after_seq (

before_seq (*
filter\x07 (2.raftchat.v1.MessageFilter"\x86
ListMessagesResponse&
\bmessages (\v2.raftchat.v1.Message
next_page_token (	-
quoted_messages (\v2.raftchat.v1.Message"8
BatchGetMessagesRequest
\x07room_id (	\f
seqs ("B
BatchGetMessagesResponse&
\bmessages (\v2.raftchat.v1.Message"\xE0
SearchMessagesRequest#
target (\v2.raftchat.v1.Target\r
words (	
sender (	.

start_time (\v2.google.protobuf.Timestamp,
\bend_time (\v2.google.protobuf.Timestamp
	page_size (

page_token\x07 (	"\x86
SearchMessagesResponse&
\bmessages (\v2.raftchat.v1.Message
next_page_token (	+

highlights (\v2.raftchat.v1.Highlights"4

Highlights&
ranges (\v2.raftchat.v1.TextRange"'
	TextRange\r
start (\r\v
end (\r"\xE5
UpdateMessageRequest
\foperation_id (	
\x07room_id (	\v
seq (\f
text (	
\bmentions (	
mentions_everyone (\b,
\vattachments\x07 (\v2.raftchat.v1.Attachment\f
data\b (	
\brevision	 (\rH\0\x88B\v
	_revision">
UpdateMessageResponse%
\x07message (\v2.raftchat.v1.Message"\x86
DeleteMessagesRequest
\foperation_id (	
\x07room_id (	\f
seqs (\f
userF (	*
\x07max_ageG (\v2.google.protobuf.Duration")
DeleteMessagesResponse
\x07deletedF (\r"r
\fReactRequest
\foperation_id (	
\x07room_id (	\v
seq (\v
key (	
remove (\b
	everybody (\b"6
\rReactResponse%
\x07message (\v2.raftchat.v1.Message"[
ListReactionsRequest
\x07room_id (	\v
seq (
	page_size (

page_token (	"[
ListReactionsResponse)
users (\v2.raftchat.v1.UserReactions
next_page_token (	"W
PinMessageRequest
\foperation_id (	
\x07room_id (	\v
seq (
remove (\b"
PinMessageResponse"X
SaveMessageRequest
\foperation_id (	
\x07room_id (	\v
seq (
remove (\b"
SaveMessageResponse"j
ReportMessageRequest
\foperation_id (	
\x07room_id (	\v
seq (
reason (	
sender (	"
ReportMessageResponse"\xAC
Report

id (	
\breporter (	
reason (	%
\x07message (\v2.raftchat.v1.Message%
\x07context (\v2.raftchat.v1.Message&
\bversionsF (\v2.raftchat.v1.Message"A
ListSavedMessagesRequest
	page_size (

page_token (	"\\
ListSavedMessagesResponse&
\bmessages (\v2.raftchat.v1.Message
next_page_token (	"J
HideMessagesRequest
\foperation_id (	
\x07room_id (	\f
seqs ("
HideMessagesResponse"E
MarkReadRequest
\foperation_id (	
\x07room_id (	\v
seq ("
MarkReadResponse*z
\vStreamState
STREAM_STATE_UNSPECIFIED\0
STREAM_STATE_OPEN
STREAM_STATE_STOPPED
STREAM_STATE_INTERRUPTED*\x81
\rMessageFilter
MESSAGE_FILTER_UNSPECIFIED\0
MESSAGE_FILTER_PINNED
MESSAGE_FILTER_FILES\x1B
MESSAGE_FILTER_MENTIONS*N
Order
ORDER_UNSPECIFIED\0
ORDER_NEWEST_FIRST
ORDER_OLDEST_FIRST2\xD2\v
MessageServiceB
Send.raftchat.v1.SendRequest.raftchat.v1.SendResponse"\x88\xE1\xFD]
\rAppendMessage!.raftchat.v1.AppendMessageRequest".raftchat.v1.AppendMessageResponse"\x88\xE1\xFDW
\vStopMessage.raftchat.v1.StopMessageRequest .raftchat.v1.StopMessageResponse"\x88\xE1\xFDZ
\fListMessages .raftchat.v1.ListMessagesRequest!.raftchat.v1.ListMessagesResponse"\x88\xE1\xFDf
BatchGetMessages$.raftchat.v1.BatchGetMessagesRequest%.raftchat.v1.BatchGetMessagesResponse"\x88\xE1\xFD\`
SearchMessages".raftchat.v1.SearchMessagesRequest#.raftchat.v1.SearchMessagesResponse"\x88\xE1\xFDb
\rUpdateMessage!.raftchat.v1.UpdateMessageRequest".raftchat.v1.UpdateMessageResponse"
\x88\xE1\xFD\x90\xE1\xFD\`
DeleteMessages".raftchat.v1.DeleteMessagesRequest#.raftchat.v1.DeleteMessagesResponse"\x88\xE1\xFDJ
React.raftchat.v1.ReactRequest.raftchat.v1.ReactResponse"
\x88\xE1\xFD\x90\xE1\xFD]
\rListReactions!.raftchat.v1.ListReactionsRequest".raftchat.v1.ListReactionsResponse"\x88\xE1\xFDY

PinMessage.raftchat.v1.PinMessageRequest.raftchat.v1.PinMessageResponse"
\x88\xE1\xFD\x90\xE1\xFD\\
\vSaveMessage.raftchat.v1.SaveMessageRequest .raftchat.v1.SaveMessageResponse"
\x88\xE1\xFD\x90\xE1\xFDi
ListSavedMessages%.raftchat.v1.ListSavedMessagesRequest&.raftchat.v1.ListSavedMessagesResponse"\x88\xE1\xFD]
\rReportMessage!.raftchat.v1.ReportMessageRequest".raftchat.v1.ReportMessageResponse"\x88\xE1\xFDZ
\fHideMessages .raftchat.v1.HideMessagesRequest!.raftchat.v1.HideMessagesResponse"\x88\xE1\xFDN
\bMarkRead.raftchat.v1.MarkReadRequest.raftchat.v1.MarkReadResponse"\x88\xE1\xFDB$Z"example.com/chat/rpc/chatpb;chatpbbproto3`),[E,y,S,L]);var K=h(btoa(`
raftchat/v1/room.proto\vraftchat.v1"\xED
Room

id (	#
kind (2.raftchat.v1.RoomKind\f
name (	\f
peer (	/
\vcreate_time (\v2.google.protobuf.Timestamp
\x07members (
\blast_seq\x07 (
\bread_seq\b (
unread	 (\r
topic
 (	

avatar_uri\v (	\f
data\f (	!
rules (\v2.raftchat.v1.Rules
	first_seq (/
\vdelete_time (\v2.google.protobuf.Timestamp%
role (2.raftchat.v1.MemberRole
unread_mentions (
\fdisplay_name (	*
\flast_message (\v2.raftchat.v1.Message
\x07inviter (	+
\vthread_root (\v2.raftchat.v1.MessageId@
notification_settings (\v2!.raftchat.v1.NotificationSettings\v
key- (	
\barchived2 (\b
\rother_members3 (	
avatar_from_host4 (\b
hides_audience5 (\b
keeps_versions7 (\b

legal_hold8 (\b
\fhas_versions< (\b-
\vrestrictionF (\v2.raftchat.v1.Restriction/
\fdelete_afterG (\v2.google.protobuf.Duration"\x8A
\vRestriction*
kind (2.raftchat.v1.RestrictionKind\f
user (	
\x07room_id (	,
\bend_time (\v2.google.protobuf.Timestamp
reason (	/
\vcreate_time (\v2.google.protobuf.Timestamp
	moderator\x07 (	.
\rrestricted_by\b (2.raftchat.v1.MemberRole"\xA1
NotificationSettings-
level (2.raftchat.v1.NotificationLevel1
\rmute_end_time (\v2.google.protobuf.Timestamp
\rmarked_unread (\b
\bfavorite (\b"\xEA
Rules%
send (2.raftchat.v1.MemberRole'
invite (2.raftchat.v1.MemberRole'
update (2.raftchat.v1.MemberRole&
react (2.raftchat.v1.MemberRole1
mention_everyone (2.raftchat.v1.MemberRole$
pin (2.raftchat.v1.MemberRole,
	slow_mode\x07 (\v2.google.protobuf.Duration
\fhide_history\b (\b,
	retention	 (\v2.google.protobuf.Duration-
\fthread_reply
 (2.raftchat.v1.MemberRole
guests_allowed\v (\b.
\rset_slow_mode (2.raftchat.v1.MemberRole"\xBD
\vExpectation%
role (2.raftchat.v1.MemberRole\x1B
keeps_versions (\bH\0\x88

legal_hold (\bH\x88/
\fconsequences (\v2.raftchat.v1.ConsequencesB
_keeps_versionsB\r
\v_legal_hold"\xAB
\fConsequences
\fdeletes_room (\b
deletes_record (\b
	new_owner (	H\0\x88
ended_invitations (\r,
	retention (\v2.google.protobuf.DurationB\f

_new_owner"\xF4
PreviewChangeRequest3

leave_room (\v2.raftchat.v1.LeaveRoomRequestH\0/
\bset_role (\v2\x1B.raftchat.v1.SetRoleRequestH\05
\vupdate_room (\v2.raftchat.v1.UpdateRoomRequestH\05
\vdelete_room (\v2.raftchat.v1.DeleteRoomRequestH\0B\b
change"Z
PreviewChangeResponse*
\bexpected (\v2.raftchat.v1.Expectation
\rinvited_users (	";
OpenDirectRoomRequest
\foperation_id (	\f
name (	"9
OpenDirectRoomResponse
room (\v2.raftchat.v1.Room"\xC6
CreateRoomRequest
\foperation_id (	\f
name (	#
kind (2.raftchat.v1.RoomKind\r
topic (	

avatar_uri (	\f
data (	!
rules\x07 (\v2.raftchat.v1.Rules
\fdisplay_name\b (	"5
CreateRoomResponse
room (\v2.raftchat.v1.Room"3
GetRoomRequest
\x07room_id (	
\broom_key- (	"2
GetRoomResponse
room (\v2.raftchat.v1.Room"\xE3
UpdateRoomRequest
\foperation_id (	
\x07room_id (	
name (	H\0\x88
topic (	H\x88

avatar_uri (	H\x88
data (	H\x88!
rules\x07 (\v2.raftchat.v1.Rules
\fdisplay_name\b (	H\x88.

rules_mask	 (\v2.google.protobuf.FieldMask*
\bexpected< (\v2.raftchat.v1.ExpectationB\x07
_nameB\b
_topicB\r
\v_avatar_uriB\x07
_dataB
\r_display_name"5
UpdateRoomResponse
room (\v2.raftchat.v1.Room"\xA9
SetRoleRequest
\foperation_id (	
\x07room_id (	\f
user (	%
role (2.raftchat.v1.MemberRole
\x07end_ban (\b*
\bexpected< (\v2.raftchat.v1.Expectation"
SetRoleResponse"\xBD
RestrictRequest
\foperation_id (	
\x07room_id (	\f
user (	*
kind (2.raftchat.v1.RestrictionKind+
\bduration (\v2.google.protobuf.Duration
reason (	\f
lift\x07 (\b"A
RestrictResponse-
\vrestriction (\v2.raftchat.v1.Restriction"_
ListRestrictionsRequest
\x07room_id (	
	page_size (

page_token (	\f
user (	"c
ListRestrictionsResponse.
\frestrictions (\v2.raftchat.v1.Restriction
next_page_token (	"f
DeleteRoomRequest
\foperation_id (	
\x07room_id (	*
\bexpected< (\v2.raftchat.v1.Expectation"
DeleteRoomResponse"R
JoinRoomRequest
\foperation_id (	
\x07room_id (	H\0
name (	H\0B
room"3
JoinRoomResponse
room (\v2.raftchat.v1.Room"e
LeaveRoomRequest
\foperation_id (	
\x07room_id (	*
\bexpected< (\v2.raftchat.v1.Expectation"
LeaveRoomResponse"L
ArchiveRoomRequest
\foperation_id (	
\x07room_id (	
\x07restore (\b"
ArchiveRoomResponse"
GetUnreadCountRequest"(
GetUnreadCountResponse
unread (\r"[
ListRoomsRequest
	page_size (

page_token (	
\barchived (\b
unread< (\b"^
ListRoomsResponse 
rooms (\v2.raftchat.v1.Room
next_page_token (	
cursor (	"L
SearchRoomsRequest
\x07pattern (	
	page_size (

page_token (	"P
SearchRoomsResponse 
rooms (\v2.raftchat.v1.Room
next_page_token (	"\x9B
ListMembersRequest
\x07room_id (	
	page_size (

page_token (	%
role (2.raftchat.v1.MemberRole
\x07pattern (	
\rmention_texts (	"T
ListMembersResponse$
\x07members (\v2.raftchat.v1.Member
next_page_token (	"c
ListThreadsRequest
\x07room_id (	
	page_size (

page_token (	
\ronly_followed (\b"R
ListThreadsResponse"
\x07threads (\v2.raftchat.v1.Room
next_page_token (	"\xBD
!UpdateNotificationSettingsRequest
\foperation_id (	
\x07room_id (	@
notification_settings (\v2!.raftchat.v1.NotificationSettings/
\vupdate_mask (\v2.google.protobuf.FieldMask"E
"UpdateNotificationSettingsResponse
room (\v2.raftchat.v1.Room"O
Member\f
name (	
\bread_seq (%
role (2.raftchat.v1.MemberRole*h
RestrictionKind 
RESTRICTION_KIND_UNSPECIFIED\0
RESTRICTION_KIND_MUTE
RESTRICTION_KIND_BAN*\x91
NotificationLevel"
NOTIFICATION_LEVEL_UNSPECIFIED\0
NOTIFICATION_LEVEL_ALL
\x1BNOTIFICATION_LEVEL_MENTIONS\x1B
NOTIFICATION_LEVEL_NONE*~
\bRoomKind
ROOM_KIND_UNSPECIFIED\0
ROOM_KIND_DIRECT
ROOM_KIND_PUBLIC
ROOM_KIND_PRIVATE
ROOM_KIND_THREAD*\xEA

MemberRole\x1B
MEMBER_ROLE_UNSPECIFIED\0
MEMBER_ROLE_BANNED
MEMBER_ROLE_NONE
MEMBER_ROLE_INVITED
MEMBER_ROLE_READER
MEMBER_ROLE_MEMBER
MEMBER_ROLE_MODERATOR
MEMBER_ROLE_OWNER\x07
MEMBER_ROLE_NOBODY\b2\xF9\f
\vRoomService\`
OpenDirectRoom".raftchat.v1.OpenDirectRoomRequest#.raftchat.v1.OpenDirectRoomResponse"\x88\xE1\xFDT

CreateRoom.raftchat.v1.CreateRoomRequest.raftchat.v1.CreateRoomResponse"\x88\xE1\xFDK
\x07GetRoom\x1B.raftchat.v1.GetRoomRequest.raftchat.v1.GetRoomResponse"\x88\xE1\xFDY

UpdateRoom.raftchat.v1.UpdateRoomRequest.raftchat.v1.UpdateRoomResponse"
\x88\xE1\xFD\x90\xE1\xFDT

DeleteRoom.raftchat.v1.DeleteRoomRequest.raftchat.v1.DeleteRoomResponse"\x88\xE1\xFDN
\bJoinRoom.raftchat.v1.JoinRoomRequest.raftchat.v1.JoinRoomResponse"\x88\xE1\xFDQ
	LeaveRoom.raftchat.v1.LeaveRoomRequest.raftchat.v1.LeaveRoomResponse"\x88\xE1\xFD\\
\vArchiveRoom.raftchat.v1.ArchiveRoomRequest .raftchat.v1.ArchiveRoomResponse"
\x88\xE1\xFD\x90\xE1\xFDP
\x07SetRole\x1B.raftchat.v1.SetRoleRequest.raftchat.v1.SetRoleResponse"
\x88\xE1\xFD\x90\xE1\xFD]
\rPreviewChange!.raftchat.v1.PreviewChangeRequest".raftchat.v1.PreviewChangeResponse"\x88\xE1\xFDN
\bRestrict.raftchat.v1.RestrictRequest.raftchat.v1.RestrictResponse"\x88\xE1\xFDf
ListRestrictions$.raftchat.v1.ListRestrictionsRequest%.raftchat.v1.ListRestrictionsResponse"\x88\xE1\xFDQ
	ListRooms.raftchat.v1.ListRoomsRequest.raftchat.v1.ListRoomsResponse"\x88\xE1\xFD\`
GetUnreadCount".raftchat.v1.GetUnreadCountRequest#.raftchat.v1.GetUnreadCountResponse"\x88\xE1\xFDW
\vSearchRooms.raftchat.v1.SearchRoomsRequest .raftchat.v1.SearchRoomsResponse"\x88\xE1\xFDW
\vListMembers.raftchat.v1.ListMembersRequest .raftchat.v1.ListMembersResponse"\x88\xE1\xFDW
\vListThreads.raftchat.v1.ListThreadsRequest .raftchat.v1.ListThreadsResponse"\x88\xE1\xFD\x89
UpdateNotificationSettings..raftchat.v1.UpdateNotificationSettingsRequest/.raftchat.v1.UpdateNotificationSettingsResponse"
\x88\xE1\xFD\x90\xE1\xFDB$Z"example.com/chat/rpc/chatpb;chatpbbproto3`),[E,ie,y,A,S]);var ce=h(btoa(`
raftchat/v1/account.proto\vraftchat.v1"\x8E
\x07Account\f
name (	/
\vcreate_time (\v2.google.protobuf.Timestamp.

login_time (\v2.google.protobuf.Timestamp
\fdisplay_name (	

avatar_uri (	\f
data (	%
\x07privacy\x07 (\v2.raftchat.v1.Privacy&
kind\b (2.raftchat.v1.AccountKind
\boperator	 (\b

name_is_id
 (\b
display_name_from_host\v (\b
avatar_from_host\f (\b-
\vrestrictionF (\v2.raftchat.v1.Restriction"X
\x07Privacy
\rhide_presence (\b
hide_read_markers (\b\x1B
reject_new_contacts (\b"f
\x07Session

id (	/
\vcreate_time (\v2.google.protobuf.Timestamp\r
label (	
\x07current (\b"L
RegisterRequest
\foperation_id (	\f
name (	
\bpassword (	B\x80"9
RegisterResponse%
\x07account (\v2.raftchat.v1.Account"3
\fLoginRequest\f
name (	
\bpassword (	B\x80"\x95
\rLoginResponse
token (	B\x80%
\x07account (\v2.raftchat.v1.Account/
\vserver_time (\v2.google.protobuf.Timestamp
replaced_session (\b"*
CreateGuestRequest
\fdisplay_name (	"\x81
CreateGuestResponse
token (	B\x80%
\x07account (\v2.raftchat.v1.Account/
\vserver_time (\v2.google.protobuf.Timestamp"s
\rLogoutRequest
\foperation_id (	\v
all (\b

session_id (	

push_token (	B\x80H\0\x88B\r
\v_push_token"
LogoutResponse"c
ChangePasswordRequest
\foperation_id (	
\fold_password (	B\x80
\fnew_password (	B\x80",
ChangePasswordResponse
token (	B\x80"R
DeleteAccountRequest
\foperation_id (	
\bpassword (	B\x80\r
erase (\b"
DeleteAccountResponse"*
ExportAccountRequest

page_token (	"\\
ExportAccountResponse*
\x07records (\v2.raftchat.v1.ExportRecord
next_page_token (	"\xC4
\fExportRecord'
\x07account (\v2.raftchat.v1.AccountH\0'
\x07session (\v2.raftchat.v1.SessionH\0!
room (\v2.raftchat.v1.RoomH\0'
\x07message (\v2.raftchat.v1.MessageH\03
	reactions (\v2.raftchat.v1.ExportedReactionsH\0/
\rsaved_message (\v2.raftchat.v1.MessageIdH\00
hidden_message\x07 (\v2.raftchat.v1.MessageIdH\0
\fblocked_user\b (	H\0-
report	 (\v2\x1B.raftchat.v1.ExportedReportH\0/
\vrestrictionF (\v2.raftchat.v1.RestrictionH\0B
kind"M
ExportedReactions*

message_id (\v2.raftchat.v1.MessageId\f
keys (	"}
ExportedReport*

message_id (\v2.raftchat.v1.MessageId
reason (	/
\vcreate_time (\v2.google.protobuf.Timestamp"M
ListAccountsRequest
\x07pattern (	
	page_size (

page_token (	"W
ListAccountsResponse&
\baccounts (\v2.raftchat.v1.Account
next_page_token (	"
GetOwnAccountRequest"X
GetOwnAccountResponse%
\x07account (\v2.raftchat.v1.Account
\vstorage_key (\fB\x80"(
BatchGetAccountsRequest\r
names (	"B
BatchGetAccountsResponse&
\baccounts (\v2.raftchat.v1.Account"\xBA
UpdateAccountRequest
\foperation_id (	
\fdisplay_name (	H\0\x88

avatar_uri (	H\x88
data (	H\x88
\rhide_presence (\bH\x88
hide_read_markers (\bH\x88 
reject_new_contacts\x07 (\bH\x88B
\r_display_nameB\r
\v_avatar_uriB\x07
_dataB
_hide_presenceB
_hide_read_markersB
_reject_new_contacts">
UpdateAccountResponse%
\x07account (\v2.raftchat.v1.Account"I
BlockAccountRequest
\foperation_id (	\f
user (	
remove (\b"
BlockAccountResponse"
ListBlockedAccountsRequest",
\x1BListBlockedAccountsResponse\r
users (	"
ListSessionsRequest">
ListSessionsResponse&
\bsessions (\v2.raftchat.v1.Session"\x94
UpdateSessionRequest
\foperation_id (	
label (	H\0\x88

push_token (	B\x80H\x88\x1B
old_push_token (	B\x80B\b
_labelB\r
\v_push_token"
UpdateSessionResponse")
BatchGetPresencesRequest\r
users (	"E
BatchGetPresencesResponse(
	presences (\v2.raftchat.v1.Presence"{
\bPresence\f
user (	)
state (2.raftchat.v1.PresenceState6
last_activity_time (\v2.google.protobuf.Timestamp"!
GetOperationRequest

id (	"m
GetOperationResponse.
\x07outcome (2.raftchat.v1.OperationOutcome%
\x07receipt (\v2.raftchat.v1.Receipt"$
CancelOperationRequest

id (	"p
CancelOperationResponse.
\x07outcome (2.raftchat.v1.OperationOutcome%
\x07receipt (\v2.raftchat.v1.Receipt*\x7F
\rPresenceState
PRESENCE_STATE_UNSPECIFIED\0
PRESENCE_STATE_OFFLINE
PRESENCE_STATE_AWAY
PRESENCE_STATE_ONLINE*\xAE
OperationOutcome!
OPERATION_OUTCOME_UNSPECIFIED\0
OPERATION_OUTCOME_OPEN
OPERATION_OUTCOME_DONE
OPERATION_OUTCOME_CANCELED
\x1BOPERATION_OUTCOME_FORGOTTEN2\xAF\r
AccountServiceN
\bRegister.raftchat.v1.RegisterRequest.raftchat.v1.RegisterResponse"\x88\xE1\xFDE
Login.raftchat.v1.LoginRequest.raftchat.v1.LoginResponse"\x88\xE1\xFDW
\vCreateGuest.raftchat.v1.CreateGuestRequest .raftchat.v1.CreateGuestResponse"\x88\xE1\xFDH
Logout.raftchat.v1.LogoutRequest\x1B.raftchat.v1.LogoutResponse"\x88\xE1\xFD\`
ChangePassword".raftchat.v1.ChangePasswordRequest#.raftchat.v1.ChangePasswordResponse"\x88\xE1\xFD]
\rDeleteAccount!.raftchat.v1.DeleteAccountRequest".raftchat.v1.DeleteAccountResponse"\x88\xE1\xFD]
\rExportAccount!.raftchat.v1.ExportAccountRequest".raftchat.v1.ExportAccountResponse"\x88\xE1\xFDZ
\fListAccounts .raftchat.v1.ListAccountsRequest!.raftchat.v1.ListAccountsResponse"\x88\xE1\xFD]
\rGetOwnAccount!.raftchat.v1.GetOwnAccountRequest".raftchat.v1.GetOwnAccountResponse"\x88\xE1\xFDf
BatchGetAccounts$.raftchat.v1.BatchGetAccountsRequest%.raftchat.v1.BatchGetAccountsResponse"\x88\xE1\xFDi
BatchGetPresences%.raftchat.v1.BatchGetPresencesRequest&.raftchat.v1.BatchGetPresencesResponse"\x88\xE1\xFDb
\rUpdateAccount!.raftchat.v1.UpdateAccountRequest".raftchat.v1.UpdateAccountResponse"
\x88\xE1\xFD\x90\xE1\xFD_
\fBlockAccount .raftchat.v1.BlockAccountRequest!.raftchat.v1.BlockAccountResponse"
\x88\xE1\xFD\x90\xE1\xFDo
ListBlockedAccounts'.raftchat.v1.ListBlockedAccountsRequest(.raftchat.v1.ListBlockedAccountsResponse"\x88\xE1\xFDZ
\fListSessions .raftchat.v1.ListSessionsRequest!.raftchat.v1.ListSessionsResponse"\x88\xE1\xFDb
\rUpdateSession!.raftchat.v1.UpdateSessionRequest".raftchat.v1.UpdateSessionResponse"
\x88\xE1\xFD\x90\xE1\xFDZ
\fGetOperation .raftchat.v1.GetOperationRequest!.raftchat.v1.GetOperationResponse"\x88\xE1\xFDc
CancelOperation#.raftchat.v1.CancelOperationRequest$.raftchat.v1.CancelOperationResponse"\x88\xE1\xFDB$Z"example.com/chat/rpc/chatpb;chatpbbproto3`),[y,A,S,L,K]);var pe=h(btoa(`
raftchat/v1/cluster.proto\vraftchat.v1"
GetStatusRequest"\x87
GetStatusResponse
\x07node_id (	
role (2.raftchat.v1.Role\f
term (
	leader_id (	
\rapplied_index (\r
ready (\b
detail\x07 (	$
\x07servers\b (\v2.raftchat.v1.Server

cluster_id	 (	/
\vserver_time
 (\v2.google.protobuf.Timestamp"
GetSettingsRequest"\xD5
GetSettingsResponse'
\bsettings (\v2.raftchat.v1.Settings!
users_start_conversations (\b
max_text_bytes (
max_attachments (
\fstores_files (\b
\rhost_accounts (\b
\fpublic_rooms\x07 (\b"\xD8
\bSettings.
\vedit_window (\v2.google.protobuf.Duration0
\rdelete_window (\v2.google.protobuf.Duration,
	retention (\v2.google.protobuf.Duration
guests_allowed (\b\x1B
registration_closed (\b 
longer_retention_allowed (\b
\vquota_bytes\x07 (
max_file_bytes\b (
file_quota_bytes	 (
guest_file_quota_bytes
 ("C
Server

id (	
\x07address (	\r
voter (\b\r
alive (\b*w
Role
ROLE_UNSPECIFIED\0
\fROLE_OUTSIDE
\rROLE_FOLLOWER
ROLE_CANDIDATE
\vROLE_LEADER
\vROLE_FAILED2\xBC
ClusterServiceQ
	GetStatus.raftchat.v1.GetStatusRequest.raftchat.v1.GetStatusResponse"\x88\xE1\xFDW
\vGetSettings.raftchat.v1.GetSettingsRequest .raftchat.v1.GetSettingsResponse"\x88\xE1\xFDB$Z"example.com/chat/rpc/chatpb;chatpbbproto3`),[E,y,S]);var nu=h(btoa(`
raftchat/admin/v1/admin.protoraftchat.admin.v1"\xD1
ManagedAccount%
\x07account (\v2.raftchat.v1.Account
\bdisabled (\b
\fstored_bytes (
\vquota_bytes (H\0\x88

file_bytes (
file_quota_bytes (H\x88B
\f_quota_bytesB
_file_quota_bytes"\xF7
\rManagedReport#
report (\v2.raftchat.v1.Report/
\vcreate_time (\v2.google.protobuf.Timestamp
room (\v2.raftchat.v1.Room
message_deleted (\b0
\fresolve_time (\v2.google.protobuf.Timestamp
\bresolver (	

resolution\x07 (	"h
Sink\f
name (	&
lag (\v2.google.protobuf.Duration*
\x07max_lag (\v2.google.protobuf.Duration"g
ListAccountsRequest
\x07pattern (	
	page_size (

page_token (	
preview_deletion (\b"\xA2
ListAccountsResponse3
\baccounts (\v2!.raftchat.admin.v1.ManagedAccount
next_page_token (	<
deletion_preview (\v2".raftchat.admin.v1.DeletionPreview"\xF2
DeletionPreview
\x07deleted (\b
\berasable (\b
\fheld_room_id (	
erasure_held_room_id (	2
\vowned_rooms< (\v2.raftchat.admin.v1.RoomSample6
abandoned_rooms= (\v2.raftchat.admin.v1.RoomSample
deleted_direct_rooms> (\r"/
ListLargestAccountsRequest
	page_size ("R
\x1BListLargestAccountsResponse3
\baccounts (\v2!.raftchat.admin.v1.ManagedAccount"\x8B
CreateAccountRequest
\foperation_id (	\f
name (	&
kind (2.raftchat.v1.AccountKind
\bpassword (	B\x80
\boperator (\b"K
CreateAccountResponse2
\x07account (\v2!.raftchat.admin.v1.ManagedAccount"\xB5
UpdateAccountRequest
\foperation_id (	\f
user (	&
kind (2.raftchat.v1.AccountKind
\bpassword (	B\x80
\boperator (\bH\0\x88
\bdisabled (\bH\x88
\fend_sessions\x07 (\b
\vquota_bytes\b (H\x88
file_quota_bytes	 (H\x88B\v
	_operatorB\v
	_disabledB
\f_quota_bytesB
_file_quota_bytes"\\
UpdateAccountResponse2
\x07account (\v2!.raftchat.admin.v1.ManagedAccount
\x07created (\b"1
CreateTokenRequest\f
user (	\r
label (	")
CreateTokenResponse
token (	B\x80"I
DeleteAccountRequest
\foperation_id (	\f
user (	\r
erase (\b"
DeleteAccountResponse"8
ReleaseNameRequest
\foperation_id (	\f
name (	"
ReleaseNameResponse"l
ListRoomsRequest
\x07pattern (	
	page_size (

page_token (	\f
user (	

legal_hold (\b"_
ListRoomsResponse 
rooms (\v2.raftchat.v1.Room
next_page_token (	
\x07deleted< (\b"s
ListMembersRequest
\x07room_id (	
	page_size (

page_token (	%
role (2.raftchat.v1.MemberRole"T
ListMembersResponse$
\x07members (\v2.raftchat.v1.Member
next_page_token (	"\xA9
SetRoleRequest
\foperation_id (	
\x07room_id (	\f
user (	%
role (2.raftchat.v1.MemberRole
\x07end_ban (\b*
\bexpected< (\v2.raftchat.v1.Expectation"
SetRoleResponse"\xD1
RestrictRequest
\foperation_id (	
\x07room_id (	\f
user (	*
kind (2.raftchat.v1.RestrictionKind+
\bduration (\v2.google.protobuf.Duration
reason (	\f
lift\x07 (\b

everywhere\b (\b"A
RestrictResponse-
\vrestriction (\v2.raftchat.v1.Restriction"_
ListRestrictionsRequest
\x07room_id (	
	page_size (

page_token (	\f
user (	"\x85
ListRestrictionsResponse.
\frestrictions (\v2.raftchat.v1.Restriction
next_page_token (	 
rooms (\v2.raftchat.v1.Room"\xC2
SetRecordKeepingRequest
\foperation_id (	
\x07room_id (	
\rkeep_versions (\bH\0\x88

legal_hold (\bH\x88*
\bexpected< (\v2.raftchat.v1.ExpectationB
_keep_versionsB\r
\v_legal_hold";
SetRecordKeepingResponse
room (\v2.raftchat.v1.Room"f
DeleteRoomRequest
\foperation_id (	
\x07room_id (	*
\bexpected< (\v2.raftchat.v1.Expectation"
DeleteRoomResponse"*

RoomSample\r
count (\r\r
names (	"\xDE
PreviewChangeRequest5
\bset_role (\v2!.raftchat.admin.v1.SetRoleRequestH\0H
set_record_keeping (\v2*.raftchat.admin.v1.SetRecordKeepingRequestH\0;
\vdelete_room (\v2$.raftchat.admin.v1.DeleteRoomRequestH\0B\b
change"{
PreviewChangeResponse*
\bexpected (\v2.raftchat.v1.Expectation
\rinvited_users (	
room (\v2.raftchat.v1.Room"\xA5
DeleteMessagesRequest
\foperation_id (	
\x07room_id (	\f
seqs (
erase_deleted_senders (\b\f
userF (	*
\x07max_ageG (\v2.google.protobuf.Duration")
DeleteMessagesResponse
\x07deletedF (\r"M
ListReportsRequest
	page_size (

page_token (	
\bresolved (\b"a
ListReportsResponse1
\x07reports (\v2 .raftchat.admin.v1.ManagedReport
next_page_token (	"\x7F
ResolveReportRequest
\foperation_id (	
	report_id (	

resolution (	*
\bexpected< (\v2.raftchat.v1.Expectation"
ResolveReportResponse"
GetSettingsRequest"\x86
GetSettingsResponse'
\bsettings (\v2.raftchat.v1.Settings0
\rbackup_window (\v2.google.protobuf.Duration
\fstores_files (\b"\x8C
UpdateSettingsRequest
\foperation_id (	.
\vedit_window (\v2.google.protobuf.Duration0
\rdelete_window (\v2.google.protobuf.Duration,
	retention (\v2.google.protobuf.Duration\x1B
guests_allowed (\bH\0\x88 
registration_closed (\bH\x88%
longer_retention_allowed\x07 (\bH\x88
\vquota_bytes\b (H\x88\x1B
max_file_bytes	 (H\x88
file_quota_bytes
 (H\x88#
guest_file_quota_bytes\v (H\x880
\rbackup_window\f (\v2.google.protobuf.Duration
confirm_backup_deletion\r (\bB
_guests_allowedB
_registration_closedB\x1B
_longer_retention_allowedB
\f_quota_bytesB
_max_file_bytesB
_file_quota_bytesB
_guest_file_quota_bytes"s
UpdateSettingsResponse'
\bsettings (\v2.raftchat.v1.Settings0
\rbackup_window (\v2.google.protobuf.Duration"
ListSinksRequest";
ListSinksResponse&
sinks (\v2.raftchat.admin.v1.Sink2\xB0
\fAdminServicef
\fListAccounts&.raftchat.admin.v1.ListAccountsRequest'.raftchat.admin.v1.ListAccountsResponse"\x88\xE1\xFD{
ListLargestAccounts-.raftchat.admin.v1.ListLargestAccountsRequest..raftchat.admin.v1.ListLargestAccountsResponse"\x88\xE1\xFDi
\rCreateAccount'.raftchat.admin.v1.CreateAccountRequest(.raftchat.admin.v1.CreateAccountResponse"\x88\xE1\xFDn
\rUpdateAccount'.raftchat.admin.v1.UpdateAccountRequest(.raftchat.admin.v1.UpdateAccountResponse"
\x88\xE1\xFD\x90\xE1\xFDc
\vCreateToken%.raftchat.admin.v1.CreateTokenRequest&.raftchat.admin.v1.CreateTokenResponse"\x88\xE1\xFDi
\rDeleteAccount'.raftchat.admin.v1.DeleteAccountRequest(.raftchat.admin.v1.DeleteAccountResponse"\x88\xE1\xFDc
\vReleaseName%.raftchat.admin.v1.ReleaseNameRequest&.raftchat.admin.v1.ReleaseNameResponse"\x88\xE1\xFD]
	ListRooms#.raftchat.admin.v1.ListRoomsRequest$.raftchat.admin.v1.ListRoomsResponse"\x88\xE1\xFDc
\vListMembers%.raftchat.admin.v1.ListMembersRequest&.raftchat.admin.v1.ListMembersResponse"\x88\xE1\xFD\\
\x07SetRole!.raftchat.admin.v1.SetRoleRequest".raftchat.admin.v1.SetRoleResponse"
\x88\xE1\xFD\x90\xE1\xFDZ
\bRestrict".raftchat.admin.v1.RestrictRequest#.raftchat.admin.v1.RestrictResponse"\x88\xE1\xFDr
ListRestrictions*.raftchat.admin.v1.ListRestrictionsRequest+.raftchat.admin.v1.ListRestrictionsResponse"\x88\xE1\xFDw
SetRecordKeeping*.raftchat.admin.v1.SetRecordKeepingRequest+.raftchat.admin.v1.SetRecordKeepingResponse"
\x88\xE1\xFD\x90\xE1\xFD\`

DeleteRoom$.raftchat.admin.v1.DeleteRoomRequest%.raftchat.admin.v1.DeleteRoomResponse"\x88\xE1\xFDi
\rPreviewChange'.raftchat.admin.v1.PreviewChangeRequest(.raftchat.admin.v1.PreviewChangeResponse"\x88\xE1\xFDl
DeleteMessages(.raftchat.admin.v1.DeleteMessagesRequest).raftchat.admin.v1.DeleteMessagesResponse"\x88\xE1\xFDc
\vListReports%.raftchat.admin.v1.ListReportsRequest&.raftchat.admin.v1.ListReportsResponse"\x88\xE1\xFDi
\rResolveReport'.raftchat.admin.v1.ResolveReportRequest(.raftchat.admin.v1.ResolveReportResponse"\x88\xE1\xFDc
\vGetSettings%.raftchat.admin.v1.GetSettingsRequest&.raftchat.admin.v1.GetSettingsResponse"\x88\xE1\xFDq
UpdateSettings(.raftchat.admin.v1.UpdateSettingsRequest).raftchat.admin.v1.UpdateSettingsResponse"
\x88\xE1\xFD\x90\xE1\xFD]
	ListSinks#.raftchat.admin.v1.ListSinksRequest$.raftchat.admin.v1.ListSinksResponse"\x88\xE1\xFDB&Z$example.com/chat/rpc/adminpb;adminpbbproto3`),[E,y,ce,pe,A,S,L,K]);var w0=N(nu,0);var su=h(btoa(`
raftchat/admin/v1/cluster.protoraftchat.admin.v1"\xF2
\rClusterStatus
\x07node_id (	

cluster_id (	
	leader_id (	
role (2.raftchat.v1.Role\r
ready (\b
detail (	\f
term\x07 (
committed_index\b (
\rapplied_index	 (
verified_index
 (\r
level\v (\r
\rpending_level (\r6
pending_level_time (\v2.google.protobuf.Timestamp
voters\f (
failures_tolerated\r (*
\x07servers (\v2.raftchat.admin.v1.Server,
\bfindings (\v2.raftchat.admin.v1.Finding/
backup (\v2.raftchat.admin.v1.BackupStatus"\xEF
\fBackupStatus)
window (\v2.google.protobuf.Duration&
age (\v2.google.protobuf.Duration/
\voldest_time (\v2.google.protobuf.Timestamp

base_bytes (
\vstate_bytes (2
read_back_time (\v2.google.protobuf.Timestamp"\xD6
Server

id (	
\x07address (	+
role (2.raftchat.admin.v1.ServerRole\r
alive (\b
\x07leaving (\b\v
lag (6
last_response_time\x07 (\v2.google.protobuf.Timestamp\f
zone\b (	
\x07stopped	 (\b"U
\x07Finding\f
code (	
\x07node_id (	
\bcritical (\b\f
text (	\v
fix (	"b
Step-
action (2.raftchat.admin.v1.StepAction
\x07node_id (	
failures_tolerated ("
GetStatusRequest"E
GetStatusResponse0
status (\v2 .raftchat.admin.v1.ClusterStatus"
DiagnoseRequest"D
DiagnoseResponse0
status (\v2 .raftchat.admin.v1.ClusterStatus";
RemoveServersRequest
\bnode_ids (	
	plan_only (\b"?
RemoveServersResponse&
steps (\v2.raftchat.admin.v1.Step"&
KeepServersRequest
\bnode_ids (	"
KeepServersResponse",
TransferLeadershipRequest
\x07node_id (	"
TransferLeadershipResponse""
RaiseLevelRequest\r
level (\r"
RaiseLevelResponse*r

ServerRole\x1B
SERVER_ROLE_UNSPECIFIED\0
SERVER_ROLE_VOTER
SERVER_ROLE_STANDBY
SERVER_ROLE_REPLICA*\xA5

StepAction\x1B
STEP_ACTION_UNSPECIFIED\0
STEP_ACTION_BECOME_VOTER
STEP_ACTION_BECOME_STANDBY
STEP_ACTION_BECOME_LEADER
STEP_ACTION_LEAVE_CLUSTER2\xF7
ClusterService]
	GetStatus#.raftchat.admin.v1.GetStatusRequest$.raftchat.admin.v1.GetStatusResponse"\x88\xE1\xFDZ
\bDiagnose".raftchat.admin.v1.DiagnoseRequest#.raftchat.admin.v1.DiagnoseResponse"\x88\xE1\xFDi
\rRemoveServers'.raftchat.admin.v1.RemoveServersRequest(.raftchat.admin.v1.RemoveServersResponse"\x88\xE1\xFDc
\vKeepServers%.raftchat.admin.v1.KeepServersRequest&.raftchat.admin.v1.KeepServersResponse"\x88\xE1\xFDx
TransferLeadership,.raftchat.admin.v1.TransferLeadershipRequest-.raftchat.admin.v1.TransferLeadershipResponse"\x88\xE1\xFD\`

RaiseLevel$.raftchat.admin.v1.RaiseLevelRequest%.raftchat.admin.v1.RaiseLevelResponse"\x88\xE1\xFDB&Z$example.com/chat/rpc/adminpb;adminpbbproto3`),[E,y,pe,S]);var k0=N(su,0);var ou=h(btoa(`
raftchat/admin/v1/host.protoraftchat.admin.v1"\x97
EnsureUserRequest
\foperation_id (	\f
user (	
\fdisplay_name (	

avatar_uri (	
data (	H\0\x88
clear_avatar_uri (\bB\x07
_data"
EnsureUserResponse"\xCF
EnsureRoomRequest
\foperation_id (	\v
key (	
\fdisplay_name (	H\0\x88
data (	H\x88!
rules (\v2.raftchat.v1.Rules
\x07members (	
unread\x07 (
\rremove_others\b (\b
topic	 (	H\x88

avatar_uri
 (	H\x88
\barchived\v (\bH\x88
\rkeep_versions\f (\b.

rules_maskF (\v2.google.protobuf.FieldMask/
\fdelete_afterG (\v2.google.protobuf.Duration

must_existH (\bB
\r_display_nameB\x07
_dataB\b
_topicB\r
\v_avatar_uriB\v
	_archived"5
EnsureRoomResponse
room (\v2.raftchat.v1.Room"
FindRoomRequest\v
key (	"3
FindRoomResponse
room (\v2.raftchat.v1.Room"N
RemoveMembersRequest
\foperation_id (	
\x07room_id (	
\x07members (	"
RemoveMembersResponse"^
\vPostRequest
\foperation_id (	)
\x07message (\v2.raftchat.v1.SendRequest
sender (	"5
\fPostResponse%
\x07receipt (\v2.raftchat.v1.Receipt"\\
AppendPostRequest
\foperation_id (	1
append (\v2!.raftchat.v1.AppendMessageRequest"
AppendPostResponse"\\
UpdatePostRequest
\foperation_id (	1
update (\v2!.raftchat.v1.UpdateMessageRequest"
UpdatePostResponse"F
ReadMessagesRequest/
query (\v2 .raftchat.v1.ListMessagesRequest"G
ReadMessagesResponse/
page (\v2!.raftchat.v1.ListMessagesResponse"3
ReadVersionsRequest
\x07room_id (	\v
seq ("K
ReadVersionsResponse3
\bversions (\v2!.raftchat.admin.v1.MessageVersion"\xD4
MessageVersion\f
text (	
\bmentions (	
mentions_everyone (\b,
\vattachments (\v2.raftchat.v1.Attachment\f
data (	\f
type (	
\x07choices\x07 (	
\breply_to\b (/
\vcreate_time	 (\v2.google.protobuf.Timestamp0
\freplace_time
 (\v2.google.protobuf.Timestamp
editor\v (	
by_application\f (\b
\x07deleted\r (\b".
ReadFileRequest\v
uri (	
offset ("M
ReadFileResponse+

attachment (\v2.raftchat.v1.Attachment\f
data (\f"\xA3
ImportMessagesRequest
\x07room_id (	
\broom_key
 (	
	room_name (	
	source_id\f (	
public\r (\b
\fdirect_users (	
\fdisplay_name (	\r
topic (	
\x07members (	
\rother_members (	4
\bmessages\x07 (\v2".raftchat.admin.v1.ImportedMessageQ
\rdisplay_names\b (\v2:.raftchat.admin.v1.ImportMessagesRequest.DisplayNamesEntry
\rvalidate_only	 (\b
confirmed_users\v (	T
user_source_ids (\v2;.raftchat.admin.v1.ImportMessagesRequest.UserSourceIdsEntry7
\x07details (\v2&.raftchat.admin.v1.ImportedRoomDetails:
\vmemberships (\v2%.raftchat.admin.v1.ImportedMembership.
users (\v2.raftchat.admin.v1.ImportedUser/
\vexport_time (\v2.google.protobuf.Timestamp3
DisplayNamesEntry\v
key (	\r
value (	:84
UserSourceIdsEntry\v
key (	\r
value (	:8"\xAC
ImportedRoomDetails!
rules (\v2.raftchat.v1.Rules

avatar_uri (	
avatar_from_host (\b\f
data (	/
\vcreate_time (\v2.google.protobuf.Timestamp
hides_audience (\b
\barchived\x07 (\b
keeps_versions\b (\b

legal_hold	 (\b/
\fdelete_afterF (\v2.google.protobuf.Duration"\xB7
ImportedMembership\f
user (	%
role (2.raftchat.v1.MemberRole.
\rrestricted_by (2.raftchat.v1.MemberRole
\x07inviter (	
\vthread_root (	
\rfirst_visible (	6
first_visible_time\x07 (\v2.google.protobuf.Timestamp
\ffirst_unread\b (	@
notification_settings	 (\v2!.raftchat.v1.NotificationSettings
\barchived
 (\b
hidden\v (	&
muteF (\v2.raftchat.v1.Restriction%
banG (\v2.raftchat.v1.Restriction"\x80
\fImportedUser\f
name (	
	source_id (	
\x07deleted (\b&
kind (2.raftchat.v1.AccountKind
\bhost_bot (\b
\bdisabled (\b
\fdisplay_name\x07 (	
display_name_from_host\b (\b

avatar_uri	 (	
avatar_from_host
 (\b\f
data\v (	%
\x07privacy\f (\v2.raftchat.v1.Privacy/
\vcreate_time\r (\v2.google.protobuf.Timestamp.

login_time (\v2.google.protobuf.Timestamp
\x07blocked (	
\vstorage_key (\fB\x80&
muteF (\v2.raftchat.v1.Restriction%
banG (\v2.raftchat.v1.Restriction"\xA6
ImportedMessage

id (	
sender (	/
\vcreate_time (\v2.google.protobuf.Timestamp/
\vupdate_time (\v2.google.protobuf.Timestamp
\breply_to (	
\vthread_root (	6
	reactions\x07 (\v2#.raftchat.admin.v1.ImportedReaction\f
text\b (	
\bmentions	 (	,
\vattachments
 (\v2.raftchat.v1.Attachment\f
data\v (	\f
type\f (	
pinned\r (\b
system (\b
mentions_everyone (\b
silent (\b
\x07choices (	
	requester (	
shows_requester (\b
\x07deleted (\b3
\bversions (\v2!.raftchat.admin.v1.MessageVersion".
ImportedReaction\v
key (	\r
users (	"\x9F
ImportMessagesResponse
\x07room_id (	\r
added (
\bexisting (,
notes (\v2.raftchat.admin.v1.ImportNote
\vnew_indexes (
\bnew_room (\b"Z

ImportNote\r
index (/
kind (2!.raftchat.admin.v1.ImportNoteKind\f
text (	"z
ImportFileRequest
	upload_id (	
offset (\f
data (\f\f
name (	

size_bytes (

media_type (	"T
ImportFileResponse
	upload_id (	+

attachment (\v2.raftchat.v1.Attachment":
ExportRoomsRequest
\broom_ids (	

page_token (	"b
ExportRoomsResponse2
\x07records (\v2!.raftchat.admin.v1.ExportedRecord
next_page_token (	"\xC6
ExportedRecord8
room (\v2(.raftchat.admin.v1.ImportMessagesRequestH\05
\x07message (\v2".raftchat.admin.v1.ImportedMessageH\0;

membership (\v2%.raftchat.admin.v1.ImportedMembershipH\0B
kind"#
ExportUsersRequest\r
names (	"E
ExportUsersResponse.
users (\v2.raftchat.admin.v1.ImportedUser*\x8B
ImportNoteKind 
IMPORT_NOTE_KIND_UNSPECIFIED\0
IMPORT_NOTE_KIND_CLEANED
IMPORT_NOTE_KIND_EMPTY
IMPORT_NOTE_KIND_REJECTED2\xF7

\vHostService\`

EnsureUser$.raftchat.admin.v1.EnsureUserRequest%.raftchat.admin.v1.EnsureUserResponse"\x88\xE1\xFD\`

EnsureRoom$.raftchat.admin.v1.EnsureRoomRequest%.raftchat.admin.v1.EnsureRoomResponse"\x88\xE1\xFDZ
\bFindRoom".raftchat.admin.v1.FindRoomRequest#.raftchat.admin.v1.FindRoomResponse"\x88\xE1\xFDi
\rRemoveMembers'.raftchat.admin.v1.RemoveMembersRequest(.raftchat.admin.v1.RemoveMembersResponse"\x88\xE1\xFDN
Post.raftchat.admin.v1.PostRequest.raftchat.admin.v1.PostResponse"\x88\xE1\xFD\`

AppendPost$.raftchat.admin.v1.AppendPostRequest%.raftchat.admin.v1.AppendPostResponse"\x88\xE1\xFDe

UpdatePost$.raftchat.admin.v1.UpdatePostRequest%.raftchat.admin.v1.UpdatePostResponse"
\x88\xE1\xFD\x90\xE1\xFDf
\fReadMessages&.raftchat.admin.v1.ReadMessagesRequest'.raftchat.admin.v1.ReadMessagesResponse"\x88\xE1\xFDf
\fReadVersions&.raftchat.admin.v1.ReadVersionsRequest'.raftchat.admin.v1.ReadVersionsResponse"\x88\xE1\xFDZ
\bReadFile".raftchat.admin.v1.ReadFileRequest#.raftchat.admin.v1.ReadFileResponse"\x88\xE1\xFDl
ImportMessages(.raftchat.admin.v1.ImportMessagesRequest).raftchat.admin.v1.ImportMessagesResponse"\x88\xE1\xFD\`

ImportFile$.raftchat.admin.v1.ImportFileRequest%.raftchat.admin.v1.ImportFileResponse"\x88\xE1\xFDc
\vExportRooms%.raftchat.admin.v1.ExportRoomsRequest&.raftchat.admin.v1.ExportRoomsResponse"\x88\xE1\xFDc
\vExportUsers%.raftchat.admin.v1.ExportUsersRequest&.raftchat.admin.v1.ExportUsersResponse"\x88\xE1\xFDB&Z$example.com/chat/rpc/adminpb;adminpbbproto3`),[E,ie,y,ce,A,S,L,K]);var P0=N(ou,0);function so(e){let{getStatus:t,diagnose:n}=J(k0,e.transport);return{...J(w0,e.transport),getStatus:t,diagnose:n}}var oo=e=>J(P0,e.transport);export{so as createAdminClient,oo as createHostClient};
