// The application around Inbox.vue, which the test takes from the guide.
import { Client, Mirror } from "chat-client";
import { session } from "chat-client/ui";
import { createApp, ref } from "vue";
import Inbox from "./Inbox.vue";

// biome-ignore lint/suspicious/noDocumentCookie: the cookie must be there before the first request
document.cookie = "user=eve; path=/";
createApp(Inbox).mount("#root");

// Private fields do not work through the proxy of a ref.
const client = ref(new Client());
const mirror = ref(new Mirror(client.value, { user: "eve" }));
Object.assign(globalThis, { client, mirror, shared: ref(session) });
