package ctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/client"
)

// statusObject is the output of status --json.
type statusObject struct {
	Cluster           string          `json:"cluster"`
	Level             uint32          `json:"level"`
	PendingLevel      uint32          `json:"pending_level,omitzero"`
	PendingLevelTime  time.Time       `json:"pending_level_time,omitzero"`
	Leader            string          `json:"leader"` // empty if there is none
	FailuresTolerated int             `json:"failures_tolerated"`
	CriticalZones     []string        `json:"critical_zones,omitempty"`
	Servers           []serverObject  `json:"servers"`
	Findings          []findingObject `json:"findings"`
	Backup            backupObject    `json:"backup,omitzero"`
}

// backupObject is the continuous backup in the output of status --json.
type backupObject struct {
	WindowSeconds float64   `json:"window_seconds"`
	AgeSeconds    float64   `json:"age_seconds"`
	Oldest        time.Time `json:"oldest,omitzero"`
	ReadBack      time.Time `json:"read_back,omitzero"`
	BaseBytes     int64     `json:"base_bytes,omitempty"`
	StateBytes    int64     `json:"state_bytes,omitempty"`
}

// serverObject is a line of members --json.
type serverObject struct {
	ID           string    `json:"id"`
	Address      string    `json:"address"`
	Role         string    `json:"role"` // leader, voter, standby or replica
	Leaving      bool      `json:"leaving"`
	Alive        bool      `json:"alive"`
	LastResponse time.Time `json:"last_response,omitzero"`
	Lag          uint64    `json:"lag"`
	Zone         string    `json:"zone,omitempty"`
	Stopped      bool      `json:"stopped,omitzero"`
}

// findingObject is a finding in the output with --json.
type findingObject struct {
	Code     cluster.Code `json:"code"`
	Node     string       `json:"node,omitempty"`
	Critical bool         `json:"critical"`
	Text     string       `json:"text"`
	Fix      string       `json:"fix"`
}

// toServerObjects returns the servers of a status, sorted by their IDs.
func toServerObjects(s cluster.Status) (objects []serverObject) {
	for _, v := range s.Servers {
		role := v.Role.String()
		if v.ID == s.Leader {
			role = cluster.Leader.String()
		}
		objects = append(objects, serverObject{
			ID:           v.ID,
			Address:      v.Address,
			Role:         role,
			Leaving:      v.Leaving,
			Alive:        v.Alive,
			LastResponse: v.LastResponse,
			Lag:          v.Lag,
			Zone:         v.Zone,
			Stopped:      v.Stopped,
		})
	}
	slices.SortFunc(objects, func(a, b serverObject) int { return cmp.Compare(a.ID, b.ID) })
	return objects
}

// listMembers prints one line per server.
func listMembers(ctx context.Context, c *call) error {
	s, err := c.requestStatus(ctx)
	if err != nil {
		return err
	}

	for _, v := range toServerObjects(s) {
		state := "unreachable"
		if v.Alive {
			state = "alive"
		} else if v.Stopped {
			state = "stopped"
		}
		if v.Leaving {
			state += " leaving"
		}
		if err := c.print(v, "%s %s %s %s", v.ID, cmp.Or(v.Address, "-"), v.Role, state); err != nil {
			return err
		}
	}

	if s.Leader == "" {
		return client.ErrNoLeader // the node may not know all servers
	}
	return nil
}

// showStatus prints the status of the cluster as the leader knows it or,
// without a leader, as another node knows it. It returns an error if there is
// no leader or a critical finding.
func showStatus(ctx context.Context, c *call) error {
	if c.ready {
		return c.checkReady(ctx)
	}
	s, err := c.requestStatus(ctx)
	if err != nil {
		return err
	}

	if c.connection.JSON {
		err = c.print(toStatusObject(s), "")
	} else {
		err = c.printStatus(s)
	}
	if err == nil && (s.Leader == "" || hasCritical(s.Findings)) {
		err = cli.ErrReported
	}
	return err
}

