package state

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"example.com/chat/internal/dev/must"
)

// longCleanup is a cleanup that removes a list in many steps.
type longCleanup struct {
	name     string
	stepSize int

	// begin writes a list of n records, and makes it obsolete. step removes a
	// part of the list, and reports whether further steps are needed.
	begin func(h *harness, n int) (step func() (more bool))
}

var longCleanups = []longCleanup{
	{"erased account", maxCleanup, beginErasure},
	{"reactions of a banned user", maxRevoked, beginBan},
	{"queued files", MaxFileIDs, beginFileDeletion},
	{"unused uploads", MaxFileIDs, beginUploadExpiry},
	{"reports", maxReportsPerStep, beginReportExpiry},
	{"invitations", maxRevoked, beginInvitationExpiry},
	{"held names", maxCleanup, beginNameExpiry},
}

// TestCleanup_DeletedKeys: the store keeps the keys that a cleanup has deleted.
// If each step passed them again, the cleanup would take quadratic time.
func TestCleanup_DeletedKeys(t *testing.T) {
	for _, c := range longCleanups {
		t.Run(c.name, func(t *testing.T) {
			var passedKeys atomic.Int64
			h := newHarnessOn(t, openCountingDB(t, &passedKeys), CurrentLevel)
			step := c.begin(h, 22*c.stepSize)

			var costs []int64
			for more := true; more; {
				passedKeys.Store(0)
				more = step()
				costs = append(costs, passedKeys.Load())
			}

			// Lookups count too, and cost a little more with each new memtable,
			// so the limit allows for half of the deleted keys.
			const early, late = 1, 20
			deletedBetween := int64((late - early) * c.stepSize)
			isLinear := costs[early] > 0 && costs[late]-costs[early] < deletedBetween/2
			assert.True(t, isLinear, "the steps pass %v keys", costs)
		})
	}
}

// Members who leave in the order of their arrival each inherit the room first.
func TestNextOwner_DeletedKeys(t *testing.T) {
	const leaving = 200
	var passedKeys atomic.Int64
	h := newHarnessOn(t, openCountingDB(t, &passedKeys), CurrentLevel)
	members := []Actor{h.addUser("owner")}
	room := h.mustApply(members[0], &CreateRoom{Name: "room"}).Room

	var joins []*Command
	for i := range MaxMembersWithEvents + 2*leaving {
		member := h.addUser(fmt.Sprint("user", i))
		members = append(members, member)
		joins = append(joins, h.newCommand(member, nil, &JoinRoom{Room: room}))
	}
	h.mustApplyAll(joins)

	var costs []int64
	for _, member := range members[:leaving] {
		passedKeys.Store(0)
		h.mustApply(member, &LeaveRoom{Room: room})
		costs = append(costs, passedKeys.Load())
	}
	assert.True(t, costs[leaving-1]-costs[1] < leaving/2, "the departures pass %v keys", costs)
	assert.Equal(t, members[leaving].Account, h.newView().room(room).GetOwner())
}

// A short list also collects deleted keys, if its oldest records give way to new
// ones.
func TestTurnover_DeletedKeys(t *testing.T) {
	// Each function adds the nth record of a list, whose oldest record then ends.
	for name, replace := range map[string]func(h *harness, bot Actor, room, n uint64){
		"sessions": func(h *harness, _ Actor, room, _ uint64) {
			h.login(h.newView().room(room).GetOwner(), 1)
		},
		"open messages": func(h *harness, bot Actor, room, n uint64) {
			h.mustApply(bot, &SendMessage{Target: ToRoom(room), Text: "x", Stream: true})
			h.mustApply(bot, &AppendMessage{Room: room, Seq: n, Offset: 1, Finish: true})
		},
		"saved messages": func(h *harness, bot Actor, room, n uint64) {
			h.mustApply(bot, &SendMessage{Target: ToRoom(room), Text: "x"})
			h.mustApply(bot, &SaveMessage{Room: room, Seq: n})
			h.mustApply(bot, &SaveMessage{Room: room, Seq: n, Remove: true})
		},
	} {
		t.Run(name, func(t *testing.T) {
			var passedKeys atomic.Int64
			h := newHarnessOn(t, openCountingDB(t, &passedKeys), CurrentLevel)
			room := h.mustApply(h.addUser("owner"), &CreateRoom{Name: "room"}).Room
			var bot Actor
			bot.Account = h.mustApply(Actor{}, &AdminUpdateAccount{Name: "bot", Create: true, Kind: Bot}).Account
			bot.Session = h.mustApply(Actor{}, &AdminCreateToken{Name: "bot", TokenHash: tokenHash("bot")}).Session
			h.mustApply(bot, &JoinRoom{Room: room})

			const early, late = 2 * MaxSessions, 2*MaxSessions + 100
			var costs []int64
			for n := range uint64(late + 1) {
				passedKeys.Store(0)
				replace(h, bot, room, n+1)
				costs = append(costs, passedKeys.Load())
			}
			assert.True(t, costs[late]-costs[early] < (late-early)/2, "the steps pass %v keys", costs)
		})
	}
}

