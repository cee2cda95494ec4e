//go:build unix

package datadir

import (
	"fmt"
	"syscall"
)

// fileID identifies a directory among all on this machine, also across mount
// namespaces.
func fileID(path string) string {
	var stat syscall.Stat_t
	if syscall.Stat(path, &stat) != nil {
		return path
	}
	return fmt.Sprint(stat.Dev, stat.Ino)
}
