// Package sink delivers committed events to the sinks of the application. Only
// the leader delivers, and the position of each sink is part of the replicated
// state, so that the next leader continues there. MESSAGES.md of package
// internal/state describes how the events and the positions are stored.
package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

const (
	// cleanupInterval is the time between two searches for events that all
	// sinks have processed, or that are too old.
	cleanupInterval = time.Minute

	// stopTimeout is how long Close waits for a canceled Deliver to return.
	stopTimeout = 2 * time.Second
)

// Sink is a sink of the application. The type Sink of package chat describes
// Delay and Deliver. MaxLag includes the Delay here.
type Sink struct {
	Name    string
	MaxLag  time.Duration
	Delay   time.Duration
	Deliver func(context.Context, []state.SinkEvent) error
	Queue   Queue // nil if events are processed when Deliver returns
}

// Queue belongs to a sink whose Deliver only begins the work on its events.
type Queue interface {
	// Begin discards all work, because the delivery begins again at the stored
	// position. It is called in each term in which the node leads.
	Begin(ctx context.Context, term uint64) error
	// Active returns false if the queue needs another call of Begin.
	Active() bool
	// Finished returns the position, at most delivered, up to which the work on
	// all events is finished.
	Finished(delivered state.Position) state.Position
}

// Replica has the methods of replica.Replica that a [Runner] uses.
type Replica interface {
	Leading() bool
	Term() uint64
	ExpiryTime(context.Context) (time.Time, error)
	Linearizable(context.Context) error
	ProposeInternal(context.Context, proto.Message) (*state.Result, error)
}

// State has the methods of store.FSM that a [Runner] uses.
type State interface {
	View() (*state.View, error)
	Applied() uint64
	WaitApplied(ctx context.Context, index uint64) error
}

// Options configure a [Runner]. All fields are required, except Sinks.
type Options struct {
	NodeID  string
	Sinks   []Sink
	Replica Replica
	State   State
	Online  func(account uint64) bool
	Logger  *zap.Logger
}

// Runner runs the sinks of a node. A node without sinks needs a Runner too,
// because any node can become the leader, and the leader removes the old events
// of all sinks in the state.
//
// The goroutines of a Runner are cleanupLoop and, for each sink, worker.run and
// the current call of Deliver.
type Runner struct {
	options Options
	workers []*worker

	// backlogs are the backlogs that the last cleanup has found. The pointer is
	// nil if this node was not the leader then.
	backlogs atomic.Pointer[[]backlog]

	ctx        context.Context // of calls in progress
	cancel     context.CancelFunc
	running    context.Context // ends first; then no Deliver begins
	stop       context.CancelFunc
	goroutines sync.WaitGroup // without the calls of Deliver
}

// NewRunner returns a Runner that delivers nothing before [Runner.Start].
func NewRunner(o Options) *Runner {
	r := &Runner{options: o}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.running, r.stop = context.WithCancel(r.ctx)
	for _, s := range o.Sinks {
		r.workers = append(r.workers, &worker{
			Sink:     s,
			runner:   r,
			replica:  o.Replica,
			withheld: newWithheld(o.Online),
			limit:    maxEvents,
			size:     NewBatchSize(maxEvents, deliverTimeout),
		})
	}
	return r
}

// Start starts the goroutines. They deliver events whenever this node leads.
func (r *Runner) Start() {
	r.goroutines.Go(r.cleanupLoop)
	for _, w := range r.workers {
		r.goroutines.Go(w.run)
	}
}

// Register adds the sinks of this node to the replicated state, so that the
// cluster keeps all later events for these sinks. The state of the node must be
// up to date.
//
// If the cluster has too many sinks, Register still returns nil, so that the
// node can serve clients. The Runner then tries again in the background.
func (r *Runner) Register(ctx context.Context) error {
	for _, w := range r.workers {
		if err := w.register(ctx); err != nil && !errors.Is(err, chaterr.ErrLimit) {
			return err
		}
	}
	return nil
}

// HandleDeparture is for OnDeparture of package presence. It does not block.
func (r *Runner) HandleDeparture(account uint64, silence time.Duration) {
	for _, w := range r.workers {
		w.withheld.recordDeparture(account, silence)
	}
}

// Drain stops the delivery. It lets the current calls of Deliver finish and
// commits the positions of the sinks, so that the next leader redelivers no
// event. When ctx ends, Drain cancels the calls instead, and the next leader
// may redeliver events.
func (r *Runner) Drain(ctx context.Context) {
	if ctx.Err() != nil {
		r.cancel() // before a worker can commit its position
	}
	defer context.AfterFunc(ctx, r.cancel)()
	r.stop()
	r.goroutines.Wait()
}

