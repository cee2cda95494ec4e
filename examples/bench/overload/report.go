//go:build unix

package main

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	rowSeconds  = 5               // the time that a row of the table covers
	calmSeconds = 15              // the time without trouble that ends a run early
	slowLatency = 2 * time.Second // the p99 from which a second counts as slow
)

// second contains the latencies of one second, and the state at its end.
type second struct {
	latencies                   []time.Duration
	waiting, live, term, leader int

	offered, failed, socketCalls, httpCalls, connections, busyMillis int // totals
}

type message struct{ sender, number int }

// ledger keeps the figures that the children report.
type ledger struct {
	mu         sync.Mutex
	current    second
	sentAt     map[message]time.Time // until the delivery
	highest    map[int]int           // delivered number, by sender
	hasFailed  map[message]bool
	overtaken  []message // delivered after a later message of their sender
	duplicates int
}

func newLedger() *ledger {
	return &ledger{sentAt: map[message]time.Time{}, highest: map[int]int{}, hasFailed: map[message]bool{}}
}

// record processes a line of a child. A TEXT is a line of the crowd's input, and
// begins with the index of its sender and a rising number.
//
//	status NUMBERS  a node's index, its term, and whether it is the leader
//	usage NUMBERS   the state of the crowd; for Go clients, socket calls are RPCs
//	sent TEXT       user i has passed the text to its client
//	failed TEXT     that client has given up sending the text
//	delivered TEXT  the client of user i^1 has received the text
func (l *ledger) record(line string) error {
	l.mu.Lock()
	defer l.mu.Unlock()

	s := &l.current
	kind, rest, _ := strings.Cut(line, " ")
	switch kind {
	case "usage":
		_, err := fmt.Sscan(rest, &s.live, &s.failed, &s.socketCalls, &s.httpCalls, &s.connections, &s.busyMillis)
		return err
	case "status":
		var node, term int
		var isLeader bool
		_, err := fmt.Sscan(rest, &node, &term, &isLeader)
		s.term = max(s.term, term)
		if isLeader && term == s.term {
			s.leader = node
		}
		return err
	}

	var m message
	_, err := fmt.Sscan(rest, &m.sender, &m.number)
	sentAt, isWaiting := l.sentAt[m]
	switch {
	case kind == "sent":
		l.sentAt[m] = time.Now()
		s.offered++
	case kind == "failed":
		l.hasFailed[m] = true
	case !isWaiting:
		l.duplicates++
	default:
		delete(l.sentAt, m)
		s.latencies = append(s.latencies, time.Since(sentAt))
		if m.number < l.highest[m.sender] {
			l.overtaken = append(l.overtaken, m)
		}
		l.highest[m.sender] = max(l.highest[m.sender], m.number)
	}
	return err
}

// countOvertaken counts the messages that arrived late. The order is only
// promised for those whose send has not failed. The caller holds the lock.
func (l *ledger) countOvertaken() (outOfOrder, failedButLate int) {
	for _, m := range l.overtaken {
		if l.hasFailed[m] {
			failedButLate++
		} else {
			outOfOrder++
		}
	}
	return outOfOrder, failedButLate
}

func (l *ledger) takeSecond() second {
	l.mu.Lock()
	defer l.mu.Unlock()

	s := l.current
	s.waiting = len(l.sentAt)
	l.current.latencies = nil
	return s
}

func printRow(history []second) {
	end := len(history) - 1
	before, after := history[end-rowSeconds], history[end]
	latencies := sortedLatencies(history[end-rowSeconds+1:]...)
	format := func(p int) string {
		if len(latencies) == 0 {
			return "-"
		}
		return fmt.Sprintf("%.2f", percentile(latencies, p).Seconds())
	}

	fmt.Printf("%4d %9d %11d %7s %7s %7d %5d %8d %6d %13d %8d%% %4d\n",
		end, (after.offered-before.offered)/rowSeconds, len(latencies)/rowSeconds,
		format(50), format(99), after.waiting, after.live,
		(after.socketCalls-before.socketCalls)/rowSeconds,
		(after.httpCalls-before.httpCalls)/rowSeconds,
		(after.connections-before.connections)/rowSeconds,
		100*(after.busyMillis-before.busyMillis)/(1000*rowSeconds), after.term)
}

func (l *ledger) printResult(history []second) {
	l.mu.Lock()
	defer l.mu.Unlock()

	first, last := history[0], history[len(history)-1]
	sinceFault := history[1+config.Before/time.Second:]
	during, after := sinceFault[:config.During/time.Second], sinceFault[config.During/time.Second:]

	sinceOutage := after
	if config.Fault == "kill" {
		sinceOutage = sinceFault
	}
	resumed := "never"
	for i, s := range sinceOutage {
		if i > 0 && hasResumed(s) { // the first second has deliveries from before a kill
			resumed = fmt.Sprint(i+1, "s")
			break
		}
	}

	burst := "-"
	if config.Burst != 1 && len(during) > 0 {
		burst = fmt.Sprint(len(sortedLatencies(during...)) / len(during))
	}

	overdue := 0
	for _, sentAt := range l.sentAt {
		if time.Since(sentAt) > slowLatency {
			overdue++
		}
	}

	outOfOrder, failedButLate := l.countOvertaken()
	fmt.Printf("result: recovery=%s resumed=%s all-live=%s burst-delivered/s=%s elections=%d "+
		"failed=%d failed-but-late=%d duplicates=%d out-of-order=%d overdue=%d\n",
		formatRecovery(after, isSlow), resumed, formatRecovery(after, lacksClients), burst, last.term-first.term,
		last.failed, failedButLate, l.duplicates, outOfOrder, overdue)
}

// formatRecovery returns the time until the end of the last bad second, or
// "never" if that second is in the last row of the table.
func formatRecovery(seconds []second, isBad func(second) bool) string {
	for i, s := range slices.Backward(seconds) {
		switch {
		case isBad(s) && i >= len(seconds)-rowSeconds:
			return "never"
		case isBad(s):
			return fmt.Sprint(i+1, "s")
		}
	}
	return "0s"
}

func hasRecovered(history []second) bool {
	after := history[min(len(history), 1+int((config.Before+config.During)/time.Second)):]
	last := after[max(0, len(after)-calmSeconds):]
	return len(last) == calmSeconds && !slices.ContainsFunc(last, isSlow) && !slices.ContainsFunc(last, lacksClients)
}

func hasResumed(s second) bool   { return float64(len(s.latencies)) >= config.Rate/2 }
func lacksClients(s second) bool { return s.live < config.Users }

func isSlow(s second) bool {
	if len(s.latencies) == 0 {
		return s.waiting > 0
	}
	return percentile(sortedLatencies(s), 99) >= slowLatency
}

func percentile(sorted []time.Duration, p int) time.Duration { return sorted[(len(sorted)*p-1)/100] }

func sortedLatencies(seconds ...second) (all []time.Duration) {
	for _, s := range seconds {
		all = append(all, s.latencies...)
	}
	slices.Sort(all)
	return all
}
