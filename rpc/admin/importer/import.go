package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

const (
	// These limits keep one ImportMessagesRequest below the 1 MiB of a host
	// key.
	maxBatchMessages = 1000
	maxBatchMembers  = 100
	maxBatchBytes    = 512 << 10
	// maxPendingBytes limits the batches that are not full yet, because a file
	// can alternate between any number of rooms.
	maxPendingBytes = 16 << 20
	// recordOverhead approximates the memory of a record beyond its content.
	recordOverhead = 500
	// workerCount is the number of rooms that receive messages concurrently.
	workerCount = 8
	// retryTime is how long a batch is retried. The client gives up after some
	// seconds, which a busy cluster can exceed once in a long import.
	retryTime    = 2 * time.Minute
	retryBackoff = 200 * time.Millisecond
)

// Options configure [Import].
type Options struct {
	// DryRun checks the file and changes nothing. It also compares the file
	// with the rooms and messages in the cluster.
	DryRun bool
	// Public makes the rooms with names public, which includes the public
	// channels of Slack. Otherwise only their members can read them.
	Public bool
	// Users replaces the names of users in the file. Other names stay. Only a
	// name that it returns may be that of an account with a password.
	Users map[string]string
	// Progress is called often with the part of the file that has been read,
	// from 0 to 1. It may be nil.
	Progress func(part float64)
}

// importer is the state of one call of Import. One goroutine reads the file and
// fills the batches, and workerCount goroutines send them.
type importer struct {
	Options
	cluster *admin.Client
	checker *checker

	displayNames map[string]string // of users
	confirmed    map[string]bool   // the values of Users
	sourceIDs    map[string]string // by the names of users in lower case
	pending      map[room]*batch   // by room.folded
	members      map[room][]string // all that the file has listed
	pendingBytes int
	// queues has a queue for each worker. A room always has the same worker, so
	// that its batches stay in order.
	queues [workerCount]chan *batch

	mu      sync.Mutex // guards the fields below
	summary Summary
	rooms   map[uint64]bool // by checker.key
}

// batch is a request with the places of its messages in the file.
type batch struct {
	room    room
	request *adminpb.ImportMessagesRequest
	first   place
	places  []place
	bytes   int
}

// Import imports the named file. It skips bad lines, which the summary lists.
// After an error, the summary has the work so far, and the import can be
// retried, because it is idempotent.
func Import(ctx context.Context, cluster *admin.Client, name string, o Options) (Summary, error) {
	f, err := os.Open(name)
	if err != nil {
		return Summary{}, err
	}
	defer func() { _ = f.Close() }() // only read

	read, total, err := newReader(f, newLabelFinder(ctx, cluster, o.Users))
	if err != nil {
		return Summary{}, err
	}

	im := &importer{
		Options:      o,
		cluster:      cluster,
		checker:      newChecker(),
		displayNames: map[string]string{},
		rooms:        map[uint64]bool{},
		pending:      map[room]*batch{},
		confirmed:    map[string]bool{},
		members:      map[room][]string{},
		sourceIDs:    map[string]string{},
	}
	for _, user := range o.Users {
		im.confirmed[user] = true
	}

	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var workers sync.WaitGroup
	for i := range im.queues {
		im.queues[i] = make(chan *batch, 1)
		workers.Go(func() {
			for b := range im.queues[i] {
				if ctx.Err() != nil { // a later batch would leave a gap for good
					continue
				}
				if err := im.send(ctx, b); err != nil {
					stop(err)
				}
			}
		})
	}

	err = read(func(r record) error {
		im.add(r)
		if o.Progress != nil {
			o.Progress(min(1, float64(r.done)/float64(total)))
		}
		return context.Cause(ctx)
	})

	im.flushAll()
	for _, queue := range im.queues {
		close(queue)
	}
	workers.Wait()

	im.summary.Rooms = len(im.rooms)
	im.summary.finish()
	return im.summary, cmp.Or(err, context.Cause(ctx))
}

// add adds a record to the batch of its room.
func (im *importer) add(r record) {
	im.renameUsers(&r)
	r.room = r.room.canonicalForm()

	if r.note != "" {
		im.addNote(r.place, r.kind, r.note)
	}
	if r.user != "" {
		im.displayNames[r.user] = r.displayName
	}
	if r.sourceID != "" {
		im.sourceIDs[strings.ToLower(r.user)] = r.sourceID
	}

	isSkipped := r.note != "" && r.kind != cleaned
	switch {
	case r.message != nil:
		im.addMessage(r)
	case r.user == "" && !isSkipped:
		im.describeRoom(r)
	}

	if im.pendingBytes > maxPendingBytes {
		im.flushAll()
	}
}

// renameUsers applies Options.Users to a record.
func (im *importer) renameUsers(r *record) {
	if len(im.Users) == 0 {
		return
	}

	rename := func(name string) string { return cmp.Or(im.Users[name], name) }
	lists := [][]string{r.room.direct[:], r.members, r.message.GetMentions()}
	for _, reaction := range r.message.GetReactions() {
		lists = append(lists, reaction.Users)
	}
	for _, names := range lists {
		for i := range names {
			names[i] = rename(names[i])
		}
	}

	r.user = rename(r.user)
	if r.message != nil {
		r.message.Sender = rename(r.message.Sender)
	}
}

func (im *importer) describeRoom(r record) {
	b := im.batchOf(r)
	b.request.DisplayName = r.displayName
	b.request.Topic = r.topic
	im.members[r.room] = append(im.members[r.room], r.members...)

	for _, member := range r.members {
		if len(b.request.Members) == maxBatchMembers || b.bytes > maxBatchBytes {
			im.flush(r.room)
			b = im.batchOf(r)
		}
		b.request.Members = append(b.request.Members, member)
		im.grow(b, len(member))
	}
	im.grow(b, len(r.displayName)+len(r.topic))
}

