package demo

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// newProcessGroup returns the attributes of a process that gets no Ctrl-C.
func newProcessGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

var errNoPause = errors.New("there is no signal for that on Windows; the key k kills the leader")

func (n *nodeProcess) pause() error  { return errNoPause }
func (n *nodeProcess) resume() error { return errNoPause }

// enableEscapes lets a console interpret escape sequences, and reports whether
// it can.
func enableEscapes(screen *os.File) bool {
	var mode uint32
	console := windows.Handle(screen.Fd())
	return windows.GetConsoleMode(console, &mode) == nil &&
		windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}
