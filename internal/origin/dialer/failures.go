package dialer

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// avoidFor is how long an address is avoided after a failure.
	avoidFor = 30 * time.Second
	// maxFailures limits the addresses whose failures are stored. The oldest failure is dropped first.
	maxFailures = 64
)

// failure is the last failure of an address.
type failure struct {
	address string
	at      time.Time
}

// failures stores which addresses have failed recently. Every request reads it, so reading takes no lock. The zero
// value is ready, and it is safe for concurrent use.
type failures struct {
	adding sync.Mutex
	list   atomic.Pointer[[]failure] // the newest first; a stored slice is never changed
}

func (f *failures) add(address string, now time.Time) {
	f.adding.Lock()
	defer f.adding.Unlock()
	list := []failure{{address, now}}
	for _, old := range f.recent(now) {
		if old.address != address && len(list) < maxFailures {
			list = append(list, old)
		}
	}
	f.list.Store(&list)
}

// recent returns the failures that are less than avoidFor old, the newest first. The caller must not change the slice.
func (f *failures) recent(now time.Time) []failure {
	list := f.list.Load()
	if list == nil {
		return nil
	}
	if end := slices.IndexFunc(*list, func(old failure) bool { return now.Sub(old.at) >= avoidFor }); end >= 0 {
		return (*list)[:end]
	}
	return *list
}

// last returns the time of an address's recent failure, or the zero time if it has none.
func (f *failures) last(address string, now time.Time) time.Time {
	for _, old := range f.recent(now) {
		if old.address == address {
			return old.at
		}
	}
	return time.Time{}
}

// avoided returns which of a host's addresses to avoid, because they have failed recently. If all addresses have
// failed, it returns only the address that failed last. A retry thus goes to a different address, and new connections
// after an outage are still spread over the addresses.
func (f *failures) avoided(addresses []string, now time.Time) []string {
	var failed []string
	for _, old := range f.recent(now) {
		if slices.Contains(addresses, old.address) {
			failed = append(failed, old.address)
		}
	}
	if slices.ContainsFunc(addresses, func(a string) bool { return !slices.Contains(failed, a) }) {
		return failed
	}
	return failed[:1]
}
