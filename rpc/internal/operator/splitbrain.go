package operator

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

const (
	// splitBrainTime is how long a node reacts to a contact with another
	// cluster. It must last until the next contact: nodes call their seeds
	// every five seconds, and also wait for seeds that are down.
	splitBrainTime = time.Minute

	// maxNewEntries is the number of log entries up to which a cluster counts
	// as new. A forgotten node of an earlier cluster must not stop a cluster
	// that is in use, so only a new cluster gives way to such a node.
	maxNewEntries = 1000

	// returnTime is how long after its start a node counts as returning. An
	// operator who tests a backup must not stop the nodes that are in use, so
	// only a returning node gives way to a restored cluster.
	returnTime = time.Minute
)

// ownCluster describes this node and its cluster.
type ownCluster struct {
	ID, NodeID string
	Servers    []nodeinfo.Server
	// FormedAlone is true if the node has formed the cluster without other
	// nodes, and not by a restore or a recovery.
	FormedAlone bool
	Applied     uint64
	Uptime      time.Duration
}

// otherCluster describes a contact with a node of another cluster that has the
// same name and secret. If neither CallsAsServer nor Answered is true, an
// attacker may have replayed a recorded handshake. Such a contact only causes a
// finding.
type otherCluster struct {
	ID, NodeID string
	// CallsAsServer is true if the raft of the other node has called this node.
	// The configuration of the other cluster then has this node's ID.
	CallsAsServer bool
	// Answered is true if the other node has responded at Address, which
	// belongs to a seed or a server of this node. Servers is then the number of
	// servers in the other cluster.
	Answered bool
	Address  string
	Servers  int
}

// splitBrain decides whether a node rejects clients because of another cluster
// with the same name. If both clusters served clients, an operator would later
// have to discard the messages of one cluster. The zero value is ready for
// concurrent use.
type splitBrain struct {
	mu       sync.Mutex // guards the fields below
	finding  cluster.Finding
	reaction reaction
	time     time.Time // of the contact
}

// reaction is the effect of a contact with another cluster. A higher reaction
// replaces a lower reaction.
type reaction int

const (
	reportOnly reaction = iota + 1
	rejectDuringContact
	rejectUntilRestart
)

// Record reacts to a contact with another cluster, unless an earlier contact
// has caused a stronger reaction that still applies.
func (s *splitBrain) Record(own ownCluster, other otherCluster) {
	s.mu.Lock()
	defer s.mu.Unlock()

	r, reason, fix := selectReaction(own, other, s.reactionLocked() > reportOnly)
	text := fmt.Sprintf("node %q of cluster %q and node %q of cluster %q have the same cluster name and secret; %s",
		own.NodeID, own.ID, other.NodeID, other.ID, reason)
	fix = "Do not delete anything until you know which cluster has your data. " + fix
	if r >= s.reactionLocked() {
		s.finding = finding.Critical(cluster.SplitBrain, own.NodeID, text, fix)
		s.reaction = r
		s.time = time.Now()
	}
}

