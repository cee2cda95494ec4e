package state

import (
	"slices"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/statetest"
)

func (h *harness) expecting(a Actor, p proto.Message, expected *Expectation) *Command {
	c := h.newCommand(a, h.newULID(), p)
	c.Expected = expected
	return c
}

// confirm checks that a command needs consent, and applies it with its preview.
func (h *harness) confirm(a Actor, p proto.Message) Preview {
	h.t.Helper()
	c := h.expecting(a, p, &Expectation{})
	preview := must.Get(h.newView().Preview(c, h.nowMS))
	h.checkChangedElsewhere(c)

	c.Expected = preview.Expected
	assert.NoError(h.t, Err(h.applyEntry(c)[0]))
	assert.True(h.t, h.applyEntry(c)[0].Duplicate, "a retry meets the new state, and must get the first result")
	return preview
}

func (h *harness) checkChangedElsewhere(c *Command) {
	h.t.Helper()
	before := dumpRecords(h.t, h.db)
	assert.IsError(h.t, Err(h.applyEntry(c)[0]), chaterr.ErrChangedElsewhere)
	assert.Equal(h.t, string(before), string(dumpRecords(h.t, h.db)))
}

// TestExpectation_OldList: each action meets a state that somebody else has changed.
func TestExpectation_OldList(t *testing.T) {
	r := newTeamOf(newHarness(t), PrivateRoom)
	operator := Actor{}
	r.mustApply(r.alice, &LeaveRoom{Room: r.room})

	wasInvited := &Expectation{Role: RoleInvited, Consequences: &Consequences{DeletesRoom: true}}
	r.checkChangedElsewhere(r.expecting(operator, &AdminSetRole{Room: r.room, Name: "eve", Role: RoleNone}, wasInvited))
	r.checkChangedElsewhere(r.expecting(r.eve, &LeaveRoom{Room: r.room}, wasInvited))

	r.setRole(operator, "alice", RoleBanned)
	promotion := &AdminSetRole{Room: r.room, Name: "alice", Role: RoleModerator}
	r.checkChangedElsewhere(r.expecting(operator, promotion, &Expectation{Role: RoleMember}))

	record := &AdminSetRecordKeeping{Room: r.room, KeepVersions: new(true)}
	r.checkChangedElsewhere(r.expecting(operator, record, &Expectation{LegalHold: new(true)}))
	r.mustApply(operator, record)
	deletion := &Expectation{Consequences: &Consequences{DeletesRoom: true}}
	r.checkChangedElsewhere(r.expecting(operator, &AdminDeleteRoom{Room: r.room}, deletion))

	r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), Text: "x"})
	r.mustApply(r.eve, &ReportMessage{Room: r.room, Seq: 1})
	resolution := &AdminResolveReport{Report: r.newView().meta.LastId}
	assert.NoError(t, Err(r.applyEntry(r.expecting(operator, resolution, &Expectation{}))[0]))
	r.checkChangedElsewhere(r.expecting(operator, resolution, &Expectation{}))
}

func TestExpectation_Consequences(t *testing.T) {
	r := newTeamOf(newHarness(t), PrivateRoom)
	r.addUser("ida")
	r.setRole(r.alice, "ida", RoleInvited)
	departure := r.confirm(r.alice, &LeaveRoom{Room: r.room})
	assert.Equal(t, "eve", departure.Expected.Consequences.GetNewOwner())
	assert.Equal(t, []string{"ida"}, departure.Invited)

	r.setRole(r.eve, "ida", RoleInvited)
	strict := &UpdateRoom{Room: r.room, Rules: &Rules{Invite: RoleOwner + 1}}
	assert.Equal(t, 1, r.confirm(r.eve, strict).Expected.Consequences.EndedInvitations)

	hourMS := time.Hour.Milliseconds()
	r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), Text: "x"})
	retention := r.expecting(r.eve, &UpdateRoom{Room: r.room, Rules: &Rules{RetentionMs: &hourMS}}, &Expectation{})
	assert.NoError(t, Err(r.applyEntry(retention)[0]), "no message is that old")
	r.mustApply(Actor{}, &AdminSetRecordKeeping{Room: r.room, LegalHold: new(true)})
	r.nowMS += 2 * hourMS
	release := &AdminSetRecordKeeping{Room: r.room, LegalHold: new(false), KeepVersions: new(false)}
	assert.Equal(t, hourMS, r.confirm(Actor{}, release).Expected.Consequences.RetentionMs)

	assert.True(t, r.confirm(r.eve, &LeaveRoom{Room: r.room}).Expected.Consequences.DeletesRoom)
	assert.False(t, r.exists())
}

