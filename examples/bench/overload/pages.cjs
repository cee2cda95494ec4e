// A crowd of pages, each with the real Client and Mirror of client.js. Only the
// network of a browser is simulated. The method record in report.go describes
// the input and the output.
const { writeFile } = require("node:fs/promises");
const http = require("node:http");
const http2 = require("node:http2");
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const tls = require("node:tls");
const WS = require("ws");

const typingTime = 500;
const config = JSON.parse(process.argv[2]);
const ports = config.WebAddrs.map((addr) => Number(addr.split(":")[1]));
const isDirect = config.Servers === "tls";
const totals = { socketCalls: 0, httpCalls: 0, connections: 0 };
const print = (...fields) => process.stdout.write(fields.join(" ") + "\n");
const secureContext = tls.createSecureContext();
const proxyAgent = new http.Agent({ keepAlive: true, maxFreeSockets: 1000 });
const sessions = new Map();
let turn = 0;

// route returns the options of a connection. With TLS, each page has an address
// of its own, and reaches the node that it asks for. Otherwise a proxy spreads
// the requests over the nodes round-robin.
function route(url) {
  const { hostname, port, pathname: path } = new URL(url);
  const host = "127.0.0.1";
  if (!isDirect) return { host, path, port: ports[turn++ % ports.length] };

  const user = parseInt(hostname.slice(1));
  const localAddress = `127.1.${user >> 7}.${(user & 127) + 1}`;
  return { host, path, port: Number(port), localAddress, secureContext, rejectUnauthorized: false };
}

globalThis.WebSocket = class extends WS {
  constructor(url, protocol) {
    const { host, port, path, ...options } = route(url);
    super(`${isDirect ? "wss" : "ws"}://${host}:${port}${path}`, protocol, { ...options, perMessageDeflate: false });
    this.on("error", () => {}); // the event "close" follows
    totals.connections++;
  }

  send(data) {
    totals.socketCalls++;
    super.send(data);
  }

  toString() {
    return "[object WebSocket]";
  }
};

// requestByProxy starts a request over a pooled HTTP/1.1 connection.
function requestByProxy(to, method, headers, respond) {
  const request = http.request({ ...to, method, headers, agent: proxyAgent });
  request.on("socket", () => (totals.connections += request.reusedSocket ? 0 : 1));
  request.on("response", (response) => respond(response.statusCode, response.headers, response));
  return { request, abort: () => request.destroy() };
}

// requestDirectly starts a request over the page's own HTTP/2 connection.
function requestDirectly({ path, ...to }, method, headers, respond) {
  const key = `${to.localAddress} ${to.port}`;
  let session = sessions.get(key);
  if (!session || session.closed || session.destroyed) {
    const createConnection = () => tls.connect({ ...to, ALPNProtocols: ["h2", "http/1.1"] });
    session = http2.connect(`https://${to.host}:${to.port}`, { createConnection });
    session.on("error", () => {}); // its requests fail, too
    sessions.set(key, session);
    totals.connections++;
  }

  const request = session.request({ ":method": method, ":path": path, ...headers });
  request.on("response", (fields) => respond(fields[":status"], fields, request));
  return { request, abort: () => request.close(http2.constants.NGHTTP2_CANCEL) };
}

// This fetch supports only what client.js uses. The fetch of Node.js cannot
// choose its local address, and needs much more CPU time.
globalThis.fetch = (url, { method = "GET", headers, body, signal }) =>
  new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    totals.httpCalls++;

    const respond = (status, fields, stream) => {
      const chunks = stream[Symbol.asyncIterator]();
      const reader = { read: () => chunks.next(), cancel: async () => {} };
      const headers = new Headers(Object.entries(fields).filter(([name]) => !name.startsWith(":")));
      resolve({ status, headers, redirected: false, stream, body: { getReader: () => reader } });
    };
    const start = isDirect ? requestDirectly : requestByProxy;
    const { request, abort } = start(route(url), method, Object.fromEntries(headers ?? []), respond);

    signal?.addEventListener("abort", () => {
      reject(signal.reason);
      abort();
    });
    request.on("error", (error) => reject(new TypeError(error.message)));
    request.on("close", () => reject(new TypeError("closed")));
    request.end(body);
  });

// openPage returns when the page of a user is live and watches its only room.
async function openPage({ Client, Mirror }, index) {
  const user = `u${index}`;
  const neighbor = `u${index ^ 1}`;
  const isVisible = (index & 2) !== 0; // half of the pages

  const endpoints = ports.slice(0, isDirect ? ports.length : 1).map((port) => `https://${user}.example:${port}/chat`);
  const mirror = new Mirror(new Client({ endpoints, token: user }), { user });
  while (mirror.state !== "live") await sleep(20);

  const { key } = mirror.rooms[0];
  mirror.watch(key);
  mirror.subscribe((event) => {
    if (event?.kind.case !== "message") return;
    const { sender, text } = event.kind.value;
    if (isVisible && sender !== user) mirror.markRead(key);
    if (sender === neighbor) print("delivered", text);
  });
  return { mirror, key };
}

// A failed message is reported once. It leaves its outbox if it arrives after all.
const failedTexts = new Set();

function reportUsage(pages) {
  let live = 0;
  for (const { mirror, key } of pages) {
    if (mirror.state === "live") live++;
    for (const { error, request } of mirror.get(key)?.outgoing ?? []) {
      if (!error || failedTexts.has(request.text)) continue;
      failedTexts.add(request.text);
      print("failed", request.text);
    }
  }

  const busyMillis = Math.round(performance.eventLoopUtilization().active);
  print("usage", live, failedTexts.size, totals.socketCalls, totals.httpCalls, totals.connections, busyMillis);
}

async function main() {
  const pages = [];
  const input = createInterface({ input: process.stdin });
  input.on("close", () => process.exit());
  input.on("line", (text) => {
    const { mirror, key } = pages[parseInt(text)];
    mirror.sendTyping(key);
    setTimeout(() => {
      print("sent", text);
      mirror.send(key, { text });
    }, typingTime);
  });

  // The client.js of the nodes is loaded from an address that no page uses.
  const { stream } = await fetch(`https://u${config.Users}.example:${ports[0]}/chat/client.js`, {});
  await writeFile(`${config.Dir}/client.mjs`, stream);
  const library = await import(`${config.Dir}/client.mjs`);

  let next = 0;
  const openPages = async () => {
    while (next < config.Users) {
      const index = next++;
      pages[index] = await openPage(library, index);
    }
  };
  await Promise.all(Array.from({ length: 20 }, openPages));

  await sleep(3000); // the last pages are still loading their rooms
  setInterval(reportUsage, 250, pages);
}

main();
