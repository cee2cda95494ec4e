package ctl

import (
	"context"
	"fmt"
	"strconv"
)

// raiseLevel raises the feature level of the cluster.
func raiseLevel(ctx context.Context, c *call) error {
	level, err := strconv.ParseUint(c.arguments[0], 10, 32)
	if err != nil {
		return fmt.Errorf("%q is not a feature level; the status command shows the pending level", c.arguments[0])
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
