//go:build unix

package main

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/chatpb"
)

// These are constants of the components, from rpc/web/js/client/store.
const (
	// maxSmallRoom is the number of members above which a room is large.
	maxSmallRoom = 100

	// markerDelay is the shortest wait before a read marker.
	markerDelay = time.Second

	// The read markers of a large room are a random time apart.
	minCrowdDelay, maxCrowdDelay = 15 * time.Second, 45 * time.Second

	roomsPage     = 50
	accountsBatch = 100

	// drawDelay is the time until a browser draws, and so asks for profiles.
	drawDelay = 16 * time.Millisecond
)

// page makes the calls that <chat-room> makes by itself, and must change when
// those change.
type page struct {
	user string

	// call returns the response undecoded. It reports its own errors, because
	// nobody waits for the calls that follow a message.
	call func(method string, request proto.Message) ([]byte, error)

	// isLarge says whether the rooms of the page are large.
	isLarge bool

	mu      sync.Mutex         // guards the fields below
	markers map[string]*marker // by room
	known   map[string]bool    // senders whose accounts the page has asked for
	wanted  []string           // senders for the next BatchGetAccounts
}

// marker is the read marker of a room.
type marker struct {
	room      string
	seq       uint64
	isPending bool
	notBefore time.Time // of the next call in a large room
}

func newPage(user string, call func(string, proto.Message) ([]byte, error)) *page {
	return &page{user: user, call: call, markers: map[string]*marker{}, known: map[string]bool{}}
}

// show reacts to a message that the user sees.
func (p *page) show(m message) {
	if string(m.sender) == p.user { // a send moves the marker
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	if !m.hasProfile && !p.known[string(m.sender)] {
		p.known[string(m.sender)] = true
		p.wanted = append(p.wanted, string(m.sender))
		if len(p.wanted) == 1 {
			time.AfterFunc(drawDelay, p.loadProfiles)
		}
	}

	read := p.markers[string(m.room)]
	if read == nil {
		// The room has been open for long, so a part of the delay is over.
		// Otherwise a short measurement would have all markers, or none.
		read = &marker{room: string(m.room), notBefore: time.Now().Add(rand.N(crowdDelay()))}
		p.markers[read.room] = read
	}
	if m.seq <= read.seq {
		return
	}
	read.seq = m.seq
	if !read.isPending {
		p.scheduleMarkerLocked(read)
	}
}

func (p *page) loadProfiles() {
	p.mu.Lock()
	wanted := p.wanted
	p.wanted = nil
	p.mu.Unlock()

	for names := range slices.Chunk(wanted, accountsBatch) {
		request := &chatpb.BatchGetAccountsRequest{Names: names}
		_, _ = p.call(chatpb.AccountService_BatchGetAccounts_FullMethodName, request) // reports its error
	}
}

func (p *page) scheduleMarkerLocked(read *marker) {
	// Real pages draw a message at different times.
	delay := markerDelay + rand.N(markerDelay/5)
	if p.isLarge {
		delay = max(time.Until(read.notBefore), delay)
	}

	read.isPending = true
	time.AfterFunc(delay, func() { p.sendMarker(read) })
}

func (p *page) sendMarker(read *marker) {
	p.mu.Lock()
	request := &chatpb.MarkReadRequest{OperationId: ulid.Make().String(), RoomId: read.room, Seq: read.seq}
	read.notBefore = time.Now().Add(crowdDelay())
	p.mu.Unlock()

	_, _ = p.call(chatpb.MessageService_MarkRead_FullMethodName, request) // reports its error

	p.mu.Lock()
	defer p.mu.Unlock()
	read.isPending = false
	if read.seq > request.Seq {
		p.scheduleMarkerLocked(read)
	}
}

func crowdDelay() time.Duration { return minCrowdDelay + rand.N(maxCrowdDelay-minCrowdDelay) }