// TestExpectation_Audience: an expectation is no way to ask who is in an audience.
func TestExpectation_Audience(t *testing.T) {
	r := newTeamOf(newHarness(t), PrivateRoom)
	r.mustApply(r.alice, &UpdateRoom{Room: r.room, Rules: &Rules{Send: RoleModerator}})
	r.add("ida", RoleMember)

	probe := r.expecting(r.eve, &SetRole{Room: r.room, Name: "ida", Role: RoleInvited}, &Expectation{Role: RoleNone})
	assert.NoError(t, Err(r.applyEntry(probe)[0]))
}

// TestExpectation_Random: a preview has the result of its command, and names each
// deletion, each new owner and each invitation that ends. Without consent, the
// command is rejected exactly if it has such a consequence.
func TestExpectation_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 10)}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		confirmed := 0
		for step := 0; step < 2000 || (confirmed == 0 && step < 20_000); step++ {
			account, session, payload := g.Next()
			c := h.newCommand(Actor{account, session}, h.newULID(), payload)
			switch payload.(type) {
			case *LeaveRoom, *SetRole, *UpdateRoom, *DeleteRoom, *AdminSetRole, *AdminDeleteRoom, *AdminSetRecordKeeping:
				r, needsConsent := applyPreviewed(h, c, payload)
				g.Learn([]*Command{c}, []*Result{r})
				if needsConsent {
					confirmed++
				}
			default:
				g.Learn([]*Command{c}, h.applyEntry(c))
			}
		}
		assert.NotZero(t, confirmed)
	})
}

func applyPreviewed(h *harness, c *Command, payload proto.Message) (r *Result, needsConsent bool) {
	room := RoomOf(payload)
	before := h.newView()
	preview, err := before.Preview(c, h.nowMS)
	c.Expected = &Expectation{}
	r = h.applyEntry(c)[0]
	if err != nil {
		assert.EqualError(h.t, Err(r), err.Error())
		return r, false
	}

	said := preview.Expected.Consequences
	if needsConsent = proto.Size(said) > 0; needsConsent {
		assert.IsError(h.t, Err(r), chaterr.ErrChangedElsewhere)
		c.Expected = preview.Expected
		r = h.applyEntry(c)[0]
	}
	assert.NoError(h.t, Err(r))

	after := h.newView()
	assert.Equal(h.t, !isManaged(after.room(room)), said.DeletesRoom)
	if said.DeletesRoom {
		return r, true
	}

	owner := after.room(room).Owner
	assert.Equal(h.t, owner != before.room(room).Owner, said.NewOwner != nil)
	assert.True(h.t, said.NewOwner == nil || *said.NewOwner == after.accountName(owner))

	named, _ := payload.(interface{ GetName() string })
	ended := slices.DeleteFunc(before.lastNumbers(rolePrefix(room, RoleInvited)), func(account uint64) bool {
		isSubject := account == c.Account || (named != nil && account == before.accountID(named.GetName()))
		return isSubject || before.member(account, room).GetRole() != RoleInvited || after.member(account, room).GetRole() == RoleInvited
	})
	assert.True(h.t, len(ended) <= int(said.EndedInvitations), "%T ends %v", payload, ended)
	return r, needsConsent
}

func TestPreviewDeletion_Rooms(t *testing.T) {
	r := newTeamOf(newHarness(t), PrivateRoom)
	r.mustApply(r.alice, &CreateRoom{Name: "diary", Kind: PrivateRoom})
	r.mustApply(r.alice, &OpenDirectRoom{Name: "alice"})
	r.mustApply(r.alice, &OpenDirectRoom{Name: "eve"})

	want := DeletionPreview{Owned: RoomSample{1, []string{"team"}}, Abandoned: RoomSample{1, []string{"diary"}}, DeletedDirectRooms: 1}
	assert.Equal(t, want, must.Get(r.newView().PreviewDeletion("alice")))
}

func TestOutcome(t *testing.T) {
	r := newTeamOf(newHarness(t), PrivateRoom)
	sent, canceled, unused := r.newULID(), r.newULID(), r.newULID()
	check := func(a Actor, id []byte, want Outcome) *Result {
		t.Helper()
		got, receipt, err := r.newView().Outcome(a.Account, id)
		assert.NoError(t, err)
		assert.Equal(t, want, got)
		return receipt
	}

	message := &SendMessage{Target: ToRoom(r.room), Text: "x"}
	r.apply(r.eve, sent, message)
	r.apply(r.eve, canceled, &RecordRejection{})
	r.checkRejected(r.eve, canceled, message, chaterr.ErrOperationMismatch)
	assert.Equal(t, 1, check(r.eve, sent, OperationDone).Seq)
	check(r.eve, canceled, OperationCanceled)
	check(r.eve, unused, OperationOpen)
	check(r.alice, sent, OperationOpen)

	r.nowMS += 2 * OperationWindow.Milliseconds()
	r.mustApply(Actor{}, &ExpireOperations{})
	check(r.eve, sent, OperationForgotten)
	check(r.eve, unused, OperationForgotten)
}
