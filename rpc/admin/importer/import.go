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
	"sync"

	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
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
)

var (
	// ErrBadLines means that nothing was imported, because lines have errors.
	// Correct the lines in [Summary.Notes], or set [Options.SkipErrors].
	ErrBadLines = errors.New("the file has lines with errors")

	// ErrIncomplete means that the cluster has rejected lines that had passed the
	// check, for example because a user has written in their room meanwhile. All
	// other lines are imported. [Summary.Notes] says what to do.
	ErrIncomplete = errors.New("the cluster has rejected some lines")
)

// Options configure [Import].
type Options struct {
	// DryRun checks the file and changes nothing. It also compares the file
	// with the rooms and messages in the cluster.
	DryRun bool
	// SkipErrors imports a file without the lines in which the check finds
	// errors. Their messages cannot be added later. The replies to such a message
	// keep their thread, whose first message appears as deleted.
	SkipErrors bool
	// Public makes the rooms with names public, which includes the public
	// channels of Slack. Otherwise only their members can read them. It does not
	// apply to a room whose line has the field public, as in an export.
	Public bool
	// Users replaces the names of users in the file. Other names stay. Only a
	// name that it returns may be that of a bot, a guest, an account with a
	// password, or an account that has another source ID. A key that does not
	// occur in the file is an error, and nothing is imported.
	Users map[string]string
	// Progress is called often with the part of the work that is done, from 0
	// to 1. Without DryRun, the check is the first half. It may be nil.
	Progress func(part float64)
}

// importer is the state of one pass over a file. One goroutine reads the file
// and fills the batches, and workerCount goroutines send them.
type importer struct {
	Options
	input
	cluster *admin.Client
	checker *checker

	dir      *os.Root // has the stored files; nil if there is none
	dirName  string
	settings *adminpb.GetSettingsResponse // nil without dir

	displayNames map[string]string                  // of users
	confirmed    map[string]bool                    // the values of Users
	namesakes    map[string][]*adminpb.ImportedUser // the users with source IDs, by foldName
	uniqueNames  map[string]room                    // see claimName
	pending      map[room]*batch                    // by room.folded
	members      map[room][]string                  // all that the file has listed
	waiting      map[room][]record                  // the lines with members who have not joined yet
	newMembers   []record                           // the lines with members who may lack an account
	isMember     map[string]bool                    // see createMembers
	hasJoins     map[room]bool                      // see listReaders
	compared     map[room]*comparedRoom             // see listReaders
	unusedKeys   map[string]bool                    // of Users
	public       map[room]bool                      // as the file says
	skipped      map[messageID]int64                // times of the skipped messages; see replaceSkippedRoot
	guessedRoots map[messageID]bool                 // the placeholders for unreadable lines
	lateRoots    map[messageID]bool                 // see noteLateRoot
	accounts     *batch                             // the users who are not sent yet, or nil
	pendingBytes int
	// hasUnreadableLine is true after a bad line that may have been any message.
	hasUnreadableLine bool
	// queues has a queue for each worker. A room always has the same worker, so
	// that its batches stay in order.
	queues [workerCount]chan *batch
	// send sends a batch, and stops the import after an error.
	send func(*batch)

	mu      sync.Mutex // guards the fields below
	summary Summary
	rooms   map[uint64]bool // by checker.key
	grown   map[room]bool   // the rooms to which this pass has added messages
}

// batch is a request with the places of its messages and memberships, or of its
// users, in the file.
type batch struct {
	room    room
	request *adminpb.ImportMessagesRequest
	first   place
	places  []place
	files   []localFile
	bytes   int
	err     error // why the batch must not be sent, or nil

	placeholders []int // indexes of places; see replaceSkippedRoot

	// These users may read the room; see listReaders.
	listed, joining []string
	compared        *comparedRoom // nil if the request lists them all

	isMemberList bool // see addWaitingMembers
	isImplicit   bool // no line stands for its users; see createMembers
}

