package writes

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/testkit"
)

// Claim implements Register.
func (w *world) Claim(_ context.Context, bucket string) error {
	w.record("claim " + bucket)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.outcome == failed {
		return council.ErrNoCouncil
	}
	w.claims[bucket] = 1
	return nil
}

// Claims implements Register.
func (w *world) Claims() map[string]uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.claims)
}

// DropClaims implements Register.
func (w *world) DropClaims(context.Context, map[string]uint64) error {
	w.record("drop")
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.claims)
	return nil
}

// Settle implements Register.
func (w *world) Settle(context.Context) error {
	w.settlements.Add(1)
	return nil
}

// PurgeWritten implements Register.
func (w *world) PurgeWritten(_ context.Context, _ []string, orders []purge.Order, _ time.Duration) ([]*council.Report, bool, error) {
	reports, err := w.purge(w.state, orders)
	w.mu.Lock()
	defer w.mu.Unlock()
	return reports, w.outcome != incomplete && err == nil, err
}

func TestACoveredWriteSucceedsAndIsStillPurged(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.outcome, w.relies = covered, onlyIn("twin")
		written, err := w.start().Write(t.Context(), req)
		if err != nil || !written.Pending {
			t.Fatalf("got %+v and %v, want a pending success", written, err)
		}
		w.expectPending(true)
		w.setOutcome(applied)
		w.pass(20 * time.Minute)
		w.expectWithClaims("0s claim twin", "0s S3 k", "0s"+purged, "5s"+again, "15s drop")
	})
}

func TestClaimsCoverNoBucketThatAReloadAddsDuringTheWrite(t *testing.T) {
	for _, before := range []string{"b", "neither"} {
		bubble(t, func(t *testing.T, w *world) {
			w.outcome, w.relies = covered, onlyIn(before)
			w.s3 = func() error { w.relies = nil; return nil }
			if _, err := w.start().Write(t.Context(), req); !errors.Is(err, object.ErrPurgePending) {
				t.Errorf("with a claim on %s: got %v, want ErrPurgePending", before, err)
			}
		})
	}
}

func TestOnlyASlowDownEndsItsClaimAfterOnePurge(t *testing.T) {
	slowDown := &object.OriginError{Status: 503, Code: "SlowDown"}
	for failure, wantClaims := range map[error]int{
		slowDown: 0,
		&object.OriginError{Status: 503, Code: "ServiceUnavailable"}: 1,
		&object.OriginError{Status: 500, Code: "SlowDown"}:           1,
		errors.Join(slowDown, object.ErrAfter200):                    1,
	} {
		bubble(t, func(t *testing.T, w *world) {
			w.relies, w.s3 = onlyIn("b"), func() error { return failure }
			writer := w.start()
			if _, err := writer.Write(t.Context(), req); !errors.Is(err, failure) {
				t.Errorf("got %v, want %v", err, failure)
			}
			w.expectWithClaims("0s claim b", "0s S3 k", "0s"+purged)
			if writer.Close(); len(w.Claims()) != wantClaims {
				t.Errorf("after %v, an orderly stop leaves %d claims, want %d", failure, len(w.Claims()), wantClaims)
			}
		})
	}
}

func TestOneClaimCoversSteadyWrites(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.relies = onlyIn("twin")
		writer := w.start()
		for _, pause := range []time.Duration{7 * time.Second, time.Minute, 0} {
			_, err := writer.Write(t.Context(), req)
			testkit.Must(t, err)
			w.pass(pause)
		}
		writer.Close()
		w.expectWithClaims("0s claim twin", "0s S3 k", "0s"+purged, "7s S3 k", "7s"+purged, "20s drop",
			"1m7s claim twin", "1m7s S3 k", "1m7s"+purged, "1m7s drop")
	})
}

