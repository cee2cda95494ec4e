package browsertest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"
)

const (
	packageSource = "../../../rpc/web/js"
	docs          = "../../../examples/docs/"
)

// program sends a message to its own user, and prints the text of the event.
// Its argument is session.json of the page.
const program = `import { Client, toUser, type Event } from "chat-client";

declare const process: { argv: string[] };

const session: { user: string; token: string; endpoints: string[] } = JSON.parse(process.argv[2]);
const chat = new Client(session);
const closed = new AbortController();
const onLive = async () => {
  const { receipt } = await chat.messages.send({ target: toUser(session.user), text: "from Node.js" });
  if (!receipt?.seq) throw new Error("the receipt has no number");
};
for await (const event of chat.events({ onLive, signal: closed.signal })) {
  const { kind }: Event = event;
  if (kind.case !== "message" || kind.value.sender !== session.user) continue;
  console.log(kind.value.text);
  closed.abort();
}
`

// lostResponse loses the first response to each call, and prints the number of
// attempts that have the operation ID of the first one.
const lostResponse = `import { Client } from "chat-client";
import { createHostClient } from "chat-client/admin";

let ids;
globalThis.fetch = async (_, { body, headers }) => {
  const id = (await new Response(body).text()).match(/[0-9A-Z]{26}/)?.[0];
  if (ids.push(id) === 1) throw new TypeError("no network");
  const type = new Headers(headers).get("Content-Type");
  return new Response(type.includes("json") ? "{}" : "", { headers: { "Content-Type": type, "Chat-Index": "1" } });
};
const host = createHostClient(new Client({ endpoints: ["https://chat.example"] }));
for (const call of [host.post, host.updatePost]) {
  ids = [];
  await call({});
  console.log(ids.filter((id) => id && id === ids[0]).length);
}
`

// nativeTypes declares what the guide for mobile apps imports from other
// packages, which are too large to install.
const nativeTypes = `declare module "react-native" {
  type State = "active" | "background" | "inactive" | "unknown" | "extension";
  export const AppState: { currentState: State; addEventListener(type: "change", f: (state: State) => void): unknown };
}
declare module "expo-notifications" {
  export function requestPermissionsAsync(): Promise<{ granted: boolean }>;
  export function getExpoPushTokenAsync(): Promise<{ data: string }>;
}
`

// TestPackage: an empty project installs the npm package. The examples of its
// README, its reference and the guide for mobile apps compile. A program
// compiles, and runs in Node.js with and without a bundler.
func TestPackage(t *testing.T) {
	waits.enter(t)
	s := sharedSite(t)
	carol := s.newUser("carol")
	session := fmt.Sprintf(`{"user": %q, "token": %q, "endpoints": [%q]}`, carol.name, carol.token, s.url+"/chat")

	dir := t.TempDir()
	for name, text := range map[string]string{
		"package.json": `{ "type": "module" }`,
		"program.ts":   program,
		"lost.js":      lostResponse,
		"readme.ts":    readExamples(t, packageSource+"/README.md", "ts"),
		"reference.ts": readExamples(t, docs+"reference/javascript.md", "ts"),
		"mobile.ts":    readExamples(t, docs+"howto/mobile.md", "ts"),
		"native.d.ts":  nativeTypes,
	} {
		assert.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	installPackage(t, dir, "typescript@7.1.2", "esbuild@0.28.2")
	runCommand(t, dir, "node_modules/.bin/tsc", "--strict", "--module", "nodenext", "--target", "es2022",
		"--lib", "es2022,dom,dom.asynciterable", "program.ts", "readme.ts", "reference.ts", "mobile.ts", "native.d.ts")
	runCommand(t, dir, "node_modules/.bin/esbuild", "program.ts", "--bundle", "--format=esm", "--outfile=bundle.js")

	for _, file := range []string{"program.js", "bundle.js"} {
		if got := runCommand(t, dir, "node", file, session); got != "from Node.js" {
			t.Errorf("%s: got %q", file, got)
		}
	}
	if got := runCommand(t, dir, "node", "lost.js"); got != "2\n2" {
		t.Errorf("got %q attempts with one operation ID, want 2 for both Post and UpdatePost", got)
	}
}

// pack builds the npm package in tempDir.
var pack = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("npm", "pack", "--pack-destination", tempDir)
	cmd.Dir = packageSource
	return cmd.CombinedOutput()
})

// installPackage installs the npm package and further packages in a project.
func installPackage(t *testing.T, dir string, others ...string) {
	t.Helper()
	const file = "chat-client-0.1.0.tgz"
	if out, err := pack(); err != nil {
		t.Fatalf("npm pack: %v\n%s", err, out)
	}
	assert.NoError(t, os.Link(filepath.Join(tempDir, file), filepath.Join(dir, file)))
	install := []string{"install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline", "./" + file}
	runCommand(t, dir, "npm", append(install, others...)...)
}

// readExamples returns all pieces of code of a language in a document.
func readExamples(t *testing.T, document, language string) string {
	t.Helper()
	text, err := os.ReadFile(document)
	assert.NoError(t, err)

	var examples strings.Builder
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllSubmatch(text, -1) {
		examples.Write(m[1])
	}
	if examples.Len() == 0 {
		t.Fatalf("%s has no code in %s", document, language)
	}
	return examples.String()
}

// runCommand runs a program in a directory, and returns its output.
func runCommand(t *testing.T, dir, command string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command, args...)
	cmd.Dir = dir
	var stderr strings.Builder
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", command, strings.Join(args, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}
