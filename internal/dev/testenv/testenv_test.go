package testenv

import (
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime/debug"
	"strconv"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// TestIsolate starts the test binary as a developer's shell would, and as a
// test would.
func TestIsolate(t *testing.T) {
	if flag.Arg(0) == "child" {
		fmt.Println(os.Environ(), "limit", debug.SetMemoryLimit(-1))
		return
	}

	settings := []string{"CHAT_SERVERS=prod:1", "BUCKET=prod", "GIT_DIR=prod", "GOOGLE_KEY=prod", "GOMEMLIMIT=1GiB"}
	inherited := []string{"CHAT_S3=required", "TZ=Asia/Tokyo", "GOPROXY=off"}
	run := func(marker string) string {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestIsolate$", "child")
		child.Env = append(child.Environ(), isolatedVariable+"="+marker)
		child.Env = append(child.Env, settings...)
		child.Env = append(child.Env, inherited...)
		out, err := child.Output()
		assert.NoError(t, err)
		return string(out)
	}

	fromShell := run("")
	fromTest := run("1")
	for _, pair := range settings {
		assert.NotContains(t, fromShell, pair)
		assert.Contains(t, fromTest, pair)
	}
	for _, pair := range inherited {
		assert.Contains(t, fromShell, pair)
	}
	assert.Contains(t, fromShell, fmt.Sprint("limit ", int64(math.MaxInt64)))
}

func TestSplit(t *testing.T) {
	const path = `C:\Users\Zoë "Z" Smith`
	assert.Equal(t, []string{"backup", "--to", path, "", "it's"}, Split(" backup  --to "+strconv.Quote(path)+` "" it's`))
}