func TestNoWriteIsSentWithoutItsClaim(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.outcome = failed
		if _, err := w.start().Write(t.Context(), req); !errors.Is(err, object.ErrNotBegun) {
			t.Errorf("got %v, want ErrNotBegun", err)
		}
		w.expectWithClaims("0s claim b")
	})
}

func TestPendingWriteFailsAndKeepsItsClaim(t *testing.T) {
	for _, bucket := range []string{"b", "twin"} {
		bubble(t, func(t *testing.T, w *world) {
			w.outcome, w.relies = incomplete, onlyIn(bucket)
			first := w.start()
			if _, err := first.Write(t.Context(), req); !errors.Is(err, object.ErrPurgePending) {
				t.Errorf("got %v, want ErrPurgePending", err)
			}
			wantClaims := func(when string, want int) {
				if got := len(w.Claims()); got != want {
					t.Errorf("%s: got %d claims, want %d", when, got, want)
				}
			}
			w.pass(time.Minute)
			w.expectPending(true)
			first.Close()
			wantClaims("after a stop", 1)
			w.setOutcome(applied)
			w.start()
			w.pass(14 * time.Minute)
			wantClaims("while the write may be late", 1)
			w.pass(2 * time.Minute)
			wantClaims("after the last purge", 0)
		})
	}
}

func TestAWriterSettlesOnlyAfterItHasPurgedItsJournal(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		wantSettles := func(when string, want bool) {
			w.settlements.Store(0)
			w.pass(time.Minute)
			if got := w.settlements.Load() > 0; got != want {
				t.Errorf("%s: the writer settles: %t, want %t", when, got, want)
			}
		}
		w.outcome = covered
		first := w.start()
		_, err := first.Write(t.Context(), req)
		testkit.Must(t, err)
		wantSettles("with an incomplete purge", false)
		first.Close()
		unread := w.startWith(func(context.Context) (Disk, error) { return nil, errors.New("no disk") })
		wantSettles("before the journal is read", false)
		unread.Close()
		w.start()
		wantSettles("after a restart", false)
		w.setOutcome(applied)
		wantSettles("after the purge", true)
	})
}

func TestRefusalsThatEndTheCachedState(t *testing.T) {
	const own, twin, ended = "0s recheck b:k", "0s recheck twin:k", "0s purge soft twin:k"
	for _, c := range []struct {
		refusal object.OriginError
		signed  *object.Signed
		want    []string
	}{
		{object.OriginError{Status: 412}, nil, []string{own, twin, ended}},
		{object.OriginError{Status: 409}, nil, []string{twin, ended}},
		{object.OriginError{Status: 404, Code: "NoSuchUpload"}, nil, []string{twin, ended}},
		{object.OriginError{Status: 404, Code: "NoSuchKey"}, nil, []string{twin, ended}},
		{object.OriginError{Status: 403}, nil, nil},
		{object.OriginError{Status: 412}, new(object.Signed), []string{own, twin}},
		{object.OriginError{Status: 409}, new(object.Signed), nil},
	} {
		bubble(t, func(t *testing.T, w *world) {
			w.exclusive, w.s3 = "twin", func() error { return &c.refusal }
			refused := *req
			refused.Signed = c.signed
			if _, err := w.start().Write(t.Context(), &refused); !errors.Is(err, &c.refusal) {
				t.Errorf("got %v, want S3's refusal", err)
			}
			w.expectWithClaims(append([]string{"0s claim b", "0s claim twin", "0s S3 k"}, c.want...)...)
		})
	}
}

