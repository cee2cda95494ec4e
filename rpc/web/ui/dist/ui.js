/*! chat: Apache-2.0. ui/licenses.txt has the notices of these parts:
  @lit/reactive-element: BSD-3-Clause
  emoji-picker-element-data: Apache-2.0
  highlight.js: BSD-3-Clause
  lit: BSD-3-Clause
  lit-element: BSD-3-Clause
  lit-html: BSD-3-Clause
  marked: MIT
*/
import "./client.js";
<<<<<<< HEAD
import "./ui/chunk-U5YM6FEA.js";
export * from "./ui/index-GEJBUGVY.js";
=======
import "./ui/chunk-G2VTTLIH.js";
export * from "./ui/index-MTJGYCPD.js";
>>>>>>> 383791a9 (web: make the page for operators an element of the components)
