//go:build linux && full

package soaktest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"example.com/chat/examples/internal/chart"
)

const sampleInterval = 20 * time.Second

// resources are what must level off in the node that is never restarted. The
// allowance is for noise, and for caches that fill up slowly. The number of
// goroutines varies by a hundred with the role of the node and with its
// clients, so only checkRest finds a smaller leak of them.
var resources = []struct {
	title     string
	of        func(usage) float64
	allowance float64
}{
	{"Resident memory, MiB", func(u usage) float64 { return u.ResidentMiB }, 20},
	{"Of it, mapped files", func(u usage) float64 { return u.FilesMiB }, 4},
	{"Of it, the Go runtime", func(u usage) float64 { return u.GoMiB }, 10},
	{"Of it, malloc for Pebble", func(u usage) float64 { return u.ResidentMiB - u.FilesMiB - u.GoMiB }, 10},
	{"Live heap, MiB", func(u usage) float64 { return u.HeapMiB }, 4},
	{"Goroutines", func(u usage) float64 { return u.Goroutines }, 60},
	{"File descriptors", func(u usage) float64 { return u.Descriptors }, 10},
}

// record samples the nodes and the sends until ctx ends. The first panels of
// the chart are those of resources.
func (s *soak) record(ctx context.Context) chart.Chart {
	c := chart.Chart{XTitle: "minutes", Names: []string{"first node", "second node", "third node"}}
	for i := range 5 {
		c.XTicks = append(c.XTicks, duration.Minutes()*float64(i)/4)
	}
	for _, r := range resources {
		c.Panels = append(c.Panels, chart.Panel{Title: r.title, Lines: make([][]chart.Point, len(s.addresses))})
	}

	var median, slowest []chart.Point
	start := time.Now()
	tick := time.Tick(sampleInterval)
	for {
		select {
		case <-tick:
		case <-ctx.Done():
			c.Panels = append(c.Panels, chart.Panel{Title: "Median send, ms", Lines: [][]chart.Point{median}},
				chart.Panel{Title: "Slowest send, s", Lines: [][]chart.Point{slowest}})
			return c
		}

		minute := time.Since(start).Minutes()
		for node, address := range s.addresses {
			if u, err := requestUsage(address); err == nil { // otherwise the node is down
				for i, r := range resources {
					c.Panels[i].Lines[node] = append(c.Panels[i].Lines[node], chart.Point{X: minute, Y: r.of(u)})
				}
			}
		}
		if all := s.ledger.takeLatencies(); len(all) > 0 {
			median = append(median, chart.Point{X: minute, Y: all[len(all)/2].Seconds() * 1000})
			slowest = append(slowest, chart.Point{X: minute, Y: all[len(all)-1].Seconds()})
		}
	}
}

func requestUsage(address string) (u usage, err error) {
	resp, err := (&http.Client{Timeout: 2 * time.Second}).Get("http://" + address + "/usage")
	if err != nil {
		return u, err
	}
	defer func() { _ = resp.Body.Close() }() // only read
	err = json.NewDecoder(resp.Body).Decode(&u)
	return u, err
}

// checkLevels compares the medians of the last two quarters of the test. A
// shorter test than an hour only logs them, because the caches are still empty.
func (s *soak) checkLevels(c chart.Chart) {
	for i, r := range resources {
		var medians [4]float64
		line := c.Panels[i].Lines[0]
		for quarter := range medians {
			var values []float64
			for _, p := range line[len(line)*quarter/4 : len(line)*(quarter+1)/4] {
				values = append(values, p.Y)
			}
			slices.Sort(values)
			if len(values) > 0 {
				medians[quarter] = values[len(values)/2]
			}
		}

		s.Logf("%s, medians of the four quarters: %.0f", r.title, medians)
		if *duration >= time.Hour && medians[3] > medians[2]+r.allowance {
			s.Errorf("%s: the node that is never restarted does not level off", r.title)
		}
	}
}

// usageAsLeader measures the node that is never restarted, always in the same
// role.
func (s *soak) usageAsLeader(ctx context.Context) (usage, error) {
	if err := s.operator.TransferLeadership(ctx, s.nodes[0].ID); err != nil {
		return usage{}, err
	}
	time.Sleep(5 * time.Second) // the work of a leader starts
	return requestUsage(s.addresses[0])
}

// checkRest expects that a node without users returns to the goroutines and
// descriptors that it had before the first user came. The total of goroutines
// varies by about 20, so it compares their number for each stack.
func (s *soak) checkRest(before usage) {
	const furtherDescriptors = 14 // the node opens some connections on demand

	var after usage
	err := s.retry(func(ctx context.Context) (err error) {
		after, err = s.usageAsLeader(ctx)
		if err != nil {
			return err
		}

		var leaks []error
		for stack, count := range after.Stacks {
			if further := count - before.Stacks[stack]; further > furtherGoroutines(stack) {
				leaks = append(leaks, fmt.Errorf("%d further goroutines are in:%s", further, stack))
			}
		}
		if further := after.Descriptors - before.Descriptors; further > furtherDescriptors {
			leaks = append(leaks, fmt.Errorf("%.0f further descriptors are open", further))
		}
		return errors.Join(leaks...)
	})

	s.Logf("at rest, the first node had %.0f goroutines and %.0f descriptors, and now has %.0f and %.0f",
		before.Goroutines, before.Descriptors, after.Goroutines, after.Descriptors)
	if err != nil { // the remaining checks are still worth their result
		s.Errorf("the first node does not come to rest: %v", err)
	}
}

// furtherGoroutines returns how many goroutines with one stack a node may gain.
//
// It may gain four connections that it opens on demand: for gossip streams and
// for snapshots, to both other nodes. Its pool also keeps the idle connection
// to a replaced node until it opens the next one. Each grpc.ClientConn has
// three serializers, even while it is idle.
func furtherGoroutines(stack string) int {
	const onDemand, toReplacedNode = 4, 1
	if strings.Contains(stack, "grpcsync.(*CallbackSerializer).run") {
		return 3 * (onDemand + toReplacedNode)
	}
	return onDemand
}
