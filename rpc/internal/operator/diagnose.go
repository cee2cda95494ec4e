package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/peer/tunnel"
	"example.com/chat/membership"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/clusterconv"
)

const (
	// statusTimeout limits a call for the status of another node, whose machine
	// may have vanished.
	statusTimeout = time.Second
	// connectTimeout limits an attempt to connect to a server.
	connectTimeout = 2 * time.Second
	// responseTimeout limits the call in which a server checks its connections.
	responseTimeout = connectTimeout + time.Second
)

// leaderStatus returns the status of the leader. A removed or new node does not
// know the leader, so this node asks all nodes that gossip sees. If no leader
// responds, the result is the status of this node. A node that has not joined a
// cluster prefers the status of a member, which may know why it cannot join.
func (r *Reporter) leaderStatus(ctx context.Context) cluster.Status {
	o := r.options
	if o.Machine.Replica.Leading() {
		return r.Status()
	}

	others := slices.DeleteFunc(o.Membership.Alive(), func(n nodeinfo.Info) bool { return n.ID == o.NodeID })
	isLeader := func(n nodeinfo.Info) bool { return n.ID == o.Machine.Replica.Leader() }
	if i := slices.IndexFunc(others, isLeader); i > 0 {
		others[0], others[i] = others[i], others[0]
	}

	var ofMember *adminpb.ClusterStatus
	for _, other := range others {
		var resp adminpb.GetStatusResponse
		callCtx, cancel := context.WithTimeout(ctx, statusTimeout)
		err := r.forward(callCtx, nodeinfo.Server{ID: other.ID, Address: other.Address}, nodeinfo.Operator{},
			adminpb.ClusterService_GetStatus_FullMethodName, &adminpb.GetStatusRequest{}, &resp)
		cancel()
		if err == nil && resp.Status.GetRole() == chatpb.Role_ROLE_LEADER {
			return clusterconv.StatusFromProto(resp.Status)
		}
		if err == nil && other.ClusterID != "" {
			ofMember = resp.Status
		}
	}

	own := r.Status()
	if own.ClusterID == "" && ofMember != nil {
		return clusterconv.StatusFromProto(ofMember)
	}
	return own
}

// diagnoseCluster returns the status of the leader together with the findings
// of all servers. The leader and gossip need some seconds to notice that a
// server has failed, so this node also connects to each server itself, and
// corrects the status with the result.
func (r *Reporter) diagnoseCluster(ctx context.Context) cluster.Status {
	o := r.options
	servers := r.servers()
	var unreachable []cluster.Finding
	var check sync.WaitGroup
	check.Go(func() { unreachable = checkConnections(ctx, o.NodeID, servers, r.connect) })
	defer check.Wait()
	reaches := func(id string) bool {
		check.Wait()
		return !slices.ContainsFunc(unreachable, func(f cluster.Finding) bool { return f.Node == id })
	}

	s := r.leaderStatus(ctx)
	if s.Role != cluster.Leader && s.NodeID == o.NodeID {
		s.Findings = r.findProblems(o.Membership.StatusWith(func(s nodeinfo.Server) bool { return reaches(s.ID) }))
	}

	examined := servers
	if !slices.ContainsFunc(servers, func(s nodeinfo.Server) bool { return s.ID == o.NodeID }) {
		// This node was removed, or has not joined yet.
		examined = append(slices.Clone(servers), nodeinfo.Server{ID: o.NodeID})
	}
	s.Findings = collectFindings(ctx, s.Findings, examined, r.diagnoseServer)
	s.Findings = slices.DeleteFunc(s.Findings, func(f cluster.Finding) bool {
		hasStopped := func(v cluster.Server) bool { return v.ID == f.Node && v.Stopped }
		return f.Code == cluster.DeadServer && slices.ContainsFunc(s.Servers, hasStopped)
	})

	var silentVoters, joining []string
	for i, server := range s.Servers {
		if isJoining(s.Findings, server.ID) {
			joining = append(joining, server.ID)
		}
		isDead := func(f cluster.Finding) bool { return f.Code == cluster.DeadServer && f.Node == server.ID }
		isInDoubt := s.Role != cluster.Leader || slices.ContainsFunc(s.Findings, isDead)
		if isInDoubt && !reaches(server.ID) {
			s.Servers[i].Alive = false
		}
		if !s.Servers[i].Alive && server.Role == cluster.Voter {
			silentVoters = append(silentVoters, server.ID)
		}
	}

	// A leader needs a second to notice that it has lost its quorum.
	answering := s.Voters - len(silentVoters)
	if s.Role == cluster.Leader && answering <= s.Voters/2 {
		s.Findings = slices.DeleteFunc(s.Findings, func(f cluster.Finding) bool {
			return namesUnresponsiveVoters(f) || (f.Code == cluster.DeadServer && slices.Contains(silentVoters, f.Node))
		})
		s.Findings = slices.Insert(s.Findings, 0, membership.NewNoQuorumFinding(s.Voters, silentVoters, joining))
	}

	s.FailuresTolerated = min(s.FailuresTolerated, max(answering-s.Voters/2-1, -1))
	if s.Role != cluster.Leader {
		s.Leader = ""
		s.FailuresTolerated = -1
	}
	return s
}

