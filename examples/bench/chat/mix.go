//go:build unix

package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sort"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/chatpb"
)

// These constants describe the load of the profile mix.
const (
	mixRate = 100 // messages per second

	// typingTime is how long before a message its sender signals "typing".
	typingTime = 500 * time.Millisecond
	// messagesPerVisit is the number of messages for each opening of the app.
	messagesPerVisit = 20

	// At the highest rate, 99 % of sends and deliveries take less than
	// mixLimit. A bisection finds that rate between mixRate and maxMixRate.
	mixLimit      = 250 * time.Millisecond
	maxMixRate    = 64 * mixRate
	mixBisections = 6

	// maxRest limits the wait for the backlog of a rate that was too high.
	maxRest = 10 * time.Second
)

// mix is a run of the profile mix. It has as many rooms as users. Their sizes,
// from 2 to 50 members, and their activity follow Zipf's law.
type mix struct {
	*gateway
	lines    []string
	rooms    []mixRoom
	browsers []*browser // by user
	timings  harness.Timings
}

type mixRoom struct {
	id       string
	members  []int
	activity float64 // of this room and all before it
}

// runMix is the profile mix.
func runMix(ctx context.Context, c *harness.Cluster) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	m := &mix{rooms: make([]mixRoom, c.N), browsers: make([]*browser, c.N)}
	if m.lines, err = c.ReadLines(); err != nil {
		return err
	}
	if m.gateway, err = newGateway(c); err != nil {
		return err
	}
	if err := m.createRooms(ctx); err != nil {
		return err
	}

	c.ShowProgress("connecting %d users", c.N)
	err = harness.ForEach(ctx, c.N, harness.SetupConcurrency, func(user int) error { return m.connect(ctx, user) })
	if err != nil {
		return err
	}

	c.BeginSection("steady")
	timed, err := m.measure(ctx, cmp.Or(c.Rate, mixRate))
	if err := cmp.Or(err, timed.Err); err != nil {
		return err
	}
	sends := float64(max(len(timed.Durations["send"]), 1))
	for _, name := range []string{"send", "delivery", "opening of the app"} {
		c.AddPercentiles(name, timed.Durations[name])
	}
	c.AddFigure("message, log entries", float64(timed.LogEntries)/sends)
	c.AddFigure("message, frames", float64(len(timed.Durations["frame"]))/sends)
	c.AddCost("message", timed.Growth, int(sends))

	hasFewCalls := c.For < time.Second // too few for a percentile
	if hasFewCalls || c.Rate > 0 {
		return nil
	}
	c.BeginSection("rate")
	measure := func(rate float64) (harness.Timed, error) { return m.measure(ctx, rate) }
	_, err = measureHighestRate(ctx, c, mixRate, maxMixRate, measure)
	return err
}

// createRooms creates the same rooms in each run, with ten messages for each.
func (m *mix) createRooms(ctx context.Context) error {
	m.ShowProgress("creating %d rooms", m.N)
	random := rand.New(rand.NewPCG(1, 2))
	sizes := rand.NewZipf(random, 2, 2, 48)
	activity := 0.0
	for i := range m.rooms {
		activity += roomActivity(i)
		m.rooms[i].activity = activity
		users := random.Perm(m.N)
		size := min(m.N, 2+int(sizes.Uint64()))
		m.rooms[i].members = append([]int(nil), users[:size]...)
	}

	err := harness.ForEach(ctx, m.N, harness.SetupConcurrency, func(i int) (err error) {
		m.rooms[i].id, err = m.createRoom(ctx, roomName(i), m.rooms[i].members)
		return err
	})
	if err != nil {
		return err
	}

	return harness.ForEach(ctx, 10*m.N, 4*harness.SetupConcurrency, func(i int) error {
		room, user := m.pick()
		return m.Send(ctx, user, room, m.lines[i%len(m.lines)])
	})
}

// roomActivity returns the relative rate of the room with a rank.
func roomActivity(rank int) float64 { return 1 / float64(rank+50) }

// pick returns a random room, and one of its members.
func (m *mix) pick() (room string, user int) {
	activity := rand.Float64() * m.rooms[len(m.rooms)-1].activity
	r := m.rooms[sort.Search(len(m.rooms)-1, func(i int) bool { return m.rooms[i].activity > activity })]
	return r.id, r.members[rand.IntN(len(r.members))]
}

