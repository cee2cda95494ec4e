export type Views = typeof import("./views.ts");

/** views is the module views.ts, once it has arrived. */
export let views: Views | undefined;

export function setViews(module: Views) {
  views = module;
}
