//go:build unix

package testproc

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

func TestStart_EndsWithTest(t *testing.T) {
	var p *Process
	t.Run("start", func(t *testing.T) { p = Start(t, exec.Command("sleep", "1000")) })
	assert.Equal(t, "signal: killed", p.ProcessState.String())
}

func TestStartGroup_KillsChildren(t *testing.T) {
	r, w, err := os.Pipe()
	assert.NoError(t, err)
	defer r.Close()

	cmd := exec.Command("sh", "-c", "sleep 1000 & echo started; wait")
	cmd.Stdout = w
	p := StartGroup(t, cmd)
	must.Do(w.Close())
	assert.Equal(t, "started\n", must.Get(bufio.NewReader(r).ReadString('\n')))

	p.Kill()
	_, err = r.Read(make([]byte, 1)) // blocks while the child has the pipe
	assert.IsError(t, err, io.EOF)
}

func TestWait_KeepsResult(t *testing.T) {
	p := StartWithLog(t, exec.Command("sh", "-c", "echo out; echo error >&2; exit 3"))
	assert.EqualError(t, p.Wait(), "exit status 3")
	assert.IsError(t, p.Stop(syscall.SIGTERM), os.ErrProcessDone)

	p.Kill()
	assert.EqualError(t, p.Wait(), "exit status 3")
	assert.Equal(t, "out\nerror\n", p.Log())
}

// TestBuild_LinksOnce builds a small program as two packages of CI would, of
// which only one has a tag.
func TestBuild_LinksOnce(t *testing.T) {
	const pkg = "internal/dev/testproc/build"
	file := must.Get(build(pkg))
	first := must.Get(os.Open(file)) // keeps a new file from getting its inode
	defer first.Close()

	t.Setenv("GOFLAGS", must.Get(runGo("", "env", "GOFLAGS"))+" -tags=another")
	second := must.Get(os.Stat(must.Get(build(pkg))))
	assert.True(t, os.SameFile(must.Get(first.Stat()), second), "the program was linked again")
}
