/*! chat: Apache-2.0. ui/licenses.txt has the notices of these parts:
  @lit/reactive-element: BSD-3-Clause
  lit: BSD-3-Clause
  lit-element: BSD-3-Clause
  lit-html: BSD-3-Clause
*/
import "./client.js";
export * from "./ui/index-Z52UGJ6P.js";
