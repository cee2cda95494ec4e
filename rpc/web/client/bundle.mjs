// This script builds the modules that nodes serve. Run it with make client.
//
//   ../client.js   the client
//   ../admin.js    its module for operators
//   ../ui/dist     the components with their chunks, and both modules again
//
// The results are committed, so that a host program needs only Go. They must
// therefore be the same on each machine.
import { build, transformSync } from "esbuild";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";

process.chdir(dirname(fileURLToPath(import.meta.url)));

const dist = "../ui/dist";
const main = "ui/index.ts";

const common = {
  absWorkingDir: process.cwd(),
  bundle: true,
  format: "esm",
  target: "es2022",
  minify: true,
  legalComments: "none", // licenses.txt has the complete notices
  logLevel: "warning",
  metafile: true,
  write: false,
  preserveSymlinks: true, // the hash of a chunk includes the paths of its sources
};

const client = await build({
  ...common,
  entryPoints: { client: "script.ts", admin: "admin.ts" },
  outdir: "..",
  plugins: [rewrite(/_pb\.ts$/, decodeDescriptor)],
});
const ui = await buildComponents();

const files = new Map(ui.outputFiles.map((file) => [`ui/${basename(file.path)}`, file.text]));
for (const file of client.outputFiles) {
  files.set(basename(file.path), summarizeLicenses(client) + file.text);
  writeFileSync(file.path, files.get(basename(file.path)));
}

// ui.js is the only module of the components whose name has no hash. It names
// all files of the first load, so that a browser requests them at the same time.
const [index, ...chunks] = listFirstLoad(ui);
const imports = ["client.js", ...chunks].map((name) => `import "./${name}";\n`).join("");
files.set("ui.js", `${summarizeLicenses(ui)}${imports}export * from "./${index}";\n`);
files.set("ui/licenses.txt", listPackages(client, ui).map(licenseNotice).join("\n\n"));
for (const name of ["client.js", ...chunks]) files.set(`${name}.br`, compress(files.get(name), `${dist}/${name}.br`));

rmSync(dist, { recursive: true, force: true });
mkdirSync(`${dist}/ui`, { recursive: true });
for (const [name, content] of files) writeFileSync(`${dist}/${name}`, content);

/**
 * buildComponents splits the components into chunks. esbuild makes a chunk for
 * each combination of lazy modules that share code, which would cut the first
 * load into dozens of files. So a first pass finds the lazy modules, and the
 * second pass lets each of them import all eager modules. These modules then
 * have the same combination, and become one chunk.
 */
async function buildComponents() {
  const run = (...plugins) =>
    build({
      ...common,
      entryPoints: [main],
      outdir: `${dist}/ui`,
      splitting: true,
      entryNames: "[name]-[hash]",
      chunkNames: "[name]-[hash]",
      plugins: [{ name: "client", setup: useServedClient }, ...plugins],
    });
  const eager = staticImports((await run()).metafile.inputs, main);
  const importMain = `\nimport ${JSON.stringify(join(process.cwd(), main))};`;
  return run(rewrite(/\.ts$/, (source, name) => shrinkTemplates(source) + (eager.has(name) ? "" : importMain)));
}

/** rewrite returns a plugin that changes TypeScript before esbuild reads it. */
function rewrite(filter, change) {
  const load = ({ path }) => {
    const name = relative(".", path).replaceAll(sep, "/");
    return { loader: "ts", contents: change(readFileSync(path, "utf8"), name) };
  };
  return { name: "rewrite", setup: (b) => b.onLoad({ filter }, load) };
}

/**
 * decodeDescriptor helps gzip, which finds few repetitions in Base64. It writes
 * the descriptor of a schema as plain bytes, which the browser encodes again.
 */
function decodeDescriptor(source) {
  return source.replace(/fileDesc\("([^"]+)"/, (_, base64) => `fileDesc(btoa(${JSON.stringify(atob(base64))})`);
}

/**
 * shrinkTemplates minifies the styles, and removes the indentation of the HTML.
 * To esbuild, both are strings that it must not change.
 */
function shrinkTemplates(source) {
  const options = { loader: "css", minifyWhitespace: true, charset: "utf8" }; // a template cannot hold escapes of CSS
  const minify = (_, text) => `css\`${transformSync(text, options).code.trim()}\``;
  return source.replace(/\bcss`([^`$\\]*)`/g, minify).replace(/^ +/gm, "");
}

/** useServedClient lets the components share client.js with the host's page. */
function useServedClient(b) {
  b.onResolve({ filter: /^chat-client$/ }, () => ({ path: "../client.js", external: true }));
}

/** staticImports returns a module and all modules that are loaded with it. */
function staticImports(graph, root) {
  const found = new Set([root]);
  for (const name of found) {
    for (const i of graph[name].imports) if (i.kind === "import-statement" && !i.external) found.add(i.path);
  }
  return found;
}

/** listFirstLoad returns the main module and the chunks that it needs. */
function listFirstLoad({ metafile: { outputs } }) {
  const entry = Object.keys(outputs).find((name) => outputs[name].entryPoint === main);
  return [...staticImports(outputs, entry)].map((name) => `ui/${basename(name)}`);
}

/**
 * compress returns a text in the format Brotli, which is smaller than gzip, but
 * too slow for a node. Versions of Node.js can differ in their result, so the
 * committed file stays if it has the same text.
 */
function compress(text, committed) {
  try {
    const old = readFileSync(committed);
    if (brotliDecompressSync(old).toString() === text) return old;
  } catch {
    // The file is new or damaged.
  }
  return brotliCompressSync(text);
}

/** listPackages returns the packages that builds contain, sorted by name. */
function listPackages(...builds) {
  const inputs = builds.flatMap((b) => Object.keys(b.metafile.inputs));
  const dirs = new Set(inputs.flatMap((name) => name.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []));
  if (inputs.includes("ui/emojidata.ts")) dirs.add("node_modules/emoji-picker-element-data"); // its source
  return [...dirs].sort().map((dir) => ({ ...JSON.parse(readFileSync(`${dir}/package.json`, "utf8")), dir }));
}

function summarizeLicenses(result) {
  const lines = listPackages(result).map((p) => `  ${p.name}: ${p.license}\n`);
  return `/*! chat: Apache-2.0. ui/licenses.txt has the notices of these parts:\n${lines.join("")}*/\n`;
}

/**
 * licenseNotice returns the license of a package. Some packages have no file
 * for it, and state their copyright at the beginning of each source instead.
 */
function licenseNotice({ name, version, license, dir }) {
  const files = readdirSync(dir).filter((file) => /^(licen[cs]e|notice)/i.test(file));
  const sources = [client, ui].flatMap((b) => Object.keys(b.metafile.inputs)).filter((s) => s.startsWith(`${dir}/`));
  const header = (source) => readFileSync(source, "utf8").match(/^\/\/ Copyright.*\n(\/\/.*\n)*/)?.[0] ?? [];
  const texts = files.length ? files.sort().map((f) => readFileSync(`${dir}/${f}`, "utf8")) : sources.sort().flatMap(header);
  return `==== ${name} ${version}: ${license} ====\n\n${[...new Set(texts)].join("\n").replaceAll("\r", "").trim()}\n`;
}
