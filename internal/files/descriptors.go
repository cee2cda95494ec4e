package files

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// reserveSize is the number of file descriptors that a process reserves for
	// the files of its nodes.
	reserveSize = 16
	// descriptorPause is the time between two attempts of a call that lacks a
	// descriptor.
	descriptorPause = 10 * time.Millisecond
	// DescriptorTimeout is the longest time that a call waits for a free
	// descriptor before the node has started.
	DescriptorTimeout = 10 * time.Second
)

// reserve contains unused open file descriptors for all nodes in the process.
// They are closed one by one when the process has no other free ones, for
// example because it has too many connections.
var reserve descriptors

type descriptors struct {
	full       atomic.Bool // files has reserveSize elements
	mu         sync.Mutex  // guards the fields below
	files      []*os.File
	lastFailed time.Time // last time when fill found no free descriptor
}

// fillPause is the time after a failed fill in which fill does nothing, because
// other code needs the next free descriptors.
const fillPause = time.Second

// fill opens the missing descriptors, as long as there are free ones.
func (d *descriptors) fill() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.lastFailed) < fillPause {
		return
	}
	for len(d.files) < reserveSize {
		f, err := os.Open(os.DevNull)
		if err != nil {
			d.lastFailed = time.Now()
			return
		}
		d.files = append(d.files, f)
	}
	d.full.Store(true)
}

// release closes one descriptor. It returns false if there is none.
func (d *descriptors) release() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.files) == 0 {
		return false
	}
	d.full.Store(false)
	last := len(d.files) - 1
	_ = d.files[last].Close() // nothing was written
	d.files = d.files[:last]
	return true
}

// AwaitDescriptor repeats a call while it fails because the process (EMFILE) or
// the machine (ENFILE) has no free file descriptor, but not for longer than
// limit. This is not a fault of the disk.
func AwaitDescriptor(limit time.Duration, call func() error) error {
	err := call()
	if lacksDescriptor(err) {
		for start := time.Now(); lacksDescriptor(err) && time.Since(start) < limit; err = call() {
			if !reserve.release() {
				time.Sleep(descriptorPause)
			}
		}
	}
	if !reserve.full.Load() {
		reserve.fill()
	}
	return err
}

// lacksDescriptor reports whether err means that there is no free file
// descriptor.
func lacksDescriptor(err error) bool {
	return err != nil && (errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE))
}
