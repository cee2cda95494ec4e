/**
 * h creates an element. A child that is a string becomes a text node, and is
 * never read as markup.
 */
export function h(tag, props, ...children) {
  const e = Object.assign(document.createElement(tag), props);
  e.append(...children);
  return e;
}

export const $ = (selector) => document.querySelector(selector);
