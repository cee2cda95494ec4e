//go:build upgrade && unix

package browsertest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/checkout"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

var fromRevision = flag.String("from", "", "the git `revision` of the old version, for TestUpgrade and TestOpeningTime")

// indexTime is the time in which a node indexes the messages of the test. No
// call shows the state of the index.
const indexTime = 15 * time.Second

// TestUpgrade follows examples/docs/howto/upgrade.md with the real programs of
// an earlier revision and of the work tree. Go clients and open pages of both
// versions use the cluster all the time. The test upgrades, rolls back, upgrades
// again, and then goes both ways on empty disks. It expects:
//
//   - No call fails, and each message reaches the subscription, each node and a
//     webhook once.
//   - Searches for messages and names are right on each node, with a leader of
//     each version, also after edits and erasures.
//   - Pages work without a reload, also with ui.js of one version and client.js
//     of the other.
//   - Each version restores the other's backups, and no node logs an error.
//
// Until then, it uses no new feature, which would end the rollback. If the work
// tree has a higher feature level, the status must name a date three days after
// the last upgrade. The test finally raises the level, and the old version must
// then reject the data directory.
//
//	make release-upgrade FROM=cedade1b
func TestUpgrade(t *testing.T) {
	needBrowser(t)
	older := buildVersion(t, "old", extractRevision(t, *fromRevision))
	newer := buildVersion(t, "new", checkout.Root)

	sink := startWebhook(t)
	u := &upgradeTest{t: t, fleet: startFleet(t, older, sink.flags...)}
	u.corpus = newCorpus(u.fleet)
	u.startSenders("client", older, newer)
	u.tabs = newUpgradeTabs(u.fleet)
	u.tabs.open(older, older)
	u.checkWhileIndexing()
	u.compareReplays(older, newer)

	u.deploy("upgrade", older, newer, u.restartNodes)
	u.deploy("rollback", newer, older, u.restartNodes)
	u.deploy("second upgrade", older, newer, u.restartNodes)
	u.deploy("rollback on empty disks", newer, older, u.replaceNodes)
	u.deploy("upgrade on empty disks", older, newer, u.replaceNodes)

	u.stopSenders(sink)
	u.checkContinuousBackup(older, newer) // leaders of both versions have written it

	level := u.fleet.status().PendingLevel
	if level == 0 {
		t.Log("both versions have the same feature level")
		return
	}
	u.startSenders("lateclient", older, newer)
	u.completeUpgrade(level, older, newer)
	u.stopSenders(sink)
	u.checkContinuousBackup(newer)
}

// upgradeTest is the cluster of TestUpgrade and its users.
type upgradeTest struct {
	t       *testing.T
	fleet   *fleet
	corpus  *corpus
	senders []*goSender
	tabs    *upgradeTabs

	lastDeployment time.Time // its start
	firstMixed     sync.Once // opens the pages of the new version
}

// startSenders starts a Go client of each version, with a new user.
func (u *upgradeTest) startSenders(suffix string, versions ...*version) {
	u.senders = nil
	for _, v := range versions {
		u.senders = append(u.senders, startSender(u.fleet, v, v.name+suffix))
	}
}

func (u *upgradeTest) stopSenders(sink *webhookReceiver) {
	for _, s := range u.senders {
		s.stop()
		s.checkStored(u.fleet)
		sink.expect(s.sent.all())
	}
}

// checkContinuousBackup lets each version verify and restore the bucket.
func (u *upgradeTest) checkContinuousBackup(versions ...*version) {
	u.fleet.waitForBackup()
	for _, v := range versions {
		v.run("verify", "--bucket", u.fleet.cluster.bucket)
		restored := u.fleet.restore(v)
		u.corpus.check(restored)
		for _, s := range u.senders {
			s.checkStored(restored)
		}
		restored.kill()
	}
}

