// The chat finds its user by the cookie of the shop, so it needs no setup.
import { logout } from "/chat/ui.js";
import { post } from "./page.js";
import "./orders.js";
import "./inbox.js";
import "./translate.js";

// The conversation with the assistant begins when the buyer opens the popup.
document.querySelector("chat-popup")?.addEventListener("chat-missing-room", (e) => e.detail.waitUntil(post("/help")));

// The next user of this browser must not find the drafts of the last one.
document.querySelector("[action='/logout']").addEventListener("submit", logout);

// Despite "no-store", a browser may keep a page in memory for its Back button.
addEventListener("pageshow", (e) => e.persisted && location.reload());
