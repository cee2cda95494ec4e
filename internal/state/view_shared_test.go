package state

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/statetest"
	"example.com/chat/internal/state/viewcache"
)

// TestSharedReads: while random commands are applied, views of any age read the
// same records through the cache as their snapshots have. Some batches are
// closed without a commit, and the smaller cache drops records all the time.
func TestSharedReads(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 2, Regressions: []uint64{270106000008}}, func(t *testing.T, seed uint64) {
		cacheBytes := []int{viewCacheBytes, 20_000}[seed%2]
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		h.state.shared.records = viewcache.New(cacheBytes, isReadSoon)
		stopSharing := h.state.ShareSnapshots()

		// The readers get all keys that have ever had a record, and those that
		// the next batch creates.
		known := map[string]bool{}
		work := make(chan []string)
		var readers sync.WaitGroup
		for age := range 3 {
			readers.Go(func() {
				var views []*View
				for keys := range work {
					views = append(views, h.newView())
					if len(views) > 1+2*age {
						views = views[1:]
					}
					compareWithSnapshot(t, views[len(views)-1], keys)
					compareWithSnapshot(t, views[0], keys)
				}
			})
		}

		for range 150 {
			commands := h.randomCommands(g)
			data, err := EncodeEntry(h.nowMS, commands)
			b := h.state.NewBatch()
			if err == nil {
				_, err = b.Apply(h.index+1, 1, data)
			}
			for k := range h.state.cache.writes {
				known[k] = true
			}
			if err == nil {
				err = b.Close()
			}
			if err != nil {
				t.Errorf("the batch that is not committed: %v", err)
				break
			}

			work <- slices.Collect(maps.Keys(known))
			if g.IntN(5) > 0 {
				g.Learn(commands, h.applyEntry(commands...))
			}
			if v := h.newView(); v.Applied() != h.state.Applied() {
				t.Errorf("a new view has entry %d, want %d", v.Applied(), h.state.Applied())
			}
		}

		close(work)
		readers.Wait()
		assert.NoError(t, stopSharing())
	})
}

// compareWithSnapshot reads keys from a view, with and without its cache.
func compareWithSnapshot(t *testing.T, v *View, keys []string) {
	if meta, err := readMeta(v.snapshot); err != nil || !proto.Equal(meta, v.meta) {
		t.Errorf("the view has %v, and its snapshot %v, %v", v.meta, meta, err)
	}

	uncached := &reader{store: v.snapshot, logTimeMS: v.logTimeMS}
	read := func(r *reader, k string) (value []byte) {
		r.readValue([]byte(k), func(v []byte) error {
			value = append([]byte{}, v...)
			return nil
		})
		return value
	}
	for _, k := range keys {
		if got, want := read(&v.reader, k), read(uncached, k); !bytes.Equal(got, want) || (got == nil) != (want == nil) {
			t.Errorf("record %q at index %d: got %x, want %x", k, v.Applied(), got, want)
		}
	}

	for _, k := range keys {
		if got, want := readByKind(&v.reader, []byte(k)), readByKind(uncached, []byte(k)); !proto.Equal(got, want) {
			t.Errorf("decoded record %q at index %d: got %v, want %v", k, v.Applied(), got, want)
		}
	}
	if v.err != nil || uncached.err != nil {
		t.Error(v.err, uncached.err)
	}
}

// readByKind returns nil for a kind that views do not share in its decoded form.
func readByKind(r *reader, k []byte) proto.Message {
	switch k[0] {
	case keyAccount:
		return r.account(keyNumber(k, 0))
	case keyProfile:
		return r.profile(keyNumber(k, 0))
	case keyUsage:
		return r.usage(keyNumber(k, 0))
	case keyRoom:
		return r.room(keyNumber(k, 0))
	case keyDetails:
		return r.details(keyNumber(k, 0))
	case keyMember:
		return r.member(keyNumber(k, 0), keyNumber(k, 1))
	case keyFollower:
		return r.follower(keyNumber(k, 0), keyNumber(k, 1))
	default:
		return nil
	}
}

// checkDecoded fails the test if a view has modified a record that views share.
// The harness checks each record before a batch replaces it, and at the end. So
// all tests of this package watch over the methods that they call.
func (h *harness) checkDecoded(k []byte) {
	shared := h.state.shared.records.Get(k, math.MaxUint64)
	if shared == nil {
		return
	}

	if got, isDecoded := shared.Decoded.Load().(proto.Message); isDecoded {
		want := got.ProtoReflect().New().Interface()
		if err := proto.Unmarshal(shared.Value, want); err != nil || !proto.Equal(got, want) {
			h.t.Errorf("a view has modified record %q: got %v, want %v, %v", k, got, want, err)
		}
	}
}

func (h *harness) checkAllDecoded() {
	r := &reader{store: h.db}
	for kind := range byte(math.MaxUint8) {
		if prefix := kindPrefix(kind); isCached(prefix) && recordKinds[kind].value != nil {
			r.scanPrefix(prefix, func(k, _ []byte) bool {
				h.checkDecoded(k)
				return true
			})
		}
	}
}

// TestSharedReads_Store: a view does not read a record from the store that an
// earlier view has read, also if other records have changed since.
func TestSharedReads_Store(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	for i, wantReads := range []bool{true, false} {
		v := h.newView()
		reads := &readCounter{Reader: v.store}
		v.store = reads
		h.addUser(fmt.Sprint("user", i))
		if active, err := v.SessionActive(alice); !active || err != nil || (reads.n > 0) != wantReads {
			t.Errorf("view %d: got %t, %v after %d reads", i, active, err, reads.n)
		}
	}
}

// TestSharedReads_Written: views get a room and a member that a command has just
// written without the store, and decode them once.
func TestSharedReads_Written(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "lobby"}).Room

	v := h.newView()
	reads := &readCounter{Reader: v.store}
	v.store = reads
	_, _, rejection := v.membership(alice.Account, room)
	allocations := testing.AllocsPerRun(10, func() { v.membership(alice.Account, room) })
	if rejection != nil || reads.n > 0 || allocations > 0 {
		t.Errorf("got %v after %d reads, and then %v allocations", rejection, reads.n, allocations)
	}
}

// TestSharedReads_NewCluster: the sessions that a restore ends are not cached.
func TestSharedReads_NewCluster(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	for _, want := range []bool{true, false} {
		if active, err := h.newView().SessionActive(alice); active != want || err != nil {
			t.Errorf("the session is active: %t, %v, want %t", active, err, want)
		}
		assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "new", NowMS: h.nowMS, EndSessions: true}))
	}
}
