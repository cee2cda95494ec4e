package readmetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// process is a running program, whose output is in a file.
type process struct {
	*exec.Cmd
	log string
}

// startProcess runs the command for a line until the end of the test, and then
// logs its output.
func startProcess(t *testing.T, line string, c *exec.Cmd) *process {
	file := must.Get(os.Create(filepath.Join(t.TempDir(), "log")))
	p := &process{Cmd: c, log: file.Name()}
	p.Stdout = file
	p.Stderr = file
	assert.NoError(t, p.Start())
	assert.NoError(t, file.Close())

	t.Cleanup(func() {
		_ = p.Process.Kill() // it may have ended
		_ = p.Wait()
		t.Logf("%s\n%s", line, p.output())
	})
	return p
}

func (p *process) output() string { return string(must.Get(os.ReadFile(p.log))) }
