package s3client

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
)

const (
	// renewEvery is the shortest interval between two background renewals of the credentials. It is also the shortest
	// interval between two reloads of the default credential chain.
	renewEvery = time.Second
	// Credentials are renewed renewAhead before they expire. Short-lived credentials are renewed after half of their
	// remaining lifetime.
	renewAhead = 10 * time.Minute
	// renewalTimeout limits how long a renewal of the credentials may take. It is also the longest pause between a
	// failed renewal and the next attempt.
	renewalTimeout = 30 * time.Second
)

// keys holds the credentials of the default chain, and renews them in the background before they expire. Only one
// renewal runs at a time. Requests wait for a renewal only if there are no valid credentials. Safe for concurrent use.
type keys struct {
	find func(context.Context) (aws.CredentialsProvider, error) // loads the SDK's default credential chain
	now  func() time.Time
	log  *slog.Logger

	mu       sync.Mutex
	provider aws.CredentialsProvider
	loaded   time.Time // when the chain was last reloaded
	current  aws.Credentials
	running  *renewal    // the renewal in progress; nil if there is none
	timer    *time.Timer // starts the next background renewal; nil until the first is scheduled
	isClosed bool
	// isRefused says that S3 has refused the current credentials, and no renewal has finished since.
	isRefused bool
}

// newKeys returns keys that come from provider, until they are refused and load reads the chain again.
func newKeys(o *Options, provider aws.CredentialsProvider, load func(context.Context) (aws.Config, error)) *keys {
	return &keys{
		provider: provider, now: o.Now, log: o.Log.With("bucket", o.Name, "replica", o.Replica),
		find: func(ctx context.Context) (aws.CredentialsProvider, error) {
			cfg, err := load(ctx)
			return cfg.Credentials, err
		},
	}
}

// renewal is one request to the credential provider for new credentials. result and err are set before done is closed.
type renewal struct {
	done   chan struct{}
	result aws.Credentials
	err    error
}

// Retrieve implements aws.CredentialsProvider.
func (k *keys) Retrieve(ctx context.Context) (aws.Credentials, error) {
	k.mu.Lock()
	if k.areValid() && !k.isRefused {
		defer k.mu.Unlock()
		return k.current, nil
	}
	r := k.start()
	k.mu.Unlock()
	select {
	case <-r.done:
		return r.result, r.err
	case <-ctx.Done():
		return aws.Credentials{}, ctx.Err()
	}
}

func (k *keys) cached() (Credentials, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return credentialsOf(&k.current), k.areValid() && !k.isRefused
}

// areValid reports whether requests may use the current credentials. An EC2 instance's credentials count as valid after
// their expiry, because AWS extends them while its metadata service is down. The caller holds mu.
func (k *keys) areValid() bool {
	c := &k.current
	return c.HasKeys() && (!c.CanExpire || k.now().Before(c.Expires) || c.Source == ec2rolecreds.ProviderName)
}

// start returns the renewal in progress, or a new one. The caller holds mu.
func (k *keys) start() *renewal {
	if k.running == nil {
		k.running = &renewal{done: make(chan struct{})}
		go k.run(k.running, k.provider)
	}
	return k.running
}

// run gets new credentials from the provider. It does not use the context of any one request, because all waiting
// requests share the result.
func (k *keys) run(r *renewal, provider aws.CredentialsProvider) {
	defer close(r.done)
	ctx, cancel := context.WithTimeout(context.Background(), renewalTimeout)
	defer cancel()
	if cache, ok := provider.(*aws.CredentialsCache); ok {
		cache.Invalidate()
	}
	result, err := provider.Retrieve(ctx)
	if err != nil {
		k.reload()
	}
	current, areValid := k.finish(result, err)
	switch {
	case err != nil && !areValid:
		r.err = fmt.Errorf("%w: %w", ErrCredentials, err)
		return
	case err != nil:
		k.log.Warn("renewing the credentials for S3 failed; the present ones are still valid", "err", err)
	}
	r.result = current
}

// finish stores the result of a renewal, and plans the next one.
func (k *keys) finish(result aws.Credentials, err error) (current aws.Credentials, areValid bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.running, k.isRefused = nil, false
	k.stopTimer()
	if err == nil {
		k.current = result
	}
	left := k.current.Expires.Sub(k.now())
	wait := max(left-renewAhead, left/2, renewEvery)
	if left <= 0 || (err != nil && wait > renewalTimeout) {
		wait = renewalTimeout
	}
	if k.current.CanExpire && k.areValid() && !k.isClosed {
		k.timer = time.AfterFunc(wait, k.renewEarly)
	}
	return k.current, k.areValid()
}

func (k *keys) renewEarly() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.start()
}

// renew is called when S3 has refused the credentials. It reloads the credential chain, and makes the next request wait
// for new credentials. It does nothing if the reload fails, or if the last reload was less than renewEvery ago.
func (k *keys) renew() {
	if k.reload() {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.isRefused = true
	}
}

// reload reloads the credential chain, and reports whether it has done so. The SDK reads credential files only once, so
// without a reload it would miss a replaced file.
func (k *keys) reload() bool {
	k.mu.Lock()
	isDue := k.loaded.IsZero() || k.now().Sub(k.loaded) >= renewEvery
	if isDue {
		k.loaded = k.now()
	}
	k.mu.Unlock()
	if !isDue {
		return false
	}
	provider, err := k.find(context.Background())
	if err != nil {
		k.log.Warn("credentials for S3 not read again", "err", err)
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.provider = provider
	return true
}

// close stops the background renewals. Requests can still get credentials afterwards. k may be nil.
func (k *keys) close() {
	if k == nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.isClosed = true
	k.stopTimer()
}

// stopTimer cancels the next renewal. The caller holds mu.
func (k *keys) stopTimer() {
	if k.timer != nil {
		k.timer.Stop()
	}
}
