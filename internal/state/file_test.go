package state

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

func (h *harness) newFileID() string {
	h.counter++
	return statetest.FileID(int(h.counter))
}

// upload reserves and confirms a file, and returns its ID.
func (h *harness) upload(a Actor, mediaType string, size uint64) string {
	h.t.Helper()
	id := h.newFileID()
	h.mustApply(a, &ReserveFile{Id: id, Name: "photo.png", SizeBytes: size})
	h.mustApply(a, &ConfirmFile{Id: id, Sha256: tokenHash(id), MediaType: mediaType})
	return id
}

func attach(ids ...string) (attachments []*Attachment) {
	for _, id := range ids {
		attachments = append(attachments, &Attachment{Uri: FileScheme + id})
	}
	return attachments
}

// sendFile uploads a file and sends it to a room.
func (h *harness) sendFile(a Actor, room uint64) string {
	h.t.Helper()
	id := h.upload(a, "image/png", 10)
	h.mustApply(a, &SendMessage{Target: ToRoom(room), Attachments: attach(id)})
	return id
}

// checkAccess checks why an account may read a file. 0 means that it may not.
func (h *harness) checkAccess(account uint64, id string, want FileAccess) {
	h.t.Helper()
	f, err := h.newView().File(account, id, h.nowMS)
	if f.Access != want || (want == 0) != errors.Is(err, chaterr.ErrNoSuchFile) {
		h.t.Errorf("account %d has the access %d, %v, want %d", account, f.Access, err, want)
	}
}

// checkDeletable checks which files the leader would delete without a backup.
func (h *harness) checkDeletable(want ...string) {
	h.t.Helper()
	h.checkUsage()
	got, err := h.newView().DeletableFiles(h.nowMS+1, h.nowMS, FilePage{})
	if err != nil || !slices.Equal(got.IDs, want) {
		h.t.Errorf("the deletable files are %v, %v, want %v", got.IDs, err, want)
	}
}

// newFileRoom returns a public room of alice, which bob has joined.
func newFileRoom(t *testing.T) (h *harness, alice, bob Actor, room uint64) {
	h = newHarness(t)
	alice = h.addUser("alice")
	bob = h.addUser("bob")
	room = h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	h.mustApply(bob, &JoinRoom{Room: room})
	return h, alice, bob, room
}

func TestFile_Upload(t *testing.T) {
	h, alice, bob, room := newFileRoom(t)
	id := h.newFileID()
	reserve := &ReserveFile{Id: id, Name: "a.pdf", SizeBytes: 7}
	confirm := &ConfirmFile{Id: id, Sha256: tokenHash("x"), MediaType: "application/pdf"}
	lie := &Attachment{Uri: FileScheme + id, Name: "a.png", MediaType: "image/png", SizeBytes: 1}
	send := &SendMessage{Target: ToRoom(room), Attachments: []*Attachment{lie}}

	h.checkRejected(alice, nil, send, chaterr.ErrNoSuchFile)
	for _, bad := range []string{"", "../owner", id[1:], id + "a", strings.ToUpper(id), id[:9] + "/" + id[10:]} {
		h.checkRejected(alice, nil, &ReserveFile{Id: bad}, chaterr.ErrInvalid)
		h.checkRejected(Actor{}, nil, &QueueOrphanFiles{Ids: []string{bad}}, chaterr.ErrInvalid)
		h.checkRejected(alice, nil, &SendMessage{Target: ToRoom(room), Attachments: attach(bad)}, chaterr.ErrNoSuchFile)
	}

	h.mustApply(alice, reserve)
	h.mustApply(alice, reserve)
	h.checkRejected(bob, nil, reserve, chaterr.ErrInvalid)
	h.checkRejected(bob, nil, confirm, chaterr.ErrNoSuchFile)
	h.checkRejected(alice, nil, send, chaterr.ErrNoSuchFile)
	h.checkAccess(alice.Account, id, 0)

	h.mustApply(alice, confirm)
	h.checkAccess(alice.Account, id, FileOfUploader)
	h.checkAccess(bob.Account, id, 0)
	h.checkRejected(bob, nil, send, chaterr.ErrNoSuchFile)
	h.checkRejected(Actor{}, nil, &PostMessage{Message: send}, chaterr.ErrNoSuchFile)

	op := h.newULID()
	first := h.apply(alice, op, send)
	retry := h.apply(alice, op, send)
	if Err(first) != nil || !retry.Duplicate {
		t.Fatalf("got %v and %v", first, retry)
	}

	h.mustApply(alice, confirm)
	h.mustApply(Actor{}, &AbandonFiles{Ids: []string{id}})
	h.mustApply(Actor{}, &QueueOrphanFiles{Ids: []string{id}})
	h.mustApply(Actor{}, &ForgetFiles{Ids: []string{id}})
	h.checkAccess(bob.Account, id, FileOfMessage)
	h.checkRejected(alice, nil, send, chaterr.ErrInvalid)
	h.checkRejected(bob, nil, send, chaterr.ErrNoSuchFile)
	want := &Attachment{Uri: lie.Uri, Name: "a.pdf", MediaType: "application/pdf", SizeBytes: 7, Sha256: tokenHash("x")}
	if got := h.events[len(h.events)-1].Object.(Message).Attachments[0]; !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	h.checkDeletable()
}