func (m *mix) measure(ctx context.Context, rate float64) (harness.Timed, error) {
	m.ShowProgress("%.0f messages per second", rate)
	return m.MeasureTimings(ctx, &m.timings, func(running context.Context) {
		harness.Pace(running, rate, func() {
			if rand.IntN(messagesPerVisit) == 0 {
				go m.openApp(ctx)
			}

			room, user := m.pick()
			_, _ = typeAndSend(&m.timings, m.browsers[user].call, room, m.lines) // records its error
		})
	})
}

// typeAndSend signals "typing", and then sends a random line, which it returns.
func typeAndSend(
	t *harness.Timings, call func(string, proto.Message) ([]byte, error), room string, lines []string,
) (string, error) {
	go func() {
		start := time.Now()
		typing := &chatpb.SendSignalRequest{Target: toRoom(room), Name: "typing"}
		_, err := call(chatpb.EventService_SendSignal_FullMethodName, typing)
		t.Add("typing", start, err)
	}()
	time.Sleep(typingTime)

	start := time.Now()
	text := harness.Stamp(lines[rand.IntN(len(lines))])
	_, err := call(chatpb.MessageService_Send_FullMethodName, newSend(room, text))
	t.Add("send", start, err)
	return text, err
}

// measureHighestRate bisects the logarithm of the rate between low and high.
func measureHighestRate(
	ctx context.Context, c *harness.Cluster, low, high float64, measure func(rate float64) (harness.Timed, error),
) (float64, error) {
	floor, ceiling := low, high
	for range mixBisections {
		rate := math.Sqrt(low * high)
		timed, err := measure(rate)
		if err != nil {
			return 0, err
		}

		if keepsUp(timed, rate, mixLimit) {
			low = rate
			continue
		}
		high = rate
		if err := c.AwaitRest(ctx, maxRest); err != nil {
			return 0, err
		}
	}

	if low == floor || high == ceiling {
		return 0, fmt.Errorf("the highest rate is not between %.0f and %.0f a second; "+
			"run on an idle machine, or widen this range in the profile's constants", floor, ceiling)
	}
	c.AddFigure(fmt.Sprintf("highest rate with a p99 below %d ms, per second", mixLimit.Milliseconds()), low)
	return low, nil
}

// keepsUp reports whether the cluster has carried a rate with a p99 below limit.
func keepsUp(timed harness.Timed, rate float64, limit time.Duration) bool {
	// Messages arrive at random times, so their number varies by its square root.
	expected := rate * timed.Elapsed.Seconds()
	tolerance := max(expected/10, 4*math.Sqrt(expected))
	hasRate := float64(len(timed.Durations["send"])) > expected-tolerance
	return hasRate && slowestP99(timed) < limit && timed.Failures == 0
}

// slowestP99 returns the p99 of sends or that of deliveries, whichever is higher.
func slowestP99(timed harness.Timed) time.Duration {
	return max(timed.P99("send"), timed.P99("delivery"))
}

// connect gives a user a browser. Half of the recipients of a message see it.
func (m *mix) connect(ctx context.Context, user int) error {
	b := &browser{}
	m.browsers[user] = b
	p := newPage(harness.UserName(user), func(method string, request proto.Message) ([]byte, error) {
		start := time.Now()
		response, err := b.call(method, request)
		m.timings.Add("call of a page", start, err)
		return response, err
	})

	err := b.connect(ctx, m.gateway, user, func(frame []byte) {
		m.timings.Add("frame", time.Now(), nil)
		forEachMessage(frame, func(received message) {
			isStamped := m.timings.AddDelivery(string(received.text))
			if isStamped && rand.IntN(2) == 0 {
				p.show(received)
			}
		})
	})
	if err != nil {
		return err
	}
	return b.subscribe()
}

// openApp connects, opens a room, and leaves.
func (m *mix) openApp(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	start := time.Now()
	room, user := m.pick()
	b := &browser{}
	err := b.connect(ctx, m.gateway, user, func([]byte) {})
	if err == nil {
		err = newPage(b.user, b.call).open(room)
	}
	m.timings.Add("opening of the app", start, err)
}
