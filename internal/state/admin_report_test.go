package state

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"example.com/chat/internal/base/chaterr"
)

func TestReportMessage(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	mallory := h.addUser("mallory")
	room := h.mustApply(mallory, &CreateRoom{Name: "room", Rules: &Rules{HideHistory: true}}).Room
	text := "insult" + strings.Repeat("€", 1000)
	h.mustApply(mallory, &SendMessage{Target: ToRoom(room), Text: "history"})
	h.checkRejected(alice, nil, &ReportMessage{Room: room, Seq: 1}, chaterr.ErrNotMember)
	h.mustApply(alice, &JoinRoom{Room: room})
	for range 9 {
		h.mustApply(mallory, &SendMessage{Target: ToRoom(room), Text: text})
	}
	h.checkRejected(alice, nil, &ReportMessage{Room: room, Seq: 1}, chaterr.ErrNoSuchMessage)
	h.checkRejected(alice, nil, &ReportMessage{Room: room, Seq: 3, Reason: text}, chaterr.ErrInvalid)

	h.mustApply(alice, &BlockAccount{Name: "mallory"})
	h.addSink("sink")
	report := &ReportMessage{Room: room, Seq: 3, Reason: "my reason"}
	for range MaxReportsPerDay {
		h.mustApply(alice, report)
	}
	h.checkRejected(alice, nil, report, chaterr.ErrLimit)
	h.nowMS += dayMS
	h.mustApply(alice, report)

	h.mustApply(mallory, &DeleteMessages{Room: room, Seqs: []uint64{2, 3, 4, 5, 6, 7, 8, 9, 10}})
	r := h.waitingEvents("sink")[0].Object.(Report)
	if r.Reporter != "alice" || r.Reason != report.Reason || r.Message.Text != text ||
		len(r.Context) != 6 || r.Context[0].Seq != 2 || r.Context[5].Text != text[:1023] {
		t.Errorf("the report is %+v", r)
	}

	for _, id := range h.newView().lastNumbers(kindPrefix(keyReport)) {
		h.mustApply(Actor{}, &AdminResolveReport{Report: id})
	}
	for author, word := range map[Actor]string{mallory: "insult", alice: "my reason"} {
		isStored := func() bool { return bytes.Contains(dumpRecords(t, h.db), fmt.Appendf(nil, "%x", word)) }
		before := isStored()
		h.mustApply(author, &DeleteAccount{PasswordVersion: 1, Erase: true})
		for range 2 {
			h.mustApply(Actor{}, &CleanAccount{Account: author.Account})
		}
		if !before || isStored() {
			t.Errorf("%q is stored before the erasure: %v, and afterwards: %v", word, before, isStored())
		}
	}
}

// TestReport_SurvivesErasure: an open report keeps the text and the name of the
// reported sender, and no longer than until its resolution or its expiry. The
// texts of other erased accounts are not evidence.
func TestReport_SurvivesErasure(t *testing.T) {
	for _, end := range []string{"resolved", "resolved during the erasure", "expired"} {
		r := newTeam(t)
		bystander := r.add("bystander", RoleMember)
		r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), Text: "threat before"})
		r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), Text: "threat"})
		r.mustApply(bystander, &SendMessage{Target: ToRoom(r.room), Text: "gossip"})
		r.mustApply(r.alice, &ReportMessage{Room: r.room, Seq: 2})
		id := r.newView().lastNumbers(kindPrefix(keyReport))[0]

		clean := func(user Actor) {
			r.mustApply(Actor{}, &EraseMessages{Account: user.Account, Room: r.room, Seqs: []uint64{1, 2, 3}})
			r.mustApply(Actor{}, &CleanAccount{Account: user.Account})
		}
		for _, user := range []Actor{r.eve, bystander} {
			r.mustApply(user, &DeleteAccount{PasswordVersion: 1, Erase: true})
			if user == bystander || end != "resolved during the erasure" {
				clean(user)
			}
		}

		describe := func() (s string) {
			report, _ := r.newView().report(id)
			for _, m := range append(report.Context, report.Message) {
				s += m.Sender + ":" + m.Text + ","
			}
			return s
		}
		if got, want := describe(), "eve:threat before,:,eve:threat,"; got != want {
			t.Errorf("%s: the open report has %q, want %q", end, got, want)
		}

		if end == "expired" {
			r.mustApply(Actor{}, &DeleteReports{Reports: []uint64{id}})
		} else {
			r.mustApply(Actor{}, &AdminResolveReport{Report: id})
		}
		clean(r.eve)
		if got := describe(); strings.Trim(got, ":,") != "" || bytes.Contains(dumpRecords(t, r.db), fmt.Appendf(nil, "%x", "threat")) {
			t.Errorf("%s: the text is still stored; the report has %q", end, got)
		}
	}
}

func TestDeleteReports(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &SendMessage{Target: ToUser("alice"), Text: "hello"}).Room
	h.mustApply(alice, &ReportMessage{Room: room, Seq: 1})

	for _, c := range []struct{ days, want int }{{30, 3}, {31, 0}} {
		expired, err := h.newView().ExpiredReports(h.nowMS+int64(c.days)*dayMS, 0)
		h.mustApply(Actor{}, &DeleteReports{Reports: expired})
		if got := h.countRecords(keyReport) + h.countRecords(keyList); got != c.want || err != nil {
			t.Errorf("%d records after %d days, %v, want %d", got, c.days, err, c.want)
		}
	}
}

// TestReport_DeletedRoom: a report keeps the text of a deleted room. Below
// level 4, only an open report does.
func TestReport_DeletedRoom(t *testing.T) {
	for _, isOpen := range []bool{false, true} {
		atLevels(t, 4, func(h *harness, hasLevel bool) {
			alice := h.addUser("alice")
			room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
			h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "root"})
			thread := h.mustApply(alice, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "insult"}).Room
			h.mustApply(alice, &ReportMessage{Room: thread, Seq: 1})
			resolve := &AdminResolveReport{Report: h.newView().lastNumbers(kindPrefix(keyReport))[0]}
			if !isOpen {
				h.mustApply(Actor{}, resolve)
			}

			h.mustApply(alice, &DeleteRoom{Room: room})
			h.cleanDeletedRooms()
			before := h.stores("insult")
			h.mustApply(Actor{}, resolve)
			if after := h.stores("insult"); before != (isOpen || hasLevel) || after != hasLevel {
				h.t.Errorf("open: %v; the text is stored after the deletion: %v, and at the end: %v", isOpen, before, after)
			}
		})
	}
}
