package parts

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// relay copies bytes between two connections. It shows the least cost of a hop in a cluster.
type relay struct {
	net.Listener
	to      string
	running sync.WaitGroup
}

// startRelays starts a relay for each node. The first one connects to the address, as an owner connects
// to S3. The others connect to the first relay, as nodes connect to the owner.
func startRelays(count int, to string) (all []*relay, err error) {
	for range count {
		r := &relay{to: to}
		if r.Listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return all, errors.Join(err, stopRelays(all))
		}
		r.running.Go(r.serve)
		all = append(all, r)
		if len(all) == 1 {
			to = r.Addr().String()
		}
	}
	return all, nil
}

// stopRelays closes the listeners and waits until all connections have ended.
func stopRelays(all []*relay) error {
	var errs []error
	for _, r := range all {
		errs = append(errs, r.Close())
		r.running.Wait()
	}
	return errors.Join(errs...)
}

func (r *relay) serve() {
	for {
		in, err := r.Accept()
		if err != nil {
			return // closed
		}
		r.running.Go(func() { r.join(in) })
	}
}

// join relays one connection until either side ends it.
func (r *relay) join(in net.Conn) {
	defer in.Close()
	out, err := net.Dial("tcp", r.to)
	if err != nil {
		return // closes the client's connection
	}
	defer out.Close()
	var both sync.WaitGroup
	both.Go(func() { pass(out, in) })
	both.Go(func() { pass(in, out) })
	both.Wait()
}

// pass copies through memory, because a node has to do that to check and store the bytes.
func pass(to, from net.Conn) {
	_, _ = io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, 128<<10))
	now := time.Now()
	_, _ = to.SetDeadline(now), from.SetDeadline(now)
}
