package ctl

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"example.com/chat"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/base/errno"
	"example.com/chat/rpc/client"
)

const clockAdvice = "check the clock of this machine; " +
	"the status command shows whether the cluster time is wrong"

// advice contains the next step of the user after an error.
var advice = []struct {
	cause error
	text  string
}{
	{syscall.ENOSPC, "free some space there, and retry this command: no acknowledged message is lost"},
	{syscall.EROFS, "make the file system writable; to use another one, move the data there first"},
	{fs.ErrPermission, "run the program as a user with read and write permission; " +
		"if the user has changed, or after restore or recover as root, use chown -R"},
	{chat.ErrDataDirInUse, "stop the process that uses it first; " +
		"only an additional node gets its own data directory"},
	{client.ErrOperationTooOld, clockAdvice},
	{client.ErrOperationFromFuture, clockAdvice},
	{offline.ErrBackupKey, "CHAT_BACKUP_KEY contains the keys, with spaces between them"},
	{chat.ErrCorrupt, "for a backup, use another one; for a node, delete nothing: if the other nodes have a leader, " +
		"move its data directory away and start it with --join; otherwise the recover command shows what it can save"},
}

// advisedError is an error about a bucket, which names the next step itself.
// The advice for corruption is for the files of a node, and would mislead.
type advisedError struct{ error }

func (e advisedError) Unwrap() error { return e.error }

// WithAdvice adds the next step of the user to an error, if the cause of the
// error is a known one, such as a full disk. It returns other errors and nil
// unchanged.
func WithAdvice(err error) error {
	if errors.As(err, new(advisedError)) && errors.Is(err, chat.ErrCorrupt) {
		return err
	}
	for _, a := range advice {
		if errno.Is(err, a.cause) {
			return fmt.Errorf("%w; %s", err, a.text)
		}
	}
	return err
}
