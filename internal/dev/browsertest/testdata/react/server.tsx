import { configure } from "chat-client/react";
import { renderToString } from "react-dom/server";
import { App } from "./app.tsx";

declare const process: { argv: string[] };

configure({ endpoints: ["/chat"] }); // does nothing on a server
console.log(renderToString(<App firstKey={process.argv[2]} />));
