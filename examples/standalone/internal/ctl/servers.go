package ctl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/client"
)

// removeServers removes the servers that the arguments name.
func removeServers(ctx context.Context, c *call) error {
	return c.remove(ctx, c.arguments)
}

// changeServers removes all servers except those that the arguments name.
func changeServers(ctx context.Context, c *call) error {
	s, err := c.requestStatus(ctx)
	if err != nil {
		return err
	}
	if s.Leader == "" {
		return client.ErrNoLeader // other nodes may not know all servers
	}

	var others []string
	joined := map[string]bool{}
	for _, v := range s.Servers {
		joined[v.ID] = true
		switch {
		case !slices.Contains(c.arguments, v.ID):
			others = append(others, v.ID)
		case v.Leaving:
			return fmt.Errorf("%s is being removed; cancel that first: %s", v.ID, c.command("keep", v.ID))
		}
	}
	for _, id := range c.arguments {
		if !joined[id] {
			return fmt.Errorf("%s has not joined the cluster; start it with --join %s, and try again", id, c.servers[0])
		}
	}

	if len(others) == 0 {
		return c.print(map[string]any{"done": true}, "nothing to do: the cluster has no other servers")
	}
	return c.remove(ctx, others)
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
// prints each step again when it is completed.
func (c *call) remove(ctx context.Context, ids []string) error {
	steps, err := c.cluster.PlanRemoval(ctx, ids...)
	if err != nil {
		return err
	}

	for _, id := range ids {
		if !slices.ContainsFunc(steps, func(s cluster.Step) bool { return s.Server == id }) {
			c.note("%s was already removed", id)
		}
	}
	if len(steps) == 0 {
		return c.printDone(nil)
	}

	for i, s := range steps {
		if err := c.print(stepObject{i + 1, s.Server, s.String(), s.FailuresTolerated, false},
			"%d. %s; then the cluster %s", i+1, s, DescribeTolerance(s.FailuresTolerated)); err != nil {
			return err
		}
	}
	if !c.yes {
		return cli.ErrNotConfirmed
	}

	removed := make(chan error, 1)
	go func() { removed <- c.cluster.RemoveServers(ctx, ids...) }() // ends with ctx
	reported := map[string]bool{}
	for {
		select {
		case err = <-removed:
			c.reportProgress(ctx, steps, reported)
			switch {
			case err != nil && ctx.Err() != nil:
				return fmt.Errorf("interrupted, but the cluster continues the removal; to cancel it: %s",
					c.command(append([]string{"keep"}, ids...)...))
			case err != nil:
				return err
			}
			return c.print(map[string]any{"done": true},
				"done; stop the nodes that are still running, and delete their data directories\n"+
					"disable their automatic restart first: with empty directories, they can cause a split brain")
		case <-time.After(pollInterval):
			c.reportProgress(ctx, steps, reported)
		}
	}
}

// reportProgress prints the completed steps, and the reason if the leader has
// to wait. It omits the texts in reported, and adds the new texts to reported.
func (c *call) reportProgress(ctx context.Context, steps []cluster.Step, reported map[string]bool) {
	s, err := c.cluster.Status(ctx)
	if err != nil || s.Role != cluster.Leader {
		return // an election
	}

	for i, step := range steps {
		if text := step.String(); !reported[text] && isCompleted(step, s) {
			reported[text] = true
			_ = c.print(stepObject{i + 1, step.Server, text, step.FailuresTolerated, true},
				"completed step %d: %s", i+1, text)
		}
	}

	for _, f := range s.Findings {
		if f.Code == cluster.ChangeWaits && !reported[f.Text] {
			reported[f.Text] = true
			_ = c.print(findingObject(f), "%s; %s", f.Text, f.Fix)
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

// keepServers cancels the removal of the servers that the arguments name.
func keepServers(ctx context.Context, c *call) error {
	if err := c.cluster.KeepServers(ctx, c.arguments...); err != nil {
		return err
	}
	s, err := c.requestStatus(ctx)
	if err != nil {
		return err
	}

	for _, id := range c.arguments {
		text := "stays in the cluster"
		isServer := slices.ContainsFunc(s.Servers, func(v cluster.Server) bool { return v.ID == id })
		if !isServer {
			text = "was removed before; it joins again with its data when it runs"
		}
		if err := c.print(map[string]any{"server": id, "joined": isServer}, "%s %s", id, text); err != nil {
			return err
		}
	}
	return nil
}

// transferLeadership makes a voter the leader, and prints the new leader.
func transferLeadership(ctx context.Context, c *call) error {
	err := c.cluster.TransferLeadership(ctx, strings.Join(c.arguments, "")) // at most one argument
	if errors.Is(err, client.ErrInvalid) {
		return fmt.Errorf("%w; the members command shows which voters respond", err)
	}
	if err != nil {
		return err
	}

	s, err := c.requestStatus(ctx)
	if err != nil {
		return err
	}
	return c.print(map[string]any{"leader": s.Leader}, "%s is the leader", s.Leader)
}