// TestFile_Readers has the cases that the generator of TestModel lacks.
func TestFile_Readers(t *testing.T) {
	h, alice, bob, room := newFileRoom(t)
	h.mustApply(alice, &UpdateRoom{Room: room, Rules: &Rules{HideHistory: true}})
	old := h.sendFile(bob, room)
	reply := h.upload(bob, "text/plain", 1)
	carol := h.addUser("carol")
	h.checkAccess(carol.Account, old, 0)
	h.mustApply(carol, &JoinRoom{Room: room})
	h.mustApply(bob, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Attachments: attach(reply)})
	for _, id := range []string{old, reply} {
		h.checkAccess(alice.Account, id, FileOfMessage)
		h.checkAccess(Host, id, FileOfMessage)
		h.checkAccess(carol.Account, id, 0)
	}
	h.checkAccess(carol.Account, h.sendFile(bob, room), FileOfMessage)

	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "carol", Operator: new(true)})
	h.checkAccess(carol.Account, old, 0) // without a report
	h.mustApply(alice, &SetRole{Room: room, Name: "bob", Role: RoleBanned})
	h.checkAccess(bob.Account, old, FileOfMessage) // for the export
	h.mustApply(bob, &DeleteAccount{PasswordVersion: 1})
	h.checkAccess(alice.Account, old, FileOfMessage) // the message stays, too
}

// TestFile_EndOfMessage: the access ends with the first command, and the
// cleanup queues the file.
func TestFile_EndOfMessage(t *testing.T) {
	h, alice, _, _ := newFileRoom(t)
	var bob Actor
	var room uint64
	var host Actor
	seqs := []uint64{1}

	for _, tt := range []struct {
		name         string
		end, cleanup func()
	}{
		{"deletion", func() { h.mustApply(alice, &DeleteMessages{Room: room, Seqs: seqs}) }, nil},
		{"operator", func() { h.mustApply(host, &AdminDeleteMessages{Room: room, Seqs: seqs}) }, nil},
		{"edit", func() { h.mustApply(bob, &UpdateMessage{Room: room, Seq: 1, Text: "x"}) }, nil},
		{"host", func() { h.mustApply(host, &UpdatePost{Update: &UpdateMessage{Room: room, Seq: 1, Text: "x"}}) }, nil},
		{"retention", func() {
			h.mustApply(alice, &UpdateRoom{Room: room, Rules: &Rules{RetentionMs: new(int64(60_000))}})
			h.nowMS += 60_001
		}, func() { h.mustApply(host, &TrimRoom{Room: room, FirstSeq: 2}) }},
		{"deleted room", func() { h.mustApply(alice, &DeleteRoom{Room: room}) }, func() {
			h.mustApply(host, &CleanRoom{Room: room})
			for len(h.newView().lastNumbers(deletedRoomPrefix())) > 0 {
				h.mustApply(host, &CleanRoom{Room: room})
			}
		}},
		{"erasure", func() { h.mustApply(bob, &DeleteAccount{PasswordVersion: 1, Erase: true}) }, func() {
			h.mustApply(host, &EraseMessages{Account: bob.Account, Room: room, Seqs: seqs})
		}},
	} {
		t.Log(tt.name)
		bob = h.addUser(tt.name)
		room = h.mustApply(alice, &CreateRoom{Name: tt.name}).Room
		h.mustApply(bob, &JoinRoom{Room: room})
		id := h.sendFile(bob, room)
		h.checkAccess(alice.Account, id, FileOfMessage)

		tt.end()
		for _, account := range []uint64{alice.Account, bob.Account, Host} {
			h.checkAccess(account, id, 0)
		}

		if tt.cleanup != nil {
			tt.cleanup()
		}
		h.checkDeletable(id)
		h.mustApply(host, &ForgetFiles{Ids: []string{id}})
	}

	if n := h.countRecords(keyFile); n != 0 {
		t.Errorf("%d records of files remain", n)
	}
}

