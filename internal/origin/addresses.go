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
	// provedFor is how long the result of a probe allows an address, and unprovedFor how long it refuses one.
	provedFor, unprovedFor = time.Minute, 5 * time.Second
	// maxAddresses is how many results are kept, because clients choose the port and the case of a host.
	maxAddresses = 10_000
	// probeWait limits a probe with its wait for admission.
	probeWait = time.Minute
	// warnEvery is the least time between two warnings about addresses.
	warnEvery = time.Minute
)

// addresses caches the results of probes of the addresses that clients sign for. Safe for concurrent use.
type addresses struct {
	// results has nil for an address that S3 reads as the node does. Only buckets with auth.s3 need it.
	results func() *cache.Loading[object.Address, *object.AddressError]
	log     *slog.Logger // may be nil
	warned  atomic.Int64 // when, in nanoseconds
}

func newAddresses(o *Options) *addresses {
	return &addresses{log: o.Log, results: sync.OnceValue(func() *cache.Loading[object.Address, *object.AddressError] {
		return cache.NewLoading[object.Address, *object.AddressError](maxAddresses)
	})}
}

// CheckAddress returns nil if the first replica finds the same bucket in an address as the node. Unless that is known,
// it uses a recent result of s3client.Client.ProbeAddress, and returns its errors.
func (o *Origin) CheckAddress(ctx context.Context, a object.Address) (err error) {
	m := o.replicas[0]
	if m.client.KnowsAddress(a) {
		return nil
	}
	results := o.addresses.results()
	unproved, isCached := results.Get(a, m.now())
	if !isCached {
		a.Bucket, a.Host = strings.Clone(a.Bucket), strings.Clone(a.Host) // a request's buffer is reused
		unproved, err = results.Load(ctx, a, m.now(), o.addresses.loader(m, a))
	}
	if unproved != nil {
		return unproved
	}
	return err
}

// loader returns the function that probes an address, with the protection of a read.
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

// warn logs a refusal now and then, because the response to a HEAD has no message.
func (s *addresses) warn(a object.Address, err error, now time.Time) {
	last := s.warned.Load()
	isDue := now.Sub(time.Unix(0, last)) >= warnEvery
	if s.log != nil && isDue && s.warned.CompareAndSwap(last, now.UnixNano()) {
		s.log.Warn("refusing requests that are signed for S3", "bucket", a.Bucket, "err", err)
	}
}