// The leader looks for expired invitations every minute. It does not pass the
// deleted keys of those that have ended early.
func TestFindExpired_DeletedKeys(t *testing.T) {
	const declined = 200
	var passedKeys atomic.Int64
	h := newHarnessOn(t, openCountingDB(t, &passedKeys), CurrentLevel)
	owner := h.addUser("owner")
	room := h.mustApply(owner, &CreateRoom{Name: "room"}).Room
	for i := range declined {
		name := fmt.Sprint("user", i)
		user := h.addUser(name)
		h.mustApply(owner, &SetRole{Room: room, Name: name, Role: RoleInvited})
		h.mustApply(user, &LeaveRoom{Room: room})
	}

	v := h.newView()
	passedKeys.Store(0)
	assert.False(t, must.Get(v.HasInvitationsBefore(h.nowMS-InvitationLifetime.Milliseconds(), new(ExpiryPosition))))
	assert.True(t, passedKeys.Load() < declined/2, "the search passes %d keys", passedKeys.Load())
}

// openCountingDB returns a store that counts its comparisons for equality. An
// iterator makes one for each key that it passes, also for a deleted key.
func openCountingDB(t *testing.T, count *atomic.Int64) *pebble.DB {
	comparer := *pebble.DefaultComparer
	comparer.Equal = func(a, b []byte) bool {
		count.Add(1)
		return pebble.DefaultComparer.Equal(a, b)
	}

	db := must.Get(pebble.Open("", &pebble.Options{
		FS:           vfs.NewMem(),
		DisableWAL:   true,
		Logger:       quietLogger{},
		Comparer:     &comparer,
		MemTableSize: 64 << 20, // a flush would count too
	}))
	t.Cleanup(func() { assert.NoError(t, db.Close()) })
	return db
}

// mustApplyAll applies commands that must not be rejected, in few entries.
func (h *harness) mustApplyAll(commands []*Command) {
	h.t.Helper()
	for entry := range slices.Chunk(commands, 500) {
		for _, r := range h.applyEntry(entry...) {
			assert.NoError(h.t, Err(r))
		}
	}
}

// addFullRoom returns a public room with n messages of its owner, and a member.
func (h *harness) addFullRoom(n int) (room uint64, member Actor) {
	owner := h.addUser("owner")
	member = h.addUser("member")
	room = h.mustApply(owner, &CreateRoom{Name: "room"}).Room
	h.mustApply(member, &JoinRoom{Room: room})

	send := h.newCommand(owner, nil, &SendMessage{Target: ToRoom(room), Text: "x"})
	h.mustApplyAll(slices.Repeat([]*Command{send}, n))
	return room, member
}

func beginErasure(h *harness, n int) func() bool {
	room, member := h.addFullRoom(n)
	seqs := make([]uint64, n)
	for i := range seqs {
		seqs[i] = uint64(i + 1)
	}
	for part := range slices.Chunk(seqs, MaxHide) {
		h.mustApply(member, &HideMessages{Room: room, Seqs: part})
	}
	h.mustApply(member, &DeleteAccount{PasswordVersion: 1, Erase: true})

	return func() bool {
		h.mustApply(Actor{}, &CleanAccount{Account: member.Account})
		return must.Get(h.newView().IsBeingErased(member.Account))
	}
}

