// Package bench contains what the load generators for NATS and etcd share. The
// JSON lines have the same fields as those of loadgen.
package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

// Result is one line of output.
type Result struct {
	Name    string             `json:"name"`
	Params  map[string]any     `json:"params,omitempty"`
	Version string             `json:"version,omitempty"`
	Ops     float64            `json:"ops_per_s"`
	P50     float64            `json:"p50_us"`
	P99     float64            `json:"p99_us"`
	Max     float64            `json:"max_us"`
	N       int64              `json:"n"`
	Errors  int64              `json:"errs,omitempty"`
	Extra   map[string]float64 `json:"extra,omitempty"`
}

// Print writes r as one JSON line.
func (r Result) Print() {
	b, _ := json.Marshal(r)
	fmt.Fprintln(os.Stdout, string(b))
}

// RunCallers calls f in concurrent loops, and measures the calls that begin and
// end within the duration d after the warm-up.
func RunCallers(callers int, warm, d time.Duration, f func(caller, i int) error) Result {
	var wg sync.WaitGroup
	latencies := make([][]int64, callers)
	var errs atomic.Int64
	start := time.Now()
	t0, t1 := start.Add(warm), start.Add(warm+d)
	for c := 0; c < callers; c++ {
		wg.Add(1)
		go func(c int) {
			defer wg.Done()
			for i := 0; ; i++ {
				a := time.Now()
				if a.After(t1) {
					return
				}
				err := f(c, i)
				b := time.Now()
				if a.Before(t0) || b.After(t1) {
					continue
				}
				if err != nil {
					if errs.Add(1) < 3 {
						fmt.Fprintln(os.Stderr, "err:", err)
					}
					continue
				}
				latencies[c] = append(latencies[c], int64(b.Sub(a)))
			}
		}(c)
	}
	wg.Wait()
	var all []int64
	for _, l := range latencies {
		all = append(all, l...)
	}
	r := Summarize(all, d)
	r.Errors = errs.Load()
	return r
}

// Summarize computes a Result from latencies in nanoseconds and the duration of
// the measurement.
func Summarize(ns []int64, d time.Duration) Result {
	sort.Slice(ns, func(i, j int) bool { return ns[i] < ns[j] })
	r := Result{N: int64(len(ns)), Ops: float64(len(ns)) / d.Seconds(), Extra: map[string]float64{}}
	if len(ns) > 0 {
		q := func(p float64) float64 { return float64(ns[int(p*float64(len(ns)-1))]) / 1e3 }
		r.P50, r.P99, r.Max = q(.5), q(.99), q(1)
	}
	return r
}
