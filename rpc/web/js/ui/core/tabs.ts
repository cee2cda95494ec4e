// The tabs of a browser tell each other when their user changes.
import { attempt } from "./storage.ts";

/** TabMessage says that a user has opened the chat, or else has logged out. */
export type TabMessage = { user: string; isPresent?: boolean };

/** Firefox refuses a channel if the user has forbidden the storage. */
const openChannel = () => attempt(() => new BroadcastChannel("chat users"));

let channel: BroadcastChannel | undefined;

/** followTabs passes the messages of the other tabs to a listener. */
export function followTabs(listener: (message: TabMessage) => void) {
  channel = openChannel();
  if (channel) channel.onmessage = ({ data }) => listener(data);
}

/** tellTabs also works on a page that does not follow the other tabs. */
export function tellTabs(message: TabMessage) {
  const sender = channel ?? openChannel();
  sender?.postMessage(message);
  if (!channel) sender?.close();
}
