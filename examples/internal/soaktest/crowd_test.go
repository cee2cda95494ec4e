//go:build linux && full

package soaktest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"example.com/chat/rpc/client"
)

// crowdMessages is what each member of the crowd sends during a gathering.
const crowdMessages = 2

// crowd has the members of the lively room.
var crowd = func() (names []string) {
	for i := range 100 {
		names = append(names, fmt.Sprint("fan", i))
	}
	return names
}()

// gather makes a room lively for about five seconds. The crowd connects at once,
// and each member must receive all messages, in their order.
func (s *soak) gather(ctx context.Context) error {
	var subscribed, members sync.WaitGroup
	errs := make([]error, len(crowd))
	subscribed.Add(len(crowd))
	for i, name := range crowd {
		members.Go(func() {
			c := connect(name, s.addresses)
			defer func() { _ = c.Close() }() // also ends the subscription

			events, err := c.Subscribe(ctx, client.SubscribeOptions{})
			subscribed.Done()
			subscribed.Wait()
			if err == nil {
				err = s.takePart(ctx, c, events)
			}
			errs[i] = err
		})
	}

	members.Wait()
	return errors.Join(errs...)
}

func (s *soak) takePart(ctx context.Context, c *client.Client, events *client.Subscription) error {
	for range crowdMessages {
		time.Sleep(rand.N(5 * time.Second / crowdMessages))
		if err := s.send(ctx, c, s.lively, s.newDraft()); err != nil {
			return err
		}
	}

	var last uint64
	for missing := crowdMessages * len(crowd); missing > 0; {
		e, err := events.Next(ctx)
		switch {
		case err != nil:
			return fmt.Errorf("%d messages are missing: %w", missing, err)
		case e.Kind != client.MessageSent:
			continue
		case last != 0 && e.Message.Seq != last+1:
			return fmt.Errorf("message %d follows %d", e.Message.Seq, last)
		}

		last = e.Message.Seq
		missing--
	}
	return c.MarkRead(ctx, s.lively, last)
}
