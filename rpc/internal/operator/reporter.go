package operator

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"math"
	"net"
	"net/netip"
	runtimemetrics "runtime/metrics"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"google.golang.org/protobuf/types/known/timestamppb"

	"example.com/chat/fsm"
	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/metrics"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/handler"
)

// Options are the parts of the node about which a [Reporter] reports. All
// fields are required, except for PeerTLS.
type Options struct {
	// CheckAuthenticator returns the present fault of the Authenticator. It
	// must not block, and may be nil.
	CheckAuthenticator func() error

	// NodeID, Advertise and PeerTLS are the options of the node.
	NodeID, Advertise string
	PeerTLS           *tls.Config
	// AcceptsOldSecret is true if the node has a second cluster secret.
	AcceptsOldSecret bool
	// SchedulerLatencies replaces the metric of Go's runtime in tests. It may be
	// nil.
	SchedulerLatencies func() *runtimemetrics.Float64Histogram

	Machine    *fsm.Machine
	Membership *membership.Membership
	Peers      *peer.Network
	Logger     *zap.Logger

	// Heartbeat is raft's heartbeat timeout.
	Heartbeat time.Duration
	// StallTimeout is how long the node may see neither a leader nor an election
	// before it sends its clients away.
	StallTimeout time.Duration
	// Closed is closed by Close of the node.
	Closed <-chan struct{}
}

// Reporter collects what the parts of a node know into its readiness, its
// status, its findings and its metrics. It is safe for concurrent use. Its two
// goroutines read the free disk space and probe the disk, and end when the disk
// responds.
type Reporter struct {
	options    Options
	createTime time.Time
	monitor    *monitor
	disk       *diskMonitor
	starvation *starvationMonitor
	election   *electionMonitor
	log        *findingLog // used only by Update

	// These fields are set before the node starts.
	handlers *handler.Service
	finders  []func() []cluster.Finding

	caughtUp    atomic.Bool // see MarkCaughtUp
	splitBrain  splitBrain
	rejectionMu sync.Mutex // held by updateRejection
}

// NewReporter returns the Reporter of a node, and subscribes it to the parts in
// o. Call [Reporter.RegisterHandlers] before these parts start.
func NewReporter(o Options) *Reporter {
	if o.SchedulerLatencies == nil {
		o.SchedulerLatencies = readSchedulerLatencies
	}

	m := o.Machine
	r := &Reporter{
		options:    o,
		createTime: time.Now(),
		monitor:    newMonitor(o.NodeID, m.Dir.Space, m.Jobs.Disk.Low, o.PeerTLS),
		disk:       newDiskMonitor(o.NodeID, o.Heartbeat, m.Dir.Probe),
		starvation: &starvationMonitor{nodeID: o.NodeID},
		election:   newElectionMonitor(o.StallTimeout),
		log:        newFindingLog(o.Logger.Named("diagnosis")),
		finders: []func() []cluster.Finding{
			m.Replica.Findings, m.Jobs.ConsistencyCheck.Findings, m.Bucket.Findings, m.Backup.Findings,
			m.Bucket.VersionFindings, m.Keys.Findings, m.Replica.DiskFindings,
		},
	}

	r.RegisterFindings(r.starvation.Findings)
	m.Replica.OnLogWrite(r.disk.ObserveLogWrite)
	m.Replica.OnVoteWrite(r.disk.ObserveVoteWrite)
	o.Peers.Tunnels.OnOtherCluster(r.handleOtherCluster)
	o.Membership.OnOtherCluster(r.probeOtherCluster)
	o.Membership.OnRemovalChange(r.updateRejection)
	m.Bucket.OnReplacement(r.updateRejection)
	return r
}

// RegisterHandlers names the handlers about which the Reporter reports, and
// which it tells to reject clients.
func (r *Reporter) RegisterHandlers(s *handler.Service) { r.handlers = s }

// RegisterFindings adds the problems that a further part has found. find must
// not block. Call RegisterFindings before the node starts.
func (r *Reporter) RegisterFindings(find func() []cluster.Finding) {
	r.finders = append(r.finders, find)
}

