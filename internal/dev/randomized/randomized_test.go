package randomized

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
)

func TestSeeds_Selection(t *testing.T) {
	for name, tt := range map[string]struct {
		seed, runs string
		want       []uint64
	}{
		"the test's own":      {"", "", []uint64{0, 1, 2, 42}},
		"one":                 {"17", "", []uint64{17}},
		"a number":            {"17", "2", []uint64{17, 18}},
		"a number from 0":     {"", "2", []uint64{0, 1}},
		"a duration":          {"17", "25s", []uint64{17, 18, 19}},
		"a very slow machine": {"17", "1ns", []uint64{17}},
	} {
		synctest.Test(t, func(t *testing.T) {
			selected, err := parseSelection(tt.seed, tt.runs)
			assert.NoError(t, err)
			next := Seeds{Count: 3, Regressions: []uint64{42, 1}}.iterate(selected)

			var got []uint64
			time.Sleep(time.Second)
			for seed, ok := next(); ok; seed, ok = next() {
				got = append(got, seed)
				time.Sleep(10 * time.Second)
			}
			assert.Equal(t, tt.want, got, name)
		})
	}
}

// A selection without any seed would let each test pass.
func TestSeeds_BadSelection(t *testing.T) {
	for _, tt := range [][2]string{{"x", ""}, {"-1", ""}, {"1", "0"}, {"1", "0s"}, {"1", "-1m"}, {"", "many"}} {
		_, err := parseSelection(tt[0], tt[1])
		assert.Error(t, err, "%q", tt)
	}
}

// TestFailure_PrintsCommand runs this program again, in which the seed 17 then
// fails in several ways.
func TestFailure_PrintsCommand(t *testing.T) {
	if way := os.Getenv("RANDOMIZED_FAILURE"); way != "" {
		t.Run("a case", func(t *testing.T) { fail(t, way) })
		return
	}

	want := regexp.MustCompile(`CHAT_RANDOM_SEED=17 go test \S+/internal/dev/randomized .*` +
		regexp.QuoteMeta(`-run '^TestFailure_PrintsCommand$/^a_case$'`))
	for way, first := range map[string]string{"error": "15", "panic": "15", "goroutine": "15", "single run": "17"} {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFailure_PrintsCommand$")
		child.Env = append(os.Environ(), "RANDOMIZED_FAILURE="+way, seedVariable+"="+first, runsVariable+"=5")
		out, err := child.CombinedOutput()

		if err == nil || !want.Match(out) || strings.Contains(string(out), "seed_18") {
			t.Errorf("%s: got %v, want a failure with the command for the seed 17:\n%s", way, err, out)
		}
	}
}

func fail(t *testing.T, way string) {
	if way == "single run" {
		t.Fatal(Rand(t).Int())
	}

	Run(t, Seeds{}, func(t *testing.T, seed uint64) {
		switch {
		case seed < 17:
		case way == "panic":
			panic("on purpose")
		case way == "goroutine":
			go panic("on purpose")
			time.Sleep(time.Hour)
		default:
			t.Fatal("on purpose")
		}
	})
}