func TestFile_Edit(t *testing.T) {
	h, alice, bob, room := newFileRoom(t)
	first := h.sendFile(bob, room)
	second := h.upload(bob, "image/png", 1)
	edit := func(ids ...string) *UpdateMessage {
		return &UpdateMessage{Room: room, Seq: 1, Attachments: attach(ids...)}
	}

	h.mustApply(Actor{}, &UpdatePost{Update: edit(first)})
	h.checkRejected(Actor{}, nil, &UpdatePost{Update: edit(h.upload(alice, "image/png", 1))}, chaterr.ErrNoSuchFile)
	h.mustApply(bob, edit(second, first, second))
	h.checkDeletable()
	h.mustApply(bob, edit(second))
	h.checkDeletable(first)
	h.checkRejected(bob, nil, edit(first), chaterr.ErrNoSuchFile)
	h.checkAccess(alice.Account, second, FileOfMessage)
}

func TestFile_Import(t *testing.T) {
	h, alice, bob, room := newFileRoom(t)
	own := h.upload(alice, "image/png", 1)
	foreign := h.upload(bob, "image/png", 1)
	newImport := func(reply string) *ImportMessages {
		return &ImportMessages{
			Room:  room,
			Users: []*ImportedUser{{Name: "alice"}},
			Messages: []*ImportedMessage{
				{Key: 1, TimeMs: 1, Text: "root"},
				{Key: 2, TimeMs: 1, ThreadRoot: 1, Attachments: attach(reply)},
			},
		}
	}

	h.checkRejected(Actor{}, nil, newImport(foreign), chaterr.ErrNoSuchFile)
	h.mustApply(Actor{}, newImport(own))
	h.mustApply(Actor{}, newImport(own))
	h.checkAccess(bob.Account, own, FileOfMessage)
	h.checkDeletable()
}

func TestFile_Thumbnails(t *testing.T) {
	h, alice, _, room := newFileRoom(t)
	with := func(id, thumbnail string) []*Attachment {
		return []*Attachment{{Uri: FileScheme + id, ThumbnailUri: FileScheme + thumbnail}}
	}
	for _, bad := range []string{h.upload(alice, "video/mp4", 1), h.upload(alice, "image/png", MaxAvatarBytes+1)} {
		good := h.upload(alice, "image/png", MaxAvatarBytes)
		h.checkRejected(alice, nil, &SendMessage{Target: ToRoom(room), Attachments: with(good, bad)}, chaterr.ErrInvalid)
		seq := h.mustApply(alice, &SendMessage{Target: ToRoom(room), Attachments: with(bad, good)}).Seq
		// An edit takes no new file, but gives one another role.
		h.checkRejected(alice, nil, &UpdateMessage{Room: room, Seq: seq, Attachments: with(bad, bad)}, chaterr.ErrInvalid)
	}
}