// selectReaction decides how a node reacts to a contact with another cluster.
// rejecting says whether the node rejects clients already. reason and fix are
// the texts of the finding.
func selectReaction(own ownCluster, other otherCluster, rejecting bool) (r reaction, reason, fix string) {
	// An operator may read the finding on either node, so the texts never say
	// "this node" or "the other one".
	names := strings.NewReplacer("OWN", own.NodeID, "OTHER", other.NodeID).Replace
	const rejoin = "Move the data directories of the stopped nodes away, " +
		"and let these nodes join the remaining cluster."
	const keepOne = "If your data is on OTHER, stop all nodes of OWN's cluster. " +
		"If your data is on OWN, stop all nodes of OTHER's cluster. " + rejoin
	const stopOld = "Stop all nodes of OWN's cluster. " + rejoin

	alone := len(own.Servers) == 1
	restored := nodeinfo.IsRestored(own.ID)
	isNew := own.Applied <= maxNewEntries
	isReturning := own.Uptime < returnTime
	isServer := slices.ContainsFunc(own.Servers, func(s nodeinfo.Server) bool { return s.ID == other.NodeID })
	sharesServer := other.CallsAsServer || (other.Answered && isServer)
	replacesServer := other.Answered && slices.ContainsFunc(own.Servers, func(s nodeinfo.Server) bool {
		return s.ID == other.NodeID && s.Address == other.Address
	})
	replacesCluster := replacesServer && other.Servers > 1

	// A returning node may know only one node of the cluster that has replaced
	// its own. If that one node fails, the returning node must not begin to
	// serve clients. So it rejects them until its restart.
	replaced := rejectDuringContact
	undo := "stop all nodes of OTHER's cluster instead, which loses its newer messages"
	if replacesCluster && isReturning {
		replaced = rejectUntilRestart
		undo += ", and restart OWN"
	}

	switch {
	case nodeinfo.IsRecoveredFrom(own.ID, other.ID):
		return reportOnly, names("a recovery has replaced the cluster of OTHER"),
			names("The old cluster, that of OTHER, may have newer messages. " + keepOne)
	case nodeinfo.IsRecoveredFrom(other.ID, own.ID) && sharesServer:
		return replaced, names("a recovery has replaced the cluster of OWN"),
			names(stopOld + " If the recovery was a mistake, " + undo + ".")
	case nodeinfo.IsRestoredFrom(other.ID, own.ID) && replacesCluster && (isReturning || rejecting):
		return replaced, names("a restore has replaced the cluster of OWN"),
			names(stopOld + " If the restore was a mistake, " + undo + ".")
	case restored && alone && (other.CallsAsServer || other.Answered):
		return rejectDuringContact, names("OWN was restored or recovered, but the other cluster is still running"),
			names("To continue with the data of OTHER, stop OWN. " +
				"To continue with the data of OWN, stop all nodes of OTHER's cluster. " + rejoin)
	case own.FormedAlone && alone && isNew && other.CallsAsServer:
		return rejectUntilRestart, names("OWN has formed a cluster on its own, but is a server of OTHER's cluster"),
			names("If your data is on OTHER, stop OWN, move its data directory away, and start OWN again with the " +
				"addresses of the other nodes as its seeds and without an expected number of nodes. " +
				"If your data is on OWN, stop all nodes of OTHER's cluster, and restart OWN.")
	case !restored && isNew && other.CallsAsServer:
		return rejectDuringContact,
			names("the cluster of OWN has few log entries, and OTHER's cluster also has a server with the ID OWN"),
			names("If your data is on OTHER, stop all nodes of OWN's cluster, and ask OTHER for its status. " +
				"If your data is on OWN, stop OTHER.")
	case own.FormedAlone && alone && isNew:
		// The other node may be a read replica, which never calls this node as
		// a server.
		return reportOnly, names("OWN has few log entries, and may have lost its data directory"),
			names("If your data is on OTHER, stop OWN, and ask OTHER for its status. " +
				"If your data is on OWN, stop all nodes of OTHER's cluster. " + rejoin)
	}
	return reportOnly, "clients may reach either cluster", names(keepOne)
}

// reactionLocked returns 0 if there was no recent contact.
func (s *splitBrain) reactionLocked() reaction {
	if s.reaction != rejectUntilRestart && time.Since(s.time) >= splitBrainTime {
		return 0
	}
	return s.reaction
}

// Findings returns SPLIT_BRAIN, or nothing.
func (s *splitBrain) Findings() []cluster.Finding {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reactionLocked() == 0 {
		return nil
	}
	return []cluster.Finding{s.finding}
}

// Rejection returns an error that wraps chaterr.ErrOtherCluster while the node
// must reject clients.
func (s *splitBrain) Rejection() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reactionLocked() <= reportOnly {
		return nil
	}
	fix := strings.TrimSuffix(s.finding.Fix, ".") // callers may append to the error
	return fmt.Errorf("%w: %s. %s", chaterr.ErrOtherCluster, s.finding.Text, fix)
}
