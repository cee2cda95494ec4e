package diskfs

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

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/zaplog"
)

// OpenPebble opens the Pebble database in dir. It sets the options in o that
// are the same for all databases of a node: the file system, the format, the
// compaction scheduler, the logger, and all event listeners except WALCreated.
// If files are corrupt or missing, the error wraps [chaterr.ErrCorrupt].
//
// onFault is called when the database cannot continue, perhaps more than once,
// and must not block. Its error wraps [chaterr.ErrCorrupt] if Pebble has found
// a corrupt file. After a fault, Pebble still reports writes as successful, but
// they are discarded (see pebbleFS).
func OpenPebble(on FS, dir string, o *pebble.Options, log *zap.Logger, onFault func(error)) (*pebble.DB, error) {
	scheduler := &compactionScheduler{}
	faults := &faults{report: func(err error) {
		scheduler.stop()
		onFault(err)
	}}
	faults.onCancel = func() {
		scheduler.pause()
		log.Warn("a compaction has found the disk full, and is retried later; add disk space", zap.String("dir", dir))
	}

	o.FS = pebbleFS{on.FS, faults}
	o.FormatMajorVersion = pebble.FormatValueSeparation
	o.Experimental.CompactionScheduler = scheduler
	o.Logger = zaplog.Pebble{L: log.Named("pebble"), Fatal: faults.add}
	o.EventListener = &pebble.EventListener{
		WALCreated:      cmp.Or(o.EventListener, &pebble.EventListener{}).WALCreated,
		WriteStallBegin: func(pebble.WriteStallBeginInfo) { faults.isStalled.Store(true) },
		WriteStallEnd:   func() { faults.isStalled.Store(false) },
		// A failed flush must be a fault. A database without a write-ahead log
		// would otherwise accept writes until the memory is full.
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
		db = nil
		err = fault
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

// openPebble opens a database, and returns a panic as an error. It uses a
// goroutine of its own, because the logger ends the calling goroutine when
// Pebble reports a fatal error (see [zaplog.Pebble]).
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

// tableFile is a table that a flush or a compaction writes. This work takes
// seconds, and Go would let its goroutine run for 10 ms at a time. Messages
// that need the CPU only for microseconds would have to wait meanwhile.
// Therefore each Write first lets other goroutines run.
type tableFile struct {
	vfs.File
	lastPause time.Time
}

// openTables is the number of tables that this process writes now.
var openTables atomic.Int64

const (
	// While the process writes at least as many tables as it has CPUs, each
	// writer sleeps for pauseLength after every pauseInterval.
	pauseInterval = 250 * time.Microsecond
	pauseLength   = 50 * time.Microsecond
)

// Write lets other goroutines run, and then writes p.
//
// Gosched is not always enough. It runs the goroutines that are ready, but does
// not look for data from the network: Go does that only when a CPU is idle, or
// every 10 ms (runtime/proc.go, findRunnable and sysmon). If all CPUs write
// tables, every message would thus wait up to 10 ms at each step of its way. A
// short sleep makes a CPU idle and prevents that.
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

// Close closes the table, which then no longer counts in openTables.
func (f *tableFile) Close() error {
	openTables.Add(-1)
	return f.File.Close()
}