// completeUpgrade is the section "Complete the upgrade" of the guide.
func (u *upgradeTest) completeUpgrade(level int, older, newer *version) {
	u.t.Log("==== feature level", level)
	since := u.fleet.status().PendingLevelTime.Add(-72 * time.Hour)
	assert.True(u.t, since.After(u.lastDeployment) && since.Before(time.Now()), "the period has begun at %v", since)

	u.fleet.runTool(newer, "raise-level", fmt.Sprint(level), "--yes")
	assert.Equal(u.t, level, u.fleet.status().Level)
	assert.Zero(u.t, u.fleet.status().PendingLevelTime)
	assert.True(u.t, u.erasesAfterDeletion(newer, "lateleaver"), "at level %d", level)
	waitForConsistencyCheck := u.fleet.expectConsistencyCheck()
	u.check()

	// The old version rejects a data directory, and the new one continues in it.
	n := u.fleet.findFollower(newer)
	u.stop(n)
	out, err := exec.CommandContext(u.t.Context(), older.standalone, slices.Concat(n.identity(), u.fleet.cluster.flags)...).CombinedOutput()
	assert.Error(u.t, err)
	assert.Contains(u.t, string(out), fmt.Sprint("level ", level))

	u.fleet.start(n, newer)
	u.fleet.waitUntilHealthy()
	u.check()
	waitForConsistencyCheck()
}

// erasesAfterDeletion reports whether an operator can erase the messages of a
// new user whose account is already deleted.
func (u *upgradeTest) erasesAfterDeletion(v *version, name string) bool {
	ctx := u.t.Context()
	reader := u.fleet.register(name + "friend")
	sent := must.Get(u.fleet.register(name).Send(ctx, client.ToUser(name+"friend"), client.Draft{Text: "hello"}))
	u.fleet.runTool(v, "admin", "delete-account", name, "--yes")

	erase := u.fleet.toolArgs("admin", "delete-account", name, "--erase", "--yes")
	if out, err := exec.CommandContext(ctx, v.standalone, erase...).CombinedOutput(); err != nil {
		u.t.Logf("erase %s: %s", name, out)
		return false
	}

	waitUntil(u.t, "the message is erased", func() bool {
		return must.Get(reader.Messages(ctx, sent.RoomID, sent.Seq))[0].Text == ""
	})
	return true
}

// deploy moves the cluster to another version, with restartNodes or
// replaceNodes.
func (u *upgradeTest) deploy(name string, from, to *version, move func(from, to *version)) {
	u.t.Log("====", name)
	u.lastDeployment = time.Now()
	u.checkBackupFile(from, to)

	waitForErasure := u.corpus.eraseUser()
	move(from, to)
	waitForErasure()

	u.tabs.checkLazyModule()
	u.checkWhileIndexing()
}

// restartNodes is steps 2 and 3 of the guide.
func (u *upgradeTest) restartNodes(from, to *version) {
	for i, n := range u.fleet.running() {
		u.stop(n)
		u.fleet.start(n, to)
		u.fleet.waitUntilHealthy()
		u.corpus.check(u.fleet) // the node has the index of the other version

		if i < fleetSize-1 {
			u.checkMixed(from, to)
		}
	}
}

// replaceNodes starts new nodes, and then stops and removes the others.
func (u *upgradeTest) replaceNodes(from, to *version) {
	replaced := u.fleet.running()
	waitForConsistencyCheck := u.fleet.expectConsistencyCheck()
	for range fleetSize {
		u.fleet.start(u.fleet.newNode("--join", replaced[0].addr), to)
	}
	u.fleet.waitUntilHealthy()
	u.checkMixed(from, to)
	waitForConsistencyCheck()

	for _, n := range replaced {
		u.stop(n)
		u.fleet.waitUntilHealthy()
	}
	for _, n := range replaced {
		u.fleet.runTool(to, "remove", n.id, "--yes")
	}
}

// stop stops a node gracefully, while the pages send.
func (u *upgradeTest) stop(n *fleetNode) {
	u.fleet.signal(n, syscall.SIGTERM)
	u.tabs.checkMessages()
	assert.NoError(u.t, n.Wait(), "stop %s", n)
}

// checkMixed checks a cluster of two versions, with a leader of each.
func (u *upgradeTest) checkMixed(from, to *version) {
	u.firstMixed.Do(func() {
		u.tabs.checkMixedScripts(to, from)
		u.tabs.checkMixedScripts(from, to)
		u.tabs.open(to, to)
	})

	for _, leader := range []*version{to, from} {
		u.fleet.transferLeadership(leader)
		u.check()
	}
}

