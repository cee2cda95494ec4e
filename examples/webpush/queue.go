package webpush

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"go.uber.org/zap"

	"example.com/chat"
)

// enqueue adds a push message to the queue of a user, unless the devices of the
// user do not need it.
func (s *Sender) enqueue(ctx context.Context, node *chat.Node, r chat.Recipient, n notification) error {
	select {
	case s.users <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("notifications of %d users wait: %w", maxUsers, ctx.Err())
	}
	s.mu.Lock()
	queue, running := s.queues[r.User]
	n, needed := s.devices.apply(r.User, n, r.Since)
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
			s.notifyUser(node, r.User, n, removed)
		}
	})
	return nil
}

// merge adds a push message to a queue, and removes the messages that it makes
// unnecessary. If the queue is full, the oldest message is dropped.
func merge(queue []notification, n notification) []notification {
	if n.Action == actionBadge && len(queue) > 0 {
		return queue // each message gets the badge when it is sent
	}
	queue = slices.DeleteFunc(queue, func(old notification) bool {
		switch {
		case old.Action == actionBadge:
			return true
		case n.Action == actionShow:
			return old.Tag == n.Tag && !old.closesRoom()
		case old.Action != actionClose:
			if n.Action == actionUpdate && n.covers(&old) {
				n.Action, n.ID = old.Action, old.ID // the user may not have been told yet
				return true
			}
			return n.covers(&old)
		case n.Action == actionClose && old.Tag == n.Tag:
			n.FirstSeq, n.LastSeq = min(n.FirstSeq, old.FirstSeq), max(n.LastSeq, old.LastSeq)
			return true
		default:
			return false
		}
	})
	return append(queue[max(0, len(queue)+1-maxQueued):], n)
}

func (s *Sender) dequeue(user string) (n notification, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue := s.queues[user]
	if len(queue) == 0 || s.ctx.Err() != nil {
		delete(s.queues, user)
		return n, false
	}
	s.queues[user] = queue[1:]
	return queue[0], true
}

// notifyUser sends a push message to each device of a user, the newest session
// first. It adds the tokens that are no longer valid to removed.
func (s *Sender) notifyUser(node *chat.Node, user string, n notification, removed map[string]bool) {
	n.Badge, _ = node.Badge(s.ctx, user) // 0 after an error, which the next message corrects
	s.mu.Lock()
	needed := s.devices.setBadge(user, n)
	s.mu.Unlock()
	if !needed {
		return
	}
	content, _ := json.Marshal(n) // never fails
	for _, token := range slices.Backward(n.tokens) {
		if removed[token] {
			continue
		}
		s.requests <- struct{}{}
		err := s.postMessage(s.ctx, token, content)
		<-s.requests
		if errors.Is(err, errUnsubscribed) {
			removed[token] = true
			ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
			err = node.RemovePushToken(ctx, user, token)
			cancel()
		}
		if s.ctx.Err() != nil {
			return
		}
		if err != nil {
			s.log.Info("cannot send a push notification", zap.String("user", user), zap.Error(err))
		}
	}
}
