package jwt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth/authn"
)

// The limits for fetching keys.
const (
	fetchTimeout  = 5 * time.Second
	maxSetBytes   = 256 << 10
	maxSetKeys    = 64
	retryInterval = 10 * time.Second // after a failure
	// unknownInterval is the least time between two fetches that are triggered by tokens
	// without a matching key. Until it has passed, such tokens are refused at once.
	unknownInterval = 10 * time.Second
	// maxKeyWait is the longest time that a request waits for such a fetch.
	maxKeyWait = 2 * time.Second
)

// fetched stores the keys that one issuer last published. Its run method fetches them
// repeatedly until its context ends.
//
// It does not use cache.Loading: the keys are refreshed in the background and must never be evicted, and requests may
// trigger a fetch only once in unknownInterval.
type fetched struct {
	JWKS
	issuer     string
	algorithms []string
	client     *http.Client
	now        func() time.Time
	log        *slog.Logger
	meter      *jwksMeter

	set  atomic.Pointer[keySet] // nil until the first fetch has succeeded
	wake chan struct{}          // triggers a fetch at once

	mu      sync.Mutex
	pending *pendingFetch // the fetch that is running or requested; otherwise nil
	begun   time.Time     // when the last fetch began
}

// keySet is the set of keys that an issuer published, with the time of the fetch.
type keySet struct {
	keys []*key
	at   time.Time
}

// clone copies the set. The copy's keys have their own gone flags.
func (s *keySet) clone() *keySet {
	made := &keySet{at: s.at}
	for _, k := range s.keys {
		made.keys = append(made.keys, &key{id: k.id, value: k.value, algorithms: k.algorithms})
	}
	return made
}

// pendingFetch is one fetch of the keys. Requests wait until done is closed.
type pendingFetch struct{ done chan struct{} }

type jwksMeter struct {
	keys, at     *metrics.Gauge
	good, failed *metrics.Counter
}

func newJWKSMeter(set *metrics.Set, issuer, bucket string) *jwksMeter {
	labels := fmt.Sprintf("issuer=%q", issuer)
	if bucket != "" {
		labels += fmt.Sprintf(",bucket=%q", bucket)
	}
	return &jwksMeter{
		keys:   set.GetOrCreateGauge("rookery_jwks_keys{"+labels+"}", nil),
		at:     set.GetOrCreateGauge("rookery_jwks_fetched_timestamp_seconds{"+labels+"}", nil),
		good:   set.GetOrCreateCounter("rookery_jwks_fetches_total{" + labels + `,outcome="ok"}`),
		failed: set.GetOrCreateCounter("rookery_jwks_fetches_total{" + labels + `,outcome="failed"}`),
	}
}

// copyKeys copies the keys from the issuer of the previous configuration, if the URL is the
// same. So a reload succeeds without a fetch. The keys keep their age.
func (f *fetched) copyKeys(former *issuer) {
	if former == nil || former.fetched == nil {
		return
	}
	if b := former.fetched; b.URL == f.URL && b.Roots.Equal(f.Roots) && slices.Equal(b.algorithms, f.algorithms) {
		if set := b.set.Load(); set != nil {
			f.set.Store(set.clone())
		}
	}
}

// run fetches the keys until ctx ends: every Refresh, sooner after a failure or when woken. The
// interval is randomized, so that nodes that started together do not fetch together.
func (f *fetched) run(ctx context.Context) {
	for {
		wait := f.Refresh - rand.N(f.Refresh/10+1)
		if !f.fetch(ctx) {
			wait = min(wait, retryInterval)
		}
		timer := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			timer.Stop()
			return
		case <-timer.C:
		case <-f.wake:
			timer.Stop()
		}
	}
}

