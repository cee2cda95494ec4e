/*! chat: Apache-2.0. ui/licenses.txt has the notices of these parts:
  @bufbuild/protobuf: (Apache-2.0 AND BSD-3-Clause)
  @connectrpc/connect: Apache-2.0
  @connectrpc/connect-web: Apache-2.0
  @lit/reactive-element: BSD-3-Clause
  @noble/ciphers: MIT
  @noble/hashes: MIT
  emoji-picker-element-data: Apache-2.0
  highlight.js: BSD-3-Clause
  idb-keyval: Apache-2.0
  lit: BSD-3-Clause
  lit-element: BSD-3-Clause
  lit-html: BSD-3-Clause
  marked: MIT
  temml: MIT
*/
import "./ui/chunk-MW2XIVDQ.js";
export * from "./ui/index-C7EA2HWS.js";
