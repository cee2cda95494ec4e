package webpush

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"example.com/chat"
	"example.com/chat/internal/base/wait"
	"example.com/chat/rpc/internal/retryafter"
)

// enqueue adds a push message to the queue of a user, unless the devices of the
// user do not need it.
func (s *Sender) enqueue(ctx context.Context, node *chat.Node, r chat.Recipient, n notification) error {
	select {
	case s.users <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("notifications for %d users are waiting: %w", maxUsers, ctx.Err())
	}

	s.mu.Lock()
	n.term = s.devices.term
	queue, running := s.queues[r.User]
	n, needed := s.devices.apply(r.User, n, r.Since)
	needed = needed && (running || n.isVisible())
	if needed {
		s.queues[r.User] = merge(queue, n)
	}
	s.mu.Unlock()
	if running || !needed {
		<-s.users
		return nil
	}

	s.goroutines.Go(func() {
		defer func() { <-s.users }()
		removed := map[string]bool{} // waiting messages still have these tokens
		for n, ok := s.dequeue(r.User); ok; n, ok = s.dequeue(r.User) {
			if !n.isVisible() {
				continue // it has only changed the messages that were waiting
			}

			n.tokens = s.notifyUser(node, r.User, n, removed)
			if len(n.tokens) > 0 {
				s.retryLater(r.User, n)
			}
		}
	})
	return nil
}

// merge adds a push message to a queue, and removes the messages that it makes
// unnecessary. If the queue is full, the oldest message is dropped.
func merge(queue []notification, n notification) []notification {
	absorb := func(old notification) bool {
		switch {
		case n.closesLeftover: // which does not go to all devices
			return false
		case n.Action == actionShow:
			return old.Tag == n.Tag && !old.closesRoom()
		case old.Action != actionClose:
			if n.Action == actionUpdate && n.covers(&old) {
				// The user may not have been told yet. A device that has logged
				// out since then must not get the new text.
				hasEnded := func(token string) bool { return !slices.Contains(n.tokens, token) }
				n.Action = old.Action
				n.ID = old.ID
				n.tokens = slices.DeleteFunc(slices.Clone(old.tokens), hasEnded)
				return true
			}
			return n.covers(&old)
		case n.Action == actionClose && old.Tag == n.Tag:
			n.FirstSeq = min(n.FirstSeq, old.FirstSeq)
			n.LastSeq = max(n.LastSeq, old.LastSeq)
			return true
		default:
			return false
		}
	}
	queue = slices.DeleteFunc(queue, func(old notification) bool {
		isAbsorbed := absorb(old)
		if isAbsorbed && old.IsDeletion {
			n.IsDeletion = true
		}
		return isAbsorbed
	})

	dropped := max(0, len(queue)+1-maxQueued)
	return append(queue[dropped:], n)
}

// retryLater returns a notification to the queue of a user, where later events
// can still change or remove it. Retries get only half of the places for users,
// so that one broken push service does not block the others.
func (s *Sender) retryLater(user string, n notification) {
	if n.retries == maxRetries || len(s.users) > maxUsers/2 {
		return
	}

	pause := retryafter.Max
	for _, token := range n.tokens {
		pause = min(pause, s.pauseLeft(token))
	}
	backoff := wait.Backoff(n.retries, minBackoff, maxBackoff)
	n.retryTime = time.Now().Add(max(backoff, pause))
	if n.retries == 0 {
		n.failTime = time.Now()
	}
	if n.retryTime.Sub(n.failTime) > maxRetryTime {
		return
	}
	n.retries++

	s.mu.Lock()
	defer s.mu.Unlock()
	queue := []notification{n}
	for _, later := range s.queues[user] {
		queue = merge(queue, later)
	}
	s.queues[user] = queue
}

// dequeue waits until a push message of a user is due. It returns false if the
// queue is empty.
func (s *Sender) dequeue(user string) (n notification, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	isDue := func(n notification) bool { return time.Until(n.retryTime) <= 0 }
	for len(s.queues[user]) > 0 && s.ctx.Err() == nil {
		queue := s.queues[user]
		if i := slices.IndexFunc(queue, isDue); i >= 0 {
			n = queue[i]
			s.queues[user] = slices.Delete(queue, i, i+1)
			return n, true
		}

		s.mu.Unlock()
		select {
		case <-time.After(minBackoff):
		case <-s.ctx.Done():
		}
		s.mu.Lock()
	}

	delete(s.queues, user)
	return n, false
}

// notifyUser sends a push message to each device of a user, the newest session
// first. It adds the tokens that are no longer valid to removed, and returns
// those that need a retry.
func (s *Sender) notifyUser(node *chat.Node, user string, n notification, removed map[string]bool) (failed []string) {
	n.Badge = nil // the news must not wait for the count, which the next message corrects
	if badge, err := node.Badge(s.ctx, user); err == nil {
		n.Badge = &badge
	}

	content, _ := json.Marshal(n) // never fails
	for _, token := range slices.Backward(n.tokens) {
		if removed[token] {
			continue
		}
		if s.pauseLeft(token) > 0 {
			failed = append(failed, token)
			continue
		}

		s.requests <- struct{}{}
		maySend, err := s.maySend(node, user, &n, token)
		isUndecided := err != nil
		if maySend {
			err = s.postMessage(s.ctx, token, content, n.Action == actionShow)
		}
		<-s.requests
		if isUndecided || errors.Is(err, errService) {
			failed = append(failed, token)
		}

		if errors.Is(err, errUnsubscribed) {
			removed[token] = true
			ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
			err = node.RemovePushToken(ctx, user, token)
			cancel()
		}
		if s.ctx.Err() != nil {
			return nil
		}
		if err != nil {
			s.log.Info("cannot send a push notification", zap.String("user", user), zap.Error(err))
		}
	}

	slices.Reverse(failed)
	return failed
}

// maySend reports whether a push message may still go to a device, which may
// have logged out while the message was waiting. An error decides nothing.
func (s *Sender) maySend(node *chat.Node, user string, n *notification, token string) (bool, error) {
	if n.retries == 0 && time.Since(n.tokenTime) < maxTokenAge {
		return true, nil
	}

	tokens, err := node.PushTokens(s.ctx, user)
	if err != nil {
		return false, err
	}

	isRetriedNews := n.Action == actionShow && n.retries > 0
	if isRetriedNews && n.term != node.Status().Term {
		return false, nil // only the new leader would learn of a deletion
	}
	return slices.Contains(tokens, token), nil
}