// checkWhileIndexing repeats the searches until the nodes use their indexes.
func (u *upgradeTest) checkWhileIndexing() {
	end := time.Now().Add(indexTime)
	u.check()
	u.tabs.checkThreadsAndSearch()

	for time.Now().Before(end) {
		time.Sleep(time.Second)
		u.corpus.check(u.fleet)
	}
}

func (u *upgradeTest) check() {
	u.t.Logf("%s nodes %v, leader %s", time.Now().Format(time.TimeOnly), u.fleet.running(), u.fleet.status().Leader)
	u.corpus.change()
	u.corpus.check(u.fleet)
	u.tabs.checkMessages()
	for _, s := range u.senders {
		s.waitForProgress()
	}
}

// checkBackupFile is step 1 of the guide. The other version restores the file.
// A restored node has no log, so a node that joins it needs its snapshot.
func (u *upgradeTest) checkBackupFile(from, to *version) {
	file := filepath.Join(u.t.TempDir(), "backup")
	u.fleet.runTool(from, "backup", "--to", file)
	to.run("verify", file)

	restored := u.fleet.restore(to, "--from", file)
	defer restored.kill()
	joiner := restored.newNode("--join", restored.addrs()[0])
	restored.start(joiner, from)
	waitUntilReady(u.t, joiner.addr)
	u.corpus.check(restored)
}

// compareReplays is the section "Test the new version first" of the guide.
func (u *upgradeTest) compareReplays(older, newer *version) {
	follower := u.fleet.findFollower(older)
	u.fleet.signal(follower, syscall.SIGKILL)
	_ = follower.Wait() // reports the signal

	replay := func(v *version) string {
		dir := u.t.TempDir()
		must.Do(os.Chmod(dir, 0o700))
		must.Do(os.CopyFS(dir, os.DirFS(follower.dir)))
		return v.run("replay", "--data-dir", dir)
	}
	assert.Equal(u.t, replay(older), replay(newer))

	u.fleet.start(follower, older)
	u.fleet.waitUntilHealthy()
}

// version has the programs of one revision.
type version struct {
	t                  *testing.T
	name               string
	standalone, client string // files
}

// extractRevision returns a directory with the sources of a revision.
func extractRevision(t *testing.T, revision string) (dir string) {
	commit, err := exec.Command("git", "rev-parse", "--verify", "--end-of-options", revision+"^{commit}").Output()
	if err != nil {
		t.Fatalf("this clone has no commit %q; set FROM to a tag or a commit, or run git fetch --tags --unshallow", revision)
	}
	t.Logf("the old version is %s", commit)

	dir = t.TempDir()
	archive := filepath.Join(t.TempDir(), "sources.tar")
	runCommand(t, checkout.Root, "git", "archive", "-o", archive, revision)
	runCommand(t, dir, "tar", "-xf", archive)
	return dir
}

func buildVersion(t *testing.T, name, sources string) *version {
	dir := t.TempDir()
	v := &version{t, name, filepath.Join(dir, "standalone"), filepath.Join(dir, "client")}

	// The module may have had another path before make rename.
	modulePath := func(dir string) string { return runCommand(t, dir, "go", "list", "-m") }
	program := string(must.Get(os.ReadFile("testdata/upgradeclient/main.go")))
	program = strings.ReplaceAll(program, modulePath(checkout.Root), modulePath(sources))
	writeFiles(t, dir, map[string]string{"main.go": program})

	// With -trimpath, the build cache also works for a temporary directory.
	runCommand(t, sources, "go", "build", "-trimpath", "-ldflags=-s -w", "-o", v.standalone, "./examples/standalone")
	runCommand(t, sources, "go", "build", "-trimpath", "-ldflags=-s -w", "-o", v.client, filepath.Join(dir, "main.go"))
	return v
}

// run runs a command of standalone that must succeed, and returns its output.
func (v *version) run(args ...string) string {
	v.t.Helper()
	return runCommand(v.t, "", v.standalone, args...)
}
