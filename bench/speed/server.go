//go:build linux

package speed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
)

const (
	startWithin = 30 * time.Second
	endWithin   = 10 * time.Second
)

// readyPath is the path of an object that a server must serve before the measurement starts.
const readyPath = "/" + bucket + "/4k/ready"

// setup has the settings that all servers share.
type setup struct {
	cores  *cores
	binary string // rookery
	dir    string // for configurations, caches and logs
	origin *origin
	logs   bool  // write access logs
	keys   *keys // nil without TLS
	// against is the build that replaces the other servers, unless it is empty.
	against string
	// hooks is the value of the key hooks in the first bucket of a node; "" for none.
	hooks string
	more  string // further buckets and sections at the end of a node's configuration
	// memoryMiB and diskMiB replace the usual cache.memory of a node and size of a disk cache, unless they are 0.
	memoryMiB, diskMiB int
	workers            int // of nginx; 0 is 1
	// noTTL makes a node revalidate each read. Otherwise its TTL is an hour.
	noTTL     bool
	tlsOrigin string // the address at which nginx reads from the origin with TLS; "" for none
	// delayedOrigin is the address at which a node and nginx read from the origin with a delay; "" for none.
	delayedOrigin string
	nodes         int // the size of the cluster that startRookery starts; 0 for a single node
}

// originAddress returns the address at which a node and nginx read from the origin without TLS.
func (s *setup) originAddress() string { return cmp.Or(s.delayedOrigin, s.origin.Address) }

// inDirectory returns a copy of the setup with a new directory below its own.
func (s *setup) inDirectory(name string) (*setup, error) {
	own := *s
	own.dir = filepath.Join(s.dir, name)
	return &own, os.Mkdir(own.dir, 0o755)
}

// server is one of the compared servers.
type server struct {
	name string
	endpoint
	dir   string                // has its cache; "" if another package or the user has started it
	admin string                // address for operators; only nodes have one
	pids  []int                 // processes whose CPU time counts, with their descendants
	used  map[int]time.Duration // the last known CPU time of each of them
	stops []func() error        // in the order in which they are called
}

// stop ends the processes of start.
func (s *server) stop() error {
	var errs []error
	for _, stop := range s.stops {
		errs = append(errs, stop())
	}
	s.pids, s.stops = nil, nil
	return errors.Join(errs...)
}

// cpu returns the CPU time of the server's processes. Those that have ended, such as nginx's cache loader,
// count with their last known time.
func (s *server) cpu() (sum time.Duration, err error) {
	if s.used == nil {
		s.used = make(map[int]time.Duration)
	}
	_, err = sumOf(s.pids, func(pid int) (time.Duration, error) {
		used, err := nodes.CPU(pid)
		s.used[pid] = max(s.used[pid], used)
		return used, err
	})
	for _, used := range s.used {
		sum += used
	}
	return sum, err
}

// newServer plans a server with a directory of its own.
func (s *setup) newServer(name string) (*server, string, error) {
	address, err := ports.TakeAddress()
	if err != nil {
		return nil, "", err
	}
	dir := filepath.Join(s.dir, name)
	return &server{name: name, dir: dir, endpoint: s.endpointAt(address)}, dir, os.Mkdir(dir, 0o755)
}

// endpointAt returns the endpoint of a server with this setup.
func (s *setup) endpointAt(address string) endpoint {
	if s.keys == nil {
		return endpoint{address: address}
	}
	return endpoint{address, s.keys.client}
}

// start runs a server on the servers' core and waits until it serves an object. The command must stay in the
// foreground; its output goes to the file output in dir. The caller stops the server.
func (s *server) start(ctx context.Context, shared *setup, dir string, command *exec.Cmd) error {
	output := filepath.Join(dir, "output")
	file, err := os.Create(output)
	if err != nil {
		return err
	}
	defer file.Close()
	command.Stdout, command.Stderr = file, file
	// Ctrl-C must reach only this process, which stops the server.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := shared.cores.onServerCore(command.Start); err != nil {
		return fmt.Errorf("start %s: %w", s.name, err)
	}
	ended := make(chan error, 1)
	go func() { ended <- command.Wait() }()
	if err := s.awaitObject(ctx, ended); err != nil {
		printed, _ := os.ReadFile(output) // only to explain the error
		return errors.Join(fmt.Errorf("%s: %w\n%s", s.name, err, printed), end(command.Process, ended))
	}
	s.pids = append(s.pids, command.Process.Pid)
	s.stops = append(s.stops, func() error { return end(command.Process, ended) })
	return nil
}

// awaitObject waits until the server serves an object and keeps the connection open.
func (s *server) awaitObject(ctx context.Context, ended chan error) error {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for {
		err := s.getTwice(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-again.C:
		case exit := <-ended:
			ended <- exit // for end
			return fmt.Errorf("ended before it served: %w", exit)
		case <-ctx.Done():
			return errors.Join(errors.New("serves nothing"), err)
		}
	}
}

// getTwice reads the object twice on one connection, because a node that is not ready yet answers but then closes the
// connection.
func (s *server) getTwice(ctx context.Context) error {
	c, err := dial(ctx, s.address, s.encryption)
	if err != nil {
		return err
	}
	defer c.close()
	if err := c.conn.SetDeadline(time.Now().Add(answerWithin)); err != nil {
		return err
	}
	ready := newTarget(readyPath)
	if err := c.get(ready); err != nil {
		return err
	}
	return c.get(ready)
}

// end sends SIGTERM to a process, and kills it if it does not end in time.
func end(process *os.Process, ended <-chan error) error {
	if err := process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	late := time.NewTimer(endWithin)
	defer late.Stop()
	select {
	case err := <-ended:
		return err
	case <-late.C:
		return errors.Join(errors.New("did not end in time"), process.Kill(), <-ended)
	}
}

// serverOf returns a node of a cluster as a measured server.
func serverOf(n *nodes.Process) *server {
	return &server{name: n.Name, endpoint: endpoint{address: n.Client}, admin: n.Admin, pids: []int{n.Pid()}}
}
