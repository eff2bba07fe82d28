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
)

const (
	// A probe checks whether S3 and the node resolve an address to the same bucket. provedFor is the time after which a
	// proof is renewed if it is in use, and lapses if it is not. unprovedFor is how long any other result is cached.
	provedFor, unprovedFor = time.Minute, 5 * time.Second
	// maxAddresses limits the number of cached probe results. Without a limit, clients could fill the memory with
	// results, by varying the port and the letter case of the host.
	maxAddresses = 10_000
	// probeWait is the timeout of a probe, including its wait for admission.
	probeWait = time.Minute
	// warnEvery is the least time between two warnings about addresses.
	warnEvery = time.Minute
)

// addresses keeps the results of address probes. An address is the host and bucket that a client has signed a request
// for. Safe for concurrent use.
type addresses struct {
	replica *replica
	// refusals returns the cache of AddressErrors, through which requests also share an address's first probe. It is
	// created on first use, because only buckets with auth.s3 need it.
	refusals func() *cache.Loading[object.Address, *object.AddressError]
	log      *slog.Logger // may be nil
	warned   atomic.Int64 // time of the last warning, in Unix nanoseconds
	renewing context.Context
	renewals sync.WaitGroup

	mu     sync.Mutex
	proofs cache.LRU[object.Address, *proof]
}

// proof says that S3 and the node resolve an address to the same bucket.
type proof struct {
	used   time.Time
	probed time.Time // when the last probe began, even if it has failed
}

// newAddresses returns the addresses of a replica. Call wait after ctx has ended.
func newAddresses(ctx context.Context, m *replica, log *slog.Logger) *addresses {
	s := &addresses{replica: m, log: log, renewing: ctx, proofs: cache.LRU[object.Address, *proof]{Max: maxAddresses}}
	s.refusals = sync.OnceValue(func() *cache.Loading[object.Address, *object.AddressError] {
		return cache.NewLoading[object.Address, *object.AddressError](maxAddresses)
	})
	return s
}

// CheckAddress returns nil if the first replica resolves an address to the same bucket as the node does. It does not
// wait if s3client.Client.KnowsAddress accepts the address, or if the address has a proof. Otherwise it returns the
// result of s3client.Client.ProbeAddress.
func (o *Origin) CheckAddress(ctx context.Context, a object.Address) error {
	s := o.addresses
	if s.replica.client.KnowsAddress(a) {
		return nil
	}
	// Copy the strings before they become a cache key, so that it does not keep the whole request header.
	a.Bucket, a.Host = strings.Clone(a.Bucket), strings.Clone(a.Host)
	if s.useProof(a) {
		return nil
	}
	unproved, err := s.refusals().Load(ctx, a, s.replica.now(), s.firstProbe(a))
	if unproved != nil {
		return unproved
	}
	return err
}

// ForgetAddresses ends all proofs, so that the next request at each address waits for a probe.
func (o *Origin) ForgetAddresses() {
	o.addresses.mu.Lock()
	defer o.addresses.mu.Unlock()
	o.addresses.proofs.Clear()
}

// useProof reports whether an address has a proof that has not lapsed. It starts the renewal of one that is due.
func (s *addresses) useProof(a object.Address) bool {
	now := s.replica.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	p, ok := s.proofs.Get(a)
	if !ok || now.Sub(p.used) >= provedFor {
		return false
	}
	p.used = now
	if now.Sub(p.probed) >= provedFor && s.renewing.Err() == nil {
		p.probed = now
		s.renewals.Go(func() { s.renew(a) })
	}
	return true
}

// renew probes a proved address again, and ends its proof after an AddressError. A timeout or a server error says
// nothing about the address. As background work, the probe cannot open the circuit breaker.
func (s *addresses) renew(a object.Address) {
	if unproved, _ := s.probe(s.renewing, a, object.KindBackground); unproved != nil {
		s.refusals().Add(a, s.refusal(unproved))
		s.mu.Lock()
		defer s.mu.Unlock()
		s.proofs.Remove(a)
	}
}

// firstProbe returns the function that probes an address without a proof. Only a refusal stays in its cache.
func (s *addresses) firstProbe(a object.Address) cache.Loader[*object.AddressError] {
	return func(ctx context.Context) (expired cache.Entry[*object.AddressError], _ error) {
		unproved, err := s.probe(ctx, a, object.KindFirst)
		if unproved != nil || err != nil {
			return s.refusal(unproved), err
		}
		now := s.replica.now()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.proofs.Add(a, &proof{used: now, probed: now})
		return expired, nil
	}
}

func (s *addresses) refusal(unproved *object.AddressError) cache.Entry[*object.AddressError] {
	return cache.Entry[*object.AddressError]{Value: unproved, Until: s.replica.now().Add(unprovedFor)}
}

// probe returns an AddressError, another error, or neither for a proof. Like a read, the probe must pass the replica's
// limits and circuit breaker.
func (s *addresses) probe(
	ctx context.Context, a object.Address, kind object.RequestKind,
) (*object.AddressError, error) {
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	r := &request{replica: s.replica, ctx: ctx}
	r.Priority = object.NewPriority(kind)
	if err := r.admit(); err != nil {
		return nil, err
	}
	err := s.replica.client.ProbeAddress(ctx, a)
	unproved, ok := errors.AsType[*object.AddressError](err)
	if ok {
		s.warn(a, unproved, s.replica.now())
		err = nil
	}
	return unproved, r.end(err)
}

// wait waits for the renewals.
func (s *addresses) wait() {
	s.mu.Lock() // useProof starts no further one
	defer s.renewals.Wait()
	defer s.mu.Unlock()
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
