package peer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
)

var variantKey = object.Key{Bucket: "b", Name: "n", Variant: "image:w=1"}

// A node of 0.2.0 would reject the key and close the connection.
func TestVariantsNeedSupport(t *testing.T) {
	var asked atomic.Int64
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		asked.Add(1)
		return &object.Result{Info: object.Info{Unchanged: req.Key == variantKey}}, nil
	})
	// A marker answers any range.
	read := &object.ReadRequest{Key: variantKey, Range: object.Range{Kind: object.FromTo, First: 5, Last: 9}}
	if res, err := client.Open(t.Context(), "owner", read); err != nil || !res.Info.Unchanged {
		t.Fatalf("got %+v, %v, want a marker", res, err)
	}
	client.pool.mu.Lock()
	for conn := range client.pool.all {
		conn.variants = false
	}
	client.pool.mu.Unlock()
	offer := &object.ReadRequest{Key: variantKey, Pin: new(object.Pin), Offer: true, HeadOnly: true, OnlyIfHave: true}
	for _, req := range []*object.ReadRequest{read, offer} {
		if _, err := client.Open(t.Context(), "owner", req); !errors.Is(err, object.ErrCannotDerive) || asked.Load() != 1 {
			t.Errorf("an older node got %d requests in all, want 1; the error is %v", asked.Load(), err)
		}
	}
}

func TestErrorsOfVariantsAreSentUnchanged(t *testing.T) {
	full := &object.DeriveError{Status: 503, Code: "SlowDown", Message: "The queue is full.", RetryAfter: 1500 * time.Millisecond}
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		if req.HeadOnly {
			return nil, fmt.Errorf("vips: %w", object.ErrCannotDerive)
		}
		return nil, fmt.Errorf("image: %w", full)
	})
	_, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: variantKey})
	if got, ok := errors.AsType[*object.DeriveError](err); !ok || *got != *full || errors.Is(err, object.ErrUnreachable) {
		t.Errorf("got %v, want %v", err, full)
	}
	_, err = client.Open(t.Context(), "owner", &object.ReadRequest{Key: variantKey, HeadOnly: true})
	if !errors.Is(err, object.ErrCannotDerive) || errors.Is(err, object.ErrUnreachable) {
		t.Errorf("got %v, want %v", err, object.ErrCannotDerive)
	}
}

// A node of 0.2.0 would reject the flag.
func TestNoReadAheadIsSentOnlyIfSupported(t *testing.T) {
	got := make(chan bool, 1)
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		got <- req.NoReadAhead
		return new(object.Result), nil
	})
	for _, want := range []bool{true, false} {
		_, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: variantKey.Source(), HeadOnly: true, NoReadAhead: true})
		if err != nil || <-got != want {
			t.Fatalf("the flag is not %v: %v", want, err)
		}
		client.pool.mu.Lock()
		for conn := range client.pool.all {
			conn.variants = false
		}
		client.pool.mu.Unlock()
	}
}
