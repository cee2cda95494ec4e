package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/membership/cluster"
)

// diagnoseCluster prints the findings of all servers. It returns an error if a
// finding is critical, or if there is no leader.
func diagnoseCluster(ctx context.Context, c *call) error {
	diagnosis, err := c.cluster.Diagnose(ctx)
	findings := diagnosis.Findings
	for _, f := range findings {
		if err := c.print(findingObject(f), "%s", describeFinding(f)); err != nil {
			return err
		}
	}
	if found := findEmergencies(diagnosis); len(found) > 0 && !c.connection.JSON {
		if err := c.print(nil, "%s", c.describeEmergencies(found...)); err != nil {
			return err
		}
	}

	if err == nil && diagnosis.Leader == "" && !hasCritical(findings) {
		// The diagnosis may have met an election.
		var s cluster.Status
		if s, err = c.requestStatus(ctx); err == nil && s.Leader == "" {
			err = describeNoLeader(findings)
		}
	}

	switch {
	case err != nil:
		return err
	case hasCritical(findings):
		return cli.ErrReported
	case len(findings) == 0 && !c.connection.JSON:
		return c.print(nil, "no problems were found")
	}
	return nil
}

// describeNoLeader returns the error of a diagnosis that has found neither a
// leader nor a critical problem. It must not refer to the command status, which
// refers to diagnose.
func describeNoLeader(findings []cluster.Finding) error {
	if hasFinding(findings, cluster.SlowDisk) {
		return errors.New("no leader is known, and slow disks can be the reason; follow the next step of SLOW_DISK")
	}
	return errors.New("no leader is known; retry the command after a minute, because a slow disk is not reported " +
		"at once, and also with each other node alone in --servers; then read the logs of the nodes")
}

// clusterObject is the result of get-cluster with --json.
type clusterObject struct {
	ClusterID         string                 `json:"cluster_id"`
	LeaderID          string                 `json:"leader_id"`
	FailuresTolerated int                    `json:"failures_tolerated"`
	Servers           []clusterServerObject  `json:"servers"`
	Findings          []clusterFindingObject `json:"findings"`
}

// clusterServerObject is a server in a clusterObject.
type clusterServerObject struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Role    string `json:"role"`
	Alive   bool   `json:"alive"`
	Leaving bool   `json:"leaving"`
	Lag     uint64 `json:"lag,string"`
}

// clusterFindingObject is a finding in a clusterObject.
type clusterFindingObject struct {
	Code     cluster.Code `json:"code"`
	Node     string       `json:"node_id"`
	Critical bool         `json:"critical"`
	Text     string       `json:"text"`
	Fix      string       `json:"fix"`
}

// getCluster prints the servers and the findings of a diagnosis. It returns
// [cli.ErrReported] if a finding is critical.
func getCluster(ctx context.Context, c *call) error {
	status, err := c.cluster.Diagnose(ctx)
	if err != nil {
		return err
	}

	object := clusterObject{
		ClusterID:         status.ClusterID,
		LeaderID:          status.Leader,
		FailuresTolerated: status.FailuresTolerated,
		Servers:           []clusterServerObject{},
		Findings:          []clusterFindingObject{},
	}
	for _, s := range status.Servers {
		object.Servers = append(object.Servers,
			clusterServerObject{s.ID, s.Address, s.Role.String(), s.Alive, s.Leaving, s.Lag})
	}
	for _, f := range status.Findings {
		object.Findings = append(object.Findings, clusterFindingObject(f))
	}

	summary := "no leader"
	if status.Leader != "" {
		summary = "the leader " + status.Leader + ", and " + DescribeTolerance(status.FailuresTolerated)
	}
	c.printRow(object, "cluster "+status.ClusterID+" has "+summary)
	c.printRow(nil, "ID", "ADDRESS", "ROLE", "ALIVE", "LEAVING", "LAG")
	for _, s := range object.Servers {
		c.printRow(nil, s.ID, s.Address, s.Role, fmt.Sprint(s.Alive), fmt.Sprint(s.Leaving), fmt.Sprint(s.Lag))
	}
	for _, f := range status.Findings {
		c.printRow(nil, fmt.Sprintf("%s (%s): %s; %s", f.Code, cmp.Or(f.Node, "cluster"), f.Text, f.Fix))
		if f.Critical {
			err = cli.ErrReported
		}
	}
	return err
}