func TestFile_Avatars(t *testing.T) {
	h, alice, bob, _ := newFileRoom(t)
	uri := func(id string) *string { return new(FileScheme + id) }
	for _, id := range []string{h.upload(alice, "image/svg+xml", 1), h.upload(alice, "image/png", MaxAvatarBytes+1)} {
		h.checkRejected(alice, nil, &UpdateAccount{AvatarUri: uri(id)}, chaterr.ErrInvalid)
	}

	own := h.upload(alice, "image/png", 1)
	ofRoom := h.upload(alice, "image/png", 1)
	h.checkRejected(bob, nil, &CreateRoom{Name: "x", AvatarUri: *uri(own)}, chaterr.ErrNoSuchFile)
	h.checkRejected(Actor{}, nil, &SetHostProfile{Account: bob.Account, AvatarUri: *uri(own)}, chaterr.ErrNoSuchFile)
	h.checkRejected(Actor{}, nil, &RegisterAccount{Name: "x", PasswordHash: "!", AvatarUri: *uri(own)}, chaterr.ErrNoSuchFile)
	h.mustApply(alice, &UpdateAccount{AvatarUri: uri(own)})
	h.checkAccess(bob.Account, own, FileOfAccount)

	room := h.mustApply(alice, &CreateRoom{Name: "private", Kind: PrivateRoom, AvatarUri: *uri(ofRoom)}).Room
	h.checkAccess(bob.Account, ofRoom, 0)
	h.mustApply(alice, &SetRole{Room: room, Name: "bob", Role: RoleInvited})
	h.checkAccess(bob.Account, ofRoom, FileOfRoom)
	h.mustApply(bob, &JoinRoom{Room: room})

	h.mustApply(alice, &DeleteAccount{PasswordVersion: 1})
	h.checkAccess(bob.Account, own, 0)
	h.mustApply(bob, &UpdateRoom{Room: room, AvatarUri: uri(ofRoom)}) // a form sends unchanged fields
	h.checkDeletable(own)
	h.mustApply(bob, &LeaveRoom{Room: room}) // as the last member
	h.checkAccess(Host, ofRoom, 0)
	h.mustApply(Actor{}, &CleanRoom{Room: room})
	h.checkDeletable(own, ofRoom)
}

// TestFile_Evidence: neither a deletion nor an erasure removes the file of an
// open report, and the sender does not notice the report.
func TestFile_Evidence(t *testing.T) {
	h, alice, bob, room := newFileRoom(t)
	first := h.sendFile(bob, room)
	second := h.sendFile(bob, room)
	report := func(seq uint64) uint64 {
		h.mustApply(alice, &ReportMessage{Room: room, Seq: seq})
		return h.state.meta.LastId
	}
	reports := []uint64{report(1), report(1), report(2)}

	h.mustApply(bob, &DeleteMessages{Room: room, Seqs: []uint64{1, 2}})
	h.checkAccess(alice.Account, first, 0)
	h.checkAccess(bob.Account, first, 0)
	if u, err := h.newView().FileUsage(bob.Account); u != (FileUsage{}) || err != nil {
		t.Errorf("the sender has the usage %+v, %v", u, err)
	}

	h.mustApply(bob, &DeleteAccount{PasswordVersion: 1, Erase: true})
	h.mustApply(Actor{}, &CleanAccount{Account: bob.Account})
	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "alice", Operator: new(true)})
	h.mustApply(Actor{}, &DeleteReports{Reports: reports[:1]})
	h.checkAccess(alice.Account, first, FileOfReport)
	h.checkDeletable()

	h.mustApply(Actor{}, &DeleteReports{Reports: reports[:2]})
	h.checkDeletable(first)
	h.mustApply(Actor{}, &AdminResolveReport{Report: reports[2]})
	h.checkAccess(alice.Account, second, 0)
	h.checkDeletable(first, second)
}

