// These modules show conversations and their list. They are one file for the
// browser, which a badge and a closed popup do without; see loadviews.ts.
import "../rooms/roomlist.ts";

export { showStranded } from "../composer/stranded.ts";
export { roomOf } from "../conversation/conversation.ts";
export { completeText } from "../emoji/emoji.ts";
export { upload } from "../media/uploads.ts";
export { announce } from "../message/announcer.ts";
export { onDemand } from "../widgets/dialog.ts";
export { panelOf } from "../widgets/panel.ts";
export { showPending } from "../widgets/pending.ts";
