// This script builds the modules that nodes serve into ../ui/dist: the client,
// its module for operators, and the components. Run it with make client.
//
// The results are committed, so that an application needs only Go. They must
// therefore be the same on each machine.
import { build } from "esbuild";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";

process.chdir(dirname(fileURLToPath(import.meta.url)));

const dist = "../ui/dist";
const main = "ui/index.ts";
const views = "ui/elements/provideviews.ts";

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

const plugins = [
  { name: "schemas", setup: decodeSchemas },
  { name: "streams", setup: omitConnectSockets },
];

const client = await build({
  ...common,
  entryPoints: { client: "script.ts", admin: "admin.ts" },
  outdir: dist,
  plugins,
});
const ui = await build({
  ...common,
  entryPoints: [main],
  outdir: `${dist}/ui`,
  // With client.js, a page could get the client of another version.
  alias: { "chat-client": "./uiclient.ts" },
  splitting: true,
  entryNames: "[name]-[hash]",
  chunkNames: "[name]-[hash]",
  plugins: [...plugins, { name: "chunks", setup: keepLoadsTogether }, { name: "styles", setup: minifyStyles }],
});

const files = new Map(ui.outputFiles.map((file) => [`ui/${basename(file.path)}`, file.text]));
for (const file of client.outputFiles) files.set(basename(file.path), summarizeLicenses(client) + file.text);

// ui.js is the only module of the components whose name has no hash. It names
// all files of the first load, so that a browser requests them together.
const [index, ...chunks] = listLoad(ui, main);
const imports = chunks.map((name) => `import "./${name}";\n`).join("");
files.set("ui.js", `${summarizeLicenses(ui)}${imports}export * from "./${index}";\n`);

// The file of the views only imports their chunk, so the page does that itself.
const [viewsIndex, viewsChunk] = listLoad(ui, `lazy:${views}`).filter((name) => !chunks.includes(name));
for (const name of chunks) files.set(name, files.get(name).replace(basename(viewsIndex), basename(viewsChunk)));
files.delete(viewsIndex);

files.set("ui/licenses.txt", listPackages(client, ui).map(licenseNotice).join("\n\n"));
for (const name of ["client.js", ...chunks, viewsChunk])
  files.set(`${name}.br`, compress(files.get(name), `${dist}/${name}.br`));

rmSync(dist, { recursive: true, force: true });
mkdirSync(`${dist}/ui`, { recursive: true });
for (const [name, content] of files) writeFileSync(`${dist}/${name}`, content);

/**
 * The generated code has each schema in Base64, which hides its repeated names
 * from compression. decodeSchemas puts the plain bytes into the bundle, which
 * encodes them again when it loads.
 */
function decodeSchemas(b) {
  const decode = (_, base64) => `fileDesc(/*@__PURE__*/ btoa(${JSON.stringify(atob(base64))})`;

  b.onLoad({ filter: /_pb\.ts$/ }, ({ path }) => ({
    contents: readFileSync(path, "utf8").replace(/fileDesc\("([^"]*)"/g, decode),
    loader: "ts",
  }));
}

/** The client asks connect-web only for unary calls, but a transport refers to all its code. */
function omitConnectSockets(b) {
  b.onLoad({ filter: /connect-websocket\.js$/ }, () => ({ contents: "export const webSocketStream = undefined;" }));
}

/**
 * esbuild makes a chunk for each combination of lazy modules that share code,
 * which would cut the first load into dozens of files. keepLoadsTogether leads
 * each import() through a module that also imports the main module. All code of
 * the first load then has the same combination, and becomes one chunk. The modules
 * that only the views need also import the views, which thus become a second one.
 */
function keepLoadsTogether(b) {
  b.onResolve({ filter: new RegExp("^chat-client/admin$") }, () => ({ namespace: "lazy", path: "admin.ts" }));
  b.onResolve({ filter: /^\..*\.ts$/ }, ({ kind, path, resolveDir }) => {
    if (kind !== "dynamic-import") return;
    return { namespace: "lazy", path: relative(".", join(resolveDir, path)).replaceAll(sep, "/") };
  });

  b.onLoad({ namespace: "lazy", filter: /./ }, ({ path }) => {
    const exports = /^export default/m.test(readFileSync(path, "utf8")) ? ["*", "{ default }"] : ["*"];
    const followsViews = path.startsWith("ui/") && !path.startsWith("ui/core/");
    const imports = (followsViews ? [main, views] : [main]).map((name) => `import "./${name}";`);
    const contents = [...imports, ...exports.map((names) => `export ${names} from "./${path}";`)].join("");
    return { contents, resolveDir: process.cwd() };
  });
}

/**
 * To esbuild, the styles of the elements are strings, which it leaves alone.
 * minifyStyles removes their comments and the spaces beside their punctuation.
 * It keeps quoted texts, and a space after "}", which may end a placeholder.
 */
function minifyStyles(b) {
  const minify = (styles) =>
    styles
      .replace(/\/\*.*?\*\//gs, "")
      .replace(/("[^"]*")|\s*([{;,])\s*|(:)\s+|\s+(\})/g, "$1$2$3$4")
      .replace(/\n\s*/g, " ");

  b.onLoad({ namespace: "file", filter: /\.ts$/ }, ({ path }) => ({
    contents: readFileSync(path, "utf8").replace(/(?<=\bcss`)[^`]*/g, minify),
    loader: "ts",
  }));
}

/** listLoad returns the file of a module, and the chunks that it needs. */
function listLoad({ metafile: { outputs } }, module) {
  const entry = Object.keys(outputs).find((name) => outputs[name].entryPoint === module);
  const chunks = outputs[entry].imports.filter((i) => i.kind === "import-statement" && !i.external);
  return [entry, ...chunks.map((i) => i.path)].map((name) => `ui/${basename(name)}`);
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
    // The file is new or corrupt.
  }
  return brotliCompressSync(text);
}

/** listPackages returns the packages that builds contain, sorted by name. */
function listPackages(...builds) {
  const dirs = new Set(listInputs(builds).flatMap((name) => name.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []));
  // emojidata.ts is generated from this package.
  if (listInputs(builds).includes("ui/emoji/emojidata.ts")) dirs.add("node_modules/emoji-picker-element-data");
  return [...dirs].sort().map((dir) => ({ ...JSON.parse(readFileSync(`${dir}/package.json`, "utf8")), dir }));
}

function listInputs(builds) {
  return builds.flatMap((b) => Object.keys(b.metafile.inputs)).sort();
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
  const read = (file) => readFileSync(file, "utf8");
  const notices = readdirSync(dir).filter((file) => /^(licen[cs]e|notice)/i.test(file));
  const sources = listInputs([client, ui]).filter((source) => source.startsWith(`${dir}/`));
  const texts = notices.length
    ? notices.sort().map((file) => read(`${dir}/${file}`))
    : sources.flatMap((source) => read(source).match(/^\/\/ Copyright.*\n(\/\/.*\n)*/)?.[0] ?? []);
  return `==== ${name} ${version}: ${license} ====\n\n${[...new Set(texts)].join("\n").replaceAll("\r", "").trim()}\n`;
}
