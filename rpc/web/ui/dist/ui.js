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
export * from "./ui/index-T5UIEHW7.js";
import "./ui/chunk-MLT4PXWF.js";
import "./ui/chunk-4KXCN77X.js";
import "./ui/chunk-FVMQYXHO.js";
import "./ui/chunk-MBLODMKK.js";
