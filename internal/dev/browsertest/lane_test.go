package browsertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/chat/internal/dev/testproc"
)

// lane is a group of tests of which only one or two run at a time. Many tests
// mostly wait for timeouts, so the lanes run side by side.
type lane struct {
	slots     chan struct{} // each running test holds one
	remaining atomic.Int32  // tests that have entered and not ended
	demo      *demo         // nil if the tests need none

	// err is from the demo. It fails no single test, because a retry of that
	// test would hide a lost message.
	err error
}

var (
	// pages is for tests that keep a processor busy. Until the other lanes have
	// finished, they hold one of its slots together.
	pages = lane{slots: make(chan struct{}, 2)}

	// waits is for tests that wait, or have servers of their own.
	waits = lane{slots: make(chan struct{}, 2)}

	// clients is for tests that use the demo and its users.
	clients = lane{slots: make(chan struct{}, 1), demo: &demo{}}

	// faults is for tests that kill or stop the nodes of their demo.
	faults = lane{slots: make(chan struct{}, 1), demo: &demo{}}

	lanes sync.Map // of the running tests, by name

	// besidePages counts the remaining tests of all lanes except pages.
	besidePages atomic.Int32
)

// enter waits until the lane has room for the test. The load of a demo takes a
// third of a processor, so the last test of the lane stops the demo.
func (l *lane) enter(t *testing.T) {
	l.remaining.Add(1)
	if l != &pages {
		holdSlotOfPages(t)
	}

	t.Parallel() // returns when all tests have entered their lanes
	l.slots <- struct{}{}
	lanes.Store(t.Name(), l)

	start := time.Now()
	t.Cleanup(func() {
		defer func() { <-l.slots }()
		t.Logf("%.1f s in its lane", time.Since(start).Seconds()) // go test also counts the wait
		if l.remaining.Add(-1) == 0 && l.demo != nil {
			l.err = errors.Join(l.err, l.demo.stop())
		}
	})
}

// holdSlotOfPages limits the lane pages to one test until t has ended.
func holdSlotOfPages(t *testing.T) {
	if besidePages.Add(1) == 1 {
		pages.slots <- struct{}{}
	}
	t.Cleanup(func() {
		if besidePages.Add(-1) == 0 {
			<-pages.slots
		}
	})
}

// demoURL returns the address of the demo for a test, without a slash at the
// end.
func demoURL(t *testing.T) string {
	t.Helper()
	name, _, _ := strings.Cut(t.Name(), "/")
	l, ok := lanes.Load(name)
	if !ok || l.(*lane).demo == nil {
		t.Fatal("the test has no demo; begin it with clients.enter(t)")
	}

	d := l.(*lane).demo
	program := standalone(t)
	d.once.Do(func() { d.err = d.start(program) })
	if d.err != nil {
		t.Fatal(d.err)
	}
	return d.url
}

// demo is a process of the demo, which starts when a test needs it. It also
// ends with this process, for example after a timeout.
type demo struct {
	once    sync.Once
	err     error // of start
	url     string
	process *testproc.Process
	input   io.Closer
}

// demoStart keeps two demos from choosing the same free ports.
var demoStart sync.Mutex

func (d *demo) start(program string) error {
	demoStart.Lock()
	defer demoStart.Unlock()

	cmd := exec.Command(program, "--json", "--stop-with-stdin")
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	process, startErr := testproc.Launch(cmd)
	if err := errors.Join(inErr, outErr, startErr); err != nil {
		return err
	}
	d.process = process
	d.input = in

	defer func() { go io.Copy(io.Discard, out) }() // the process must not block on a full pipe
	lines := json.NewDecoder(out)
	for {
		var e struct{ Event, Text string }
		if err := lines.Decode(&e); err != nil {
			return fmt.Errorf("read the address of the page from the output of the demo: %w", err)
		}
		if _, address, ok := strings.Cut(e.Text, "http://"); ok && e.Event == "page" {
			d.url = "http://" + address
			return nil
		}
	}
}

// stop returns an error if the demo has lost or duplicated a message. With
// -count, the next round starts the demo again.
func (d *demo) stop() error {
	defer func() { *d = demo{} }()
	if d.process == nil {
		return nil
	}

	closeErr := d.input.Close()
	waitErr := d.process.Wait()
	return errors.Join(closeErr, waitErr)
}
