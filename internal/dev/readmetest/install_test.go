package readmetest

import (
	"archive/zip"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/checkout"
	"example.com/chat/internal/dev/heavy"
)

// version is the version under which the tests serve the module.
const version = "v0.1.0"

// TestInstall serves the module from a proxy in a directory. A program in an
// empty directory gets the module, and runs each program of the README.
// go install builds standalone. The dependencies come from the module
// cache, so the test needs no network.
func TestInstall(t *testing.T) {
	heavy.Only(t)
	goRun(t, root, nil, "mod", "download")
	goRun(t, root, nil, "mod", "graph") // downloads the go.mod files of the dependencies
	host, env := newHost(t, "off")
	goRun(t, host, env, "get", module+"@"+version, ".")
	checkHost(t, goRun(t, host, env, "run", "."))

	bin := t.TempDir()
	goRun(t, host, append(env, "GOBIN="+bin), "install", "-ldflags=-s -w", module+"/examples/standalone@"+version)
	out, err := exec.CommandContext(t.Context(), filepath.Join(bin, "standalone"), "--version").Output()
	if err != nil || !strings.HasPrefix(string(out), "standalone "+version+" ") {
		t.Errorf("standalone --version: got %q, %v", out, err)
	}

	checkGRPCPrograms(t, host, env, filepath.Join(bin, "standalone"))
	checkDockerCommands(t, filepath.Join(bin, "standalone"))
}

// hostTest is a test of an application with a cluster in memory.
const hostTest = `package main

import (
	"testing"

	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

func TestHost(t *testing.T) {
	c := chattest.New(t, 3)
	alice := c.Client("alice")
	c.Leader().Kill()
	receipt, err := alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "hello"})
	if err != nil || receipt.Seq != 1 {
		t.Fatal(receipt, err)
	}
}
`

// hostAnnotations imports a package that dependencies of this module contained
// in earlier versions, see versions_test.go in package archtest.
const hostAnnotations = `package main

import _ "google.golang.org/genproto/googleapis/api/annotations"
`

// TestInstall_Tidy adds the steps that download further modules or take long:
// go mod tidy, a test with package chattest, and the demo.
func TestInstall_Tidy(t *testing.T) {
	heavy.OnlyFull(t)
	host, env := newHost(t, goEnv(t, "GOPROXY"))
	writeFile(t, filepath.Join(host, "host_test.go"), hostTest)
	writeFile(t, filepath.Join(host, "annotations.go"), hostAnnotations)
	goRun(t, host, env, "get", module+"@"+version)
	goRun(t, host, env, "mod", "tidy")
	goRun(t, host, env, "test", "-run", "TestHost", ".")
	out := goRun(t, host, env, "run", module+"/examples/standalone@"+version, "--smoke")
	if !strings.Contains(out, `"lost":0,"duplicated":0`) {
		t.Errorf("the demo says %q", out)
	}
}

// newHost returns a new module with the program of the README, and the
// environment in which the go command finds this module. It finds other modules
// in the module cache, and then at otherProxy.
func newHost(t *testing.T, otherProxy string) (dir string, env []string) {
	t.Helper()
	// Proxies and caches write an upper case letter as "!" and the letter.
	escaped := strings.ToLower(regexp.MustCompile(`[A-Z]`).ReplaceAllString(module, "!$0"))
	proxy := t.TempDir()
	cache := t.TempDir()
	dir = t.TempDir()
	publish(t, filepath.Join(proxy, escaped, "@v"))

	// The go command never downloads a version twice, so our version must not
	// reach the developer's module cache. The test has a cache of its own, with
	// links to all other modules. With -trimpath and the developer's flags for
	// the compiler, the go command does not compile them again.
	linkExcept(t, goEnv(t, "GOMODCACHE"), cache, "", escaped+"@"+version, "cache/download/"+escaped)
	unoptimized := "'-gcflags=" + module + "/...=-N -l -dwarf=false'" // compiles faster
	env = []string{
		"GOMODCACHE=" + cache, "GOWORK=off",
		"GOFLAGS=" + goEnv(t, "GOFLAGS") + " -modcacherw -trimpath " + unoptimized,
		"GOPROXY=file://" + filepath.ToSlash(proxy) + "," + otherProxy, "GONOPROXY=none", "GOSUMDB=off",
	}
	goRun(t, dir, env, "mod", "init", "host.example")
	writeHost(t, filepath.Join(dir, "main.go"))
	return dir, env
}

// linkExcept fills the directory dir of the tree to with symbolic links into
// the tree from, so that to has everything but the excepted paths.
func linkExcept(t *testing.T, from, to, dir string, except ...string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(from, dir))
	assert.NoError(t, err)
	assert.NoError(t, os.MkdirAll(filepath.Join(to, dir), 0o700))

	for _, e := range entries {
		switch name := dir + e.Name(); {
		case slices.Contains(except, name):
		case slices.ContainsFunc(except, func(x string) bool { return strings.HasPrefix(x, name+"/") }):
			linkExcept(t, from, to, name+"/", except...)
		default:
			assert.NoError(t, os.Symlink(filepath.Join(from, name), filepath.Join(to, name)))
		}
	}
}

// publish writes the files that a proxy serves for the module; see
// https://go.dev/ref/mod#goproxy-protocol. The go command checks the names and
// sizes in the archive when it unpacks the archive.
func publish(t *testing.T, dir string) {
	t.Helper()
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	for _, name := range listModule(t) {
		file, err := w.CreateHeader(&zip.FileHeader{Name: module + "@" + version + "/" + name})
		if err == nil {
			_, err = file.Write([]byte(readDocument(t, name)))
		}
		assert.NoError(t, err)
	}
	assert.NoError(t, w.Close())

	writeFile(t, filepath.Join(dir, "list"), version+"\n")
	writeFile(t, filepath.Join(dir, version+".info"), `{"Version":"`+version+`"}`)
	writeFile(t, filepath.Join(dir, version+".mod"), readDocument(t, "go.mod"))
	writeFile(t, filepath.Join(dir, version+".zip"), archive.String())
}

// listModule lists the files that a proxy puts into the archive of the module:
// nothing of other modules or of directories with the name vendor. See
// https://go.dev/ref/mod#zip-path-size-constraints.
func listModule(t *testing.T) []string {
	t.Helper()
	names := listRepository(t)
	for _, name := range slices.Clone(names) {
		if dir, ok := strings.CutSuffix(name, "/go.mod"); ok {
			names = slices.DeleteFunc(names, func(n string) bool { return strings.HasPrefix(n, dir+"/") })
		}
	}
	return slices.DeleteFunc(names, func(n string) bool { return strings.Contains("/"+n, "/vendor/") })
}

// listRepository lists the regular files that git tracks.
func listRepository(t *testing.T) (names []string) {
	t.Helper()
	out := checkout.Git(t, "ls-files", "-z")
	for name := range strings.SplitSeq(strings.TrimSuffix(out, "\x00"), "\x00") {
		info, err := os.Lstat(filepath.Join(root, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		if err == nil && info.Mode().IsRegular() {
			names = append(names, name)
		}
	}
	return names
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	return strings.TrimSpace(goRun(t, root, nil, "env", name))
}