// add adds the place and the files of a record that the request has got.
func (b *batch) add(r record) {
	for _, f := range r.files {
		f.index = len(b.places)
		b.files = append(b.files, f)
	}
	if r.isPlaceholder {
		b.placeholders = append(b.placeholders, len(b.places))
	}
	b.places = append(b.places, r.place)
}

func (b *batch) isFull() bool { return len(b.places) == maxBatchMessages || b.bytes > maxBatchBytes }

// Import checks the named file, and then imports it. A message that was left out
// cannot be inserted later. So if a line has an error, Import changes nothing,
// and returns [ErrBadLines] with a summary that lists the lines.
//
// It returns nil only if the cluster has all lines, except for those that
// [Options.SkipErrors] allows; see [ErrIncomplete]. After an error, the summary
// has the work so far, and the import can be retried, because it is idempotent.
//
// Stored files come from the directory beside the file: "chat.files" for
// "chat.jsonl". An export that was cut short is rejected as a whole.
func Import(ctx context.Context, cluster *admin.Client, name string, o Options) (Summary, error) {
	check := o
	check.DryRun = true
	if !o.DryRun {
		check.Progress = halveProgress(o.Progress, 0)
		o.Progress = halveProgress(o.Progress, 0.5)
	}

	original, err := os.Stat(name)
	if err != nil {
		return Summary{DryRun: true}, err
	}

	lateRoots := map[messageID]bool{}
	checked, err := runPass(ctx, cluster, name, check, nil, lateRoots)
	if err == nil && len(lateRoots) > 0 { // that pass has put placeholders in their way
		check.Progress = nil
		checked, err = runPass(ctx, cluster, name, check, nil, lateRoots)
	}
	checked.DryRun = true
	switch err = cmp.Or(err, checkUnchanged(name, original)); {
	case err != nil:
		return checked, err
	case checked.Errors > 0 && !o.SkipErrors:
		return checked, fmt.Errorf("nothing was imported, because %w, such as %s", ErrBadLines, checked.describeError())
	case len(checked.unusedKeys) > 0:
		keys := checked.unusedKeys
		return checked, fmt.Errorf("the file has no user for %d of the keys in the map of users, such as %q; "+
			"spell each key as in the file, also in its case, or remove it", len(keys), keys[:min(len(keys), maxNamedUsers)])
	case o.DryRun:
		return checked, nil
	}

	summary, err := runPass(ctx, cluster, name, o, checked.rejected, lateRoots)
	if err := cmp.Or(err, checkUnchanged(name, original)); err != nil {
		return summary, err
	}
	if example := summary.describeNewError(&checked); example != "" {
		return summary, fmt.Errorf("%w, such as %s", ErrIncomplete, example)
	}
	return summary, nil
}

// checkUnchanged fails if a file has changed, so that a pass may have read only a
// part of it, or lines that were not checked.
func checkUnchanged(name string, original os.FileInfo) error {
	info, err := os.Stat(name)
	if err == nil && (info.Size() != original.Size() || !info.ModTime().Equal(original.ModTime())) {
		return errors.New("the file changed while it was read; wait until it is complete")
	}
	return err
}

// halveProgress returns the Options.Progress for one of two passes.
func halveProgress(report func(part float64), start float64) func(part float64) {
	if report == nil {
		return nil
	}
	return func(part float64) { report(start + part/2) }
}

