package handler

import (
	"math"
	"net/netip"
	"runtime"
	"time"

	"golang.org/x/time/rate"

	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/guard"
)

// limiters are the limits that a call meets in this package, in their order. The
// comment of each field names the function that applies it.
//
// Before them come the limits of the port in package connlimit, and those for
// requests in package guard. After them, a command meets the queue and the rate
// limits of the replica, and the limits of package state.
type limiters struct {
	// 1. The call arrives. While the CPUs are overloaded, it then waits for its
	// turn in Options.Queue; see admitCall.
	closes *rate.Limiter // closeConnIfStalled

	// 2. The node authenticates the caller, and waits for the state that the call
	// asks for.
	anonymousWaits *limit.Shares[netip.Prefix] // waitLinearizableAnonymous; by client address
	userWaits      *limit.Shares[netip.Prefix] // requiredState, waitApplied, pauseFailedCall; by client address
	renewals       *limit.Rates[state.Actor]   // renewSession
	newGuests      *limit.Rates[netip.Prefix]  // takeGuestAttempt, also for CreateGuest; by client address
	firstCalls     *limit.FairQueue[string]    // authenticateHostUser; by name
	sameProfiles   *limit.Rates[uint64]        // storeHostProfile; by hash
	profileChanges *limit.Rates[uint64]        // storeHostProfile; by account

	// 3. The application decides about the call.
	hookCalls *limit.FairQueue[uint64] // callHook

	// 4. The handler meets the limits for its kind of work. Those for the number
	// of streams are in openStream.
	passwords          *passwords               // account_password.go
	reads              *limit.FairQueue[uint64] // withQueuedView
	scans              *limit.FairQueue[uint64] // withScanView
	replays            *limit.FairQueue[uint64] // withReplayView
	signalRates        *limit.PooledRates       // takeSignalRate
	uploads, downloads *transfers               // file_transfer.go
	filePacer          filePacer                // for each frame of a transfer

	// 5. The node responds.
	responses     *guard.Responses   // countResponse, wrapStream
	responseBytes *limit.PooledRates // delayResponse

	// 6. Or the call fails.
	failedCalls   *limit.PooledRates       // pauseFailedCall, pauseAfterFailures
	failurePauses *limit.FairQueue[uint64] // pauseFailedCall
}

func newLimiters(p Policy) limiters {
	cpus := runtime.GOMAXPROCS(0)
	return limiters{
		closes: rate.NewLimiter(closesPerSecond, closeBurst),

		anonymousWaits: limit.NewShares[netip.Prefix](maxAnonymousWaits),
		userWaits:      limit.NewShares[netip.Prefix](maxUserWaits),
		renewals:       limit.NewRates[state.Actor](1, time.Minute, time.Minute),
		newGuests:      limit.NewRates[netip.Prefix](guestsPerSecond, time.Second, 10*time.Second),
		firstCalls:     limit.NewFairQueue[string](math.MaxInt, 1, math.MaxInt),
		sameProfiles:   limit.NewRates[uint64](1, time.Minute, time.Minute),
		profileChanges: limit.NewRates[uint64](profilesPerHour, time.Hour, time.Hour),

		hookCalls: limit.NewFairQueue[uint64](math.MaxInt, maxAccountHookCalls, maxWaitingHookCalls),

		passwords:   newPasswords(p),
		reads:       limit.NewFairQueue[uint64](2*cpus, maxAccountReads, maxWaitingReads),
		scans:       limit.NewFairQueue[uint64](max(1, cpus/2), 1, maxWaitingReads),
		replays:     limit.NewFairQueue[uint64](math.MaxInt, 1, math.MaxInt),
		signalRates: ratesPerSecond("signals", signalsPerSecond, signalBurst),
		uploads:     newTransfers(maxUploads),
		downloads:   newTransfers(maxDownloads),
		filePacer:   newFilePacer(),

		responses:     guard.NewResponses(guard.MaxUnreadBytes, guard.MaxAccountUnreadBytes),
		responseBytes: ratesPerSecond("response_bytes", responseBytesPerSecond, responseBurst),

		failedCalls:   ratesPerSecond("failures", failuresPerSecond, failureBurst),
		failurePauses: limit.NewFairQueue[uint64](math.MaxInt, 1, math.MaxInt),
	}
}

// closesPerSecond and closeBurst limit how many connections closeConnIfStalled
// closes. While the cluster has no leader, all nodes are stalled, and new
// connections would only burden them with handshakes.
const closesPerSecond, closeBurst = 500, 2000

