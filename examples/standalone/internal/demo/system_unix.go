//go:build unix

package demo

import "syscall"

// newProcessGroup returns the attributes of a process that gets no Ctrl-C.
func newProcessGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// pause stops the process with SIGSTOP, and resume continues it.
func (n *nodeProcess) pause() error  { return n.cmd.Process.Signal(syscall.SIGSTOP) }
func (n *nodeProcess) resume() error { return n.cmd.Process.Signal(syscall.SIGCONT) }
