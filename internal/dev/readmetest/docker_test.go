package readmetest

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/testproc"
)

// checkDockerCommands runs the node and the tool of the guide for Docker
// without a container. A temporary directory stands for the volume, and
// standalone is the path of that program.
func checkDockerCommands(t *testing.T, standalone string) {
	const volume = "/home/nonroot"
	guide := strings.ReplaceAll(readDocument(t, "examples/docs/howto/docker.md"), "\\\n", "")
	dockerfile := readDocument(t, findAll(`docker build -f (\S+)`, guide)[0])
	assert.Contains(t, dockerfile, "distroless/static:nonroot\n", "the image's user must own the volume")
	assert.Contains(t, dockerfile, `ENTRYPOINT ["/standalone"]`)

	q := quickstart{&shell{t: t, dir: t.TempDir(), ports: map[string]string{}}}
	command := func(pattern string) *exec.Cmd {
		args := strings.Fields(q.replacePorts(findAll(pattern, guide)[0]))
		for i, arg := range args {
			if name, ok := strings.CutPrefix(arg, volume); ok {
				args[i] = filepath.Join(q.dir, name)
			}
		}
		return exec.CommandContext(t.Context(), standalone, args...)
	}

	node := testproc.StartWithLog(t, command(`docker run .* -v chat:`+volume+` +chat (.*)`))
	q.awaitOutput(node, "n1 is ready")
	assert.Contains(t, node.Log(), "stores files in "+q.dir)

	out, err := command(`docker exec chat /standalone (.*)`).CombinedOutput()
	assert.NoError(t, err, "%s", out)
	assert.Contains(t, string(out), "leader n1")
}
