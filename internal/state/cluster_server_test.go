package state

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/fsmpb"
)

// removedServers returns the ID and the operator of each removed server.
func removedServers(h *harness) (servers []string) {
	h.t.Helper()
	removed, err := h.newView().RemovedServers()
	assert.NoError(h.t, err)
	for _, s := range removed {
		servers = append(servers, s.ServerId+" "+s.Operator)
	}
	return servers
}

func TestRemoveServers(t *testing.T) {
	h := newHarness(t)
	check := func(want ...string) {
		t.Helper()
		if got := removedServers(h); !slices.Equal(got, want) {
			t.Errorf("the removed servers are %q, want %q", got, want)
		}
	}

	check()
	h.mustApply(Actor{}, &RemoveServers{ServerIds: []string{"a/1", "b/1"}, Operator: "ann"})
	h.nowMS += 1000
	h.mustApply(Actor{}, &RemoveServers{ServerIds: []string{"c/1", "a/1", "c/1"}})
	check("b/1 ann", "a/1 ", "c/1 ")
	removed, err := h.newView().RemovedServers()
	if err != nil || removed[0].TimeMs != h.nowMS-1000 || removed[1].TimeMs != h.nowMS {
		t.Errorf("got %v, %v", removed, err)
	}

	before := dumpRecords(t, h.db)
	h.mustApply(Actor{}, &KeepServers{ServerIds: []string{"a/2", "a"}})
	if after := dumpRecords(t, h.db); string(after) != string(before) {
		t.Error("KeepServers of unknown servers changed the state")
	}
	h.mustApply(Actor{}, &KeepServers{ServerIds: []string{"b/1", "a/2", "c/1"}})
	check("a/1 ")
	h.mustApply(Actor{}, &KeepServers{ServerIds: []string{"a/1"}})
	check()
}

func TestRemoveServers_Invalid(t *testing.T) {
	h := newHarness(t)
	longest := strings.Repeat("x", MaxServerID)
	many := slices.Repeat([]string{"a"}, MaxRemove)
	h.mustApply(Actor{}, &RemoveServers{ServerIds: []string{longest}, Operator: strings.Repeat("x", MaxOperator)})
	h.mustApply(Actor{}, &RemoveServers{ServerIds: many})
	h.mustApply(Actor{}, &KeepServers{ServerIds: many})
	for _, ids := range [][]string{nil, {""}, {"a", ""}, {longest + "x"}, append(many, "a")} {
		h.checkRejected(Actor{}, nil, &RemoveServers{ServerIds: ids}, chaterr.ErrInvalid)
		h.checkRejected(Actor{}, nil, &KeepServers{ServerIds: ids}, chaterr.ErrInvalid)
	}
	h.checkRejected(Actor{}, nil, &RemoveServers{ServerIds: []string{"a"}, Operator: strings.Repeat("x", MaxOperator+1)}, chaterr.ErrInvalid)

	valid, err := proto.Marshal(&RemoveServers{ServerIds: []string{"a"}, Operator: "b"})
	assert.NoError(t, err)
	for _, letter := range []string{"a", "b"} {
		payload := []byte(strings.Replace(string(valid), letter, "\xff", 1)) // not UTF-8
		if r := h.applyEntry(&Command{Kind: fsmpb.Kind_KIND_REMOVE_SERVERS, Payload: payload})[0]; r.Reason != fsmpb.Reason_REASON_INVALID {
			t.Errorf("%q: got %v", payload, r)
		}
	}
}

// TestRemoveServers_Limit: the state keeps the newest marks, no matter how the
// entries are joined into batches.
func TestRemoveServers_Limit(t *testing.T) {
	want := newHarness(t)
	got := newHarness(t)
	var all []string
	for i := range MaxRemovedServers/MaxRemove + 2 {
		var ids []string
		for j := range MaxRemove {
			ids = append(ids, fmt.Sprintf("%d/%d", i, j))
			all = append(all, ids[j]+" ann")
		}
		want.mustApply(Actor{}, &RemoveServers{ServerIds: ids, Operator: "ann"})
	}
	if servers := removedServers(want); !slices.Equal(servers, all[len(all)-MaxRemovedServers:]) {
		t.Errorf("the state has %d marks, the first one is of %q", len(servers), servers[0])
	}

	for len(got.log) < len(want.log) {
		got.applyBatch(got.missingEntries(want, 7))
	}
	checkEqual(t, got, want)
}

// The marks in memory are those in the store, after each batch, a start and a reset.
func TestRemovedServers_InMemory(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 5}, func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		source := newHarness(t)
		for range 50 {
			ids := []string{fmt.Sprint("n", random.IntN(4), "/1"), fmt.Sprint("n", random.IntN(4), "/1")}
			payloads := []proto.Message{&RemoveServers{ServerIds: ids}, &KeepServers{ServerIds: ids}, &ExpireOperations{}}
			source.mustApply(Actor{}, payloads[random.IntN(len(payloads))])
		}

		h := newHarness(t)
		for len(h.log) < len(source.log) {
			h.applyBatch(h.missingEntries(source, 1+random.IntN(3)))
			stored := &fsmpb.RemovedServers{Servers: must.Get(h.newView().RemovedServers())}
			for _, s := range []*State{h.state, must.Get(Open(h.db, CurrentLevel))} {
				inMemory := &fsmpb.RemovedServers{Servers: s.RemovedServers()}
				assert.True(t, proto.Equal(stored, inMemory), "memory has %v, and the store %v", inMemory, stored)
			}
		}

		h.mustApply(Actor{}, &RemoveServers{ServerIds: []string{"n1/1"}})
		assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "new", NowMS: h.nowMS}))
		assert.Zero(t, h.state.RemovedServers())
	})
}