// TestAWriteClaimsEveryBucketThatReliesOnPurges writes an object that the buckets b and twin show.
func TestAWriteClaimsEveryBucketThatReliesOnPurges(t *testing.T) {
	for name, c := range map[string]struct {
		relies                        func(object.Key) bool
		exclusive, servesWithoutLease string
		wantClaims                    []string
		isNeverCovered                bool
	}{
		"default settings":       {wantClaims: []string{"b", "twin"}},
		"an exclusive twin":      {exclusive: "twin", wantClaims: []string{"b", "twin"}},
		"a strict twin":          {relies: onlyIn("b"), wantClaims: []string{"b"}},
		"only the twin relies":   {relies: onlyIn("twin"), wantClaims: []string{"twin"}},
		"both are strict":        {relies: onlyIn("neither")},
		"stale_without_lease":    {relies: onlyIn("b"), servesWithoutLease: "b"},
		"a twin without a lease": {servesWithoutLease: "twin", wantClaims: []string{"b"}},
		"exclusive, with a twin without a lease": {
			exclusive: "b", servesWithoutLease: "twin", wantClaims: []string{"b"}, isNeverCovered: true,
		},
		"exclusive and without a lease": {
			relies: onlyIn("b"), exclusive: "b", servesWithoutLease: "b", wantClaims: []string{"b"}, isNeverCovered: true,
		},
	} {
		for _, purge := range []outcome{covered, incomplete} {
			bubble(t, func(t *testing.T, w *world) {
				w.relies, w.exclusive, w.servesWithoutLease, w.outcome = c.relies, c.exclusive, c.servesWithoutLease, purge
				var want error
				if isCovered := purge == covered && !c.isNeverCovered; c.wantClaims != nil && !isCovered {
					want = object.ErrPurgePending
				}
				if _, err := w.start().Write(t.Context(), req); !errors.Is(err, want) {
					t.Errorf("%s, outcome %d: got %v, want %v", name, purge, err, want)
				}
				if got := slices.Sorted(maps.Keys(w.Claims())); !slices.Equal(got, c.wantClaims) {
					t.Errorf("%s: got claims on %q, want %q", name, got, c.wantClaims)
				}
			})
		}
	}
}

func TestNoClaimCoversAChangeOfHeaders(t *testing.T) {
	for name, c := range map[string]struct {
		isStrict       bool
		mayKeepVersion bool
		source         *object.Key
		outcome        outcome
		want           error
	}{
		"tags":                       {mayKeepVersion: true, outcome: covered, want: object.ErrPurgePending},
		"tags with a complete purge": {mayKeepVersion: true, outcome: applied},
		"tags in a strict bucket":    {isStrict: true, mayKeepVersion: true, outcome: incomplete},
		"a copy onto itself":         {source: &req.Key, outcome: covered, want: object.ErrPurgePending},
		"a copy of its own version": {
			source: &object.Key{Bucket: "b", Name: "k", Version: "1"}, outcome: covered, want: object.ErrPurgePending,
		},
		"a copy from another spelling": {
			source: &object.Key{Bucket: "b", Name: "a/../k"}, outcome: covered, want: object.ErrPurgePending,
		},
		"a copy of another object":   {source: &object.Key{Bucket: "b", Name: "k.tmp"}, outcome: covered},
		"a copy from another bucket": {source: &object.Key{Bucket: "c", Name: "k"}, outcome: covered},
	} {
		bubble(t, func(t *testing.T, w *world) {
			w.outcome, w.relies = c.outcome, func(object.Key) bool { return !c.isStrict }
			write := *req
			write.MayKeepVersion, write.Source = c.mayKeepVersion, c.source
			if _, err := w.start().Write(t.Context(), &write); !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", name, err, c.want)
			}
		})
	}
}

func TestACopyFromAnotherNameOfItsTargetIsNotCovered(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.outcome, w.relies = covered, onlyIn("twin")
		write := &object.Write{Key: object.Key{Bucket: "twin", Name: "k"}, Method: "PUT", Changes: []string{"k"}, Source: &req.Key}
		if _, err := w.start().Write(t.Context(), write); !errors.Is(err, object.ErrPurgePending) {
			t.Errorf("got %v, want ErrPurgePending", err)
		}
	})
}

// onlyIn returns a ReliesOnPurges that holds for one bucket.
func onlyIn(bucket string) func(object.Key) bool {
	return func(key object.Key) bool { return key.Bucket == bucket }
}
