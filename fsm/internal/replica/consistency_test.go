package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state/fsmpb"
)

// corruptState changes the message counter of a room in the state of a stopped
// machine, with valid checksums, as faulty memory would.
func (m *machine) corruptState(room uint64) {
	t := m.sim.t
	t.Helper()
	m.sim.corrupt = true
	dir, err := stateDirOf(m.fs)
	assert.NoError(t, err)
	db, err := pebble.Open(dir, &pebble.Options{FS: m.fs, Logger: silentLogger{}, FormatMajorVersion: pebble.FormatValueSeparation})
	assert.NoError(t, err)

	k := binary.BigEndian.AppendUint64([]byte{'r'}, room)
	v, closer, err := db.Get(k)
	assert.NoError(t, err)
	var rec fsmpb.Room
	err = errors.Join(proto.Unmarshal(v, &rec), closer.Close())

	rec.LastSeq += 100
	v, err2 := proto.Marshal(&rec)
	assert.NoError(t, errors.Join(err, err2, db.Set(k, v, pebble.Sync), db.Close()))
}

// TestCompareStates checks that equal states are verified, also on a node that
// was away, and that an idle cluster writes no consistency checks.
func TestCompareStates(t *testing.T) {
	heavy.OrRace(t)
	runSimulation(t, func(s *simulation, l *clientLoad) {
		t := s.t
		f := s.followers()[0]
		f.crash()
		if _, err := l.sendThrough(s.leader(), "one"); err != nil {
			t.Fatal(err)
		}
		sent := s.leader().node().replica.Applied()

		f.start()
		must.Eventually(t, "all verify", func() bool {
			for _, m := range s.machines {
				if m.node().replica.Consistency().Verified <= sent {
					return false
				}
			}
			return true
		})

		time.Sleep(time.Second)
		before := s.leader().node().replica.Applied()
		time.Sleep(time.Minute)
		if after := s.leader().node().replica.Applied(); after != before {
			t.Errorf("%d entries in an idle cluster", after-before)
		}
	})
}

// TestCompareStates_Diverged checks that a node whose state differs stops
// serving, replaces its state with that of another node, and works again. It
// may be the leader. The others continue meanwhile.
func TestCompareStates_Diverged(t *testing.T) {
	heavy.OrRace(t)
	for _, tt := range []struct{ leader, crashes bool }{{true, false}, {false, false}, {false, true}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			runSimulation(t, func(s *simulation, l *clientLoad) {
				t := s.t
				bad := s.followers()[0]
				must.Eventually(t, "it has the room", s.hasConverged)
				bad.stop()
				bad.corruptState(l.room)
				bad.start()

				if tt.leader {
					must.Eventually(t, "it leads", func() bool {
						if s.leader() == bad {
							return true
						}
						if m := s.leader(); m != nil {
							to := raft.ServerID(bad.id)
							addr := raft.ServerAddress(bad.addr)
							// it is retried if it fails
							_ = m.node().replica.raft.Load().LeadershipTransferToServer(to, addr).Error()
						}
						return s.leader() == bad
					})
				}

				must.Eventually(t, "it accepts a message", func() bool {
					_, err := l.sendThrough(bad, "one")
					return err == nil
				})
				var err error
				for start := time.Now(); err == nil && time.Since(start) < time.Minute; time.Sleep(50 * time.Microsecond) {
					err = bad.node().replica.Err()
				}
				if !errors.Is(err, chaterr.ErrDiverged) || !errors.Is(err, chaterr.ErrFault) || !strings.Contains(err.Error(), "before entry ") {
					t.Errorf("got %v", err)
				}

				if tt.crashes { // it detects the difference again after its restart
					bad.crash()
					bad.start()
				}

				must.Eventually(t, "a node without faults accepts messages", func() bool {
					m := s.leader()
					if m == nil || m.node().replica.Err() != nil {
						return false
					}
					_, err := l.sendThrough(m, "two")
					return err == nil
				})
				must.Eventually(t, "its state is replaced", func() bool {
					all, err := bad.fs.List(bad.fs.PathJoin(dataRoot, "fsm"))
					hasCopy := slices.ContainsFunc(all, func(name string) bool { return strings.HasPrefix(name, "diverged-") })
					return err == nil && hasCopy && bad.node().replica.Err() == nil
				})

				verified := bad.node().replica.Consistency().Verified
				must.Eventually(t, "it accepts messages", func() bool {
					_, err := l.sendThrough(bad, "three")
					return err == nil
				})
				must.Eventually(t, "its new state is verified", func() bool { return bad.node().replica.Consistency().Verified > verified })

				s.converge()
				s.compareStates()
			})
		})
	}
}
