/**
 * isBrowser is false on a server, and in the imitations of a browser that unit
 * tests use, such as jsdom. No element is defined there, and no session starts.
 */
export const isBrowser = "CustomStateSet" in globalThis && "adoptedStyleSheets" in (globalThis.document ?? {});
