package peer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"rookery/internal/object"
)

var variantKey = object.Key{Bucket: "b", Name: "n", Variant: "image:w=1"}

func TestVariantsArrive(t *testing.T) {
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		return &object.Result{Info: object.Info{Unchanged: req.Key == variantKey}}, nil
	})
	// A marker answers any range.
	read := &object.ReadRequest{Key: variantKey, Range: object.Range{Kind: object.FromTo, First: 5, Last: 9}}
	if res, err := client.Open(t.Context(), "owner", read); err != nil || !res.Info.Unchanged {
		t.Fatalf("got %+v, %v, want a marker", res, err)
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

func TestNoReadAheadArrives(t *testing.T) {
	got := make(chan bool, 1)
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		got <- req.NoReadAhead
		return new(object.Result), nil
	})
	for _, want := range []bool{true, false} {
		_, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: variantKey.Source(), HeadOnly: true, NoReadAhead: want})
		if err != nil || <-got != want {
			t.Fatalf("the flag is not %v: %v", want, err)
		}
	}
}