// Update looks for problems, and writes those that begin or end to the log. The
// node calls Update once a second, always from the same goroutine.
func (r *Reporter) Update(now time.Time) {
	r.updateRejection()
	r.monitor.Update(r.options.Machine.Replica.Leader(), r.options.Machine.Replica.Term(), now)
	r.disk.Update(now)
	r.starvation.Update(r.options.SchedulerLatencies())
	r.log.Update(r.findProblems(r.options.Membership.Status()), now)
}

// Status returns the state of the node and its cluster. It does not block.
func (r *Reporter) Status() cluster.Status {
	o := r.options
	comparison := o.Machine.Replica.Consistency()
	known := o.Membership.Status()
	s := cluster.Status{
		NodeID:            o.NodeID,
		ClusterID:         o.Machine.Dir.Cluster().ID,
		Leader:            o.Machine.Replica.Leader(),
		Role:              cluster.Follower,
		Term:              o.Machine.Replica.Term(),
		Committed:         o.Machine.Replica.Committed(),
		Applied:           o.Machine.Replica.Applied(),
		Verified:          comparison.Verified,
		Level:             comparison.Level,
		PendingLevel:      known.PendingLevel,
		PendingLevelTime:  known.PendingLevelTime,
		Voters:            known.Voters,
		FailuresTolerated: known.FailuresTolerated,
		Findings:          r.findProblems(known),
		Backup:            o.Machine.Backup.Status(),
	}
	for _, server := range known.Servers {
		s.Servers = append(s.Servers, toServer(server))
	}

	notReady := r.CheckReady()
	s.Ready = notReady == nil
	if !s.Ready {
		s.Detail = notReady.Error()
	}

	switch {
	case o.Machine.Replica.Err() != nil:
		s.Role = cluster.Failed
	case o.Membership.Problem() != "" || wait.IsClosed(o.Closed):
		s.Role = cluster.Outside
	case o.Machine.Replica.Leading():
		s.Role = cluster.Leader
	case o.Machine.Replica.Candidate():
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
		ID:           s.ID,
		Address:      s.Address,
		Role:         role,
		Leaving:      s.Leaving,
		Alive:        s.Alive,
		LastResponse: s.LastResponse,
		Lag:          s.Lag,
		Zone:         s.Zone,
		Stopped:      s.Stopped,
	}
}

// ClientStatus returns the part of the status that clients need to choose a
// node. It does not block.
func (r *Reporter) ClientStatus() *chatpb.GetStatusResponse {
	return toClientStatus(r.Status(), r.options.Machine.Replica.Now())
}

func toClientStatus(s cluster.Status, now time.Time) *chatpb.GetStatusResponse {
	resp := &chatpb.GetStatusResponse{
		NodeId:       s.NodeID,
		ClusterId:    s.ClusterID,
		Role:         chatpb.Role(s.Role),
		Term:         s.Term,
		LeaderId:     s.Leader,
		AppliedIndex: s.Applied,
		Ready:        s.Ready,
		Detail:       s.Detail,
	}
	if s.Ready {
		resp.ServerTime = timestamppb.New(now)
	}

	for _, v := range s.Servers {
		if v.Address == nodeinfo.NoAddress {
			v.Address = "" // clients keep the address that they have dialed
		}
		resp.Servers = append(resp.Servers, &chatpb.Server{
			Id:      v.ID,
			Address: v.Address,
			Voter:   v.Role == cluster.Voter,
			Alive:   v.Alive,
		})
	}
	return resp
}

