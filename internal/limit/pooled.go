package limit

import (
	"time"

	"example.com/chat/internal/chaterr"
)

// Caller is the key of a [PooledRates].
type Caller struct {
	Account uint64
	Pool    uint64 // whose rate the account shares, or 0
	Kind    int32  // of the event, if each kind has a rate of its own
}

// PooledRates is like [Rates] for accounts that cost nothing, so that one party
// can have many of them. Each account has a rate, and all accounts of a pool
// together have a multiple of that rate. It is safe for concurrent use.
type PooledRates struct {
	name            string
	accounts, pools *Rates[Caller]
}

// NewPooledRates returns a limit of n events in each period for an account, and
// of factor times n events for a pool. See [NewRates].
func NewPooledRates(name string, n, factor int, period, burst time.Duration) *PooledRates {
	return &PooledRates{
		name:     name,
		accounts: NewRates[Caller](n, period, burst),
		pools:    NewRates[Caller](n, period/time.Duration(factor), burst),
	}
}

func (c Caller) account() Caller { return Caller{Account: c.Account, Kind: c.Kind} }
func (c Caller) pool() Caller    { return Caller{Pool: c.Pool, Kind: c.Kind} }

// Take counts n events of a caller, as [Rates.TakeN] does, or returns a
// [chaterr.RateError] with the name of the limit. Refused events count for
// neither rate, so a single account cannot use up the rate of its pool.
func (r *PooledRates) Take(c Caller, n int) error {
	if wait := r.accounts.TakeN(c.account(), n); wait > 0 {
		return &chaterr.RateError{Limit: r.name, Scope: "account", Delay: wait}
	}
	if c.Pool == 0 {
		return nil
	}
	if wait := r.pools.TakeN(c.pool(), n); wait > 0 {
		r.accounts.ReturnN(c.account(), n)
		return &chaterr.RateError{Limit: r.name, Scope: "address", Delay: wait}
	}
	return nil
}

// CountN is like [Rates.CountN].
func (r *PooledRates) CountN(c Caller, n int) {
	if r.accounts.CountN(c.account(), n); c.Pool != 0 {
		r.pools.CountN(c.pool(), n)
	}
}

// Return is like [Rates.Return].
func (r *PooledRates) Return(c Caller) {
	if r.accounts.Return(c.account()); c.Pool != 0 {
		r.pools.Return(c.pool())
	}
}

// Wait is like [Rates.Wait], and returns the longer of the two waits.
func (r *PooledRates) Wait(c Caller) time.Duration {
	wait := r.accounts.Wait(c.account())
	if c.Pool != 0 {
		wait = max(wait, r.pools.Wait(c.pool()))
	}
	return wait
}
