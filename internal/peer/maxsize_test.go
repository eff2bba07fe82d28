package peer

import (
	"context"
	"errors"
	"testing"

	"rookery/internal/object"
)

// A node of 0.1.0 would ignore MaxSize and send a large object.
func TestMaxSizeNeedsSupport(t *testing.T) {
	asked := 0
	client, _ := startPair(t, func(context.Context, *object.ReadRequest) (*object.Result, error) {
		asked++
		return &object.Result{}, nil
	})
	req := &object.ReadRequest{HeadOnly: true, MaxSize: 1}
	if _, err := client.Open(t.Context(), "owner", req); err != nil {
		t.Fatal(err)
	}
	client.pool.mu.Lock()
	for conn := range client.pool.all {
		conn.maxSize = false
	}
	client.pool.mu.Unlock()
	if _, err := client.Open(t.Context(), "owner", req); !errors.Is(err, object.ErrNotHeld) || asked != 1 {
		t.Errorf("%v after %d requests", err, asked)
	}
	req.MaxSize = 0
	if _, err := client.Open(t.Context(), "owner", req); err != nil || asked != 2 { // on the same connection
		t.Errorf("%v after %d requests", err, asked)
	}
}