// These limits apply during the authentication.
const (
	// maxAnonymousWaits is the number of calls that may wait for the newest
	// state before their callers are authenticated. Such a wait takes less than
	// a millisecond, unless the node lags behind.
	maxAnonymousWaits = 1024

	// maxUserWaits is the number of calls of authenticated users that may wait
	// at a time, either for a log index or in pauseFailedCall.
	maxUserWaits = 4096

	// guestsPerSecond is the rate at which one address may create guests, even if
	// the address is that of a proxy. Other new accounts need no such rate limit,
	// because the hashing of their passwords has the same effect.
	guestsPerSecond = 20

	// profilesPerHour is how often a node changes the profile of one account.
	profilesPerHour = 10
)

// maxAccountHookCalls is the number of calls to functions of the application
// that run for one account at a time. Further calls wait, and at most
// maxWaitingHookCalls of them may wait for all accounts together.
const maxAccountHookCalls, maxWaitingHookCalls = 8, 4096

// These limits apply in the handlers.
const (
	// maxWaitingPasswords is the number of calls that may wait in the queue to
	// hash or verify a password.
	maxWaitingPasswords = 64

	// An account allows one wrong password in accountFailureInterval from all
	// unknown networks together, and those of accountFailureBurst in a burst.
	// The backoff keeps a single network below this rate.
	accountFailureInterval = time.Minute
	accountFailureBurst    = 30 * time.Minute

	// A client address may try one taken name per second, and those of
	// takenNameBurst in a burst.
	takenNameBurst = time.Minute

	// maxAccountReads is the number of lists and searches that run for one
	// account at a time. Further reads wait, and at most maxWaitingReads of
	// them may wait for all accounts together.
	maxAccountReads, maxWaitingReads = 4, 1024

	// signalsPerSecond is the rate at which one account may send signals
	// through one node. The signals of signalBurst may be sent in a burst.
	signalsPerSecond, signalBurst = 10, 5 * time.Second

	// maxConnectStreams is the number of Connect streams that a session may
	// have.
	maxConnectStreams = 8

	// maxSubscribeStreams is the number of Subscribe streams that a session may
	// have. The streams share their queued events, so many streams need little
	// more memory than one.
	maxSubscribeStreams = 32

	// maxAccountStreams is the number of Subscribe streams that an account may
	// have. The same limit applies separately to its Connect streams.
	maxAccountStreams = 64

	// maxUploads and maxDownloads are the numbers of transfers that a node runs
	// at a time. Above them, the account with the most transfers loses its
	// newest one. An account or a pool has at most a quarter of them, which is
	// enough for a page with a hundred images.
	maxUploads, maxDownloads = 128, 512

	// fileBytesPerCPU is the rate in bytes per second at which files pass
	// through a node, for each of its CPUs. Go has no priorities, so without a
	// limit, each step of a message would wait behind the hashing and copying
	// of files. The profile files of examples/bench measures that.
	fileBytesPerCPU = 32 << 20

	// fileBurstBytes may pass in a burst.
	fileBurstBytes = 256 << 10

	// minFrameCost is the least number of bytes with which a frame counts
	// against that rate limit, so that tiny frames cannot keep the CPUs busy.
	minFrameCost = 16 << 10
)

// responseBytesPerSecond is the rate at which an account receives unary
// responses above [guard.SmallMessageBytes]. The account may receive the bytes
// of responseBurst without waiting.
const responseBytesPerSecond, responseBurst = 8 << 20, 2 * time.Second

// These limits apply to calls that fail.
const (
	// failuresPerSecond is the rate at which the sends of one account may fail
	// on a node before its streams pause. The failures of failureBurst may
	// happen in a burst. A stream whose maxInFlight sends have all failed thus
	// pauses for less than a second, which is within the timeout of clients.
	failuresPerSecond = 2000
	failureBurst      = 2 * time.Second

	// unaryFailureCost is the weight of a failed unary call against that rate
	// limit. A failed send on a stream has the weight 1. A call that exceeds a
	// rate limit has rateFailureCost, because it may have gone to the leader
	// and back.
	unaryFailureCost, rateFailureCost = 10, 100

	// If the calls of an account or a pool fail more often than
	// failuresPerSecond, their errors wait in a queue. One error leaves it in
	// each failurePause. No error waits much longer than maxFailurePause,
	// because clients give up on a node after two seconds.
	failurePause, maxFailurePause = 25 * time.Millisecond, time.Second
)
