package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/client"
)

// dialTimeout limits the time until the first response of the cluster. It is
// long, because the client opens two connections before that response, and slow
// DNS delays each of them.
const dialTimeout = 30 * time.Second

// errNotConnected is returned if the client could not connect to any server.
var errNotConnected = errors.New("no node responds")

// withClient connects to the cluster, calls do, and closes the connection. It
// waits up to dialTimeout for slow servers, but returns immediately if all
// servers refuse the connection.
func withClient(ctx context.Context, s *session, f flags, token client.Option, do func() error) (err error) {
	if slices.ContainsFunc(f.servers, config.IsURL) {
		return usagef("only the commands for operators accept URLs; give this client the host:port of a gRPC server")
	}

	dialCtx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err := config.CheckServers(dialCtx, f.servers, f.tls); errors.As(err, new(config.TLSError)) {
		return usagef("%w", err)
	} else if err != nil {
		return fmt.Errorf("%w: %w", errNotConnected, err)
	}

	s.dialOptions = []client.Option{client.WithTLS(f.tls)}
	if f.noDiscovery {
		s.dialOptions = append(s.dialOptions, client.WithoutDiscovery())
	}
	s.token = token
	if s.client, err = s.dial(dialCtx, f.servers...); errors.Is(err, client.ErrTLSRequired) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w: %w", errNotConnected, err)
	}

	err = do()
	return errors.Join(err, s.client.Close())
}

// dial returns a new connection with the token of the user. The application may
// demand that token for each call, even for the status.
func (s *session) dial(ctx context.Context, addrs ...string) (*client.Client, error) {
	return client.Dial(ctx, addrs, append([]client.Option{s.token}, s.dialOptions...)...)
}

func showStatus(ctx context.Context, s *session, _ arguments) error {
	st, err := s.client.Status(ctx)
	if err != nil {
		return err
	}
	summary := map[string]any{
		"node":    st.NodeID,
		"role":    st.Role,
		"term":    st.Term,
		"leader":  st.Leader,
		"applied": st.Applied,
		"ready":   st.Ready,
	}
	s.out.print(summary, "connected to %s; the leader is %s", st.NodeID, cmp.Or(st.Leader, "unknown"))

	servers := map[string]client.Server{} // by address
	addrs := slices.Clone(s.servers)
	for _, v := range st.Servers {
		if v.Address == "" && len(st.Servers) == 1 { // a single node need not advertise one
			v.Address = addrs[0]
		}
		servers[v.Address] = v
		if !slices.Contains(addrs, v.Address) {
			addrs = append(addrs, v.Address)
		}
	}

	for _, addr := range addrs {
		// isMember is also false if the user is not logged in, because only
		// users get the list of servers.
		server, isMember := servers[addr]
		if config.IsURL(addr) {
			s.out.print(map[string]any{"node": server.ID, "address": addr, "voter": server.Voter},
				"%-8s %s has no address for this client", server.ID, addr)
			continue
		}

		node, err := s.requestStatus(ctx, addr)
		if err != nil {
			s.out.print(map[string]any{"node": server.ID, "address": addr, "error": err.Error()},
				"%-8s %s is unreachable", cmp.Or(server.ID, "-"), addr)
			continue
		}

		fields := map[string]any{
			"node":    node.NodeID,
			"address": addr,
			"role":    node.Role,
			"term":    node.Term,
			"applied": node.Applied,
			"ready":   node.Ready,
		}
		role := node.Role
		if isMember {
			fields["voter"] = server.Voter
			if !server.Voter {
				role = "non-voter"
			}
		}
		s.out.print(fields, "%-8s %-9s %s  applied %d  %s", node.NodeID, role, addr, node.Applied, node.Detail)
	}
	return nil
}

// requestStatus asks the node at an address for its status, on a connection of
// its own. It waits at most a second.
func (s *session) requestStatus(ctx context.Context, addr string) (client.ClusterStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	c, err := s.dial(ctx, addr)
	if errors.Is(err, client.ErrTLSRequired) { // for the token, which chat itself does not need here
		c, err = client.Dial(ctx, []string{addr}, s.dialOptions...)
	}
	if err != nil {
		return client.ClusterStatus{}, err
	}
	defer func() { _ = c.Close() }()
	return c.Status(ctx)
}

func connectToNode(ctx context.Context, s *session, in arguments) error {
	addr := in.args[0]
	if !strings.Contains(addr, ":") {
		return usagef("%q is not of the form host:port", addr)
	}
	if _, err := s.requestStatus(ctx, addr); err != nil {
		return fmt.Errorf("%w: %s", errNotConnected, addr)
	}
	if err := s.client.Prefer(addr); err != nil {
		return err
	}
	return showStatus(ctx, s, in)
}
