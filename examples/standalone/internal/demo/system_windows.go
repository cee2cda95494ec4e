package demo

import (
	"errors"
	"syscall"
)

// newProcessGroup returns the attributes of a process that gets no Ctrl-C.
func newProcessGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

var errNoPause = errors.New("there is no signal for that on Windows; the command k kills the leader")

func (n *nodeProcess) pause() error  { return errNoPause }
func (n *nodeProcess) resume() error { return errNoPause }
