package files

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/zap"

	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/zaplog"
)

// OpenPebble opens the Pebble database in a directory. It sets the options that
// are the same for all databases of a node.
//
// onFault is called when the database cannot continue, perhaps more than once,
// and must not block. Pebble then still reports writes as successful, but they
// are discarded (see pebbleFS). If files are damaged, the error wraps
// chaterr.ErrCorrupt.
func OpenPebble(on FS, dir string, o *pebble.Options, log *zap.Logger, onFault func(error)) (*pebble.DB, error) {
	scheduler := &compactionScheduler{}
	faults := &faults{report: func(err error) {
		scheduler.stop()
		onFault(err)
	}}
	o.FS = pebbleFS{on.FS, faults}
	o.FormatMajorVersion = pebble.FormatValueSeparation
	o.Experimental.CompactionScheduler = scheduler
	o.Logger = zaplog.Pebble{L: log.Named("pebble"), Fatal: faults.add}
	o.EventListener = &pebble.EventListener{
		WALCreated: cmp.Or(o.EventListener, &pebble.EventListener{}).WALCreated,
		// Pebble must not continue when it cannot flush: without a log of its
		// own, it would accept writes until the memory is full.
		BackgroundError: func(err error) { faults.add(fmt.Errorf("pebble in %s: %w", dir, err)) },
		DataCorruption: func(i pebble.DataCorruptionInfo) {
			faults.add(fmt.Errorf("file %s: %w: %w", i.Path, chaterr.ErrCorrupt, i.Details))
		},
	}
	db, err := openPebble(dir, o)
	if fault := faults.err(); fault != nil {
		if db != nil {
			_ = db.Close() // the fault says more
		}
		db, err = nil, fault
	}
	missing := errors.Is(err, pebble.ErrDBDoesNotExist) || errors.Is(err, fs.ErrNotExist)
	if (missing || pebble.IsCorruptionError(err)) && !errors.Is(err, chaterr.ErrCorrupt) {
		err = fmt.Errorf("%w: %w", chaterr.ErrCorrupt, err)
	}
	if err == nil {
		scheduler.start()
	}
	return db, err
}

// openPebble opens a database on a goroutine of its own, which a failed log can
// end (runtime.Goexit). It converts panics to errors.
func openPebble(dir string, o *pebble.Options) (db *pebble.DB, err error) {
	err = errors.New("the disk has failed")
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("panic: %v", p)
			}
		}()
		db, err = pebble.Open(dir, o)
	}()
	<-done
	return db, err
}

// tableFile is a table that a flush or a compaction writes. This takes seconds,
// on a goroutine that Go would let run for 10 ms at a time. Meanwhile messages
// would wait that need the processor only for microseconds. Therefore each
// Write first lets other goroutines run.
type tableFile struct {
	vfs.File
	lastPause time.Time
}

// openTables is the number of tables that this process writes now.
var openTables atomic.Int64

const (
	// pauseInterval is the time after which a goroutine that writes a table
	// sleeps for pauseLength, if there are at least as many of them as
	// processors.
	pauseInterval = 250 * time.Microsecond
	pauseLength   = 50 * time.Microsecond
)

// Write implements vfs.File. Gosched lets the goroutines run that are ready. It
// does not look for data from the network: Go does so only when a processor is
// idle, or every 10 ms (runtime/proc.go, findRunnable and sysmon). If all
// processors write tables, every message would therefore wait up to 10 ms at
// each step of its way, and a short sleep prevents that.
func (f *tableFile) Write(p []byte) (int, error) {
	switch now := time.Now(); {
	case now.Sub(f.lastPause) < pauseInterval:
		runtime.Gosched()
	case openTables.Load() < int64(runtime.GOMAXPROCS(0)):
		f.lastPause = now
		runtime.Gosched()
	default:
		time.Sleep(pauseLength)
		f.lastPause = time.Now()
	}
	return f.File.Write(p)
}

// Close implements vfs.File.
func (f *tableFile) Close() error {
	openTables.Add(-1)
	return f.File.Close()
}
