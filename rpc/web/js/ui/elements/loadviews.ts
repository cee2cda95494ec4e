import { t } from "../core/locale.ts";
import { session } from "../core/session.ts";
import { renderNotice, renderWaiting } from "../widgets/notice.ts";
import { views, type Views } from "./loadedviews.ts";

export { views };

/** viewsSettled is set while the views are loading. It never rejects. */
export let viewsSettled: Promise<void> | undefined;

let hasFailed = false;
const waiting: ((views: Views) => void)[] = [];

/** loadViews draws all elements again when it has ended. */
export function loadViews() {
  if (views || viewsSettled) return;
  hasFailed = false;
  viewsSettled = importViews();
  session.notify();
}

/** requestViews is loadViews for a cause that recurs. It makes no second attempt. */
export function requestViews() {
  if (!hasFailed) loadViews();
}

async function importViews() {
  try {
    // Without retry, whose copy of the module would not be the one that later modules import.
    await import("./provideviews.ts");
    for (const resolve of waiting.splice(0)) resolve(views!);
  } catch {
    hasFailed = true;
    addEventListener("online", loadViews, { once: true });
  }
  viewsSettled = undefined;
  session.notify();
}

/** renderMissingViews fills an element until views is set. */
export const renderMissingViews = () => (hasFailed ? renderNotice("lock", t("notLoaded"), loadViews) : renderWaiting());

/** waitForViews never fails, so an unsent message that needs them stays in the outbox. */
function waitForViews(): Promise<Views> {
  loadViews();
  return new Promise((resolve) => (views ? resolve(views) : waiting.push(resolve)));
}

session.upload = async (file, options) => (await waitForViews()).upload(file, options);
session.completeText = async (text) => (await waitForViews()).completeText(text);
