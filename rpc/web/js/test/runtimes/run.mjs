// This program installs the packed npm package in an empty project, and runs
// tour.mjs there in each given runtime, against a real node. Run it with make
// test-runtimes or make release-runtimes, which install the runtimes.
//
//	node run.mjs STANDALONE RUNTIME...
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";

const [standalone, ...names] = process.argv.slice(2);
const here = fileURLToPath(new URL(".", import.meta.url));
const installed = join(here, "../../../../../.bin/runtimes");
const project = mkdtempSync(join(tmpdir(), "runtimes-"));
const write = (name, text) => writeFileSync(join(project, name), text);
const npmProgram = (name) => join(installed, name, "node_modules/.bin", name);

/** Each runtime returns the command that runs the tour with the arguments. */
const runtimes = {
  node: { command: (args) => [process.execPath, writeMain("node", args)] },
  "no-websocket": {
    command: (args) => [process.execPath, "--no-experimental-websocket", writeMain("no-websocket", args)],
    lacks: ["socket", "ping"],
  },
  deno: { command: (args) => [npmProgram("deno"), "run", "--allow-net", "--allow-env", writeMain("deno", args)] },
  bun: { command: (args) => [npmProgram("bun"), writeMain("bun", args)] },
  workerd: { command: prepareWorker },
  chromium: { command: preparePage, lacks: ["upload without XMLHttpRequest"] },
  "react-native": {
    command: prepareApp,
    lacks: ["Blob of bytes", "download", "export", "ping", "redirect to the same origin"],
  },
};

const children = new Set();
process.on("exit", () => {
  for (const child of children) stop(child);
  rmSync(project, { recursive: true, force: true, maxRetries: 5 });
});
process.on("SIGINT", () => process.exit(1));

installPackage();
const { startFixture } = await import(join(project, "fixture.mjs"));
const fixtures = await Promise.all(names.map(startFixture));
const endpoint = await startNode(fixtures.map(({ url }) => url));

let hasFailed = false;
for (const [i, name] of names.entries()) {
  const { results, output } = await runTour(name, fixtures[i]);
  const failures = results.filter(({ error }) => error);
  console.log(`${failures.length ? "FAIL" : "ok  "} ${name}: ${results.length - failures.length} of ${results.length}`);
  for (const failure of failures) console.log(`     ${failure.name}: ${failure.error}`);
  if (failures.length) console.log(output);
  hasFailed ||= failures.length > 0;
}
process.exit(hasFailed ? 1 : 0);

function installPackage() {
  const npm = (cwd, ...args) => execFileSync("npm", [...args, "--silent"], { cwd, encoding: "utf8", stdio: "pipe" });
  const archive = npm(join(here, "../.."), "pack", "--pack-destination", project).trim();

  cpSync(here, project, { recursive: true });
  write("package.json", `{ "type": "module" }`);
  npm(
    project,
    "install",
    "--no-audit",
    "--no-fund",
    "--ignore-scripts",
    "--prefer-offline",
    `./${archive}`,
    "ws@8.23.4",
  );
}

/** startNode returns the endpoint of a node that is ready. */
async function startNode(origins) {
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const { port } = listener.address();
  await once(listener.close(), "close");

  const flags = ["--id", "one", "--port", port, "--data-dir", "data", "--origins", origins.join()];
  const child = start([resolve(standalone), ...flags]);
  const url = `http://127.0.0.1:${port}`;
  while (!(await fetch(`${url}/readyz`).catch(() => {}))?.ok) {
    if (child.exitCode !== null) throw new Error(`the node has ended: ${child.output}`);
    await delay(50);
  }
  return `${url}/chat`;
}

async function runTour(name, fixture) {
  const { command, lacks = [] } = runtimes[name];
  const args = JSON.stringify({ endpoint, fixture: fixture.url, name: name.replace("-", ""), lacks });
  const child = start(await command(args, fixture));

  const ended = Promise.race([once(child, "close"), delay(300_000)]);
  const results = await Promise.race([fixture.results, ended.then(() => [{ name, error: "the tour has no result" }])]);
  stop(child);
  return { results, output: child.output };
}

/**
 * start runs a command in a process group of its own, which stop ends. The
 * command does not see the developer's settings, such as CHAT_JWT_SECRET.
 */
function start([program, ...args]) {
  const env = { PATH: process.env.PATH, HOME: project, TMPDIR: tmpdir(), TZ: process.env.TZ, LANG: process.env.LANG };
  const child = spawn(program, args, { cwd: project, detached: true, env });
  child.output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (child.output += data));
  children.add(child);
  return child;
}

function stop(child) {
  children.delete(child);
  if (child.pid && child.exitCode === null && !child.signalCode) process.kill(-child.pid, "SIGKILL");
}

function writeMain(name, args) {
  write(`${name}.js`, `import { tour } from "./tour.mjs"; await tour(${args});`);
  return `${name}.js`;
}

async function bundle(contents, options) {
  const { build } = await import("esbuild");
  const stdin = { contents, resolveDir: project };
  const { outputFiles } = await build({ stdin, bundle: true, format: "esm", write: false, ...options });
  return outputFiles[0].text;
}

async function prepareWorker(args) {
  write("worker.js", await bundle(`import { tour } from "./tour.mjs"; export default { test: () => tour(${args}) };`));
  write(
    "worker.capnp",
    `using W = import "/workerd/workerd.capnp";
    const config :W.Config = (services = [
      (name = "main", worker = (modules = [(name = "main", esModule = embed "worker.js")], compatibilityDate = "2026-11-01")),
      (name = "internet", network = (allow = ["local"])),
    ]);`,
  );
  return [npmProgram("workerd"), "test", "worker.capnp"];
}

async function preparePage(args, fixture) {
  const script = await bundle(`import { tour } from "./tour.mjs"; tour(${args});`);
  fixture.page = `<script type="module">${script}</script>`;
  const flags = ["--headless", "--no-sandbox", "--remote-debugging-port=0", "--user-data-dir=profile"];
  return ["chromium", ...flags, fixture.url];
}

async function prepareApp(args) {
  const modules = join(installed, "react-native/node_modules");
  const removeTypes = createRequire(`${modules}/`)("flow-remove-types");
  const load = ({ path }) => {
    const contents = removeTypes(readFileSync(path, "utf8"), { all: true });
    return { contents: String(contents), loader: "jsx" };
  };
  const flow = { name: "flow", setup: (b) => b.onLoad({ filter: /node_modules\/react-native\/.*\.js$/ }, load) };

  const main = `require("${modules}/react-native/Libraries/Core/setUpXHR"); require("./tour.mjs").tour(${args});`;
  const options = { format: "iife", resolveExtensions: [".android.js", ".js"], external: ["react"], plugins: [flow] };
  write("app.js", await bundle(main, options));
  return [process.execPath, "native.mjs", "app.js"];
}
