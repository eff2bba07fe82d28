package identity

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"rookery/gateway"
	"rookery/internal/purge"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

// council is the id of the measured node's council.
var council = [16]byte{1}

// singleNode is a single node with a long lease.
type singleNode struct {
	Node  *node.Node
	store *store.Store
}

// openNode opens a node with its store in dir. The caller closes it.
func openNode(dir string, buckets map[string]node.Bucket) (*singleNode, error) {
	s, err := store.Open(store.Options{Dir: dir, Capacity: 1 << 30, IndexMemory: 8 << 20, HotBytes: 64 << 20})
	if err != nil {
		return nil, err
	}
	a, purges := &singleNode{store: s}, purge.NewState()
	purges.Join(council)
	purges.Pass(1)
	purges.Grant(council, time.Now(), 24*time.Hour)
	a.Node, err = node.New(node.Options{
		Name: "alone", Store: s, Ring: new(ring.Ring), Purges: purges, FlightBytes: 64 << 20, Buckets: buckets,
	})
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return a, nil
}

// Close ends the node and its store.
func (a *singleNode) Close() error { return errors.Join(a.Node.Close(), a.store.Close()) }

// serveGateway serves a gateway at a free port of loopback until the context ends. It also serves the CPU time
// of this process at /-/usage. It prints its address, and then the lines.
func serveGateway(ctx context.Context, core *gateway.Core, lines ...string) error {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("/", core.Handler())
	mux.HandleFunc("GET "+usagePath, usage)
	front := gateway.NewFront(core, gateway.NewServer(mux, gateway.ServerOptions{}), ln)
	front.Leave(isControl)
	stop := context.AfterFunc(ctx, func() { _ = front.Close() }) // the process ends anyway
	defer stop()
	fmt.Println(ln.Addr())
	for _, line := range lines {
		fmt.Println(line)
	}
	if err := front.Serve(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// isControl reports whether a request is for the benchmark's own handlers and not for the gateway.
func isControl(target string) bool { return strings.HasPrefix(target, "/-/") }

const usagePath = "/-/usage"

// usage answers with the CPU time of this process in microseconds.
func usage(w http.ResponseWriter, _ *http.Request) {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	fmt.Fprintln(w, (used.Utime.Nano()+used.Stime.Nano())/1e3)
}
