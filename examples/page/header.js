import { isFollowed, NotificationLevel } from "/chat/client.js";
import { showDetails } from "./details.js";
import { showError } from "./dialog.js";
import { $, icon, iconButton, setIcon, setText } from "./dom.js";
import { openMenu } from "./menu.js";
import { isMuted, notificationItems } from "./notifications.js";
import { presenceText } from "./person.js";
import { drawLabel, isDirect, title } from "./room.js";
import { showSearch } from "./search.js";

/**
 * ViewHeaders shows the names and the buttons above the open room and the open
 * thread.
 */
export class ViewHeaders {
  #bell = iconButton("bell", "Notifications", () =>
    openMenu(this.#bell, notificationItems(this.app, this.app.main.room)),
  );

  constructor(app) {
    this.app = app;
    const back = iconButton("back", "Back to conversations", () => app.open(""));
    back.id = "back";
    this.#bell.ariaHasPopup = "menu";
    $("#room > header").prepend(back);
    const search = iconButton("search", "Search messages", () => showSearch(app));
    $("#room > header").append(search, this.#bell);
    $("#title").append(icon("down"));
    $("#title").onclick = () => showDetails(app);

    const closeThread = () => app.open(app.roomId);
    $("#thread > header").prepend(iconButton("back", "Back to the room", closeThread));
    $("#thread > header").append(iconButton("close", "Close thread", closeThread));
    $("#thread").onkeydown = (e) => void (e.key === "Escape" && !e.defaultPrevented && closeThread());
    $("#follow").onclick = () => {
      const level = isFollowed(app.thread.mirrored.room) ? NotificationLevel.NONE : NotificationLevel.UNSPECIFIED;
      app.mirror.updateSettings(app.thread.key, { level }).catch(showError);
    };
  }

  draw() {
    const { mirror, main, thread } = this.app;
    const { room } = main;
    if (!room) return;
    drawLabel($("#title"), mirror, room);
    const members = `${room.members} ${room.members === 1n ? "member" : "members"}`;
    const topic = isDirect(room) ? presenceText(mirror, room.peer) : room.topic || members;
    setText($("#topic"), [room.archived && "Archived", topic].filter(Boolean).join(" · "));
    $("#title").classList.toggle("with-topic", $("#topic").textContent !== "");
    setIcon(this.#bell, isMuted(room) ? "muted" : "bell");
    if (!thread.mirrored) return;
    setText($("#thread > header p"), `${isDirect(room) ? "with" : "in"} ${title(room, mirror)}`);
    // A thread cannot be followed before the first reply has created it.
    $("#follow").hidden = !thread.mirrored.room.id;
    setText($("#follow"), isFollowed(thread.mirrored.room) ? "Unfollow" : "Follow");
  }
}
