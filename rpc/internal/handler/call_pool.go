package handler

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/state"
)

// Guests and new accounts cost nothing, so those of one network form a pool and
// share their limits. The state knows the pool of each account.

// poolTag returns the number by which the state finds the pool for a new
// account of a client. It has only 20 bits, like a networkTag.
func poolTag(client clientAddress) uint32 {
	sum := sha256.Sum256([]byte(client.network.String()))
	return 1 + binary.BigEndian.Uint32(sum[:])>>12
}

// poolKey is the context key of the ID of the caller's pool.
type poolKey struct{}

func ratesPerSecond(name string, n int, burst time.Duration) *limit.PooledRates {
	return limit.NewPooledRates(name, n, state.PoolFactor, time.Second, burst)
}

// rateKey returns the key of the caller for rate limits.
func rateKey(ctx context.Context) limit.Caller {
	pool, _ := ctx.Value(poolKey{}).(uint64)
	return limit.Caller{Account: callerFromContext(ctx).Account, Pool: pool}
}

// queueKey returns the key of the caller for fair queues. All accounts of a
// pool have the same key.
func queueKey(ctx context.Context) uint64 {
	c := rateKey(ctx)
	return cmp.Or(c.Pool, c.Account)
}

// setLimits writes into commands which limits apply to their caller. A
// privileged call is exempt from the limits of accounts. All customers of a bot
// share its account, so the rate limits of a bot count for each room.
func (s *Service) setLimits(ctx context.Context, commands ...*state.Command) {
	caller := rateKey(ctx)
	privileged := isPrivileged(ctx)
	isBot := false
	if !privileged && caller.Account != 0 {
		// Without a state, the proposal fails too.
		_ = s.withView(func(v *state.View) error {
			isBot = v.IsBot(caller.Account)
			return nil
		})
	}

	for _, c := range commands {
		c.Privileged = privileged
		c.Pool = caller.Pool
		if isBot {
			c.RateRoom = state.RateRoom(c)
		}
	}
}
