//go:build linux && full

package soaktest

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/loopdisk"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/membership/cluster"
)

// process is the node at one address. It gets a new ID when it is replaced.
type process struct {
	nodeConfig
	cmd *testproc.Process
}

// start starts or restarts a process, which ends with the test.
func (s *soak) start(p *process) {
	log := must.Get(os.OpenFile(filepath.Join(s.dir, p.ID+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	defer func() { _ = log.Close() }() // the process has its own descriptor

	cmd := exec.Command(must.Get(os.Executable()))
	// The first limit makes the block cache so small that it is full early in
	// the test. Without the second, glibc keeps free memory for each thread; see
	// examples/docs/howto/capacity.md.
	cmd.Env = append(os.Environ(), "GOMEMLIMIT=256MiB", "MALLOC_ARENA_MAX=2")
	cmd.Env = append(cmd.Env, nodeVariable+"="+string(must.Get(json.Marshal(p.nodeConfig))))
	cmd.Stdout = log
	cmd.Stderr = log
	must.Get(cmd.StdinPipe())

	p.cmd = testproc.Start(s.T, cmd)
}

// kill kills a process, which must not have exited by itself.
func (s *soak) kill(p *process) {
	p.cmd.Kill()
	if p.cmd.ProcessState.Exited() {
		s.Fatalf("%s has ended with %v", p.ID, p.cmd.ProcessState)
	}
}

// injectFault makes a node fail for some seconds, and waits until the cluster
// has healed. The five kinds of faults rotate, and every other round is at
// the leader. The first process is only paused, and only its disk stalls.
func (s *soak) injectFault(number int) (description string) {
	const (
		stall = iota
		pause
		restart
		newDisk
		newMachine
		kinds
	)
	kind := number % kinds
	if kind == stall && s.volume == "" {
		kind = pause
	}

	p := s.nodes[1+rand.IntN(2)]
	switch kind {
	case stall:
		p = s.nodes[0]
	case pause:
		p = s.nodes[rand.IntN(3)]
	}

	isLeader := number/kinds%2 == 0
	leader := p
	role := "the leader"
	for !isLeader && leader == p {
		leader = s.nodes[rand.IntN(3)]
		role = "a follower"
	}
	s.until(leader.ID+" leads", func(ctx context.Context) error { return s.operator.TransferLeadership(ctx, leader.ID) })

	id := p.ID
	downtime := time.Duration(2+rand.IntN(14)) * time.Second
	switch kind {
	case stall:
		start := time.Now()
		thaw := loopdisk.Freeze(s, s.volume)
		time.Sleep(downtime)
		thaw()
		s.stalls = append(s.stalls, [2]time.Time{start, time.Now()})
	case pause:
		assert.NoError(s, p.cmd.Process.Signal(syscall.SIGSTOP))
		time.Sleep(downtime)
		assert.NoError(s, p.cmd.Process.Signal(syscall.SIGCONT))
	default:
		s.kill(p)
		time.Sleep(downtime)
		if kind != restart {
			assert.NoError(s, os.RemoveAll(p.DataDir))
			p.Expect = 0
		}
		if kind == newMachine {
			p.ID = fmt.Sprint(id[:1], number)
		}
		s.start(p)
	}

	if kind == newMachine {
		s.until(id+" is removed", func(ctx context.Context) error { return s.operator.RemoveServers(ctx, id) })
	}
	s.waitForThreeVoters()

	verb := [kinds]string{stall: "stalled", pause: "paused", restart: "killed", newDisk: "wiped", newMachine: "replaced"}[kind]
	return fmt.Sprintf("%s %s, %s, for %v", verb, id, role, downtime)
}

func (s *soak) waitForThreeVoters() {
	s.untilStatus("three voters respond", s.operator.Status, func(status cluster.Status) bool {
		isMissing := func(p *process) bool {
			return !slices.ContainsFunc(status.Servers, func(v cluster.Server) bool { return v.ID == p.ID && v.Alive })
		}
		return status.FailuresTolerated == 1 && len(status.Servers) == 3 && !slices.ContainsFunc(s.nodes, isMissing)
	})
}

func (s *soak) untilStatus(
	condition string, request func(context.Context) (cluster.Status, error), isMet func(cluster.Status) bool,
) {
	s.Helper()
	s.until(condition, func(ctx context.Context) error {
		status, err := request(ctx)
		if err == nil && !isMet(status) {
			err = fmt.Errorf("the status is %+v", status)
		}
		return err
	})
}

// until retries a call until it succeeds, and ends the test if it never does.
func (s *soak) until(condition string, call func(context.Context) error) {
	s.Helper()
	if err := s.retry(call); err != nil {
		s.Fatalf("it is still not true that %s: %v", condition, err)
	}
}

// retry returns the last error of a call that fails for ten minutes.
func (s *soak) retry(call func(context.Context) error) error {
	for start := time.Now(); ; time.Sleep(500 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
		err := call(ctx)
		cancel()
		if err == nil || time.Since(start) > 10*time.Minute {
			return err
		}
	}
}
