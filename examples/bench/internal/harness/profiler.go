//go:build unix

package harness

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"sync"
)

// mutexSampling is the number of contentions for each one that is recorded.
const mutexSampling = 10

// profiler writes the profiles of this process, unless dir is empty.
type profiler struct {
	dir, process string

	mu      sync.Mutex // guards the fields below
	section string
	cpu     *os.File
}

// BeginSection lets all processes continue their CPU profiles in new files, such
// as n1-NAME.pprof, if the job has any. At the end of a section, they also write
// profiles of the heap and of the mutexes. name is one word, and not a number.
func (c *Cluster) BeginSection(name string) {
	err := c.profiler.begin(name)
	for _, p := range c.processes {
		if p != nil {
			_, writeErr := fmt.Fprintln(p.in, name)
			err = errors.Join(err, writeErr)
		}
	}
	if err != nil {
		c.PrintLine("cannot profile the section %s: %v", name, err)
	}
}

// begin ends the current section, and begins another. The first has no name.
func (p *profiler) begin(section string) (err error) {
	if err := p.end(); err != nil || p.dir == "" {
		return err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if section != "" {
		p.section = "-" + section
		runtime.SetMutexProfileFraction(mutexSampling)
	}
	if p.cpu, err = p.create(".pprof"); err != nil {
		return err
	}
	return pprof.StartCPUProfile(p.cpu)
}

func (p *profiler) end() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cpu == nil {
		return nil
	}

	pprof.StopCPUProfile()
	err := p.cpu.Close()
	p.cpu = nil
	if p.section == "" {
		return err
	}
	return errors.Join(err, p.write("heap"), p.write("mutex"))
}

func (p *profiler) write(kind string) error {
	f, err := p.create("." + kind)
	if err != nil {
		return err
	}
	return errors.Join(pprof.Lookup(kind).WriteTo(f, 0), f.Close())
}

func (p *profiler) create(suffix string) (*os.File, error) {
	return os.Create(filepath.Join(p.dir, p.process+p.section+suffix))
}
