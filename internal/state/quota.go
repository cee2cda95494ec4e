package state

import (
	"cmp"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// settleCharges adds the charges of a command that has succeeded to the usage
// of the accounts. It returns a rejection if the command adds to the records of
// an actor who is then above the quota, or if checkRequester does. A command
// that adds nothing is never rejected.
func (t *tx) settleCharges(d decodedCommand) (rejection *Result) {
	t.chargeChanges()
	if r := t.checkRequester(); r != nil {
		return r
	}

	hasOperation := len(d.command.OperationId) > 0
	if hasOperation {
		t.charge(t.account, 0) // so that the loop reaches the actor
	}
	for _, c := range t.charges {
		isActor := c.account == t.account
		if c.bytes == 0 && !isActor {
			continue
		}

		u := t.usage(c.account)
		now := t.batch.meta.TimeMs
		if currentPool(u, now) == 0 {
			u.Pool = 0
			u.PoolEndMs = 0
		}

		// The operation of a removal is free. Deleting a short message would
		// otherwise raise the usage.
		var operation, pooled int64
		if isActor && hasOperation && c.bytes >= 0 {
			operation = operationBytes
		}
		u.RecordBytes += c.bytes
		own := t.addRecentBytes(c.account, u, operation)
		if u.Pool != 0 {
			pooled = t.addRecentBytes(u.Pool, t.usage(u.Pool), c.bytes+operation)
		}

		if isActor && !d.kind.admin {
			t.overQuota = t.actorExceedsQuota(u, own, pooled)
			if t.overQuota && c.bytes > 0 {
				return newRejection(fsmpb.Reason_REASON_QUOTA_EXCEEDED)
			}
		}
	}
	return nil
}

// addRecentBytes adds bytes that count until the end of the next day to the
// record u of an account or a pool. Negative bytes cancel the newest ones. It
// writes the record and returns the new total.
func (t *tx) addRecentBytes(id uint64, u *fsmpb.Usage, bytes int64) int64 {
	now := t.batch.meta.TimeMs
	today, yesterday := recentBytes(u, now)
	today += bytes
	u.Day = operationDay(now)
	u.DayBytes = max(0, today)
	u.EarlierBytes = max(0, yesterday+min(0, today))
	t.put(t.newUsageKey(id), u)
	return totalBytes(u, now)
}

// actorExceedsQuota is exceedsQuota for the actor. Bots and the application
// have only a quota of their own.
func (t *tx) actorExceedsQuota(u *fsmpb.Usage, own, pooled int64) bool {
	if !t.exceedsQuota(t.account, u, own, pooled, t.clusterQuota()) {
		return false
	}
	return u.QuotaBytes != nil || (!t.byApplication && !t.isBot(t.account))
}

// isAboveQuota is exceedsQuota for the stored usage of an account.
func (r *reader) isAboveQuota(account uint64, clusterQuota int64) bool {
	u := r.usage(account)
	pooled := totalBytes(r.usage(currentPool(u, r.logTimeMS)), r.logTimeMS)
	return r.exceedsQuota(account, u, totalBytes(u, r.logTimeMS), pooled, clusterQuota)
}

// exceedsQuota reports whether an account stores too much. u is its record, and
// own and pooled are the totals of the account and its pool.
func (r *reader) exceedsQuota(account uint64, u *fsmpb.Usage, own, pooled, clusterQuota int64) bool {
	if u.QuotaBytes != nil {
		return *u.QuotaBytes > 0 && own > *u.QuotaBytes
	}
	if clusterQuota == 0 || max(own, pooled/PoolFactor) <= clusterQuota {
		return false
	}
	return max(own/r.quotaYears(r.account(account)), pooled/PoolFactor) > clusterQuota
}

func (t *tx) clusterQuota() int64 {
	if t.batch.quota == nil { // decoding the settings for each message would allocate
		t.batch.quota = t.settings().QuotaBytes
	}
	return *t.batch.quota
}

// quotaYears returns how often an account has received the quotas of the
// cluster.
func (r *reader) quotaYears(a *fsmpb.Account) int64 {
	return 1 + max(0, r.logTimeMS-a.GetCreateTimeMs())/quotaPeriod.Milliseconds()
}

// totalBytes returns the bytes that count towards the quota at a time.
//
// Operations are deleted as a range after OperationWindow, and nobody knows
// whose they were. So they are counted by day, and count until the end of the
// next day. So do all charges of a pool. Otherwise abandoned accounts would
// fill it for good, and would lock out everybody who has their address later.
func totalBytes(u *fsmpb.Usage, nowMS int64) int64 {
	today, yesterday := recentBytes(u, nowMS)
	return u.RecordBytes + today + yesterday
}

func recentBytes(u *fsmpb.Usage, nowMS int64) (today, yesterday int64) {
	switch operationDay(nowMS) - u.Day {
	case 0:
		return u.DayBytes, u.EarlierBytes
	case 1:
		return 0, u.DayBytes
	default:
		return 0, 0
	}
}

func operationDay(timeMS int64) int64 { return timeMS / OperationWindow.Milliseconds() }

// setQuota gives an account a quota of its own, or removes it if bytes is
// negative.
func (t *tx) setQuota(account uint64, bytes int64) {
	u := t.usage(account)
	u.QuotaBytes = &bytes
	if bytes < 0 {
		u.QuotaBytes = nil
	}
	t.put(usageKey(account), u)
}

// firstPool is the lowest ID of a pool. No account has such an ID, so pools and
// accounts can be keys of the same map.
const firstPool = 1 << 63

// joinPool puts a new account into the pool of its kind and network, unless
// network is 0. Such accounts cost nothing, so limits for each of them would
// limit nothing. Guests stay in their pool, and persons leave it after
// NewAccountTime.
func (t *tx) joinPool(account uint64, kind AccountKind, network uint32) {
	if network == 0 {
		return
	}

	u := t.usage(account)
	u.Pool = firstPool | uint64(kind)<<32 | uint64(network)
	u.PoolEndMs = 0
	if kind != Guest {
		u.PoolEndMs = t.batch.meta.TimeMs + NewAccountTime.Milliseconds()
	}
	t.put(usageKey(account), u)
}

// leavePool takes an account out of its pool, if it has one. What the account
// has added so far still counts there.
func (t *tx) leavePool(account uint64) {
	if u := t.usage(account); u.Pool != 0 {
		u.Pool = 0
		u.PoolEndMs = 0
		t.put(usageKey(account), u)
	}
}

// currentPool returns the pool of an account at a time, or 0. The record names
// the pool until the account's next command.
func currentPool(u *fsmpb.Usage, nowMS int64) uint64 {
	if u.PoolEndMs != 0 && nowMS >= u.PoolEndMs {
		return 0
	}
	return u.Pool
}

// usage returns an empty record if an account or a pool has none.
func (r *reader) usage(id uint64) *fsmpb.Usage {
	return readOptionalRecord(r, r.lookupUsageKey(id), (*recordMemory).newUsage)
}

// Usage says how much an account or a pool stores.
type Usage struct {
	ID    uint64 // of the account or the pool
	Bytes int64  // that count towards the quota
	Quota *int64 // in bytes; nil without a quota of its own, and 0 for no limit
	Pool  uint64 // whose limits the account shares, or 0; no account has this ID
}

func (v *View) newUsage(id uint64, u *fsmpb.Usage) Usage {
	usage := Usage{ID: id, Bytes: totalBytes(u, v.meta.TimeMs), Pool: currentPool(u, v.meta.TimeMs)}
	if u.QuotaBytes != nil {
		usage.Quota = new(*u.QuotaBytes) // see readRecord
	}
	return usage
}

// Usage returns the usage of an account or a pool.
func (v *View) Usage(id uint64) (Usage, error) { return v.newUsage(id, v.usage(id)), v.err }

// LargestAccounts returns the usage of the n accounts that store the most,
// largest first. It omits deleted accounts. It reads the usage of all accounts,
// because each message would have to update an index.
func (v *View) LargestAccounts(n int) (largest []Usage, err error) {
	var rec fsmpb.Usage
	v.scan(kindPrefix(keyUsage), usageKey(firstPool), func(k, value []byte) bool {
		if !v.decode(k, value, &rec) {
			return false
		}

		u := v.newUsage(parseIDKey(k), &rec)
		i, _ := slices.BinarySearchFunc(largest, u, func(a, b Usage) int {
			return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.ID, b.ID))
		})
		if i < n && v.activeAccount(u.ID) != nil {
			largest = slices.Insert(largest[:min(len(largest), n-1)], i, u)
		}
		return true
	})
	return largest, v.err
}