func beginBan(h *harness, n int) func() bool {
	room, member := h.addFullRoom(n)
	var reactions []*Command
	for seq := range uint64(n) {
		reactions = append(reactions, h.newCommand(member, nil, &React{Room: room, Seq: seq + 1, Key: "x"}))
	}
	h.mustApplyAll(reactions)
	h.mustApply(Actor{}, &AdminSetRole{Room: room, Name: "member", Role: RoleBanned})

	return func() bool {
		h.mustApply(Actor{}, &CleanRevocation{Room: room, Account: member.Account})
		return h.newView().has(revocationKey(room, member.Account))
	}
}

func beginFileDeletion(h *harness, n int) func() bool {
	for range n / MaxFileIDs {
		ids := make([]string, MaxFileIDs)
		for i := range ids {
			ids[i] = h.newFileID()
		}
		h.mustApply(Actor{}, &QueueOrphanFiles{Ids: ids})
	}
	h.nowMS += RestoreGrace.Milliseconds() + 1

	var page FilePage
	return func() bool {
		page = must.Get(h.newView().DeletableFiles(h.nowMS, h.nowMS, page))
		h.mustApply(Actor{}, &ForgetFiles{Ids: page.IDs})
		return len(page.IDs) > 0
	}
}

func beginUploadExpiry(h *harness, n int) func() bool {
	var user Actor
	var uploads []*Command
	for i := range n {
		if i%MaxUnusedFiles == 0 {
			user = h.addUser(fmt.Sprint("user", i))
		}
		uploads = append(uploads, h.newCommand(user, nil, &ReserveFile{Id: h.newFileID()}))
	}
	h.mustApplyAll(uploads)
	h.nowMS += UploadLifetime.Milliseconds() + 1

	var page FilePage
	return func() bool {
		page = must.Get(h.newView().ExpiredUploads(h.nowMS, page))
		h.mustApply(Actor{}, &AbandonFiles{Ids: page.IDs})
		return len(page.IDs) > 0
	}
}

func beginReportExpiry(h *harness, n int) func() bool {
	room, _ := h.addFullRoom(1)
	for i := range n / MaxReportsPerDay {
		user := h.addUser(fmt.Sprint("user", i))
		h.mustApply(user, &JoinRoom{Room: room})
		report := h.newCommand(user, nil, &ReportMessage{Room: room, Seq: 1})
		h.mustApplyAll(slices.Repeat([]*Command{report}, MaxReportsPerDay))
	}
	h.nowMS += reportLifetime.Milliseconds() + 1

	var last uint64
	return func() bool {
		reports := must.Get(h.newView().ExpiredReports(h.nowMS, last))
		if len(reports) == 0 {
			return false
		}

		h.mustApply(Actor{}, &DeleteReports{Reports: reports})
		last = reports[len(reports)-1]
		return true
	}
}

func beginInvitationExpiry(h *harness, n int) func() bool {
	owner := h.addUser("owner")
	users := n / MaxInvitations
	for i := range users {
		h.addUser(fmt.Sprint("user", i))
	}
	var invitations []*Command
	for i := range MaxInvitations {
		room := h.mustApply(owner, &CreateRoom{Name: fmt.Sprint("room", i)}).Room
		for j := range users {
			invite := &SetRole{Room: room, Name: fmt.Sprint("user", j), Role: RoleInvited}
			invitations = append(invitations, h.newCommand(owner, nil, invite))
		}
	}
	h.mustApplyAll(invitations)

	var at ExpiryPosition
	return func() bool {
		h.mustApply(Actor{}, &ExpireInvitations{BeforeMs: h.nowMS + 1})
		return must.Get(h.newView().HasInvitationsBefore(h.nowMS+1, &at))
	}
}

func beginNameExpiry(h *harness, n int) func() bool {
	owner := h.addUser("owner")
	room := h.mustApply(owner, &CreateRoom{Name: "room"}).Room
	var renamings []*Command
	for i := range n {
		renamings = append(renamings, h.newCommand(owner, nil, &UpdateRoom{Room: room, Name: new(fmt.Sprint("room", i))}))
	}
	h.mustApplyAll(renamings)

	var at ExpiryPosition
	return func() bool {
		h.mustApply(Actor{}, &ExpireNames{BeforeMs: h.nowMS + 1})
		return must.Get(h.newView().HoldsNames(h.nowMS+1, &at))
	}
}
