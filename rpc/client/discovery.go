package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/wait"
	"example.com/chat/rpc/chatpb"
)

const (
	// discoveryInterval is the mean pause between two requests for the nodes of
	// the cluster while no node fails. With its jitter and minDiscoveryBackoff,
	// the requests are 5 to 13 seconds apart. A deployment can replace a node
	// every 20 seconds.
	discoveryInterval = 8 * time.Second

	// minDiscoveryBackoff is the time between two requests after a node has
	// failed. While no node is ready, the backoff doubles up to
	// maxDiscoveryBackoff.
	minDiscoveryBackoff = time.Second
	maxDiscoveryBackoff = discoveryInterval

	// maxDiscoveryDelay is the longest time by which slow responses postpone a
	// request. The client must still ask within the 40 seconds in which a deployment
	// replaces three nodes.
	maxDiscoveryDelay = 20 * time.Second
)

// discoverNodes keeps the endpoints up to date until the client is closed, so
// that the client finds the cluster even after all nodes were replaced. It
// requests the list of nodes whenever a node could not serve a call, and
// otherwise about every discoveryInterval. Calls do not wait for it.
func (c *Client) discoverNodes() {
	for c.ctx.Err() == nil {
		// The interval is random, so that clients do not all ask at the same
		// time.
		timer := time.NewTimer(discoveryInterval/2 + rand.N(discoveryInterval))
		select {
		case <-c.endpoints.failed:
			c.delayDiscovery()
		case <-timer.C:
		case <-c.ctx.Done():
		}
		timer.Stop()

		// The first request uses only open connections, because the calls that
		// have failed connect to another node anyway. The next request can use
		// that connection.
		for retries := 0; ; retries++ {
			wasElecting := c.endpoints.election.IsRunning()
			if wasElecting || !c.endpoints.isNodeLeaving.Load() {
				c.endpoints.election.Wait(c.ctx) // until then, no node is ready
			}

			// After an election, the cluster first needs its time for the changes
			// that have waited.
			isSlow := wasElecting || c.endpoints.policy.IsSlow()
			if isSlow {
				c.awaitFastCluster()
			}

			c.endpoints.isNodeLeaving.Store(false)
			mayConnect := retries > 0 && !isSlow
			if c.requestNodes(mayConnect) {
				break
			}
			if !sleepContext(c.ctx, wait.Backoff(retries, minDiscoveryBackoff, maxDiscoveryBackoff)) {
				break
			}
		}
		sleepContext(c.ctx, minDiscoveryBackoff)
	}
}

// awaitFastCluster postpones a request while the cluster is slow, because it costs
// a node as much as a send. But a client that hears from no node, or whose node
// leaves, may need the list to go on.
func (c *Client) awaitFastCluster() {
	l := &c.endpoints
	ctx, cancel := context.WithTimeout(c.ctx, maxDiscoveryDelay)
	defer cancel()
	ticker := time.NewTicker(discoveryInterval / 2)
	defer ticker.Stop()

	for !l.isNodeLeaving.Load() {
		select {
		case <-ticker.C:
			isBusy := l.policy.IsSlow() || l.election.IsRunning()
			if !isBusy || !l.hearsAnyNode() {
				return
			}
		case <-l.failed:
		case <-ctx.Done():
			return
		}
	}
}

// delayDiscovery waits after a failure. The clients of a cluster notice the loss
// of its leader together, and must learn of the election before they all ask. But
// a node that leaves knows its successors, and cannot be asked later.
func (c *Client) delayDiscovery() {
	if !c.endpoints.isNodeLeaving.Load() {
		sleepContext(c.ctx, minDiscoveryBackoff/2+rand.N(minDiscoveryBackoff))
	}
}

// requestNodes asks one node after another for the nodes of the cluster, until
// a ready node has responded. It returns false if the request should be retried
// later, because no node is ready and none has rejected the request.
func (c *Client) requestNodes(mayConnect bool) bool {
	wasRejected := false // for example by an interceptor of the application
	tried := map[*endpoint]bool{}
	for c.ctx.Err() == nil {
		conn := c.endpoints.pickUntried(tried, mayConnect)
		if conn == nil {
			break
		}

		a := attempt{waitLimit: waitLimit{conn: conn, timeout: c.endpoints.policy.Timeout()}, token: c.Token()}
		result := callNode(c.ctx, c, a, chatpb.NewClusterServiceClient, chatpb.ClusterServiceClient.GetStatus,
			&chatpb.GetStatusRequest{})
		c.endpoints.release(conn)
		if result.err != nil {
			if classifyError(result.err) == rejected || isAccessDenied(result.err) {
				wasRejected = true
			}
			continue
		}

		c.updateEndpoints(result.response)
		if result.response.Ready {
			return true
		}
	}
	return wasRejected
}

// updateEndpoints adds the nodes in a status to the endpoints. If the status is
// from a ready node, it also removes discovered endpoints that have left the
// cluster.
func (c *Client) updateEndpoints(status *chatpb.GetStatusResponse) {
	var alive, down []string
	isAlive := map[string]bool{}
	for _, server := range status.Servers {
		switch {
		case server.Address == "": // another node has taken it
			continue
		case isURL(server.Address):
			continue
		case server.Alive:
			alive = append(alive, server.Address)
		default:
			down = append(down, server.Address)
		}
		isAlive[server.Address] = server.Alive
	}

	addrs := slices.Concat(alive, down)           // the list may have no room for all
	if len(addrs) > 0 && !c.options.noDiscovery { // there are none without a session
		c.endpoints.update(addrs, isAlive, status.Ready)
	}
}

// isURL reports whether an address is the URL of a node's HTTP handler, at
// which the node serves no gRPC clients.
func isURL(addr string) bool { return strings.Contains(addr, "://") }

// addServers adds the servers in the trailer of a stream to the endpoints. A
// node that shuts down or was removed names the other servers there, because
// the client may not be able to ask this node later.
func (c *Client) addServers(trailer metadata.MD) {
	if addrs := trailer.Get("chat-servers"); len(addrs) > 0 && !c.options.noDiscovery {
		c.endpoints.update(addrs, nil, false)
	}
}
