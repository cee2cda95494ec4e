// This module is loaded with the first formula that becomes visible.
import { css } from "lit";
import temml from "temml";

// The time of the layout grows with these numbers.
const maxElements = 1500;
const maxDepth = 40;
// A parse tree has more objects than its formula has elements.
const maxWork = 4 * maxElements;

/**
 * Temml builds the content of these nodes several times, so nested ones take
 * exponential time.
 */
const repeating = ["cancelto", "lap", "stackedArrow"];

/**
 * isCheap reports whether a parse tree builds in little time. mathml.test.mjs
 * tries each command.
 */
export function isCheap(tree: unknown): boolean {
  let work = 0;
  const visit = (node: unknown, times: number): boolean => {
    if (typeof node !== "object" || !node) return true;
    work += times;
    const factor = "type" in node && repeating.includes(node.type as string) ? 4 : 1;
    return work <= maxWork && Object.entries(node).every(([key, v]) => key === "loc" || visit(v, times * factor));
  };
  return visit(tree, 1);
}

/**
 * Macros and a number of columns can multiply the work without a limit. Links,
 * images and HTML need the option trust of Temml, which stays off. \sideset and
 * \pmb write the attribute style, which a strict policy forbids.
 */
const forbidden =
  /\\([gex]?def|(future)?let|(re)?newcommand|providecommand|sideset)(?![a-zA-Z])|(?<!\\end\{)align(ed)?at(?!\*?\}\{\d\})/;

/** Nested chemical formulas take exponential time in the parser already. */
const maxChemicals = 6;

/** toMathML returns undefined for TeX that is wrong, or too much work. */
export function toMathML(tex: string, displayMode: boolean): Element | undefined {
  // Braces and comments could split the name of an environment.
  if (forbidden.test(tex) || /\\begin(?!\{[a-zA-Z]+\*?\})/.test(tex)) return;
  if (tex.split(/\\(?:ce|pu)(?![a-zA-Z])/).length - 1 > maxChemicals) return;

  const box = document.createElement("span");
  const source = tex.replaceAll("\\pmb", "\\boldsymbol");
  try {
    if (!isCheap(temml.__parse(source, { displayMode }))) return;
    temml.render(source, box, { displayMode, throwOnError: true, maxSize: [20, 200] });
  } catch {
    return;
  }

  const all = box.querySelectorAll("*");
  if (all.length > maxElements || box.querySelector("*>".repeat(maxDepth) + "*")) return;
  // \label and \ref would make an ID and a link.
  for (const e of all) for (const name of ["id", "href"]) e.removeAttribute(name);
  return box;
}

/** styles has the rules of Temml-Local.css that common formulas need. */
export const styles = css`
  chat-formula math {
    font-family: "Cambria Math", "STIX Two Math", "Noto Sans Math", math;
    font-size: 1.1em;
  }
  chat-formula math * {
    border-color: currentColor;
  }
  chat-formula .tml-left {
    text-align: left;
    text-align: -webkit-left;
  }
  chat-formula .tml-right {
    text-align: right;
    text-align: -webkit-right;
  }
  @supports (not (-webkit-backdrop-filter: none)) and (not (-moz-appearance: none)) {
    chat-formula .tml-overline {
      padding-top: 0.1em;
      border-top: 0.065em solid;
    }
    chat-formula .tml-underline {
      padding-bottom: 0.1em;
      border-bottom: 0.065em solid;
    }
    chat-formula .tml-fbox {
      padding: 3pt;
      border: 1px solid;
    }
    chat-formula menclose:has(> .tml-cancel) {
      text-decoration: line-through;
    }
  }
`;