func (im *importer) addMessage(r record) {
	if kind, note := im.checker.check(r.room, r.message); note != "" {
		im.addNote(r.place, kind, note)
		return
	}

	_, hasMemberList := im.members[r.room]
	needsMemberList := r.room.name != "" && !im.Public
	if needsMemberList && !hasMemberList {
		im.members[r.room] = nil
		im.addNote(r.place, cleaned, "no line lists the members of the room, so nobody can read it if it is new; "+
			"list them before its messages, or add them later with admin set-role")
	}

	// In a real run, the cluster decides, because it also has earlier files.
	for _, f := range []struct{ name, id string }{{"reply_to", r.message.ReplyTo}, {"thread", r.message.ThreadRoot}} {
		if !im.DryRun || f.id == "" {
			continue
		}
		namesEarlier := f.id != r.message.Id && im.checker.has(r.room, f.id)
		if !namesEarlier {
			im.addNote(r.place, cleaned, f.name+" names no earlier message in this file, "+
				"and is omitted unless the room has that message; add it to the file, or correct the ID")
		}
	}

	rest := splitText(r.message)
	if len(rest) > 0 {
		im.addNote(r.place, cleaned, "a text of more than 16 KiB is split into several messages")
	}
	for _, m := range append([]*adminpb.ImportedMessage{r.message}, rest...) {
		b := im.batchOf(r)
		b.request.Messages = append(b.request.Messages, m)
		b.places = append(b.places, r.place)
		im.grow(b, proto.Size(m))
		if len(b.places) == maxBatchMessages || b.bytes > maxBatchBytes {
			im.flush(r.room)
		}
	}
}

// batchOf returns the pending batch for the room of a record.
func (im *importer) batchOf(r record) *batch {
	folded := r.room.folded()
	b := im.pending[folded]
	if b != nil && b.room != r.room { // if both are one room, the order must stay
		im.flush(b.room)
		b = nil
	}

	if b == nil {
		request := &adminpb.ImportMessagesRequest{
			RoomId:       r.room.id,
			RoomName:     r.room.name,
			RoomKey:      r.room.key,
			ValidateOnly: im.DryRun,
			SourceId:     r.room.sourceID,
			Public:       im.Public && r.room.name != "",
		}
		if r.room.direct != [2]string{} {
			request.DirectUsers = slices.Clone(r.room.direct[:])
		}
		b = &batch{room: r.room, first: r.place, request: request}
		im.pending[folded] = b
	}
	return b
}

// grow counts the memory of a record in a batch.
func (im *importer) grow(b *batch, bytes int) {
	b.bytes += bytes + recordOverhead
	im.pendingBytes += bytes + recordOverhead
}

func (im *importer) flushAll() {
	for _, r := range slices.Collect(maps.Keys(im.pending)) {
		im.flush(r)
	}
}

// flush passes the batch of a room to its worker, together with the display
// names, source IDs and confirmations of its users.
func (im *importer) flush(r room) {
	r = r.folded()
	b := im.pending[r]
	delete(im.pending, r)
	im.pendingBytes -= b.bytes

	b.request.DisplayNames = map[string]string{}
	b.request.UserSourceIds = map[string]string{}
	confirmed := map[string]bool{}
	identify := func(user string) {
		if id := im.sourceIDs[strings.ToLower(user)]; id != "" {
			b.request.UserSourceIds[user] = id
		}
		if im.confirmed[user] {
			confirmed[user] = true
		}
	}
	describe := func(users ...string) {
		for _, user := range users {
			if name := im.displayNames[user]; name != "" {
				b.request.DisplayNames[user] = name
			}
			identify(user)
		}
	}

	describe(slices.Concat(b.request.Members, b.request.DirectUsers)...)
	for _, m := range b.request.Messages {
		describe(m.Sender)
		for _, reaction := range m.Reactions {
			describe(reaction.Users...)
		}
	}
	if len(b.request.Messages) > 0 { // the cluster checks that nobody else would read them
		b.request.Members = im.members[b.room]
		for _, user := range b.request.Members {
			identify(user)
		}
	}
	b.request.ConfirmedUsers = slices.Collect(maps.Keys(confirmed))

	worker := maphash.Comparable(im.checker.seed, r) % workerCount
	im.queues[worker] <- b
}

// send sends a batch, and adds the response to the summary.
func (im *importer) send(ctx context.Context, b *batch) error {
	resp, err := im.cluster.ImportMessages(ctx, b.request)
	deadline := time.Now().Add(retryTime)
	for isTemporary(err) && ctx.Err() == nil && time.Now().Before(deadline) {
		time.Sleep(retryBackoff)
		resp, err = im.cluster.ImportMessages(ctx, b.request)
	}
	if err != nil {
		return fmt.Errorf("the room of %v: %w", b.first, err)
	}

	im.mu.Lock()
	defer im.mu.Unlock()
	// A name without members or messages creates no room.
	if b.room.name == "" || len(b.request.Members) > 0 || resp.Added+resp.Existing > 0 {
		im.rooms[im.checker.key(b.room, "")] = true
	}
	im.summary.Added += int(resp.Added)
	im.summary.Existing += int(resp.Existing)
	for _, n := range resp.Notes {
		im.summary.addNote(b.places[n.Index], n.Kind, n.Text)
	}
	return nil
}

func isTemporary(err error) bool {
	return errors.Is(err, client.ErrNoLeader) || errors.Is(err, client.ErrUnknownOutcome) ||
		errors.Is(err, client.ErrOverloaded)
}

func (im *importer) addNote(at place, kind adminpb.ImportNoteKind, text string) {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.summary.addNote(at, kind, text)
}
