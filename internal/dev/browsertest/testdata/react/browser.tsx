import { configure } from "chat-client/react";
import { hydrateRoot } from "react-dom/client";
import { App } from "./app.tsx";

const query = new URLSearchParams(location.search);
configure({ token: query.get("token")! });
hydrateRoot(document.getElementById("root")!, <App firstKey={query.get("key")!} />);