func toStatusObject(s cluster.Status) statusObject {
	b := s.Backup
	o := statusObject{
		Cluster:           s.ClusterID,
		Level:             s.Level,
		PendingLevel:      s.PendingLevel,
		PendingLevelTime:  s.PendingLevelTime,
		Leader:            s.Leader,
		FailuresTolerated: s.FailuresTolerated,
		CriticalZones:     s.CriticalZones(),
		Servers:           toServerObjects(s),
		Findings:          []findingObject{},
		Backup: backupObject{
			WindowSeconds: b.Window.Seconds(),
			AgeSeconds:    b.Age.Seconds(),
			Oldest:        b.Oldest,
			ReadBack:      b.ReadBack,
			BaseBytes:     b.BaseBytes,
			StateBytes:    b.StateBytes,
		},
	}
	for _, f := range s.Findings {
		o.Findings = append(o.Findings, findingObject(f))
	}
	return o
}

// printStatus prints a status as text.
func (c *call) printStatus(s cluster.Status) error {
	var b strings.Builder
	hasLeader := s.Leader != ""
	fmt.Fprintf(&b, "cluster %s, feature level %d, leader %s\n",
		cmp.Or(s.ClusterID, "unknown"), s.Level, cmp.Or(s.Leader, "unknown"))
	fmt.Fprintf(&b, "the cluster %s\n", DescribeTolerance(s.FailuresTolerated))
	if hasZones(s) && hasLeader { // only the leader knows the zones
		fmt.Fprintln(&b, describeZoneLoss(s.CriticalZones()))
	}
	if s.PendingLevel > 0 {
		fmt.Fprintln(&b, describePendingLevel(s))
	}
	if s.Backup.Window > 0 && hasLeader { // only the leader knows the backup
		fmt.Fprintln(&b, describeBackup(s.Backup))
	}
	if !hasLeader {
		fmt.Fprintf(&b, "%s responds, but is not ready: %s\n", s.NodeID, cmp.Or(s.Detail, "it cannot call the leader"))
	}

	writeServers(&b, s)
	for _, f := range s.Findings {
		fmt.Fprintln(&b, describeFinding(f))
	}

	explainsNoLeader := func(f cluster.Finding) bool {
		return slices.Contains([]cluster.Code{
			cluster.NoQuorum, cluster.SplitBrain, cluster.ClusterReplaced, cluster.WaitingForNodes, cluster.SetupWrong,
		}, f.Code)
	}
	if !hasLeader && !slices.ContainsFunc(s.Findings, explainsNoLeader) {
		fmt.Fprintln(&b, "next step:", adviseWithoutLeader(s))
	}
	if found := findEmergencies(s); len(found) > 0 {
		fmt.Fprintln(&b, c.describeEmergencies(found...))
	}

	_, err := io.WriteString(c.out, b.String())
	return err
}

// adviseWithoutLeader returns the next step if no finding is certain to be the
// reason why there is no leader. The status has the findings of only one node.
func adviseWithoutLeader(s cluster.Status) string {
	const diagnose = "run the diagnose command, which asks each node for the reason, such as a slow disk"
	switch {
	case len(s.Servers) == 0 || slices.ContainsFunc(s.Servers, func(v cluster.Server) bool { return !v.Alive }):
		return "start the nodes that do not respond; if there is still no leader, " + diagnose
	case hasFinding(s.Findings, cluster.SlowDisk):
		return "run the diagnose command, which shows the disks of all nodes, and follow the next step of SLOW_DISK"
	default:
		return "retry the command after a few seconds; if there is still no leader, " + diagnose
	}
}

// describePendingLevel says what ends the possibility of a rollback.
func describePendingLevel(s cluster.Status) string {
	when := "three days after the upgrade"
	if !s.PendingLevelTime.IsZero() {
		when = s.PendingLevelTime.UTC().Format("2006-01-02 15:04 UTC")
	}
	return fmt.Sprintf("feature level %d is pending: you can roll back until %s, "+
		"unless a new feature is used or you run raise-level %[1]d before", s.PendingLevel, when)
}

