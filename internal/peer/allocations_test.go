//go:build !race

package peer

import (
	"io"
	"testing"

	"rookery/internal/object"
)

// Both sides count. The asker allocates its exchange and the info. The owner allocates the request with its
// strings, its context, and the handler's result.
func TestAllocationsOfASmallAnswer(t *testing.T) {
	const most = 13
	o := testObject(5000)
	client, _ := startPair(t, fromMemory(o))
	req, got := &object.ReadRequest{Key: keyOf(o), RequestID: "an id", Lent: new(object.Result)}, make([]byte, o.Size)
	n := testing.AllocsPerRun(500, func() {
		a, err := client.Open(t.Context(), "owner", req)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		if _, err := io.ReadFull(a.Body, got); err != nil {
			t.Fatal(err)
		}
	})
	if err := o.Check(got, 0); err != nil || n > most {
		t.Errorf("%v allocations, want %d at most: %v", n, most, err)
	}
}

// The owner creates a cancellable context for its wait, but no goroutine.
func TestARevalidatedReadUsesTheLentResult(t *testing.T) {
	const most = 13
	o := testObject(5000)
	client, _ := startPair(t, afterWait(fromMemory(o)))
	for _, headOnly := range []bool{false, true} {
		req := &object.ReadRequest{Key: keyOf(o), HeadOnly: headOnly, RequestID: "an id", Lent: new(object.Result)}
		n := testing.AllocsPerRun(500, func() {
			a, err := client.Open(t.Context(), "owner", req)
			if err != nil || a != req.Lent {
				t.Fatalf("got the result %p and the error %v, want the lent result %p", a, err, req.Lent)
			}
			a.CloseBody()
		})
		if n > most {
			t.Errorf("HeadOnly %t: got %v allocations, want at most %d", headOnly, n, most)
		}
	}
}
