// These modules are needed only after a click or a key. They are one file for
// the browser, which fetches it when the user first turns to an element.
// Other modules call them through the interface in core/extras.ts.
import { loadFormatting } from "../message/markdown.ts";

void loadFormatting(); // The user may write with formatting, even without a network.

export { openAccountMenu } from "./account.ts";
export { alertUser } from "./alert.ts";
export { continuePush, subscribeToPush, unsubscribeFromPush } from "../account/push.ts";
export { showDetails } from "../rooms/details.ts";
export { createRoom } from "../rooms/finder.ts";
export { showInvitees } from "../rooms/members.ts";
export { openMessageMenu, openReactions } from "../message/messagemenu.ts";
export { showSearch } from "../rooms/search.ts";
export { Suggestions } from "../composer/suggestions.ts";
export { showViewer } from "../media/viewer.ts";