// diagnoseServer returns the findings of diagnoseNode on a server.
func (r *Reporter) diagnoseServer(ctx context.Context, s nodeinfo.Server) ([]cluster.Finding, error) {
	if s.ID == r.options.NodeID {
		return r.diagnoseNode(ctx).Findings, nil
	}
	var resp adminpb.DiagnoseResponse
	err := r.forward(ctx, s, nodeinfo.Operator{},
		adminpb.ClusterService_Diagnose_FullMethodName, &adminpb.DiagnoseRequest{}, &resp)
	return clusterconv.StatusFromProto(resp.Status).Findings, err
}

// diagnoseNode returns the status of this node with the findings that are too
// slow for [Reporter.Status], because they need the network or the disk.
func (r *Reporter) diagnoseNode(ctx context.Context) cluster.Status {
	s := r.Status()
	s.Findings = append(s.Findings, checkConnections(ctx, s.NodeID, r.servers(), r.connect)...)
	if dir := r.options.Machine.State.DivergedDir(); dir != "" {
		s.Findings = append(s.Findings, finding.Warning(cluster.StateReplaced, s.NodeID,
			fmt.Sprintf("the state of %s differed from that of the majority; "+
				"%s may contain messages that the cluster has lost", s.NodeID, dir),
			"check whether a node was started with an old copy of its directory, or else report this bug; "+
				"then move that directory away; the node deletes it two days after the repair"))
	}
	return s
}

// servers returns the raft configuration, which is empty after raft has shut
// down.
func (r *Reporter) servers() []nodeinfo.Server {
	servers, _, _ := r.options.Machine.Replica.Servers()
	return servers
}

