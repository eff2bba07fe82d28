package peer

import (
	"context"
	"testing"

	"rookery/internal/object"
)

// A node of 0.2.0 would reject a request with the flag.
func TestAcceptsPartialNeedsSupport(t *testing.T) {
	client, _ := startPair(t, func(_ context.Context, ask *object.Ask) (*object.Answer, error) {
		return &object.Answer{Info: object.Info{Partial: ask.AcceptsPartial}}, nil
	})
	isPartial := func(accepts bool) bool {
		a, err := client.Open(t.Context(), "owner", &object.Ask{HeadOnly: true, AcceptsPartial: accepts})
		if err != nil {
			t.Fatal(err)
		}
		return a.Info.Partial
	}
	if isPartial(false) || !isPartial(true) {
		t.Error("the owner does not see what the reader accepts")
	}
	client.pool.mu.Lock()
	for conn := range client.pool.all {
		conn.partial = false
	}
	client.pool.mu.Unlock()
	if isPartial(true) {
		t.Error("the flag was sent to a node that does not support it")
	}
}
