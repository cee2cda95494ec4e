package sysinfo

import (
	"testing"
	"testing/fstest"
)

func TestReadLinuxLimits(t *testing.T) {
	root := fstest.MapFS{}
	for _, step := range []struct {
		file, content string
		want          uint64
	}{
		{"proc/self/cgroup", "4:memory:/docker/1\n0::/system.slice/chat.service\n", Unknown},
		{"proc/meminfo", "MemTotal:       8 kB\nMemFree: 1 kB\n", 8192},
		{"sys/fs/cgroup/memory.max", "max\n", 8192},
		{"sys/fs/cgroup/system.slice/chat.service/memory.max", "7000\n", 7000},
		{"sys/fs/cgroup/system.slice/memory.max", "6000\n", 6000},
		{"sys/fs/cgroup/memory/memory.limit_in_bytes", "5000\n", 5000},
	} {
		root[step.file] = &fstest.MapFile{Data: []byte(step.content)}
		if got := readLinuxLimits(root); got != step.want {
			t.Errorf("with %s: got %d, want %d", step.file, got, step.want)
		}
	}
}