func TestFile_Limits(t *testing.T) {
	h, alice, _, _ := newFileRoom(t)
	reserve := func(size uint64) *ReserveFile { return &ReserveFile{Id: h.newFileID(), SizeBytes: size} }
	abandon := func(id string) { h.mustApply(Actor{}, &AbandonFiles{Ids: []string{id}}) }
	for _, size := range []uint64{DefaultMaxFileBytes + 1, 1 << 63} {
		h.checkRejected(alice, nil, reserve(size), chaterr.ErrFileTooLarge)
	}
	for _, s := range []*Settings{{MaxFileBytes: new(int64(0))}, {FileQuotaBytes: new(int64(-1))}} {
		h.checkRejected(Actor{}, nil, &AdminUpdateSettings{Settings: s}, chaterr.ErrInvalid)
	}
	h.mustApply(Actor{}, &AdminUpdateSettings{Settings: &Settings{
		FileQuotaBytes:      new(int64(100)),
		GuestFileQuotaBytes: new(int64(10)),
		GuestsAllowed:       new(true),
	}})

	for range 5 { // a reservation counts, and one that breaks off is free
		running := reserve(100)
		h.mustApply(alice, running)
		h.checkRejected(alice, nil, reserve(1), chaterr.ErrQuotaExceeded)
		abandon(running.Id)
	}
	abandon(h.upload(alice, "", 100))
	abandon(h.upload(alice, "", 100))
	h.checkRejected(alice, nil, reserve(10), chaterr.ErrLimit)
	h.nowMS += (24 * time.Hour).Milliseconds()
	h.upload(alice, "", 100)

	asHost := h.newCommand(alice, nil, reserve(100))
	asHost.Privileged = true
	if Err(h.applyEntry(asHost)[0]) != nil {
		t.Error("the quota applies to the application")
	}

	h.nowMS += 2 * quotaPeriod.Milliseconds()
	alice = h.login(alice.Account, 1)
	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "alice", FileQuotaBytes: new(int64(299))})
	h.checkRejected(alice, nil, reserve(100), chaterr.ErrQuotaExceeded)
	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "alice", FileQuotaBytes: new(int64(-1))})
	h.upload(alice, "", 100)

	for i, want := range []error{nil, nil, chaterr.ErrLimit} { // guests of one network
		name := strings.Repeat("g", 1+i)
		r := h.mustApply(Actor{}, &CreateGuest{Name: name, TokenHash: tokenHash(name), Network: 1})
		guest := Actor{r.Account, r.Session}
		h.checkRejected(guest, nil, reserve(11), chaterr.ErrQuotaExceeded)
		if got := Err(h.apply(guest, nil, reserve(10))); !errors.Is(got, want) {
			t.Errorf("guest %d: got %v, want %v", i, got, want)
		}
	}
	h.checkUsage()
}

// TestFile_Numbers writes the counts that many uploads would leave.
func TestFile_Numbers(t *testing.T) {
	h, alice, _, _ := newFileRoom(t)
	reserve := func() *ReserveFile { return &ReserveFile{Id: h.newFileID()} }
	usage, err := proto.Marshal(&fsmpb.FileUsage{Files: MaxFiles - 2, Day: operationDay(h.nowMS), DayFiles: MaxDailyUploads - 1})
	assert.NoError(t, err)
	assert.NoError(t, h.db.Set(fileUsageKey(alice.Account), usage, pebble.NoSync))

	failed := reserve()
	h.mustApply(alice, failed)
	h.mustApply(Actor{}, &AbandonFiles{Ids: []string{failed.Id}})
	h.checkRejected(alice, nil, reserve(), chaterr.ErrLimit)

	h.nowMS += (24 * time.Hour).Milliseconds()
	h.mustApply(alice, reserve())
	h.mustApply(alice, reserve())
	h.checkRejected(alice, nil, reserve(), chaterr.ErrQuotaExceeded)
	h.nowMS += quotaPeriod.Milliseconds()
	h.mustApply(h.login(alice.Account, 1), reserve())
}

func TestFile_UnusedUploads(t *testing.T) {
	h, alice, _, room := newFileRoom(t)
	h.sendFile(alice, room)
	commands := make([]*Command, MaxUnusedFiles)
	for i := range commands {
		commands[i] = h.newCommand(alice, nil, &ReserveFile{Id: h.newFileID()})
	}
	h.applyEntry(commands...)
	next := &ReserveFile{Id: h.newFileID()}
	h.checkRejected(alice, nil, next, chaterr.ErrLimit)

	h.nowMS += UploadLifetime.Milliseconds()
	if page, err := h.newView().ExpiredUploads(h.nowMS, FilePage{}); len(page.IDs) != 0 || err != nil {
		t.Errorf("%d uploads expire too early, %v", len(page.IDs), err)
	}
	page, err := h.newView().ExpiredUploads(h.nowMS+1, FilePage{})
	ids := page.IDs
	if len(ids) != MaxFileIDs || err != nil {
		t.Fatalf("%d uploads have expired, %v", len(ids), err)
	}

	h.mustApply(Actor{}, &AbandonFiles{Ids: ids})
	h.mustApply(alice, next)
	h.checkDeletable(ids...)
}

