package operator

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm"
	"example.com/chat/internal/base/metrics"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/datadir"
	"example.com/chat/internal/guard"
	"example.com/chat/internal/peer"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/replica"
	"example.com/chat/membership"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc"
	"example.com/chat/rpc/chatpb"
)

// Options are the parts of the node about which a [Reporter] reports. All
// fields are required, except for PeerTLS and Findings.
type Options struct {
	// NodeID, Advertise and PeerTLS are the options of the node.
	NodeID, Advertise string
	PeerTLS           *tls.Config
	// AcceptsOldSecret is true if the node has a second cluster secret.
	AcceptsOldSecret bool

	Dir        *datadir.Dir
	FSM        *fsm.FSM
	Replica    *replica.Replica
	Membership *membership.Membership
	Tunnels    *peer.Tunnels
	Peers      *peer.Calls
	Service    *rpc.Service
	Logger     *zap.Logger

	// StallTimeout is how long the node may know no leader before it sends its
	// clients away.
	StallTimeout time.Duration
	// Closed is closed by Close of the node.
	Closed <-chan struct{}
	// LowDisk reports whether the node has little free disk space.
	LowDisk func() bool
	// FileUsage returns the number and the total size of the stored files. It
	// must not block.
	FileUsage func() (files, bytes int64)
	// Backup returns the state of the continuous backup. It must not block.
	Backup func() cluster.Backup
	// Findings return the problems that further parts of the node have found.
	// They must not block.
	Findings []func() []cluster.Finding
}

// Reporter collects what the parts of a node know into its readiness, its
// status, its findings and its metrics. It is safe for concurrent use. Its only
// goroutine reads the free disk space, and ends when the disk answers.
type Reporter struct {
	options    Options
	createTime time.Time
	monitor    *monitor
	log        *findingLog // used only by Update

	caughtUp      atomic.Bool // see MarkCaughtUp
	secondCluster secondCluster
	refusalMu     sync.Mutex // held by UpdateRefusal
}

// NewReporter returns the Reporter of a node.
func NewReporter(o Options) *Reporter {
	return &Reporter{
		options:    o,
		createTime: time.Now(),
		monitor:    newMonitor(o.NodeID, o.Dir.Space, o.LowDisk, o.PeerTLS),
		log:        newFindingLog(o.Logger.Named("diagnosis")),
	}
}

// Update looks for problems, and writes those that begin or end to the log. The
// node calls Update once a second, always from the same goroutine.
func (r *Reporter) Update(now time.Time) {
	r.UpdateRefusal()
	r.monitor.Update(r.options.Replica.Leader(), r.options.Replica.Term(), now)
	r.log.Update(r.findProblems(r.options.Membership.Status()), now)
}

// ObserveLogWrite records the duration of a write to the raft log, for the
// finding [cluster.SlowDisk].
func (r *Reporter) ObserveLogWrite(d time.Duration) { r.monitor.ObserveLogWrite(d) }

// Status returns the state of the node and its cluster. It does not block.
func (r *Reporter) Status() cluster.Status {
	o := r.options
	comparison, known := o.Replica.Comparison(), o.Membership.Status()
	s := cluster.Status{
		NodeID: o.NodeID, ClusterID: o.Dir.Cluster().ID, Leader: o.Replica.Leader(), Role: cluster.Follower,
		Term: o.Replica.Term(), Committed: o.Replica.Committed(), Applied: o.Replica.Applied(),
		Verified: comparison.Verified, Level: comparison.Level,
		Voters: known.Voters, FailuresTolerated: known.FailuresTolerated, Findings: r.findProblems(known),
		Backup: o.Backup(),
	}
	for _, server := range known.Servers {
		s.Servers = append(s.Servers, toServer(server))
	}
	notReady := r.CheckReady()
	if s.Ready = notReady == nil; !s.Ready {
		s.Detail = notReady.Error()
	}
	switch {
	case o.Replica.Err() != nil:
		s.Role = cluster.Failed
	case o.Membership.Problem() != "" || wait.IsClosed(o.Closed):
		s.Role = cluster.Outside
	case o.Replica.Leading():
		s.Role = cluster.Leader
	case o.Replica.Candidate():
		s.Role = cluster.Candidate
	}
	return s
}

func toServer(s membership.ServerStatus) cluster.Server {
	role := cluster.Standby
	if s.Voter {
		role = cluster.Voter
	} else if s.ReadReplica {
		role = cluster.Replica
	}
	return cluster.Server{
		ID: s.ID, Address: s.Address, Role: role,
		Leaving: s.Leaving, Alive: s.Alive, LastAnswer: s.LastAnswer, Lag: s.Lag,
	}
}

// ClientStatus returns the part of the status that clients need to choose a
// node. It does not block.
func (r *Reporter) ClientStatus() *chatpb.GetStatusResponse { return toClientStatus(r.Status()) }