// Close cancels the calls of Deliver and waits for the goroutines. It waits at
// most two seconds for a call of Deliver that ignores its context, and then
// leaves that call running.
func (r *Runner) Close() {
	r.cancel()
	r.goroutines.Wait()

	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	for _, w := range r.workers {
		w.waitReturned(ctx)
	}
}

func (r *Runner) cleanupLoop() {
	for wait.Sleep(r.running, cleanupInterval) {
		if !r.options.Replica.Leading() {
			r.backlogs.Store(nil)
		} else if err := r.removeOldEvents(); err != nil && r.running.Err() == nil {
			r.options.Logger.Info("cannot remove old events of sinks; trying again in a minute", zap.Error(err))
		}
	}
}

// removeOldEvents makes each sink skip the events that have waited for longer
// than its MaxLag, and removes the events that no sink needs. If a sink has
// such overdue events, and this node does not have that sink, removeOldEvents
// also suspends the sink.
func (r *Runner) removeOldEvents() error {
	now, err := r.options.Replica.ExpiryTime(r.running)
	if err != nil {
		return err
	}
	backlogs, err := readState(r, func(v *state.View) ([]backlog, error) {
		v.StopWhen(r.running.Err)
		return readBacklogs(v, now)
	})
	if err != nil {
		return err
	}
	r.backlogs.Store(&backlogs)

	for _, b := range backlogs {
		if b.OverdueIndex == 0 {
			continue
		}
		skip := &state.SkipSinkEvents{
			Name:    b.Name,
			Index:   b.OverdueIndex,
			TimeMs:  b.OldestTimeMS,
			Suspend: r.findWorker(b.Name) == nil,
		}
		if err := r.propose(r.running, skip); err != nil {
			return err
		}
		r.options.Logger.Warn("skipped events that a sink has not processed within MaxLag",
			zap.String("sink", b.Name), zap.Time("since", time.UnixMilli(b.OldestTimeMS)),
			zap.Bool("suspended", skip.Suspend))
	}

	needed, err := readState(r, func(v *state.View) (bool, error) { return v.NeedsSinkTrim(now.UnixMilli()) })
	if err != nil || !needed {
		return err
	}
	return r.propose(r.running, &state.TrimSinkEvents{})
}

// Findings reports the sinks that fail, and the sinks for which events wait
// although this node does not have them. On a node that is not the leader, it
// returns nil.
func (r *Runner) Findings() (findings []cluster.Finding) {
	if !r.options.Replica.Leading() {
		return nil
	}

	var backlogs []backlog
	if p := r.backlogs.Load(); p != nil {
		backlogs = *p
	}

	id := r.options.NodeID
	for _, w := range r.workers {
		if err := w.failure.Load(); err != nil {
			findings = append(findings, finding.Warning(cluster.SinkFails, id,
				fmt.Sprintf("sink %q fails on %s: %v%s", w.Name, id, *err, describeRemovals(backlogs, w.Name)),
				fmt.Sprintf("correct the cause; the sink misses events that have waited for %v", w.MaxLag)))
		}
	}

	for _, b := range backlogs {
		if r.findWorker(b.Name) == nil {
			end := time.UnixMilli(b.OldestTimeMS + b.MaxLagMS).UTC().Format(time.RFC3339)
			findings = append(findings, finding.Warning(cluster.SinkMissing, id,
				fmt.Sprintf("events are waiting for sink %q, which the leader %s does not have%s",
					b.Name, id, describeRemovals(backlogs, b.Name)),
				fmt.Sprintf("start all nodes with this sink; "+
					"if it was removed on purpose, wait until its events are dropped at %s", end)))
		}
	}
	return findings
}

// findWorker returns the worker of a sink, or nil if this node has no sink with
// this name.
func (r *Runner) findWorker(name string) *worker {
	if i := slices.IndexFunc(r.workers, func(w *worker) bool { return w.Name == name }); i >= 0 {
		return r.workers[i]
	}
	return nil
}

func (r *Runner) propose(ctx context.Context, payload proto.Message) error {
	_, err := r.options.Replica.ProposeInternal(ctx, payload)
	return err
}

// readState calls read with a new view of the state, and returns its result.
func readState[T any](r *Runner, read func(*state.View) (T, error)) (result T, err error) {
	v, err := r.options.State.View()
	if err != nil {
		return result, err
	}
	defer func() { _ = v.Close() }() // only read
	return read(v)
}
