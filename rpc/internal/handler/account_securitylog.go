package handler

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"
)

// securityEvent is a kind of line in the log "security".
type securityEvent struct {
	message  string
	maxLines int // in each securityLogInterval, without the summary
}

// These are the security events. Each kind has its own limit, so that a flood
// of one kind hides no other kind.
var (
	registered       = securityEvent{"a user has registered", 10}
	guestCreated     = securityEvent{"a guest has logged in", 10}
	loggedIn         = securityEvent{"a user has logged in", 100}
	operatorLoggedIn = securityEvent{"an operator has logged in", 100}
	passwordChanged  = securityEvent{"a user has changed the password", 100}
	accountDeleted   = securityEvent{"a user has deleted the account", 10}
	roomDeleted      = securityEvent{"a user has deleted a room", 100}

	wrongPassword        = securityEvent{"rejected a wrong name or password", 10}
	guessesLimited       = securityEvent{"rejected a login after too many wrong passwords", 10}
	disabledLogin        = securityEvent{"rejected the login of a disabled account", 10}
	registrationsLimited = securityEvent{"rejected too many registrations", 10}
	plaintextRejected    = securityEvent{"rejected a password without TLS", 10}
	unknownToken         = securityEvent{"rejected a token without a session", 10}
	noOperator           = securityEvent{"rejected a call from a user who is not an operator", 10}
	noHostKey            = securityEvent{"rejected a call without a host key", 10}
	oldOperatorLogin     = securityEvent{"rejected a change by an operator without a recent login", 10}
)

const (
	securityLogInterval = time.Minute

	// maxCountedSources is the number of sources whose events of one kind are
	// counted separately for the summary.
	maxCountedSources = 1024
)

// securityLog writes security events. Unauthenticated clients cause most of
// these events, and must not be able to fill the disk with them. So in each
// interval, only the first event of a kind from each source gets a line, up to
// the limit of the kind. One summary for each kind counts the other events.
//
// The lines have the level Info, because a wrong password is not the cluster's
// fault.
type securityLog struct {
	log *zap.Logger

	mu     sync.Mutex // guards the fields below
	counts map[securityEvent]*eventCounts
	timer  *time.Timer // calls flush; nil while counts is nil
}

// eventSource is the cause of an event. Either field may be empty.
type eventSource struct{ account, address string }

// eventCounts has the events of one kind in the current interval.
type eventCounts struct {
	bySource map[eventSource]int
	omitted  int // events without a line
}

// logSecurity records an event that the caller of ctx has caused for an
// account.
func (s *Service) logSecurity(ctx context.Context, e securityEvent, account string, fields ...zap.Field) {
	source := eventSource{account: account, address: s.loggedAddress(ctx)}
	if s.securityLog.count(e, source) {
		s.securityLog.log.Info(e.message,
			append(fields, zap.String("account", account), zap.String("address", source.address))...)
	}
}

// count counts an event, and reports whether the event gets a line.
func (l *securityLog) count(e securityEvent, source eventSource) (hasLine bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.counts == nil {
		l.counts = map[securityEvent]*eventCounts{}
		l.timer = time.AfterFunc(securityLogInterval, l.flush)
	}
	c := l.counts[e]
	if c == nil {
		c = &eventCounts{bySource: map[eventSource]int{}}
		l.counts[e] = c
	}

	isNew := c.bySource[source] == 0
	hasLine = isNew && len(c.bySource) < e.maxLines
	if !hasLine {
		c.omitted++
	}
	if !isNew || len(c.bySource) < maxCountedSources {
		c.bySource[source]++
	}
	return hasLine
}

// flush writes the summaries, each with the most frequent source, and ends the
// interval.
func (l *securityLog) flush() {
	l.mu.Lock()
	counts := l.counts
	if counts != nil {
		l.timer.Stop()
	}
	l.counts = nil
	l.timer = nil
	l.mu.Unlock()

	for e, c := range counts {
		if c.omitted == 0 {
			continue
		}

		var top eventSource
		for source, n := range c.bySource {
			if n > c.bySource[top] {
				top = source
			}
		}
		l.log.Info("omitted similar lines", zap.String("line", e.message), zap.Int("omitted", c.omitted),
			zap.Int("sources", len(c.bySource)), zap.String("top_account", top.account),
			zap.String("top_address", top.address), zap.Int("top_count", c.bySource[top]))
	}
}