// runPass reads a file once, and checks or imports it. refused has the messages
// that the cluster has rejected in the check. It adds to lateRoots; see
// noteLateRoot.
func runPass(
	ctx context.Context, cluster *admin.Client, name string, o Options,
	refused map[messageID]int64, lateRoots map[messageID]bool,
) (Summary, error) {
	f, err := os.Open(name)
	if err != nil {
		return Summary{}, err
	}
	defer func() { _ = f.Close() }() // only read

	in, err := openInput(f, newLabelFinder(ctx, cluster, o.Users))
	if err != nil {
		return Summary{}, err
	}

	im := &importer{
		Options:      o,
		input:        in,
		cluster:      cluster,
		checker:      newChecker(),
		displayNames: map[string]string{},
		rooms:        map[uint64]bool{},
		pending:      map[room]*batch{},
		confirmed:    map[string]bool{},
		members:      map[room][]string{},
		waiting:      map[room][]record{},
		isMember:     map[string]bool{},
		grown:        map[room]bool{},
		hasJoins:     map[room]bool{},
		compared:     map[room]*comparedRoom{},
		unusedKeys:   map[string]bool{},
		namesakes:    map[string][]*adminpb.ImportedUser{},
		uniqueNames:  map[string]room{},
		public:       map[room]bool{},
		skipped:      map[messageID]int64{},
		guessedRoots: map[messageID]bool{},
		lateRoots:    lateRoots,
		dirName:      migration.FileDir(name),
	}
	maps.Copy(im.skipped, refused)
	for key, user := range o.Users {
		if key == "" || user == "" {
			return Summary{}, fmt.Errorf("the map of users has an empty name in %q: %q; correct or remove it", key, user)
		}
		im.unusedKeys[key] = true
		im.confirmed[user] = true
	}

	if im.dir, err = openFileDir(name); err != nil {
		return Summary{}, err
	}
	if im.dir != nil {
		defer func() { _ = im.dir.Close() }() // only read
		if im.settings, err = im.readSettings(ctx); err != nil {
			return Summary{}, err
		}
	}
	return im.run(ctx)
}

