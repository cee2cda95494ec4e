package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
)

// A restore waits for an operator if an acknowledged change is lost, and only
// then.

// longOutage is longer than the five minutes by which a backup may lag.
const longOutage = 6 * time.Minute

// rejectPuts fails the uploads of the keys that contain a text.
func rejectPuts(text string) bucketFault {
	return func(_ context.Context, method, key string) error {
		if method == "Put" && strings.Contains(key, text) {
			return errors.New("entity too large")
		}
		return nil
	}
}

// restartHidden restarts a stopped process with its disk, and checks that it does
// not become ready for some time.
func (p *disklessProcess) restartHidden(d time.Duration) {
	p.chat.t.Helper()
	p.Restart()
	time.Sleep(d)
	assert.False(p.chat.t, p.Status().Ready)
}

// expectOperator deploys a stopped process, which has to wait for an operator.
func (p *disklessProcess) expectOperator(reason string) {
	p.chat.t.Helper()
	p.link.heal()
	p.Wipe()
	p.Restart()
	time.Sleep(time.Minute)
	expectWaiting(p.chat.t, p.Node, reason)
	expectWaiting(p.chat.t, p.Node, "restore --take-bucket")
}

// Several first starts fail, each with its own key. The next one forms a cluster.
func TestUnattended_FailedFirstStart(t *testing.T) {
	for _, rejected := range []string{"/part-", "/done-", "backup/"} {
		t.Run(rejected, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newDisklessChat(t).start()
				p.link.inject(rejectPuts(rejected))
				time.Sleep(10 * time.Second)
				p.Kill()
				p.restartHidden(5 * time.Second)
				p.Stop()

				p.Wipe()
				p.Options.BackupKey = firstKey
				p.restartHidden(10 * time.Second)
				p.Stop()

				p.Wipe()
				p.restartHidden(time.Second) // it has just taken the lease
				p.Kill()

				p.Options.BackupKey = secondKey
				p.redeploy()
				p.alice = p.cluster.Client("alice")
				assert.NoError(t, p.send(time.Second))

				p.Stop()
				p.redeploy()
				p.expectAllShown()
				assert.Equal(t, p.Status().ClusterID, must.Get(
					offline.VerifyBucket(t.Context(), p.chat.bucket, offline.WithBackupKey(secondKey))).ClusterID)
			})
		})
	}
}

// The first process has been replaced, and gets a working bucket too late.
func TestUnattended_FailedFirstStartReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := newDisklessChat(t).start()
		old.link.inject(rejectPuts("/part-"))
		time.Sleep(10 * time.Second)
		old.Stop()

		next := old.chat.start()
		must.Do(next.Ready(within(t, 10*time.Second)))
		old.link.heal()
		old.restartHidden(time.Minute)

		next.alice = next.cluster.Client("alice")
		assert.NoError(t, next.send(time.Second))
	})
}

// A preview does not get the bucket of a production that has never served.
func TestUnattended_PreviewAfterFailedFirstStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runAs(t, "shop")
		production := newDisklessChat(t).start()
		production.link.inject(rejectPuts("/part-"))
		time.Sleep(10 * time.Second)
		production.Stop()

		runAs(t, "shop-pr-17")
		preview := production.chat.start()
		time.Sleep(20 * time.Second)
		expectWaiting(t, preview.Node, "its own bucket or prefix")
	})
}

// A process restarts with its disk, and renews the lease for long without showing
// anything. Then it is deployed.
func TestUnattended_HiddenRestart(t *testing.T) {
	heavy.Only(t)
	for name, spoil := range map[string]func(p *disklessProcess){
		"an outage, in which an entry waits": func(p *disklessProcess) {
			p.link.deny("backup/")
			assert.Error(p.chat.t, p.send(time.Second))
			p.Kill()
			p.restartHidden(5 * time.Second)
			p.Stop()
		},
		"an outage that began with the lease": func(p *disklessProcess) {
			p.link.deny("")
			assert.Error(p.chat.t, p.send(time.Second))
			p.Kill()
			p.restartHidden(time.Minute)
			p.Kill()
			p.link.deny("backup/")
		},
		"a bucket that can only be read": func(p *disklessProcess) {
			p.Stop()
			p.link.inject(rejectPuts("backup/"))
		},
		"a wrong key": func(p *disklessProcess) {
			p.Stop()
			p.Options.BackupKey = secondKey
		},
		"the first start with the option": func(p *disklessProcess) {
			p.Stop()
			p.acknowledgeWithoutOption()
			p.link.deny("backup/")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withDiskless(t, func(t *testing.T, p *disklessProcess) {
				p.Stop()
				p.Options.BackupKey = firstKey
				p.Options.OldBackupKeys = [][]byte{noKey}
				p.redeploy()
				assert.NoError(t, p.send(15*time.Second))

				spoil(p)
				p.restartHidden(longOutage)
				p.Kill()

				p.Options.BackupKey = firstKey
				p.redeploy()
				p.expectAllShown()
			})
		})
	}
}

// acknowledgeWithoutOption lets a stopped process acknowledge a note without
// Options.Restore, and kills it two seconds later.
func (p *disklessProcess) acknowledgeWithoutOption() {
	p.Options.Restore = false
	p.Restart()
	must.Do(p.send(15 * time.Second))
	time.Sleep(2 * time.Second)
	p.Kill()
	p.Options.Restore = true
}

// A node acknowledges a note that the bucket lacks, and then gets the option. That
// loss stops the next restore, however short the outage was.
func TestUnattended_LossBeforeOption(t *testing.T) {
	for name, denied := range map[string]string{"only the backup": "backup/", "also the lease": ""} {
		t.Run(name, func(t *testing.T) {
			withDiskless(t, func(t *testing.T, p *disklessProcess) {
				p.Kill()
				p.link.deny(denied)
				p.acknowledgeWithoutOption()

				p.link.deny("backup/")
				for range 2 {
					p.restartHidden(10 * time.Second)
					p.Stop()
				}
				p.expectOperator("has shown log entry")
			})
		})
	}
}

// A node moves to a copy of its bucket that lacks the last note, and cannot
// complete that copy.
func TestUnattended_LossInOldCopy(t *testing.T) {
	withDiskless(t, func(t *testing.T, p *disklessProcess) {
		old := p.chat.bucket.Objects("")
		time.Sleep(time.Minute)
		assert.NoError(t, p.send(time.Second))
		p.Stop()

		for key := range p.chat.bucket.Objects("") {
			must.Do(p.chat.bucket.Delete(t.Context(), key))
		}
		for key, data := range old {
			must.Do(p.chat.bucket.Put(t.Context(), key, strings.NewReader(string(data)), int64(len(data))))
		}

		p.link.deny("backup/")
		p.restartHidden(10 * time.Second)
		p.Stop()
		p.expectOperator("has shown log entry")
	})
}

// A node that waits beside a single node must not be told to join it, because it
// would lose its quorum when that node stops.
func TestUnattended_Advice(t *testing.T) {
	withDiskless(t, func(t *testing.T, old *disklessProcess) {
		next := old.chat.start()
		time.Sleep(20 * time.Second)
		expectWaiting(t, next.Node, "renews its lease")
		assert.NotContains(t, next.Status().Detail, "join")
	})
}