func toClientStatus(s cluster.Status) *chatpb.GetStatusResponse {
	resp := &chatpb.GetStatusResponse{
		NodeId: s.NodeID, ClusterId: s.ClusterID, Role: chatpb.Role(s.Role), Term: s.Term, LeaderId: s.Leader,
		AppliedIndex: s.Applied, Ready: s.Ready, Detail: s.Detail,
	}
	for _, v := range s.Servers {
		if v.Address == nodeinfo.NoAddress {
			v.Address = "" // clients keep the address that they have dialed
		}
		resp.Servers = append(resp.Servers, &chatpb.Server{
			Id: v.ID, Address: v.Address, Voter: v.Role == cluster.Voter, Alive: v.Alive,
		})
	}
	return resp
}

// Gauges returns the current values of the node's metrics. It does not block.
func (r *Reporter) Gauges() metrics.State {
	o, s := r.options, r.Status()
	state := metrics.State{
		Ready: s.Ready, Leading: s.Role == cluster.Leader, Voters: s.Voters, FailuresTolerated: s.FailuresTolerated,
		Level: s.Level, Committed: s.Committed, Applied: s.Applied, Findings: s.Findings,
		PendingProposals: o.Replica.Pending(), Backups: o.Replica.Backups(),
		LeaderChanges: r.monitor.LeaderChanges(), FreeDisk: r.monitor.FreeDisk(),
		CertificateExpiry: r.monitor.CertificateExpiry(), Lag: map[string]uint64{}, BackupAge: math.NaN(),
	}
	if s.Backup.Window > 0 {
		state.BackupAge = s.Backup.Age.Seconds()
	}
	if newest, ok := o.FSM.Snapshots().Newest(); ok {
		state.SnapshotIndex, state.SnapshotBytes = newest.Index, newest.Size
	}
	state.Files, state.FileBytes = o.FileUsage()
	state.SubscribeStreams, state.ConnectStreams = o.Service.Streams()
	uploads, downloads := o.Service.Transfers()
	state.Uploads, state.UploadedBytes = uploads.Running, uploads.Bytes
	state.Downloads, state.DownloadedBytes = downloads.Running, downloads.Bytes
	for _, server := range s.Servers {
		if state.Leading && server.Alive {
			state.Lag[server.ID] = server.Lag
		}
	}
	return state
}

// findProblems returns all findings that this node knows, critical findings
// first. known has the findings about the servers of the cluster.
func (r *Reporter) findProblems(known membership.Status) []cluster.Finding {
	findings := slices.Concat(r.secondCluster.Findings(), r.findNodeProblems(), known.Findings, r.monitor.Findings())
	for _, find := range r.options.Findings {
		findings = append(findings, find()...)
	}
	return sortByUrgency(findings)
}

// lowMemoryTime is how long a shortage of memory remains a finding.
const lowMemoryTime = 10 * time.Minute

// findNodeProblems returns the findings about the options, the clients and the
// memory of this node.
func (r *Reporter) findNodeProblems() (findings []cluster.Finding) {
	o := r.options
	if o.AcceptsOldSecret {
		findings = append(findings, nodeinfo.Warning(cluster.OldSecretAccepted, o.NodeID,
			o.NodeID+" still accepts the old cluster secret",
			"when all nodes have the new secret, restart it without the old one"))
	}
	if addr, ok := o.Service.SharedAddress(); ok && !isLocalhost(o.Advertise) {
		findings = append(findings, nodeinfo.Warning(cluster.ClientsShareAddress, o.NodeID,
			fmt.Sprintf("the last users have logged in from the same address %s, which is probably that of a proxy; "+
				"the limits per address do not apply to them", addr),
			"add this address to the trusted proxies, so that each client behind the proxy has limits of its own"))
	}
	if s := guard.LastShortage(); s != nil && time.Since(s.Time) < lowMemoryTime {
		findings = append(findings, nodeinfo.Warning(cluster.LowMemory, o.NodeID,
			fmt.Sprintf("%s lacked memory and closed %d of its connections, first one from %s",
				o.NodeID, s.Closed, s.Network),
			"give the process more memory and a higher GOMEMLIMIT, or block this address if it belongs to an attacker"))
	}
	return findings
}

// isLocalhost reports whether only the same machine can reach a valid address,
// as during development.
func isLocalhost(address string) bool {
	host, _, _ := net.SplitHostPort(nodeinfo.HostPort(address))
	ip, _ := netip.ParseAddr(host) // a name gives the zero address
	return host == "localhost" || ip.IsLoopback()
}

// sortByUrgency moves the critical findings to the start.
func sortByUrgency(findings []cluster.Finding) []cluster.Finding {
	urgency := func(f cluster.Finding) int {
		if f.Critical {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(findings, func(a, b cluster.Finding) int { return cmp.Compare(urgency(a), urgency(b)) })
	return findings
}
