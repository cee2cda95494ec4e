package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/peer"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/peer/tunnel"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// Options tell [Dial] how to reach a cluster. Addresses are required, and so is
// ClusterSecret or PeerTLS. A node that has neither of the two accepts no other
// programs: use chat.Node.Admin in its application.
type Options struct {
	// Addresses are the addresses of some nodes, as in chat.Options.Advertise:
	// host:port, or a URL such as http://n1:8080/chat/. One node that responds
	// is enough, because the client learns the other addresses from it.
	Addresses []string

	// ClusterName is the name of the cluster. Empty means "chat".
	ClusterName string

	// ClusterSecret is the secret of the nodes. It proves the right to operate
	// the cluster, and sets up TLS between the client and the nodes.
	ClusterSecret []byte

	// OldClusterSecret is the previous secret, for nodes that do not have the
	// new secret yet. Empty means none.
	OldClusterSecret []byte

	// PeerTLS is the TLS configuration that the servers of the nodes need. nil
	// means no TLS for host:port, and the system's authorities for https URLs.
	// Without ClusterSecret, PeerTLS needs a certificate that is valid for
	// Operator as a DNS name.
	PeerTLS *tls.Config

	// Dial opens the network connection to the host:port of a node, also for a
	// URL. nil uses TCP. It must be safe for concurrent use.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	// Operator is the name of the caller in the audit logs of the nodes. Empty
	// means "operator". It must not be the ID of a node.
	Operator string
}

// Dial connects a program that is not a node to a cluster. It fails if no node
// responds. The caller must close the client.
//
// The client stays with the cluster that has responded first, even if another
// cluster takes over its addresses. So dial again after a restore or a
// recovery.
func Dial(ctx context.Context, o Options) (*Client, error) {
	hasCredentials := len(o.ClusterSecret) > 0 || o.PeerTLS != nil
	if len(o.Addresses) == 0 || !hasCredentials {
		return nil, fmt.Errorf("chat: dial cluster: %w: Addresses are required, and ClusterSecret or PeerTLS",
			chaterr.ErrInvalid)
	}
	for _, addr := range o.Addresses {
		if err := nodeinfo.CheckAddress("Addresses:", addr); err != nil && nodeinfo.IsURL(addr) {
			return nil, fmt.Errorf("chat: dial cluster: %w: %w", chaterr.ErrInvalid, err)
		}
	}

	operator := peer.NewOperator(tunnel.Options{
		ID:        cmp.Or(o.Operator, "operator"),
		Cluster:   cmp.Or(o.ClusterName, nodeinfo.DefaultClusterName),
		Secret:    o.ClusterSecret,
		OldSecret: o.OldClusterSecret,
		TLS:       o.PeerTLS,
		Dial:      o.Dial,
		Logger:    zap.NewNop(),
	}, o.Addresses)
	c := newClient(remoteConn{operator})

	if _, err := c.Status(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

const (
	// statusTimeout limits a call of GetStatus on one node.
	statusTimeout = 5 * time.Second
	// callTimeout limits each other call on one node. It leaves time for a
	// diagnosis, in which the node calls all other nodes.
	callTimeout = 10 * time.Second
)

// remoteConn carries the calls of a program that is not a node. It tries one
// node after the other.
type remoteConn struct{ *peer.Operator }

func (c remoteConn) Invoke(ctx context.Context, method string, req, resp any) error {
	if resp, ok := resp.(*adminpb.GetStatusResponse); ok {
		return c.getStatus(ctx, resp)
	}

	var unknown error // of an attempt that may have succeeded
	err := c.TryNodes(ctx, func(addr string) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		err := c.Operator.Invoke(ctx, addr, method, req, resp)
		if errors.Is(err, chaterr.ErrUnknownOutcome) {
			unknown = err
			return !isIdempotent(method), err
		}
		return !concernsNode(err), err
	})

	if err == nil || errors.Is(err, chaterr.ErrUnknownOutcome) || grpcerr.ProvesNoEffect(err) {
		return err
	}
	return cmp.Or(unknown, err)
}

// concernsNode reports whether a call has failed because of the node that has
// received it, so that it may succeed on another node.
func concernsNode(err error) bool {
	return grpcerr.RetryDelay(err) > 0 ||
		errors.Is(err, chaterr.ErrNoLeader) || errors.Is(err, chaterr.ErrUnknownOutcome) ||
		errors.Is(err, chaterr.ErrPeerRejected) || errors.Is(err, chaterr.ErrClosed)
}

// getStatus asks nodes until one of them returns the status of the leader,
// because the first node may be cut off from the others. Without such a node,
// the first response counts. The client remembers the ID and the addresses of
// the cluster for its later calls.
func (c remoteConn) getStatus(ctx context.Context, resp *adminpb.GetStatusResponse) error {
	err := c.TryNodes(ctx, func(addr string) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, statusTimeout)
		defer cancel()

		var answer adminpb.GetStatusResponse
		err := c.Operator.Invoke(ctx, addr,
			adminpb.ClusterService_GetStatus_FullMethodName, &adminpb.GetStatusRequest{}, &answer)

		fromLeader := err == nil && answer.Status.GetRole() == chatpb.Role_ROLE_LEADER
		isFirst := err == nil && resp.Status == nil
		if fromLeader || isFirst {
			resp.Status = answer.Status
		}
		return fromLeader, err
	})
	if resp.Status == nil {
		return err
	}

	c.SetCluster(resp.Status.ClusterId)

	// Each address whose machine is gone costs a timeout, so the servers that
	// are alive come first.
	for _, alive := range []bool{true, false} {
		for _, server := range resp.Status.Servers {
			if server.Alive == alive {
				c.AddAddress(server.Address)
			}
		}
	}
	return nil
}
