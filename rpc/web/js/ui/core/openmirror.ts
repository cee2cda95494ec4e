import { Mirror, type Client, type Event as ChatEvent, type FirstReads, type MirrorOptions } from "chat-client";
import { DrawLimiter } from "./events.ts";
import { endPushOfOthers } from "./push.ts";
import { tellTabs } from "./tabs.ts";
import type { UserData } from "./userdata.ts";

/** Session is the part of the class with this name that openMirror needs. */
interface Session extends Pick<MirrorOptions, "upload" | "completeText"> {
  readonly client: Client;
  readonly user: string;
  readonly onEvent: Set<(event: ChatEvent) => void>;
  readonly notify: () => void;
}

interface Hooks {
  onRestore(): void;
  onLive(): void;
  onEnd(err: unknown): void;
}

/**
 * openMirror creates the mirror of a session, and passes its changes to the
 * elements. The signal says that the session has closed.
 */
export function openMirror(
  session: Session,
  data: UserData,
  signal: AbortSignal,
  hooks: Hooks,
  firstReads?: FirstReads,
): Mirror {
  const { client, user, upload, completeText } = session;
  const { storage, files, unlock: onStorageKey } = data;
  const mirror = new Mirror(client, {
    user,
    storage,
    onStorageKey,
    upload,
    completeText,
    collapsesRuns: true,
    firstReads,
  });
  const limiter = new DrawLimiter(mirror, session.notify);

  let cluster: string | undefined;
  let isAccepted = false;
  mirror.subscribe((event) => {
    if (cluster && cluster !== mirror.checkpoint?.cluster) hooks.onRestore();
    cluster = mirror.checkpoint?.cluster;
    if (!isAccepted && mirror.state !== "loading" && mirror.state !== "ended") {
      isAccepted = true;
      displaceOthers(session.user, data);
    }

    files.removeUnusedSoon();
    if (mirror.state === "live") hooks.onLive();

    if (mirror.state === "ended" && !signal.aborted) hooks.onEnd(mirror.error);
    else limiter.add(event);

    if (event && !signal.aborted) for (const listener of session.onEvent) listener(event);
  });
  return mirror;
}

/**
 * displaceOthers ends what earlier users have left in this browser. It must
 * wait until a node has accepted the user. Otherwise an old tab, whose
 * configuration names an earlier user, would displace the present one.
 */
function displaceOthers(user: string, data: UserData) {
  data.removeOthers();
  void endPushOfOthers(user);
  tellTabs({ user, isPresent: true });
}
