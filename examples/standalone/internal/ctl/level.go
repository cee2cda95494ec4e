package ctl

import (
	"context"
	"fmt"
	"strconv"

	"example.com/chat/examples/internal/config"
)

// raiseLevel raises the feature level of the cluster.
func raiseLevel(ctx context.Context, c *call) error {
	level, err := strconv.ParseUint(c.arguments[0], 10, 32)
	if err != nil {
		return config.UsageErrorf("%q is not a feature level; the status command shows the pending level", c.arguments[0])
	}

	s, err := c.requestStatus(ctx)
	switch {
	case err != nil:
		return err
	case uint32(level) == s.Level:
		return c.print(map[string]any{"level": level}, "the cluster is at feature level %d already", level)
	case uint32(level) < s.Level:
		return fmt.Errorf("the cluster is at feature level %d, and its level never decreases; "+
			"to return to an older version, restore an earlier backup", s.Level)
	case uint32(level) > s.PendingLevel && !c.yes: // with --yes, the leader asks each server
		return fmt.Errorf("not all servers are known to support feature level %d; "+
			"the status command shows the pending level", level)
	}

	step := fmt.Sprintf("raise the feature level to %d, after which older versions cannot run the cluster", level)
	if err := c.confirm(step); err != nil {
		return err
	}
	if err := c.cluster.RaiseLevel(ctx, uint32(level)); err != nil {
		return err
	}
	return c.print(map[string]any{"level": level}, "the cluster is at feature level %d", level)
}
