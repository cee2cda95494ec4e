// These modules are needed only after a click or a key. They are one file for
// the browser, which fetches it when the user first turns to an element.

export { openAccountMenu } from "./account.ts";
export { showDetails } from "./details.ts";
export { createRoom } from "./finder.ts";
export { openMessageMenu, openReactions } from "./messagemenu.ts";
export { showSearch } from "./search.ts";
export { Suggestions } from "./suggestions.ts";
export { drawAvatar, drawPoster, drawThumbnail } from "./thumbnail.ts";
export { showViewer } from "./viewer.ts";
