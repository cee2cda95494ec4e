// The element <chat-app> is the whole chat. This module adds what belongs to a
// page: the user, the language, the address and the title.

// session.json has the result of Options.Web.Page. Without a user, <chat-app>
// uses the cookies of the application, or shows its form to log in.
const loadOptions = async () => (await fetch(`session.json${location.search}`)).json();
const [{ configure, session, t }, options] = await Promise.all([import("./ui.js"), loadOptions().catch(() => null)]);
const { user, token, endpoints, pushKey, voiceMessages } = options ?? {};
configure({ user, token, endpoints, pushKey, serviceWorker: "push-worker.js" });
document.documentElement.lang = navigator.language;

// The element connects when it enters the page, so it comes after configure.
const app = document.createElement("chat-app");
app.room = location.hash.slice(1);
app.voiceMessages = voiceMessages;
document.querySelector("main").append(app);

// The address names the conversation, so that links and the back button work.
let previousRoom = history.state?.from; // to which Back leads
addEventListener("popstate", () => {
  // As on a phone, Back closes a photo or a dialog, and leaves the room alone.
  const room = location.hash.slice(1);
  const dialog = [...app.shadowRoot.querySelectorAll("dialog[open]")].at(-1);
  if (dialog && room === previousRoom && room !== app.room) {
    dialog.close();
    history.forward();
    return;
  }

  app.room = room;
  previousRoom = history.state?.from;
});
app.addEventListener("chat-open", ({ detail: { room, replace } }) => {
  const address = room ? `#${room}` : location.pathname + location.search;
  const from = location.hash.slice(1);
  // The way up from a room or a thread undoes the step that has led there.
  const goesUp = from && (!room || from.startsWith(`${room}/`));
  if (goesUp && history.state?.from === room) history.back();
  else if (room === from) history.replaceState(history.state, "", address);
  else if (replace) history.replaceState(null, "", address);
  else history.pushState({ from }, "", address);
  previousRoom = history.state?.from;
});

// The keyboard of an iPhone covers the page, and pushes its header out of view.
// So the chat takes only the visible part, unless the user has zoomed in.
function fitScreen() {
  const { scale, offsetTop, height } = visualViewport;
  const place = scale < 1.01 ? { top: `${offsetTop}px`, height: `${height}px` } : { top: "", height: "" };
  Object.assign(app.parentElement.style, place);
}
for (const type of ["resize", "scroll"]) visualViewport.addEventListener(type, fitScreen);

const name = document.title;
app.addEventListener("chat-title", ({ detail: { title, unread } }) => {
  const count = unread ? `(${unread > 99 ? "99+" : unread}) ` : "";
  document.title = title ? `${count}${title} – ${name}` : count + name;
});

app.menuItems = () => [
  session.mirror.profile(session.user)?.operator && {
    label: t("administration"),
    run: () => location.assign(`admin/${location.search}`),
  },
];
