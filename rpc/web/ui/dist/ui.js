/*! chat: Apache-2.0. ui/licenses.txt has the notices of these parts:
  @lit/reactive-element: BSD-3-Clause
  highlight.js: BSD-3-Clause
  lit: BSD-3-Clause
  lit-element: BSD-3-Clause
  lit-html: BSD-3-Clause
  marked: MIT
*/
import "./client.js";
export * from "./ui/index-GIL7B4W6.js";
import "./ui/chunk-L47QPH5X.js";