// TestFile_RestoreGrace: a restore may be a mistake, so the files that the
// earlier cluster needs stay for a week.
func TestFile_RestoreGrace(t *testing.T) {
	h, alice, _, _ := newFileRoom(t)
	unused := h.upload(alice, "", 1)
	orphan := h.newFileID()
	assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "new", NowMS: h.nowMS}))
	failed := h.newFileID()
	h.mustApply(h.addUser("carol"), &ReserveFile{Id: failed})
	h.mustApply(Actor{}, &AbandonFiles{Ids: []string{failed}})
	h.checkDeletable(failed)
	h.mustApply(Actor{}, &ForgetFiles{Ids: []string{failed}})

	h.nowMS += RestoreGrace.Milliseconds()
	h.mustApply(Actor{}, &AbandonFiles{Ids: []string{unused}})
	h.mustApply(Actor{}, &QueueOrphanFiles{Ids: []string{orphan}})
	h.checkDeletable()
	h.nowMS += RestoreGrace.Milliseconds() - 1
	h.checkDeletable(unused)
	h.nowMS++
	h.checkDeletable(unused, orphan)
}

// A node without a volume restores at each deployment. That must not keep a
// deleted file forever.
func TestFile_DailyRestores(t *testing.T) {
	h, alice, _, _ := newFileRoom(t)
	id := h.upload(alice, "", 1)
	h.nowMS += 2 * UploadLifetime.Milliseconds()
	h.mustApply(Actor{}, &AbandonFiles{Ids: []string{id}})

	for day := range 8 {
		assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: fmt.Sprint("day", day), NowMS: h.nowMS}))
		h.checkDeletable()
		h.nowMS += (24 * time.Hour).Milliseconds()
	}
	h.checkDeletable(id)
}

// TestFile_TimeInFuture: after a restore has set the log time back, an upload
// from the future expires, too.
func TestFile_TimeInFuture(t *testing.T) {
	h, alice, _, _ := newFileRoom(t)
	now := h.nowMS
	h.nowMS += 4 * RestoreGrace.Milliseconds()
	id := h.upload(alice, "", 1)
	assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "new", NowMS: now}))
	if got, err := h.newView().ExpiredUploads(now, FilePage{}); !slices.Equal(got.IDs, []string{id}) || err != nil {
		t.Errorf("got %v, %v, want %s", got.IDs, err, id)
	}
}

// A user who reports and deletes her own files stores no more than her quota.
func TestFile_EvidenceQuota(t *testing.T) {
	h, alice, _, room := newFileRoom(t)
	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "alice", FileQuotaBytes: new(int64(20))})
	reportAndDelete := func(seq uint64) (file string, report uint64) {
		file = h.sendFile(alice, room)
		op := h.newULID()
		for range 2 {
			assert.NoError(t, Err(h.apply(alice, op, &ReportMessage{Room: room, Seq: seq})))
		}
		h.mustApply(alice, &DeleteMessages{Room: room, Seqs: []uint64{seq}})
		return file, h.state.meta.LastId
	}

	kept, report := reportAndDelete(1)
	aboveQuota, _ := reportAndDelete(2)
	h.checkAccess(Host, kept, FileOfReport)
	h.checkDeletable(aboveQuota)
	assert.Equal(t, 10, h.newView().fileUsage(alice.Account).Bytes)
	h.checkRejected(alice, nil, &ReserveFile{Id: h.newFileID(), SizeBytes: 11}, chaterr.ErrQuotaExceeded)

	h.mustApply(Actor{}, &DeleteReports{Reports: []uint64{report}})
	assert.Equal(t, 0, h.newView().fileUsage(alice.Account).Bytes)
}
