/**
 * This module defines the elements of the chat for web pages.
 *
 * @module
 */
import "./panel.ts";

export { addStrings, type Strings } from "./locale.ts";
export { configure, session, type Configuration } from "./session.ts";