// run sends the records of the file.
func (im *importer) run(ctx context.Context) (Summary, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var workers sync.WaitGroup
	im.send = func(b *batch) {
		if ctx.Err() != nil { // a later batch would leave a gap for good
			return
		}
		if err := im.sendBatch(ctx, b); err != nil {
			stop(err)
		}
	}
	for i := range im.queues {
		im.queues[i] = make(chan *batch, 1)
		workers.Go(func() {
			for b := range im.queues[i] {
				im.send(b)
			}
		})
	}

	err := im.read(func(r record) error {
		im.add(r)
		if im.Progress != nil {
			im.Progress(min(1, float64(r.done)/float64(im.total)))
		}
		return context.Cause(ctx)
	})

	im.flushAll()
	if err == nil { // otherwise their rooms may still lack messages
		im.addAllWaitingMembers()
	}
	for _, queue := range im.queues {
		close(queue)
	}
	workers.Wait()

	im.summary.Rooms = len(im.rooms)
	im.summary.unusedKeys = slices.Sorted(maps.Keys(im.unusedKeys))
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
	if r.user != "" && r.account == nil {
		im.displayNames[r.user] = r.displayName
	}
	if r.sourceID != "" {
		im.addSourceID(r)
	}

	isSkipped := r.note != "" && r.kind != cleaned
	switch {
	case r.message != nil:
		im.addMessage(r)
	case r.membership != nil:
		im.addMembership(r)
	case r.account != nil:
		im.addAccount(r)
	case r.user == "" && !isSkipped:
		im.describeRoom(r)
	case r.kind == rejected:
		im.hasUnreadableLine = true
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

	rename := func(name string) string {
		delete(im.unusedKeys, name)
		return cmp.Or(im.Users[name], name)
	}
	lists := [][]string{r.room.direct[:], r.direct[:], r.members, r.message.GetMentions(), r.account.GetBlocked()}
	for _, reaction := range r.message.GetReactions() {
		lists = append(lists, reaction.Users)
	}
	for _, v := range r.message.GetVersions() {
		lists = append(lists, v.Mentions)
		v.Editor = rename(v.Editor)
	}
	for _, names := range lists {
		for i := range names {
			names[i] = rename(names[i])
		}
	}

	r.user = rename(r.user)
	switch {
	case r.message != nil:
		r.message.Sender = rename(r.message.Sender)
		r.message.Requester = rename(r.message.Requester)
	case r.membership != nil:
		r.membership.User = rename(r.membership.User)
		r.membership.Inviter = rename(r.membership.Inviter)
		if restriction := cmp.Or(r.membership.Mute, r.membership.Ban); restriction != nil {
			restriction.Moderator = rename(restriction.Moderator)
		}
	case r.account != nil:
		r.account.Name = r.user
	}
}

// addAccount adds a user to the batch of the users.
func (im *importer) addAccount(r record) {
	im.checkAvatar(&r)
	if im.accounts == nil {
		im.accounts = &batch{first: r.place, request: &adminpb.ImportMessagesRequest{ValidateOnly: im.DryRun}}
	}

	b := im.accounts
	r.account.SourceId = cmp.Or(r.account.SourceId, im.sourceID(r.user))
	b.request.Users = append(b.request.Users, r.account)
	if im.confirmed[r.user] {
		b.request.ConfirmedUsers = append(b.request.ConfirmedUsers, r.user)
	}
	b.add(r)
	b.bytes += proto.Size(r.account) + recordOverhead
	if b.isFull() {
		im.flushAccounts()
	}
}

// checkAvatar takes the avatar from a record if it cannot be uploaded. Skipping
// the whole line would lose the rules of a room, or enable a disabled account.
func (im *importer) checkAvatar(r *record) {
	if note := im.checkFiles(r.files); note != "" {
		im.addNote(r.place, rejected, "the avatar is omitted, because "+note)
		*r.files[0].uri = ""
		r.files = nil
	}
}

// flushAccounts sends the users, and waits for that. A room must not create an
// account before its profile has arrived.
func (im *importer) flushAccounts() {
	if im.accounts != nil {
		im.send(im.accounts)
		im.accounts = nil
	}
}

func (im *importer) describeRoom(r record) {
	im.checkAvatar(&r)
	if r.public != nil {
		im.public[r.room] = *r.public
	}

	b := im.batchOf(r)
	b.request.DisplayName = r.displayName
	b.request.Topic = r.topic
	b.request.Details = r.details
	for _, f := range r.files {
		f.index = roomAvatar
		b.files = append(b.files, f)
	}
	im.listMembers(b, r)
	im.grow(b, len(r.displayName)+len(r.topic)+proto.Size(r.details))
}

// isPublic reports whether an import makes a room public.
func (im *importer) isPublic(r room) bool {
	public, isInFile := im.public[r]
	return r.name != "" && (public || (!isInFile && im.Public))
}

func (im *importer) addMessage(r record) {
	if note := im.checkFiles(r.files); note != "" {
		im.skipMessage(r, rejected, note)
		return
	}

	im.noteLateRoot(r)
	im.replaceSkippedRoot(r)
	if kind, note := im.checker.check(r.room, r.message); note != "" {
		im.skipMessage(r, kind, note)
		return
	}

	_, hasMemberList := im.members[r.room]
	needsMemberList := r.room.name != "" && !im.isPublic(r.room)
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
			im.addNote(r.place, cleaned, f.name+" does not refer to an earlier message in this file, "+
				"and is omitted unless the room contains that message; add it to the file, or correct the ID")
		}
	}
	im.appendMessage(r)
}

// appendMessage adds a message that has passed the check to the batch of its room.
func (im *importer) appendMessage(r record) {
	rest := splitText(r.message)
	if len(rest) > 0 {
		im.addNote(r.place, cleaned, "a text of more than 16 KiB is split into several messages")
	}
	if len(im.batchOf(r).request.Memberships) > 0 { // they come last in a request
		im.flush(r.room)
	}
	for _, m := range append([]*adminpb.ImportedMessage{r.message}, rest...) {
		size := im.sizeOf(m)
		if b := im.batchOf(r); len(b.places) > 0 && b.bytes+size > maxBatchBytes {
			im.flush(r.room)
		}

		b := im.batchOf(r)
		b.request.Messages = append(b.request.Messages, m)
		b.add(r)
		r.files = nil // they belong to the first part
		im.grow(b, size)
		if b.isFull() {
			im.flush(r.room)
		}
	}
}

