package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

// errNotConfirmed stops a tool without --yes after it has printed its steps.
var errNotConfirmed = errors.New("not confirmed")

// stepInterval is the pause between two checks whether a step is completed.
const stepInterval = 100 * time.Millisecond

func removeServers(ctx context.Context, t *toolFlags, _ io.Reader, out io.Writer) error {
	return t.remove(ctx, t.arguments, out)
}

// changeServers removes all servers except the arguments.
func changeServers(ctx context.Context, t *toolFlags, _ io.Reader, out io.Writer) error {
	s, err := t.requestStatus(ctx)
	if err != nil {
		return err
	}
	if s.Leader == "" {
		return client.ErrNoLeader // other nodes may not know all servers
	}
	var others []string
	joined := map[string]bool{}
	for _, v := range s.Servers {
		switch joined[v.ID] = true; {
		case !slices.Contains(t.arguments, v.ID):
			others = append(others, v.ID)
		case v.Leaving:
			return fmt.Errorf("%s is being removed; cancel that first: %s", v.ID, t.command("keep", v.ID))
		}
	}
	for _, id := range t.arguments {
		if !joined[id] {
			return fmt.Errorf("%s has not joined the cluster; start it with --join %s, and try again", id, t.servers[0])
		}
	}
	if len(others) == 0 {
		return t.print(out, map[string]any{"done": true}, "nothing to do: the cluster has no other servers")
	}
	return t.remove(ctx, others, out)
}

// stepObject is a step in the output with --json.
type stepObject struct {
	Step              int    `json:"step"`
	Server            string `json:"server"`
	Text              string `json:"text"`
	FailuresTolerated int    `json:"failures_tolerated"` // after the step
	Completed         bool   `json:"completed"`
}

// remove prints the steps of a removal. With --yes, it executes them, and
// prints each when it is completed.
func (t *toolFlags) remove(ctx context.Context, ids []string, out io.Writer) error {
	steps, err := t.cluster.PlanRemoval(ctx, ids...)
	if errors.Is(err, admin.ErrNoSuchServer) {
		return fmt.Errorf("%w; it was removed already, or its name is wrong", err)
	}
	if err != nil {
		return err
	}
	for i, s := range steps {
		if err := t.print(out, stepObject{i + 1, s.Server, s.String(), s.FailuresTolerated, false},
			"%d. %s; then the cluster %s", i+1, s, DescribeTolerance(s.FailuresTolerated)); err != nil {
			return err
		}
	}
	if !t.yes {
		return errNotConfirmed
	}
	removed := make(chan error, 1)
	go func() { removed <- t.cluster.Remove(ctx, ids...) }() // ends with ctx
	reported := map[string]bool{}
	for {
		select {
		case err = <-removed:
			t.reportProgress(ctx, steps, reported, out)
			switch {
			case err != nil && ctx.Err() != nil:
				return fmt.Errorf("interrupted, but the cluster continues the removal; to cancel it: %s", t.command(append([]string{"keep"}, ids...)...))
			case err != nil:
				return err
			}
			return t.print(out, map[string]any{"done": true}, "done; stop the nodes that still run, and delete their data directories\n"+
				"disable their automatic restart first: with empty directories, they can form a second cluster")
		case <-time.After(stepInterval):
			t.reportProgress(ctx, steps, reported, out)
		}
	}
}

// reportProgress prints the completed steps, and the reason if the leader has
// to wait. reported contains the texts that it has printed before.
func (t *toolFlags) reportProgress(ctx context.Context, steps []cluster.Step, reported map[string]bool, out io.Writer) {
	s, err := t.cluster.Status(ctx)
	if err != nil || s.Role != cluster.Leader {
		return // an election
	}
	for i, step := range steps {
		if text := step.String(); !reported[text] && isCompleted(step, s) {
			reported[text] = true
			_ = t.print(out, stepObject{i + 1, step.Server, text, step.FailuresTolerated, true}, "completed step %d: %s", i+1, text)
		}
	}
	for _, f := range s.Findings {
		if f.Code == cluster.ChangeWaits && !reported[f.Text] {
			reported[f.Text] = true
			_ = t.print(out, findingObject(f), "%s; %s", f.Text, f.Fix)
		}
	}
}

// isCompleted reports whether the status shows the result of a step.
func isCompleted(step cluster.Step, s cluster.Status) bool {
	i := slices.IndexFunc(s.Servers, func(v cluster.Server) bool { return v.ID == step.Server })
	switch step.Action {
	case cluster.BecomeVoter:
		return i >= 0 && s.Servers[i].Role == cluster.Voter
	case cluster.BecomeStandby:
		return i >= 0 && s.Servers[i].Role != cluster.Voter
	case cluster.BecomeLeader:
		return s.Leader == step.Server
	default:
		return i < 0
	}
}

func keepServers(ctx context.Context, t *toolFlags, _ io.Reader, out io.Writer) error {
	if err := t.cluster.Keep(ctx, t.arguments...); err != nil {
		return err
	}
	s, err := t.requestStatus(ctx)
	if err != nil {
		return err
	}
	for _, id := range t.arguments {
		text := "stays in the cluster"
		isServer := slices.ContainsFunc(s.Servers, func(v cluster.Server) bool { return v.ID == id })
		if !isServer {
			text = "was removed before; it joins again with its data when it runs"
		}
		if err := t.print(out, map[string]any{"server": id, "joined": isServer}, "%s %s", id, text); err != nil {
			return err
		}
	}
	return nil
}

func transferLeadership(ctx context.Context, t *toolFlags, _ io.Reader, out io.Writer) error {
	err := t.cluster.TransferLeadership(ctx, strings.Join(t.arguments, "")) // at most one argument
	if errors.Is(err, client.ErrInvalid) {
		return fmt.Errorf("%w; the command members shows which voters answer", err)
	}
	if err != nil {
		return err
	}
	s, err := t.requestStatus(ctx)
	if err != nil {
		return err
	}
	return t.print(out, map[string]any{"leader": s.Leader}, "%s is the leader", s.Leader)
}
