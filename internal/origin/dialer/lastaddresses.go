package dialer

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"rookery/internal/lib/cache"
)

const (
	// lookupPatience is how long a dial waits for a DNS lookup before it uses the host's previous addresses.
	lookupPatience = 250 * time.Millisecond
	// maxHosts limits the number of hosts whose addresses are cached. It is large because each bucket at AWS has a host
	// name of its own.
	maxHosts = 1000
)

// lastAddresses caches each host's last DNS result, so that the host stays reachable while no name server responds.
// Safe for concurrent use.
type lastAddresses struct {
	lookup  Lookup
	timeout time.Duration // time limit for one DNS lookup

	mu     sync.Mutex
	byHost cache.LRU[string, *knownHost]
}

// knownHost is the cached DNS result for one host. lastAddresses.mu guards it.
type knownHost struct {
	addresses []net.IPAddr // nil after the name server has said that the host does not exist
	// patience is canceled when the lookup in progress finishes or exceeds lookupPatience. It is nil if no lookup is in
	// progress.
	patience context.Context
}

// find implements Lookup. If the name server fails or is slow, find returns the host's previous addresses.
func (l *lastAddresses) find(ctx context.Context, host string) ([]net.IPAddr, error) {
	if known, patience := l.renew(host); known != nil {
		select {
		case <-patience.Done():
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		l.mu.Lock()
		addresses := known.addresses
		l.mu.Unlock()
		if addresses != nil {
			return addresses, nil
		}
	}
	addresses, err := l.lookup(ctx, host)
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.byHost.Add(host, &knownHost{addresses: addresses})
	}
	return addresses, err
}

// renew starts a DNS lookup in the background for a host whose addresses are cached, unless a lookup is already in
// progress. It returns nil if no addresses are cached for the host.
func (l *lastAddresses) renew(host string) (known *knownHost, patience context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	known, ok := l.byHost.Get(host)
	if !ok || known.addresses == nil {
		return nil, nil
	}
	if known.patience == nil {
		var finished context.CancelFunc
		known.patience, finished = context.WithTimeout(context.Background(), lookupPatience)
		go func() {
			defer finished()
			l.update(host, known)
		}()
	}
	return known, known.patience
}

// update looks up a host and stores the result. It continues after the dial that started it has ended, so that the
// result of a slow name server is ready for the next dial.
func (l *lastAddresses) update(host string, known *knownHost) {
	ctx, cancel := context.WithTimeout(context.Background(), l.timeout)
	defer cancel()
	addresses, err := l.lookup(ctx, host)
	failure, ok := errors.AsType[*net.DNSError](err)
	isRemoved := ok && failure.IsNotFound
	l.mu.Lock()
	defer l.mu.Unlock()
	known.patience = nil
	if err == nil || isRemoved {
		known.addresses = addresses
	}
}
