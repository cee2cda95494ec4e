package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

const day = 24 * time.Hour

func getSettings(ctx context.Context, a *adminCall) error {
	resp, err := a.api.GetSettings(ctx, &adminpb.GetSettingsRequest{})
	if err == nil {
		printSettings(a, resp.Settings)
	}
	return err
}

func updateSettings(ctx context.Context, a *adminCall) error {
	if proto.Size(&a.settings) == 0 {
		return a.wrapUsage(errors.New("no flag names a change"))
	}
	if err := confirmRetention(ctx, a); err != nil {
		return err
	}
	resp, err := a.api.UpdateSettings(ctx, &a.settings)
	if err == nil {
		printSettings(a, resp.Settings)
	}
	return err
}

// confirmRetention requires --yes if the retention time may become shorter.
func confirmRetention(ctx context.Context, a *adminCall) error {
	resp, err := a.api.GetSettings(ctx, &adminpb.GetSettingsRequest{})
	if err != nil {
		return err
	}
	if old, next := resp.Settings.Retention.AsDuration(), a.settings.Retention.AsDuration(); next > 0 && (old == 0 || next < old) {
		return a.confirm("remove messages older than " + formatTimeLimit(a.settings.Retention) + " from all rooms without a retention time of their own")
	}
	return nil
}

func printSettings(a *adminCall, s *chatpb.Settings) {
	a.printRow(s, "edit-window", formatTimeLimit(s.EditWindow))
	a.printRow(nil, "delete-window", formatTimeLimit(s.DeleteWindow))
	a.printRow(nil, "retention", formatTimeLimit(s.Retention))
	a.printRow(nil, "guests-allowed", fmt.Sprint(s.GuestsAllowed))
	a.printRow(nil, "registration-closed", fmt.Sprint(s.RegistrationClosed))
}

// parseTimeLimit is time.ParseDuration, but also accepts a number of days.
func parseTimeLimit(text string) (*durationpb.Duration, error) {
	digits, hasUnit := strings.CutSuffix(text, "d")
	// 16 bits cannot overflow a Duration
	if n, err := strconv.ParseUint(digits, 10, 16); err == nil && hasUnit {
		return durationpb.New(time.Duration(n) * day), nil
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return nil, errors.New("want a time such as 15m, 24h or 30d, or 0 for no limit")
	}
	return durationpb.New(d), nil
}

func formatTimeLimit(limit *durationpb.Duration) string {
	switch d := limit.AsDuration(); {
	case d == 0:
		return "no limit"
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	default:
		return d.String()
	}
}

func listSinks(ctx context.Context, a *adminCall) error {
	resp, err := a.api.ListSinks(ctx, &adminpb.ListSinksRequest{})
	if err != nil {
		return err
	}
	a.printRow(nil, "NAME", "LAG", "MAX LAG")
	for _, s := range resp.Sinks {
		a.printRow(s, s.Name, s.Lag.AsDuration().String(), formatTimeLimit(s.MaxLag))
	}
	return nil
}

// clusterObject is the result of get-cluster with --json.
type clusterObject struct {
	ClusterID         string                 `json:"cluster_id"`
	LeaderID          string                 `json:"leader_id"`
	FailuresTolerated int                    `json:"failures_tolerated"`
	Servers           []clusterServerObject  `json:"servers"`
	Findings          []clusterFindingObject `json:"findings"`
}

type clusterServerObject struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Role    string `json:"role"`
	Alive   bool   `json:"alive"`
	Leaving bool   `json:"leaving"`
	Lag     uint64 `json:"lag,string"`
}

type clusterFindingObject struct {
	Code     cluster.Code `json:"code"`
	Node     string       `json:"node_id"`
	Critical bool         `json:"critical"`
	Text     string       `json:"text"`
	Fix      string       `json:"fix"`
}

func getCluster(ctx context.Context, a *adminCall) error {
	c, err := a.cluster.Diagnose(ctx)
	if err != nil {
		return err
	}
	object := clusterObject{c.ClusterID, c.Leader, c.FailuresTolerated, []clusterServerObject{}, []clusterFindingObject{}}
	for _, s := range c.Servers {
		object.Servers = append(object.Servers, clusterServerObject{s.ID, s.Address, s.Role.String(), s.Alive, s.Leaving, s.Lag})
	}
	for _, f := range c.Findings {
		object.Findings = append(object.Findings, clusterFindingObject(f))
	}
	summary := "no leader"
	if c.Leader != "" {
		summary = "the leader " + c.Leader + ", and " + DescribeTolerance(c.FailuresTolerated)
	}
	a.printRow(object, "cluster "+c.ClusterID+" has "+summary)
	a.printRow(nil, "ID", "ADDRESS", "ROLE", "ALIVE", "LEAVING", "LAG")
	for _, s := range object.Servers {
		a.printRow(nil, s.ID, s.Address, s.Role, fmt.Sprint(s.Alive), fmt.Sprint(s.Leaving), fmt.Sprint(s.Lag))
	}
	for _, f := range c.Findings {
		a.printRow(nil, fmt.Sprintf("%s (%s): %s; %s", f.Code, cmp.Or(f.Node, "cluster"), f.Text, f.Fix))
		if f.Critical {
			err = ErrReported
		}
	}
	return err
}
