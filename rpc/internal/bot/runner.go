// Package bot runs the bots of the application. Each bot is a sink, from whose
// events the leader learns which rooms have questions. DESIGN.md explains why
// each answer appears once, and why no room delays another.
package bot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/sink"
)

const (
	// SinkPrefix and the name of a bot form the name of its sink.
	SinkPrefix = "bot:"

	// MaxTimeout is the largest [Bot.Timeout].
	MaxTimeout = time.Hour

	// maxAge is the age at which a question is skipped, because its operation
	// ID could expire before the answer begins.
	maxAge = state.OperationWindow - MaxTimeout
)

// Bot is a bot of the application. The type Bot of package chat describes the
// fields. Resume may be nil.
type Bot struct {
	Name, DisplayName string
	Answer, Resume    Func
	Timeout           time.Duration
}

// Func is a function of the application that answers a question.
type Func func(context.Context, Question, *Answer) error

// Question has the fields of the type Question of package chat.
type Question struct {
	Message     client.Message
	Room        client.Room
	Mentioned   bool
	Interrupted *client.Message
	Client      *client.Client
}

// Accounts has the methods of handler.Service that a [Runner] uses.
type Accounts interface {
	EnsureBot(ctx context.Context, name, displayName string) (state.Account, error)
	IsReservedName(name string) bool
}

// Options configure a [Runner]. All fields are required, except Bots.
type Options struct {
	Bots     []Bot
	Replica  sink.Replica
	State    sink.State
	Accounts Accounts
	// Client returns a client that acts as a user on this node.
	Client func(ctx context.Context, user string) (*client.Client, error)
	Logger *zap.Logger
}

// Runner runs the bots of a node, whenever their sinks deliver events. Its
// goroutines are, for each bot, term.watch, term.receiveStops, term.serve for
// each room that is being answered, and the calls of the bot's functions.
type Runner struct {
	options  Options
	workers  []*worker
	draining atomic.Bool // no further call begins

	ctx        context.Context // ends with Drain or Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup // without the calls of the functions
}

// NewRunner returns a Runner. Pass its [Runner.Sinks] to a sink.Runner.
func NewRunner(o Options) *Runner {
	r := &Runner{options: o}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	for _, b := range o.Bots {
		r.workers = append(r.workers, &worker{
			Bot:      b,
			runner:   r,
			log:      o.Logger.With(zap.String("bot", b.Name)),
			warnings: rate.Sometimes{First: 10, Interval: time.Second},
			panics:   rate.Sometimes{First: 10, Interval: time.Second},
		})
	}
	return r
}

// Sinks returns a sink for each bot.
func (r *Runner) Sinks() (sinks []sink.Sink) {
	for _, w := range r.workers {
		sinks = append(sinks, sink.Sink{Name: SinkPrefix + w.Name, MaxLag: maxAge, Deliver: w.deliver, Queue: w})
	}
	return sinks
}

// Register creates the accounts of the bots. The state of the node must be up
// to date. If a name cannot be used, Register still returns nil, so that the
// node can serve clients. The sink of that bot then fails with the reason.
func (r *Runner) Register(ctx context.Context) error {
	for _, w := range r.workers {
		if w.registered.Load() {
			continue
		}

		_, err := w.ensureAccount(ctx)
		if errors.Is(err, chaterr.ErrNameTaken) || errors.Is(err, chaterr.ErrInvalid) ||
			errors.Is(err, chaterr.ErrNoSpace) {
			w.log.Error("a bot has no account", zap.Error(err))
		} else if err != nil {
			return err
		}
		w.registered.Store(true)
	}
	return nil
}

// IsWriting reports whether an open message is the answer of a function that
// still runs on this node.
func (r *Runner) IsWriting(m state.OpenStream) bool {
	return slices.ContainsFunc(r.workers, func(w *worker) bool {
		t := w.term.Load()
		return t != nil && t.isWriting(m)
	})
}

// Drain begins no further call, and lets the current calls finish. When ctx
// ends, it cancels them, and leaves their questions to the next leader.
func (r *Runner) Drain(ctx context.Context) {
	r.draining.Store(true)
	for _, w := range r.workers {
		t := w.term.Load()
		for t != nil && t.isBusy() && ctx.Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
	}
	r.cancel()
}

// Close cancels the calls and waits for the goroutines, but not for functions
// that ignore their context. Close the sink.Runner first.
func (r *Runner) Close() {
	r.cancel()
	r.goroutines.Wait()
}

// worker is one bot on this node. It outlives the terms of the leader.
type worker struct {
	Bot
	runner     *Runner
	log        *zap.Logger
	warnings   rate.Sometimes // users can cause them at will
	panics     rate.Sometimes
	registered atomic.Bool
	calls      atomic.Int32         // that have not returned, of all terms
	term       atomic.Pointer[term] // nil before the node has led
}

var _ sink.Queue = (*worker)(nil)

// Begin implements [sink.Queue].
func (w *worker) Begin(ctx context.Context, number uint64) error {
	if old := w.term.Swap(nil); old != nil {
		old.cancel()
	}

	account, err := w.ensureAccount(ctx)
	if err != nil {
		return err
	}
	c, err := w.runner.options.Client(ctx, account.Name)
	if err != nil {
		return err
	}

	t := &term{
		worker:        w,
		number:        number,
		account:       account,
		client:        c,
		stops:         stopListener{calls: map[string]context.CancelCauseFunc{}},
		conversations: map[uint64]*conversation{},
		loads:         map[owner]*load{},
	}
	t.ctx, t.cancel = context.WithCancel(w.runner.ctx)
	w.term.Store(t)
	w.runner.goroutines.Go(t.watch)
	return nil
}

// Active implements [sink.Queue].
func (w *worker) Active() bool {
	t := w.term.Load()
	return t != nil && (t.ctx.Err() == nil || w.runner.ctx.Err() != nil)
}

// Finished implements [sink.Queue].
func (w *worker) Finished(delivered state.Position) state.Position {
	if t := w.term.Load(); t != nil {
		return t.finished(delivered)
	}
	return state.Position{}
}

func (w *worker) deliver(_ context.Context, events []state.SinkEvent) error {
	return w.term.Load().add(events)
}

func (w *worker) ensureAccount(ctx context.Context) (state.Account, error) {
	a, err := w.runner.options.Accounts.EnsureBot(ctx, w.Name, w.DisplayName)
	if err != nil {
		err = fmt.Errorf("create the account of bot %q: %w", w.Name, err)
	}
	return a, err
}

func (w *worker) warn(message string, fields ...zap.Field) {
	w.warnings.Do(func() { w.log.Warn(message, fields...) })
}

// withView calls read with a new view of the state.
func (w *worker) withView(read func(*state.View) error) error {
	v, err := w.runner.options.State.View()
	if err != nil {
		return err
	}
	defer func() { _ = v.Close() }() // only read
	return errors.Join(read(v), v.Err())
}
