package restore

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// The end of a lease is not enough for a restore. The bucket may belong to
// another application, or its owner may run, and only have lost the bucket.

const (
	// probeTimeout limits the calls to the servers of the owner.
	probeTimeout = 3 * time.Second
	// maxProbes limits their number, because the lease is not authenticated.
	maxProbes = 64
)

// response records that a server of the owner has responded although its lease
// had ended.
type response struct {
	leaseVersion string
	time         time.Time
}

// checkApplication returns an error unless this node may restore the backup of
// the lease's application. A node that has seen the lease of another application
// needs one that names its own. So a waiting preview gets nothing when production
// is rolled back, loses its lease, or is restored from a laptop.
func (r *Restorer) checkApplication(l fencing.Lease) error {
	application := r.options.Application
	if !l.Identifies(application) && r.foreign.Application != nil {
		l = r.foreign
	}
	if l.Admits(application) {
		return nil
	}

	r.foreign = l
	return fmt.Errorf("%w: it %s; give a preview or a copy its own bucket or prefix; "+
		"if you have renamed or moved the application, stop the old one, run the command restore --take-bucket "+
		"with a temporary --data-dir, and restart this node", chaterr.ErrBucketInUse, l.DescribeOwner(application))
}

// checkStopped returns an error if a server of the ended lease still responds.
func (r *Restorer) checkStopped(ctx context.Context) error {
	l := r.ended
	if l.Released && len(l.Servers) == 1 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	errs := make([]error, min(len(l.Addresses), maxProbes))
	var probes sync.WaitGroup
	for i := range errs {
		probes.Go(func() { errs[i] = r.probe(ctx, l.Addresses[i]) })
	}
	probes.Wait()

	err := cmp.Or(errs...)
	if err != nil {
		r.lastResponse = response{leaseVersion: l.Version, time: time.Now()}
	}
	return err
}

// probe returns an error if a server of the owner may run at an address.
func (r *Restorer) probe(ctx context.Context, addr string) error {
	switch n, err := r.options.Probe(ctx, addr); {
	case err == nil && n.ClusterID == r.ended.Cluster:
		return fmt.Errorf("%w: node %q of its cluster %q still runs at %.200q, and may have changes that the backup lacks; "+
			"repair that cluster's access to the bucket, or recover it if it has lost its quorum",
			chaterr.ErrBucketInUse, n.ID, n.ClusterID, addr)
	case err != nil && strings.Contains(err.Error(), nodeinfo.SecretsDiffer):
		return fmt.Errorf("%w: a node with another cluster secret runs at %.200q, the address of a server of its cluster %q; "+
			"repair that cluster's access to the bucket or, if the node belongs to another chat, "+
			"run the command restore --take-bucket", chaterr.ErrBucketInUse, addr, r.ended.Cluster)
	}
	return nil
}

// ranUntil returns the last time at which the owner is known to have accepted
// changes. A single server that still responds may have accepted none, because
// with Options.Restore it waits for the bucket.
func (r *Restorer) ranUntil() time.Time {
	if r.lastResponse.leaseVersion == r.ended.Version && len(r.ended.Servers) > 1 {
		return r.lastResponse.time
	}
	return r.ended.Time
}
