import { retry } from "../core/lazy.ts";
import { t } from "../core/locale.ts";
import { session } from "../core/session.ts";
import { renderNotice, renderWaiting } from "../widgets/notice.ts";

type Views = typeof import("./views.ts");

/** views is the module views.ts, once it has arrived. */
export let views: Views | undefined;

/** viewsSettled is set while that module is loading. It never rejects. */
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
    views = await retry(import("./views.ts"));
    for (const resolve of waiting.splice(0)) resolve(views);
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