// sizeOf returns the bytes that a message adds to a request. They include what
// flush adds for each user who has reacted.
func (im *importer) sizeOf(m *adminpb.ImportedMessage) int {
	size := proto.Size(m)
	for _, reaction := range m.Reactions {
		for _, user := range reaction.Users {
			size += len(user) + len(im.sourceID(user)) + len(im.displayNames[user])
		}
	}
	return size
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
		}
		if r.room.direct != [2]string{} {
			users := cmp.Or(r.direct, r.room.direct)
			request.DirectUsers = users[:]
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
	im.flushAccounts()
	for _, r := range slices.Collect(maps.Keys(im.pending)) {
		im.flush(r)
	}
}

// flush passes any batch of a room to its worker, together with the display
// names, source IDs and confirmations of its users.
func (im *importer) flush(r room) {
	r = r.folded()
	b := im.pending[r]
	if b == nil {
		return
	}
	delete(im.pending, r)
	im.pendingBytes -= b.bytes

	im.flushAccounts()
	if len(b.request.Messages) > 0 {
		im.createMembers()
	}

	b.request.Public = im.isPublic(b.room)
	b.err = im.claimName(b)
	b.request.DisplayNames = map[string]string{}
	b.request.UserSourceIds = map[string]string{}
	confirmed := map[string]bool{}
	identify := func(user string) {
		if id := im.sourceID(user); id != "" {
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
		describe(m.Sender, m.Requester)
		for _, v := range m.Versions {
			describe(v.Editor)
		}
		for _, reaction := range m.Reactions {
			describe(reaction.Users...)
		}
	}
	for _, m := range b.request.Memberships {
		describe(m.User)
	}
	im.listReaders(b)
	b.request.ConfirmedUsers = slices.Collect(maps.Keys(confirmed))

	worker := maphash.Comparable(im.checker.seed, r) % workerCount
	im.queues[worker] <- b
}

// sendBatch sends a batch with its files, and adds the response to the summary.
func (im *importer) sendBatch(ctx context.Context, b *batch) error {
	if b.err != nil {
		return b.err
	}

	var resp *adminpb.ImportMessagesResponse
	b.request.ExportTime = im.exportTime
	files, err := im.uploadFiles(ctx, b)
	if err == nil {
		resp, err = im.importBatch(ctx, b)
	}
	if err == nil {
		err = im.addLateMembers(ctx, b, resp)
	}

	hasUsers := len(b.request.Users) > 0
	switch {
	case err != nil && hasUsers:
		return fmt.Errorf("the users from %v on: %w", b.first, err)
	case err != nil:
		return fmt.Errorf("the room of %v: %w", b.first, err)
	case b.isImplicit:
		return nil
	}

	im.mu.Lock()
	defer im.mu.Unlock()
	im.summary.Files += files
	if !hasUsers {
		im.countMessages(b, resp)
	}
	for _, n := range resp.Notes {
		if slices.Contains(b.placeholders, int(n.Index)) { // not a line of the file
			continue
		}
		im.summary.addNote(b.places[n.Index], n.Kind, n.Text)
		if n.Kind == rejected && int(n.Index) < len(b.request.Messages) {
			im.summary.addRejected(b.room, b.request.Messages[n.Index])
		}
	}
	return nil
}

// countMessages adds the response for a room to the summary. The caller holds
// im.mu.
func (im *importer) countMessages(b *batch, resp *adminpb.ImportMessagesResponse) {
	// A name without members, details or messages creates no room.
	isDescribed := len(b.request.Members)+len(b.request.Memberships) > 0 || b.request.Details != nil
	if b.room.name == "" || isDescribed || resp.Added+resp.Existing > 0 {
		im.rooms[im.checker.key(b.room, "")] = true
	}
	if resp.Added > 0 && !im.DryRun {
		im.grown[b.room] = true
	}
	im.summary.Added += int(resp.Added)
	im.summary.Existing += int(resp.Existing)
}

func (im *importer) call(ctx context.Context, r *adminpb.ImportMessagesRequest) (*adminpb.ImportMessagesResponse, error) {
	return migration.Retry(ctx, func() (*adminpb.ImportMessagesResponse, error) { return im.cluster.ImportMessages(ctx, r) })
}

func (im *importer) addNote(at place, kind adminpb.ImportNoteKind, text string) {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.summary.addNote(at, kind, text)
}
