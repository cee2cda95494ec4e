//go:build unix

package main

import (
	"encoding/xml"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/internal/dev/must"
)

// TestFormatProfile_Ranges expects the range of the ratios within a repetition,
// and empty cells for a system without the figure.
func TestFormatProfile_Ranges(t *testing.T) {
	all := results{{series: series{"send", 1024, "etcd", "failed calls"}, value: 1}}
	for repetition, values := range [][]float64{{1000, 2000}, {4000, 1000}, {20000, 10000}} {
		for i, system := range []string{"chat", "NATS"} {
			s := series{"send", 1024, system, "send, per second"}
			all = append(all, result{series: s, repetition: repetition, value: values[i]})
		}
	}

	want := `| figure | n | chat | NATS | etcd | chat / NATS | chat / etcd |
|---|---|---|---|---|---|---|
| failed calls | 1,024 |  |  | 1 |  |  |
| send, per second | 1,024 | 1,000–20,000 | 1,000–10,000 |  | 0.5–4 |  |
`
	if got := formatProfile(must.Get(harness.FindProfile("send")), all); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// TestSaveResults_Replaces expects that a run replaces all results of its
// profiles and no others, and that the document keeps its prose, and gets only
// the published rows of the tables that it marks.
func TestSaveResults_Replaces(t *testing.T) {
	dir := t.TempDir()
	document := filepath.Join(t.TempDir(), "page.md")
	assert.NoError(t, os.WriteFile(document, []byte("Prose\n<!-- lively -->\nold\n<!-- end -->\nMore\n"), 0o600))

	for _, run := range [][]series{
		{{"lively", 1, "pages", "cores"}, {"lively", 2, "pages", "delivery, p50 ms"}},
		{{"lively", 2, "pages", "cores"}, {"lively", 2, "pages", "a detail"}},
		{{"mix", 3, "chat", "send, p50 ms"}},
	} {
		c := &comparison{save: dir, document: document}
		assert.NoError(t, c.loadResults())
		for _, s := range run {
			c.addResult(result{series: s, value: 7})
		}
		assert.NoError(t, c.saveResults())
	}

	assert.Equal(t, `Prose
<!-- lively -->
| figure | n = 2 |
|---|---|
| cores | 7 |

<!-- end -->
More
`, string(must.Get(os.ReadFile(document))))
	assert.Equal(t, `profile,n,system,figure,repetition,value
lively,2,pages,cores,0,7
lively,2,pages,a detail,0,7
mix,3,chat,"send, p50 ms",0,7
`, string(must.Get(os.ReadFile(filepath.Join(dir, resultsName)))))
}

// TestPage_Command expects that the command of benchmarks.md measures each
// published profile, and that the page has a table with its rows.
func TestPage_Command(t *testing.T) {
	page := string(must.Get(os.ReadFile("../docs/reference/benchmarks.md")))
	command := regexp.MustCompile(`go -C examples/bench run \. (-save .*)`).FindStringSubmatch(page)
	assert.NotZero(t, command)
	c, err := parseArgs(strings.Fields(command[1]), io.Discard)
	assert.NoError(t, err)
	assert.Equal(t, len(publishedRows), len(c.profiles))

	for _, p := range c.profiles {
		_, table, _ := strings.Cut(page, formatComment(p.Name))
		table, _, _ = strings.Cut(table, formatComment("end"))
		assert.NotZero(t, publishedRows[p.Name], p.Name)
		for _, row := range publishedRows[p.Name] {
			assert.Contains(t, table, "| "+row+" |", p.Name)
		}
	}
}

// TestChart_FewResults expects valid XML without NaN while a run has only its
// first figure.
func TestChart_FewResults(t *testing.T) {
	for name, chart := range charts {
		p, err := harness.FindProfile(name)
		assert.NoError(t, err)
		figure := chart.panels[0].figure

		svg := chart.draw(p, results{{series: series{name, 1, "chat", figure}, value: 1}})
		err = xml.Unmarshal([]byte(svg), new(struct{}))
		if err != nil || strings.Contains(svg, "NaN") || !strings.Contains(svg, "<circle") {
			t.Errorf("got %v, want a chart with a point:\n%s", err, svg)
		}
	}
}

func TestParseArgs_Flags(t *testing.T) {
	c, err := parseArgs(strings.Fields("-n 1,2 send -only chat,etcd load -for 2s"), io.Discard)
	if err != nil || len(c.profiles) != 2 {
		t.Fatalf("got %+v, %v, want two profiles", c, err)
	}
	p := c.profiles[0]
	if got, want := formatFlags(p), "-n 1,2 -warm 500ms -for 2s -reps 3"; got != want || len(p.Systems) != 2 {
		t.Errorf("got %q and %v, want %q and two systems", got, p.Systems, want)
	}
}

// TestParseArgs_Errors expects that the error says which values are valid.
func TestParseArgs_Errors(t *testing.T) {
	for args, want := range map[string]string{
		"none":                      `unknown profile "none": want mix, paced`,
		"-save . -document none.md": "no such file",
		"all -texts none":           "needs -texts",
		"send -n 0":                 "must be positive numbers",
		"send -n 1,x":               "must be positive numbers",
		"send -for -1s":             "must be positive",
		"send -nodes 3":             "see -h",
		"import -only nats":         "no such driver",
		"cluster -wukongim ./none":  "no such file",
	} {
		if _, err := parseArgs(strings.Fields(args), io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

func TestParseArgs_Help(t *testing.T) {
	var help strings.Builder
	if _, err := parseArgs(nil, &help); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("got %v, want %v", err, flag.ErrHelp)
	}
	if want := "Defaults: -n 1,16,64,256,1024"; !strings.Contains(help.String(), want) {
		t.Errorf("the help lacks %q:\n%s", want, &help)
	}
}

// TestComparison_Before builds the driver of chat, and compares this checkout
// with itself. The tests of that driver run the other profiles.
func TestComparison_Before(t *testing.T) {
	dir := t.TempDir()
	args := strings.Fields("follower-local -only chat -n 2 -reps 1 -warm 10ms -for 50ms -before ../.. -dir")
	c, err := parseArgs(append(args, dir), io.Discard)
	assert.NoError(t, err)
	var out strings.Builder
	c.out = &out
	c.progress.out = io.Discard

	assert.NoError(t, c.run(t.Context()))
	for _, want := range []string{"| chat | before | chat / before |", "| send, per second | 2 |"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the run has left %v, %v", left, err)
	}
}

func TestComparison_MissingPackage(t *testing.T) {
	system := harness.System{Title: "peer", Packages: map[string]string{"present": "*.go", "absent": "*.absent"}}
	var out strings.Builder
	c := &comparison{profiles: []harness.Profile{{Systems: []harness.System{system}}}, out: &out}

	assert.NoError(t, c.run(t.Context()))
	assert.Contains(t, out.String(), "peer is omitted. To measure it on Debian, run: apt-get install absent\n")
}

func TestComparison_MissingProgram(t *testing.T) {
	c, err := parseArgs([]string{"cluster", "-only", "wukongim"}, io.Discard)
	assert.NoError(t, err)
	var out strings.Builder
	c.out = &out

	assert.NoError(t, c.run(t.Context()))
	assert.Contains(t, out.String(), "WuKongIM is omitted. To measure it, pass the path of its program to -wukongim.\n")
}
