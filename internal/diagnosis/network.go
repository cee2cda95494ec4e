package diagnosis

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

	"example.com/chat/internal/node"
	"example.com/chat/membership/cluster"
)

const (
	// connectTimeout limits an attempt to connect to a server.
	connectTimeout = 2 * time.Second
	// answerTimeout limits the call in which a server checks its connections.
	answerTimeout = connectTimeout + time.Second
)

// CheckConnections connects a node to all other servers, at the addresses that
// they advertise. It returns a finding for each server that it does not reach,
// also if the server is down.
func CheckConnections(ctx context.Context, nodeID string, servers []node.Server, connect func(ctx context.Context, id, addr string) error) []cluster.Finding {
	return forEach(servers, func(s node.Server) []cluster.Finding {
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
		return []cluster.Finding{node.Warning(cluster.AddressWrong, s.ID, fmt.Sprintf("%s cannot reach %s at %s: %s", nodeID, s.ID, s.Address, shortText(err)),
			fmt.Sprintf("give %s an advertised address that all nodes reach, or let the firewall accept its port", s.ID))}
	})
}

// shortText returns the reason of a failed connection without the text that
// gRPC adds.
func shortText(err error) string {
	text := err.Error()
	var refusal interface{ GRPCStatus() *status.Status }
	if errors.As(err, &refusal) {
		text = refusal.GRPCStatus().Message()
	}
	if _, cause, ok := strings.Cut(text, "Error while dialing: "); ok {
		text = strings.TrimSuffix(cause, `"`)
	}
	if errors.Is(err, context.DeadlineExceeded) || strings.Contains(text, "deadline exceeded") {
		return "timeout"
	}
	return text
}

// Collect asks all servers for their problems with diagnose, which also checks
// their connections. known are the problems that the leader knows. From another
// server, Collect adds the problems that concern only that server, and
// unreachable addresses. A server that no other one reaches is probably down.
// Collect reports that unless the leader does, which needs some seconds to
// notice it.
func Collect(ctx context.Context, known []cluster.Finding, servers []node.Server, diagnose func(context.Context, node.Server) ([]cluster.Finding, error)) []cluster.Finding {
	var mu sync.Mutex
	answered := map[string]bool{}
	all := forEach(servers, func(s node.Server) []cluster.Finding {
		ctx, cancel := context.WithTimeout(ctx, answerTimeout)
		defer cancel()
		findings, err := diagnose(ctx, s)
		if err != nil {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		answered[s.ID] = true
		return slices.DeleteFunc(findings, func(f cluster.Finding) bool { return f.Node != s.ID && f.Code != cluster.AddressWrong })
	})
	findings := slices.Clone(known)
	failedConnections := map[string]int{} // by the ID of the called server
	for _, f := range all {
		if f.Code == cluster.AddressWrong {
			failedConnections[f.Node]++
		}
	}
	for _, f := range all {
		if f.Code == cluster.AddressWrong && strings.Contains(f.Text, node.SecretsDiffer) {
			f = node.Warning(cluster.SecretsDiffer, "", f.Text, "give all nodes the same secret, and restart those that had another one")
		} else if !answered[f.Node] && failedConnections[f.Node] == len(answered) {
			if slices.ContainsFunc(known, namesSilentVoters) {
				continue
			}
			f = node.Warning(cluster.DeadServer, f.Node, "no server reaches "+f.Node, fmt.Sprintf("start %s, or check its network", f.Node))
		}
		isKnown := slices.ContainsFunc(findings, func(k cluster.Finding) bool { return k.Code == f.Code && k.Node == f.Node })
		if !isKnown {
			findings = append(findings, f)
		}
	}
	return SortByUrgency(findings)
}

func namesSilentVoters(f cluster.Finding) bool {
	return f.Code == cluster.NoQuorum || f.Code == cluster.NoFailureTolerated
}

// SortByUrgency moves critical findings to the start.
func SortByUrgency(findings []cluster.Finding) []cluster.Finding {
	urgency := func(f cluster.Finding) int {
		if f.Critical {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(findings, func(a, b cluster.Finding) int { return cmp.Compare(urgency(a), urgency(b)) })
	return findings
}

// forEach runs f for all servers at the same time, and returns the results in
// the order of the servers.
func forEach(servers []node.Server, f func(node.Server) []cluster.Finding) []cluster.Finding {
	results := make([][]cluster.Finding, len(servers))
	var calls sync.WaitGroup
	for i, s := range servers {
		calls.Go(func() { results[i] = f(s) })
	}
	calls.Wait()
	return slices.Concat(results...)
}
