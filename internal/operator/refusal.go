package operator

import (
	"context"
	"fmt"
	"time"

	"example.com/chat/internal/base/chaterr"
)

// ProbeOtherCluster is called when a seed or a server refuses this node because
// it belongs to another cluster. Anybody could have sent that refusal, since it
// is not authenticated. So the node calls addr again without a cluster ID, and
// records what the authenticated answer says.
func (r *Reporter) ProbeOtherCluster(ctx context.Context, addr string) {
	other, err := r.options.Tunnels.ProbeAnyCluster(ctx, addr)
	if err == nil && other.ClusterID != "" && other.ClusterID != r.options.Dir.Cluster().ID {
		r.recordOtherCluster(otherCluster{
			ID: other.ClusterID, NodeID: other.ID, Answered: true, Address: addr, Servers: other.Servers,
		})
	}
}

// HandleOtherCluster is called when this node receives a call from a node of
// another cluster with the same name and secret. asServer is true if the raft
// of that node calls, which shows that its configuration contains this node.
func (r *Reporter) HandleOtherCluster(clusterID, nodeID string, asServer bool) {
	r.recordOtherCluster(otherCluster{ID: clusterID, NodeID: nodeID, CallsAsServer: asServer})
}

func (r *Reporter) recordOtherCluster(other otherCluster) {
	o := r.options
	r.secondCluster.Record(ownCluster{
		ID: o.Dir.Cluster().ID, NodeID: o.NodeID, Servers: r.servers(), FormedAlone: o.Dir.FormedAlone(),
		Applied: o.Replica.Applied(), Uptime: time.Since(r.createTime),
	}, other)
	r.UpdateRefusal()
}

// UpdateRefusal makes the node refuse clients while their messages would reach
// the wrong place: while the node is removed from its cluster, or belongs to
// the wrong one of two clusters. When the reason ends, so does the refusal.
func (r *Reporter) UpdateRefusal() {
	r.refusalMu.Lock()
	defer r.refusalMu.Unlock()
	o, err := r.options, r.secondCluster.Refusal()
	o.Replica.SetRefusal(err)
	switch {
	case err != nil:
		o.Service.Refuse(fmt.Errorf("%w: %w", chaterr.ErrFault, err))
	case o.Membership.Removed() != nil:
		o.Service.Refuse(chaterr.ErrNodeRemoved)
	default:
		o.Service.AcceptAgain()
	}
}