// Gauges returns the current values of the node's metrics. It does not block.
func (r *Reporter) Gauges() metrics.State {
	o := r.options
	s := r.Status()
	state := metrics.State{
		Ready:             s.Ready,
		Leading:           s.Role == cluster.Leader,
		Voters:            s.Voters,
		FailuresTolerated: s.FailuresTolerated,
		Level:             s.Level,
		Committed:         s.Committed,
		Applied:           s.Applied,
		PendingProposals:  o.Machine.Replica.Pending(),
		Backups:           o.Machine.Replica.Backups(),
		DeliverySlowdown:  o.Machine.Events.Slowdown(),
		LeaderChanges:     r.monitor.LeaderChanges(),
		FreeDisk:          r.monitor.FreeDisk(),
		CertificateExpiry: r.monitor.CertificateExpiry(),
		Lag:               map[string]uint64{},
		BackupAge:         math.NaN(),
		BackupRestorable:  math.NaN(),
	}

	if !s.Backup.ReadBack.IsZero() {
		state.BackupRestorable = 1
	}
	for _, f := range s.Findings {
		if f.Code == cluster.BackupUnusable {
			state.BackupRestorable = 0
		}
		state.Findings = append(state.Findings, metrics.Finding{Code: string(f.Code), Critical: f.Critical})
	}
	if s.Backup.Window > 0 {
		state.BackupAge = s.Backup.Age.Seconds()
	}

	if newest, ok := o.Machine.State.Snapshots().Newest(); ok {
		state.SnapshotIndex = newest.Index
		state.SnapshotBytes = newest.Size
	}
	state.Files, state.FileBytes = o.Machine.Jobs.Files.Usage()
	state.SubscribeStreams, state.ConnectStreams = r.handlers.Streams()
	uploads, downloads := r.handlers.Transfers()
	state.Uploads = uploads.Running
	state.UploadedBytes = uploads.Bytes
	state.Downloads = downloads.Running
	state.DownloadedBytes = downloads.Bytes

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
	findings := slices.Concat(r.splitBrain.Findings(), r.findNodeProblems(), known.Findings, r.monitor.Findings(),
		r.disk.Findings(known.Voters))
	for _, find := range r.finders {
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
		findings = append(findings, finding.Warning(cluster.OldSecretAccepted, o.NodeID,
			o.NodeID+" still accepts the old cluster secret",
			"when all nodes have the new secret, restart it without the old one"))
	}

	if o.CheckAuthenticator != nil {
		if err := o.CheckAuthenticator(); err != nil {
			findings = append(findings, finding.Warning(cluster.AuthenticatorFails, o.NodeID,
				fmt.Sprintf("the Authenticator of %s has a fault: %v", o.NodeID, err),
				"check the identity provider, and this node's connection to it"))
		}
	}

	for _, hook := range r.handlers.FailingHooks() {
		findings = append(findings, finding.Warning(cluster.HookFails, o.NodeID,
			fmt.Sprintf("the %s of %s has failed %d times in %v; the calls, streams and sinks that need it wait",
				hook.Name, o.NodeID, hook.Failures, time.Since(hook.Since).Round(time.Second)),
			"see the node's log for the error, and check what the hook depends on; "+
				"if the hook means to reject these calls, let it return chat.Reject"))
	}

	// A node that runs alone advertises localhost also in production.
	addr, isShared := r.handlers.SharedAddress()
	isDevelopment := addr.IsLoopback() && isLocalhost(o.Advertise)
	if isShared && !isDevelopment {
		findings = append(findings, finding.Warning(cluster.ClientsShareAddress, o.NodeID,
			fmt.Sprintf("many recent users or guests came from the same address %s, "+
				"which is probably that of a proxy; the limits per address cannot tell them apart, "+
				"and all its guests share one quota", addr),
			"if this address belongs to your proxy or your platform, add it to the trusted proxies, "+
				"so that each client has limits of its own"))
	}

	if s := connlimit.LastShortage(); s != nil && time.Since(s.Time) < lowMemoryTime {
		findings = append(findings, finding.Warning(cluster.LowMemory, o.NodeID,
			fmt.Sprintf("%s ran low on memory and closed %d of its connections, starting with one from %s",
				o.NodeID, s.Closed, s.Network),
			"restart the process with more memory, and raise GOMEMLIMIT if it is set; "+
				"or block this address if it belongs to an attacker"))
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
