package origin

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/origin/congestion"
)

const (
	// A probe checks whether S3 and the node resolve an address to the same bucket. provedFor is how long the result is
	// cached if the probe confirms this. unprovedFor is how long the result is cached otherwise.
	provedFor, unprovedFor = time.Minute, 5 * time.Second
	// maxAddresses limits the number of cached probe results. Without a limit, clients could fill the memory with
	// results, by varying the port and the letter case of the host.
	maxAddresses = 10_000
	// probeWait is the timeout of a probe, including its wait for admission.
	probeWait = time.Minute
	// warnEvery is the least time between two warnings about addresses.
	warnEvery = time.Minute
)

// addresses caches the results of address probes. An address is the host and bucket that a client has signed a request
// for. Safe for concurrent use.
type addresses struct {
	// results returns the cache of probe results. A cached nil means that S3 and the node resolve the address to the
	// same bucket. The cache is created on first use, because only buckets with auth.s3 need it.
	results func() *cache.Loading[object.Address, *object.AddressError]
	log     *slog.Logger // may be nil
	warned  atomic.Int64 // time of the last warning, in Unix nanoseconds
}

func newAddresses(o *Options) *addresses {
	return &addresses{log: o.Log, results: sync.OnceValue(func() *cache.Loading[object.Address, *object.AddressError] {
		return cache.NewLoading[object.Address, *object.AddressError](maxAddresses)
	})}
}

// CheckAddress returns nil if the first replica resolves an address to the same bucket as the node does. An address
// that s3client.Client.KnowsAddress accepts needs no request. For any other address, CheckAddress returns the result of
// s3client.Client.ProbeAddress, which it caches for a short time.
func (o *Origin) CheckAddress(ctx context.Context, a object.Address) (err error) {
	m := o.replicas[0]
	if m.client.KnowsAddress(a) {
		return nil
	}
	results := o.addresses.results()
	unproved, isCached := results.Get(a, m.now())
	if !isCached {
		// Copy the strings before they become a cache key, because they point into a request buffer that is reused.
		a.Bucket, a.Host = strings.Clone(a.Bucket), strings.Clone(a.Host)
		unproved, err = results.Load(ctx, a, m.now(), o.addresses.loader(m, a))
	}
	if unproved != nil {
		return unproved
	}
	return err
}

// loader returns the function that probes an address. Like a read, the probe must pass the replica's limits and circuit
// breaker.
func (s *addresses) loader(m *replica, a object.Address) cache.Loader[*object.AddressError] {
	return func(ctx context.Context) (result cache.Entry[*object.AddressError], _ error) {
		ctx, cancel := context.WithTimeout(ctx, probeWait)
		defer cancel()
		admitted, err := m.admitAlone(ctx, "", congestion.List)
		if err != nil {
			return result, err
		}
		defer admitted.leave()
		result.Until = m.now().Add(provedFor)
		err = m.client.ProbeAddress(ctx, a)
		if unproved, ok := errors.AsType[*object.AddressError](err); ok {
			result.Value, result.Until, err = unproved, m.now().Add(unprovedFor), nil
			s.warn(a, unproved, m.now())
		}
		admitted.settle(err)
		return result, err
	}
}

// warn logs a refused address, at most once per warnEvery. The response to a HEAD carries no error message, so for a
// HEAD only the log shows the cause.
func (s *addresses) warn(a object.Address, err error, now time.Time) {
	last := s.warned.Load()
	isDue := now.Sub(time.Unix(0, last)) >= warnEvery
	if s.log != nil && isDue && s.warned.CompareAndSwap(last, now.UnixNano()) {
		s.log.Warn("refusing requests that are signed for S3", "bucket", a.Bucket, "err", err)
	}
}
