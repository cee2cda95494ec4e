// The element <chat-admin> is the whole administration. This module adds what
// belongs to a page: the user and the address.
import { configure } from "../ui.js";

// Without a user in session.json, the element uses the login of <chat-app>, or
// the cookies of the application.
const response = await fetch(`../session.json${location.search}`).catch(() => null);
const { user, token, endpoints } = (await response?.json().catch(() => null)) ?? {};
configure({ user, token, endpoints });

// The texts of the element come only in English, but dates follow the region.
if (navigator.language.startsWith("en-")) document.documentElement.lang = navigator.language;

// The element connects when it enters the page, so it comes after configure.
const template = document.querySelector("template");
const admin = document.importNode(template.content.firstElementChild, true);
admin.querySelector("a").search = location.search;
readAddress();
template.replaceWith(admin);

addEventListener("popstate", readAddress);
admin.addEventListener("chat-section", ({ detail }) => history.pushState(detail.selection, "", `#${detail.section}`));

function readAddress() {
  admin.section = location.hash.slice(1);
  admin.selection = history.state ?? {};
}
