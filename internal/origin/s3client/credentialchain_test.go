package s3client

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// issuer gives out credentials as STS does. A call takes a second.
type issuer struct {
	lifetime     time.Duration
	failsEvery   int32 // each call with a multiple of this number fails
	calls, atOne atomic.Int32
	overlapped   atomic.Bool
}

func (i *issuer) Retrieve(context.Context) (aws.Credentials, error) {
	if i.atOne.Add(1) > 1 {
		i.overlapped.Store(true)
	}
	defer i.atOne.Add(-1)
	time.Sleep(time.Second)
	if i.calls.Add(1)%i.failsEvery == 0 {
		return aws.Credentials{}, errors.New("throttled")
	}
	return aws.Credentials{AccessKeyID: "a", SecretAccessKey: "s", CanExpire: true, Expires: time.Now().Add(i.lifetime)}, nil
}

func (i *issuer) keys() *keys {
	find := func(context.Context) (aws.CredentialsProvider, error) { return aws.NewCredentialsCache(i), nil }
	return &keys{find: find, provider: aws.NewCredentialsCache(i), now: time.Now, log: slog.New(slog.DiscardHandler)}
}

func TestCredentialsAreRenewedBeforeTheyEnd(t *testing.T) {
	for _, lifetime := range []time.Duration{16 * time.Second, 15 * time.Minute, 12 * time.Hour} {
		for _, failsEvery := range []int32{1000, 2} {
			synctest.Test(t, func(t *testing.T) {
				sts := &issuer{lifetime: lifetime, failsEvery: failsEvery}
				k := sts.keys()
				var requests sync.WaitGroup
				for range 8 {
					requests.Go(func() { useCredentials(t, k, lifetime) })
				}
				requests.Wait()
				k.close()
				time.Sleep(100 * lifetime)
				if calls := sts.calls.Load(); calls > 20 || sts.overlapped.Load() {
					t.Errorf("%v: %d calls, overlapping: %t; want at most 20, in turn", lifetime, calls, sts.overlapped.Load())
				}
			})
		}
	}
}

// useCredentials gets credentials for four of their lifetimes. Only the first request may wait.
func useCredentials(t *testing.T, k *keys, lifetime time.Duration) {
	for n := range 200 {
		began := time.Now()
		got, err := k.Retrieve(t.Context())
		hasWaited := n > 0 && time.Since(began) > 0
		if left := time.Until(got.Expires); err != nil || hasWaited || left < time.Second {
			t.Errorf("%v, request %d: got %v after %v with %v left, want valid ones at once", lifetime, n, err, time.Since(began), left)
			return
		}
		time.Sleep(lifetime / 50)
	}
}
