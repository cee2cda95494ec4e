//go:build unix

package main

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sort"
	"sync"
	"time"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/chatpb"
)

// visit is the time that a team is online. Its users arrive one after the other.
// When all are there, it takes the slot of the team that has stayed longest.
type visit struct {
	team, slot int
	sessions   [teamSize]*session
	sends      sync.WaitGroup

	// busy.mu guards these fields.
	arrived      int
	acknowledged [teamSize][]string // the messages that each user must receive
}

// nextVisitLocked returns a visit of the team that has been away longest.
func (b *busy) nextVisitLocked() *visit {
	v := &visit{team: b.teams[b.visits%len(b.teams)], slot: b.visits % len(b.online)}
	b.visits++
	return v
}

// connectTeams connects teams whose pages have been open for long.
func (b *busy) connectTeams(ctx context.Context, count int) ([]*visit, error) {
	b.ShowProgress("connecting %d users", count*teamSize)
	visits := make([]*visit, count)
	b.mu.Lock()
	for i := range visits {
		visits[i] = b.nextVisitLocked()
	}
	b.mu.Unlock()

	return visits, harness.ForEach(ctx, count*teamSize, b.connectConcurrency, func(i int) error {
		v, place := visits[i/teamSize], i%teamSize
		v.sessions[place] = b.newSession(ctx, userAt(v.team, place, b.N))
		request := &chatpb.SubscribeRequest{RoomSignals: true}
		_, err := v.sessions[place].call(chatpb.EventService_Subscribe_FullMethodName, request)
		return err
	})
}

// load makes the traffic of mix until running ends. The users who arrive
// meanwhile stay until their team leaves, or ctx ends.
func (b *busy) load(ctx, running context.Context, rate float64) {
	harness.Pace(running, rate, func() {
		if rand.IntN(messagesPerVisit) == 0 {
			b.background.Go(func() { b.arrive(ctx) })
		}
		b.send()
	})
}

// startLoad runs load in the background. stop waits for the last send.
func (b *busy) startLoad(ctx context.Context, rate float64) (stop func()) {
	running, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() { b.load(ctx, running, rate) })
	return func() {
		cancel()
		group.Wait()
	}
}

// send lets a random member of a random room type and send.
func (b *busy) send() {
	rank := sort.SearchFloat64s(b.activity, rand.Float64()*b.activity[len(b.activity)-1])
	b.mu.Lock()
	v := b.online[rank%len(b.online)]
	v.sends.Add(1)
	b.mu.Unlock()
	defer v.sends.Done()

	room := rank / len(b.online)
	id, members := b.roomID(v, room), teamRooms[room]
	sender := v.sessions[members[rand.IntN(len(members))]]
	text, err := typeAndSend(&b.timings, sender.call, id, b.lines)

	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.failedSends++
		return
	}
	for _, place := range members {
		v.acknowledged[place] = append(v.acknowledged[place], id+text)
	}
}

func (b *busy) roomID(v *visit, room int) string { return b.roomIDs[room*countTeams(b.N)+v.team] }

// arrive lets the next user open the app.
func (b *busy) arrive(ctx context.Context) {
	b.mu.Lock()
	place := b.arrivals % teamSize
	b.arrivals++
	if place == 0 {
		b.arriving = b.nextVisitLocked()
	}
	v := b.arriving
	b.mu.Unlock()

	for { // the user reloads a page that fails
		start := time.Now()
		s := b.newSession(ctx, userAt(v.team, place, b.N))
		err := s.page.open(b.roomID(v, place))
		b.timings.Add("opening of the app", start, err)
		if err == nil {
			v.sessions[place] = s
			break
		}

		s.leave()
		if harness.Sleep(ctx, maxBackoff) != nil {
			return
		}
	}

	var leaving *visit
	b.mu.Lock()
	v.arrived++
	if v.arrived == teamSize {
		leaving, b.online[v.slot] = b.online[v.slot], v
	}
	b.mu.Unlock()

	if leaving != nil {
		b.endVisit(ctx, leaving)
	}
}

// endVisit disconnects a team when each of its users has received each
// acknowledged message exactly once.
func (b *busy) endVisit(ctx context.Context, v *visit) {
	v.sends.Wait()

	var err error
	checked := 0
	for place, s := range v.sessions {
		if err == nil { // each failure takes two minutes
			err = harness.Retry(ctx, time.Second, func(context.Context) error { return s.check(v.acknowledged[place]) })
			checked += len(v.acknowledged[place])
		}
		s.leave()
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.checked += checked
	b.deliveryErr = cmp.Or(b.deliveryErr, err)
}

func (b *busy) countRejection(reason string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rejections[reason]++
}

// countInterruption counts a page as offline, until it calls resume.
func (b *busy) countInterruption() (resume func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.interruptions++
	b.offline++

	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.offline--
		b.lastResumed = time.Now()
	}
}
