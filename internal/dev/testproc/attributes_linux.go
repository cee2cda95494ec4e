package testproc

import "syscall"

// attributes ends a process together with the test binary. A group needs a
// signal that lets its first process stop the others.
func attributes(isGroup bool) *syscall.SysProcAttr {
	if isGroup {
		return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	}
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