// fetch replaces the set, or keeps the last one if the fetch fails.
func (f *fetched) fetch(ctx context.Context) bool {
	r := f.begin()
	defer f.end(r)
	keys, err := f.get(ctx)
	if err != nil {
		if ctx.Err() == nil {
			f.meter.failed.Inc()
			f.log.Warn("fetching an issuer's keys failed", "issuer", f.issuer, "url", f.URL, "err", err)
		}
		return false
	}
	f.replace(keys)
	f.meter.good.Inc()
	f.meter.keys.Set(float64(len(keys)))
	f.meter.at.Set(float64(f.now().Unix()))
	return true
}

func (f *fetched) begin() *pendingFetch {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pending == nil {
		f.pending = &pendingFetch{make(chan struct{})}
	}
	f.begun = f.now()
	select {
	case <-f.wake: // this fetch is the requested one
	default:
	}
	return f.pending
}

func (f *fetched) end(r *pendingFetch) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending = nil
	close(r.done)
}

// replace stores the new keys. A key that is in both sets keeps its *key, so cached tokens that
// it signed stay valid. A removed key is marked as gone, which invalidates its tokens.
func (f *fetched) replace(keys []*key) {
	var old []*key
	if set := f.set.Load(); set != nil {
		old = set.keys
	}
	kept := map[*key]bool{}
	for i, k := range keys {
		for _, before := range old {
			if before.same(k) {
				keys[i], kept[before] = before, true
				break
			}
		}
	}
	f.set.Store(&keySet{keys: keys, at: f.now()})
	for _, k := range old {
		if !kept[k] {
			k.gone.Store(true)
		}
	}
}

// fresh reports whether the last set is younger than Keep.
func (f *fetched) fresh(now time.Time) bool {
	set := f.set.Load()
	return set != nil && now.Sub(set.at) < f.Keep
}

// candidates returns the published keys that may have signed the token. If there are none, it
// waits for one fetch, unless the last one was too recent.
func (f *fetched) candidates(ctx context.Context, t *jws) ([]*key, error) {
	if keys := f.usableKeys(t); len(keys) > 0 {
		return keys, nil
	}
	f.await(ctx)
	keys := f.usableKeys(t)
	switch {
	case len(keys) > 0:
		return keys, nil
	case !f.fresh(f.now()):
		return nil, &authn.Denied{
			Reason: NoKeys, Err: errors.New("the issuer's keys could not be fetched for too long"),
		}
	}
	return nil, &authn.Denied{Reason: authn.UnknownKey, Err: errors.New("the issuer has no key for the token")}
}

// usableKeys returns the stored keys that may have signed the token; none if the set is too
// old.
func (f *fetched) usableKeys(t *jws) []*key {
	if !f.fresh(f.now()) {
		return nil
	}
	return candidates(f.set.Load().keys, t)
}

// await waits for the fetch that is running, or requests one if the last began long enough ago.
// It reports whether there was a fetch to wait for.
func (f *fetched) await(ctx context.Context) bool {
	f.mu.Lock()
	r := f.pending
	if r == nil {
		if f.now().Sub(f.begun) < unknownInterval {
			f.mu.Unlock()
			return false
		}
		r = &pendingFetch{make(chan struct{})}
		f.pending = r
		f.wake <- struct{}{} // never blocks: begin empties the channel for each fetch
	}
	f.mu.Unlock()
	timer := time.NewTimer(maxKeyWait)
	defer timer.Stop()
	select {
	case <-r.done:
	case <-timer.C:
	case <-ctx.Done():
	}
	return true
}

// get fetches and parses the set once.
func (f *fetched) get(ctx context.Context) ([]*key, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, f.URL, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json, application/jwk-set+json") // Kubernetes has only the second
	if f.TokenFile != "" {
		token, err := readTokenFile(f.TokenFile)
		if err != nil {
			return nil, err
		}
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := f.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server answered %s", response.Status)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxSetBytes+1))
	if err != nil {
		return nil, err
	}
	if len(body) > maxSetBytes {
		return nil, fmt.Errorf("the answer has more than %d bytes", maxSetBytes)
	}
	return parseSet(body, f.algorithms)
}