// connect opens and closes a tunnel to a node.
func (r *Reporter) connect(ctx context.Context, id, addr string) error {
	conn, err := r.options.Peers.Tunnels.Dial(ctx, tunnel.Call, id, addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// checkConnections connects a node to all other servers, at the addresses that
// they advertise. It returns a finding for each server that the node does not
// reach, also if the server is only down.
func checkConnections(
	ctx context.Context, nodeID string, servers []nodeinfo.Server, connect func(ctx context.Context, id, addr string) error,
) []cluster.Finding {
	return forEach(servers, func(s nodeinfo.Server) []cluster.Finding {
		if s.ID == nodeID || s.Address == "" {
			return nil
		}

		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		err := connect(ctx, s.ID, s.Address)
		if err == nil {
			return nil
		}

		err = cmp.Or(ctx.Err(), err) // after the timeout, a tunnel may report that it was canceled
		return []cluster.Finding{finding.Warning(cluster.AddressWrong, s.ID,
			fmt.Sprintf("%s cannot reach %s at %s: %s", nodeID, s.ID, s.Address, shortText(err)),
			"give "+s.ID+" an advertised address that all nodes reach, or let the firewall accept its port")}
	})
}

// shortText returns the reason of a failed connection without the text that
// gRPC adds.
func shortText(err error) string {
	text := err.Error()
	var rejection interface{ GRPCStatus() *status.Status }
	if errors.As(err, &rejection) {
		text = rejection.GRPCStatus().Message()
	}
	if _, cause, ok := strings.Cut(text, "Error while dialing: "); ok {
		text = strings.TrimSuffix(cause, `"`)
	}
	if errors.Is(err, context.DeadlineExceeded) || strings.Contains(text, "deadline exceeded") {
		return "timeout"
	}
	return text
}

// collectFindings adds the findings of all servers to known, which are the
// findings of the leader. Every server also has an opinion on the cluster,
// which may be outdated. So only two kinds of its findings count: those about
// the server itself, and those about addresses that the server cannot reach.
//
// If no server reaches an address, the node there is probably down. The leader
// needs some seconds to notice that, so collectFindings reports it meanwhile.
func collectFindings(
	ctx context.Context, known []cluster.Finding, servers []nodeinfo.Server,
	diagnose func(context.Context, nodeinfo.Server) ([]cluster.Finding, error),
) []cluster.Finding {
	var mu sync.Mutex
	answered := map[string]bool{}
	all := forEach(servers, func(s nodeinfo.Server) []cluster.Finding {
		ctx, cancel := context.WithTimeout(ctx, responseTimeout)
		defer cancel()
		findings, err := diagnose(ctx, s)
		if err != nil {
			return nil
		}

		mu.Lock()
		defer mu.Unlock()
		answered[s.ID] = true
		return slices.DeleteFunc(findings, func(f cluster.Finding) bool {
			return f.Node != s.ID && f.Code != cluster.AddressWrong
		})
	})

	failedConnections := map[string]int{} // by the ID of the called server
	for _, f := range all {
		if f.Code == cluster.AddressWrong {
			failedConnections[f.Node]++
		}
	}

	findings := slices.Clone(known)
	for _, f := range all {
		if f.Code == cluster.AddressWrong && isJoining(known, f.Node) {
			continue // the node has left that address
		}

		nobodyReaches := !answered[f.Node] && failedConnections[f.Node] == len(answered)
		if f.Code == cluster.AddressWrong && strings.Contains(f.Text, nodeinfo.SecretsDiffer) {
			f = finding.Warning(cluster.SecretsDiffer, "", f.Text,
				"give all nodes the same secret, and restart those that had a different one")
		} else if nobodyReaches {
			if slices.ContainsFunc(known, namesUnresponsiveVoters) {
				continue
			}
			f = finding.Warning(cluster.DeadServer, f.Node, "no server reaches "+f.Node,
				"start "+f.Node+", or check its network")
		}

		isSame := func(k cluster.Finding) bool { return k.Code == f.Code && k.Node == f.Node }
		if !slices.ContainsFunc(findings, isSame) {
			findings = append(findings, f)
		}
	}
	return sortByUrgency(findings)
}

// isJoining reports whether a finding says that a node is running, and is waiting
// to join.
func isJoining(findings []cluster.Finding, id string) bool {
	return slices.ContainsFunc(findings, func(f cluster.Finding) bool {
		return f.Code == cluster.WaitingForNodes && f.Node == id
	})
}

// namesUnresponsiveVoters reports whether a finding already says which voters
// are down.
func namesUnresponsiveVoters(f cluster.Finding) bool {
	return f.Code == cluster.NoQuorum || f.Code == cluster.NoFailureTolerated
}

// forEach runs f for all servers at the same time, and returns the results in
// the order of the servers.
func forEach(servers []nodeinfo.Server, f func(nodeinfo.Server) []cluster.Finding) []cluster.Finding {
	results := make([][]cluster.Finding, len(servers))
	var calls sync.WaitGroup
	for i, s := range servers {
		calls.Go(func() { results[i] = f(s) })
	}
	calls.Wait()
	return slices.Concat(results...)
}
