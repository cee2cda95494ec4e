//go:build unix

package demo

import (
	"os"
	"syscall"
)

// newProcessGroup returns the attributes of a process that gets no Ctrl-C.
func newProcessGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// pause stops the process with SIGSTOP, and resume continues it.
func (n *nodeProcess) pause() error  { return n.sendSignal(syscall.SIGSTOP) }
func (n *nodeProcess) resume() error { return n.sendSignal(syscall.SIGCONT) }

func (n *nodeProcess) sendSignal(s os.Signal) error {
	cmd, _, _ := n.handles()
	return cmd.Process.Signal(s)
}

// enableEscapes reports whether a terminal understands escape sequences.
func enableEscapes(*os.File) bool { return os.Getenv("TERM") != "dumb" }