// writeServers writes the table of the servers, if there are any.
func writeServers(b *strings.Builder, s cluster.Status) {
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	writeRow := func(id, address, zone, role, lastResponse, lag string) {
		if hasZones(s) {
			address += "\t" + zone
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", id, address, role, lastResponse, lag)
	}

	for i, v := range toServerObjects(s) {
		if i == 0 {
			writeRow("node", "address", "zone", "role", "last response", "lag")
		}
		role := v.Role
		if v.Stopped {
			role += ", stopped"
		}
		if v.Leaving {
			role += ", leaving"
		}
		lag := "-"
		if v.Alive && s.Leader != "" {
			lag = strconv.FormatUint(v.Lag, 10)
		}
		writeRow(v.ID, cmp.Or(v.Address, "-"), cmp.Or(v.Zone, "-"), role, describeLastResponse(v), lag)
	}
	_ = w.Flush() // a strings.Builder never fails
}

func hasZones(s cluster.Status) bool {
	return slices.ContainsFunc(s.Servers, func(v cluster.Server) bool { return v.Zone != "" })
}

// describeZoneLoss returns one line about [cluster.Status.CriticalZones].
func describeZoneLoss(critical []string) string {
	if len(critical) == 0 {
		return "the cluster survives the loss of any one zone"
	}
	return "the cluster does not survive the loss of zone " + strings.Join(critical, " or ")
}

// describeBackup returns one line about the continuous backup.
func describeBackup(b cluster.Backup) string {
	text := "the backup has every change"
	if b.Age > 0 {
		text = fmt.Sprintf("the backup is %v old", max(b.Age.Round(time.Second), time.Second))
	}
	if !b.Oldest.IsZero() {
		text += ", and goes back to " + b.Oldest.Format(time.RFC3339)
	}
	if b.ReadBack.IsZero() {
		text = "the backup is not confirmed: the leader has not read it back successfully yet"
	} else {
		text += "; it was read back at " + b.ReadBack.Format(time.RFC3339)
	}
	if b.StateBytes > 0 {
		text += fmt.Sprintf("; a new base has %d of about %d MiB", b.BaseBytes>>20, b.StateBytes>>20)
	}
	return text
}

// describeFinding returns the text of a problem, and the next step.
func describeFinding(f cluster.Finding) string {
	severity := "warning"
	if f.Critical {
		severity = "critical"
	}
	return fmt.Sprintf("%s %s\n  %s\n  next step: %s", severity, f.Code, f.Text, f.Fix)
}

func hasFinding(findings []cluster.Finding, code cluster.Code) bool {
	return slices.ContainsFunc(findings, func(f cluster.Finding) bool { return f.Code == code })
}

func hasCritical(findings []cluster.Finding) bool {
	return slices.ContainsFunc(findings, func(f cluster.Finding) bool { return f.Critical })
}

// DescribeTolerance returns a text such as "tolerates 1 further failure" for
// [cluster.Status.FailuresTolerated]. The subject of the text is the cluster.
func DescribeTolerance(failures int) string {
	switch {
	case failures < 0:
		return "accepts no messages"
	case failures == 0:
		return "tolerates no further failure"
	case failures == 1:
		return "tolerates 1 further failure"
	default:
		return fmt.Sprintf("tolerates %d further failures", failures)
	}
}

// describeLastResponse returns a text such as "26 h ago".
func describeLastResponse(s serverObject) string {
	age := max(time.Since(s.LastResponse), 0) // the clock of the leader may be ahead
	switch {
	case s.Alive:
		return "now"
	case s.LastResponse.IsZero():
		return "no response"
	case age < 2*time.Minute:
		return fmt.Sprintf("%d s ago", age/time.Second)
	case age < 2*time.Hour:
		return fmt.Sprintf("%d min ago", age/time.Minute)
	default:
		return fmt.Sprintf("%d h ago", age/time.Hour)
	}
}

// checkReady returns [cli.ErrReported] if a node of --servers cannot serve
// clients. It calls the nodes as a client does, and therefore needs no secret.
func (c *call) checkReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	for _, addr := range c.servers {
		node, err := client.Dial(ctx, []string{addr}, client.WithoutDiscovery(), client.WithTLS(c.tls))
		if err != nil {
			return cli.ErrReported
		}
		s, err := node.Status(ctx)
		_ = node.Close() // only read
		if err != nil || !s.Ready {
			return cli.ErrReported
		}
	}
	return nil
}
