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
	// provedFor is how long a probe's result is cached if it shows that S3 and the node resolve an address to the same
	// bucket. unprovedFor is how long the result is cached if it does not show that.
	provedFor, unprovedFor = time.Minute, 5 * time.Second
	// maxAddresses limits the cached results. Clients could otherwise create any number of them, by varying the port
	// and the letter case of the host.
	maxAddresses = 10_000
	// probeWait is the timeout of a probe, including its wait for admission.
	probeWait = time.Minute
	// warnEvery is the least time between two warnings about addresses.
	warnEvery = time.Minute
)

// addresses caches the results of address probes. An address is the host and bucket that a client has signed a request
// for. Safe for concurrent use.
type addresses struct {
	// results returns the cache, in which nil means that S3 and the node resolve an address to the same bucket. The
	// cache is created on first use, because only buckets with auth.s3 need it.
	results func() *cache.Loading[object.Address, *object.AddressError]
	log     *slog.Logger // may be nil
	warned  atomic.Int64 // time of the last warning, in Unix nanoseconds
}

func newAddresses(o *Options) *addresses {
	return &addresses{log: o.Log, results: sync.OnceValue(func() *cache.Loading[object.Address, *object.AddressError] {
		return cache.NewLoading[object.Address, *object.AddressError](maxAddresses)
	})}
}

// CheckAddress returns nil if the first replica resolves an address to the same bucket as the node does. If
// s3client.Client.KnowsAddress cannot confirm that, CheckAddress uses a recent result of s3client.Client.ProbeAddress,
// and returns that method's errors.
func (o *Origin) CheckAddress(ctx context.Context, a object.Address) (err error) {
	m := o.replicas[0]
	if m.client.KnowsAddress(a) {
		return nil
	}
	results := o.addresses.results()
	unproved, isCached := results.Get(a, m.now())
	if !isCached {
		// Copy, because the request's buffer is reused.
		a.Bucket, a.Host = strings.Clone(a.Bucket), strings.Clone(a.Host)
		unproved, err = results.Load(ctx, a, m.now(), o.addresses.loader(m, a))
	}
	if unproved != nil {
		return unproved
	}
	return err
}

// loader returns the function that probes an address. The probe is subject to the replica's limits and breaker, as a
// read is.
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

// warn logs a refused address, at most once in warnEvery. A client that has sent a HEAD gets no error message, so only
// the log shows the cause.
func (s *addresses) warn(a object.Address, err error, now time.Time) {
	last := s.warned.Load()
	isDue := now.Sub(time.Unix(0, last)) >= warnEvery
	if s.log != nil && isDue && s.warned.CompareAndSwap(last, now.UnixNano()) {
		s.log.Warn("refusing requests that are signed for S3", "bucket", a.Bucket, "err", err)
	}
}
