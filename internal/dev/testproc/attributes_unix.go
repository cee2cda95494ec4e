//go:build unix && !linux

package testproc

import "syscall"

func attributes(isGroup bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: isGroup} }
