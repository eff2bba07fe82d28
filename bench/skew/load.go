package skew

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/e2e/nodes"
)

// load has the clients and their requests.
type load struct {
	options options
	origin  *nodes.Origin
	nodes   []*nodes.Process
	client  *http.Client
	done    atomic.Int64 // answered requests
}

func newLoad(o options, origin *nodes.Origin, all []*nodes.Process) *load {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: o.clients}}
	return &load{options: o, origin: origin, nodes: all, client: client}
}

// fill reads every object through every node twice. The first read caches it on its owner, and the
// second one lets the other nodes decide whether to keep a copy.
func (l *load) fill(ctx context.Context) error {
	errs := make([]error, l.options.clients)
	var clients sync.WaitGroup
	for i := range errs {
		clients.Go(func() {
			for n := i; n < l.options.objects && errs[i] == nil; n += len(errs) {
				for _, node := range slices.Concat(l.nodes, l.nodes) {
					errs[i] = errors.Join(errs[i], l.read(ctx, node, n))
				}
			}
		})
	}
	clients.Wait()
	return errors.Join(errs...)
}

// run keeps every client busy for a while.
func (l *load) run(ctx context.Context, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	errs := make([]error, l.options.clients)
	var clients sync.WaitGroup
	for i := range errs {
		clients.Go(func() { errs[i] = l.browse(ctx, uint64(i)) })
	}
	clients.Wait()
	return errors.Join(errs...)
}

// browse reads random objects from random nodes, one after the other.
func (l *load) browse(ctx context.Context, seed uint64) error {
	r := rand.New(rand.NewPCG(seed, 1))
	others := rand.NewZipf(r, 1.1, 1, uint64(l.options.objects-1))
	for ctx.Err() == nil {
		key := 0
		if r.IntN(2) == 0 {
			key = 1 + int(others.Uint64())
		}
		err := l.read(ctx, l.nodes[r.IntN(len(l.nodes))], key)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		l.done.Add(1)
	}
	return nil
}

func (l *load) read(ctx context.Context, n *nodes.Process, key int) error {
	object := l.origin.Object(nameOf(key))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Client+"/"+bucket+"/"+object.Key, nil)
	if err != nil {
		return err
	}
	response, err := l.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s through %s: %s", object.Key, n.Name, response.Status)
	}
	_, err = object.CheckReader(response.Body, 0, object.Size)
	return err
}
