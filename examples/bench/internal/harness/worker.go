//go:build unix

package harness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/rpc"
	"os"
)

// workerConfig describes a worker: a further process for clients, because the
// descriptors of one process are limited.
type workerConfig struct {
	Job   Job
	Addrs []NodeAddrs
	Index int
}

// pipes is the connection between a job and its worker.
type pipes struct {
	io.Reader
	io.WriteCloser
}

// StartWorker starts a process that serves the result of [Driver.NewWorker] as
// "Worker". The process ends with the job.
func (c *Cluster) StartWorker(index int) (*rpc.Client, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	p, err := startProcess([]string{self}, workerRole, workerConfig{c.Job, c.Addrs, index})
	if err != nil {
		return nil, err
	}
	c.workers = append(c.workers, p)
	return rpc.NewClient(pipes{p.rawOut, p.in}), nil
}

// runWorker serves the calls of the job until the standard input ends.
func runWorker(d Driver, argument string) (err error) {
	var config workerConfig
	if err := json.Unmarshal([]byte(argument), &config); err != nil {
		return err
	}
	profiler := &profiler{dir: config.Job.CPUProfiles, process: fmt.Sprint("clients", config.Index+1)}
	if err := profiler.begin(""); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, profiler.end()) }()

	// The end of the input also ends a call that is in progress.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	input, feed := io.Pipe()
	go func() {
		_, err := io.Copy(feed, os.Stdin)
		cancel()
		feed.CloseWithError(err)
	}()

	c := &Cluster{Job: config.Job, Addrs: config.Addrs, reporter: reporter{out: json.NewEncoder(io.Discard)}}
	worker, err := d.NewWorker(ctx, c, config.Index)
	if err != nil {
		return err
	}
	server := rpc.NewServer()
	if err := server.RegisterName("Worker", worker); err != nil {
		return err
	}
	server.ServeConn(pipes{input, os.Stdout})
	return nil
}
