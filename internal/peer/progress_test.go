package peer

import (
	"context"
	"testing"

	"rookery/internal/object"
)

// readProgress has the fields of a request that appendProgress encodes.
type readProgress struct {
	consumed int64
	confirm  bool
}

func TestProgressArrives(t *testing.T) {
	arrived := make(chan readProgress, 1)
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		arrived <- readProgress{req.Consumed, req.Confirm}
		return new(object.Result), nil
	})
	send := func(p readProgress, maxSize int64) error {
		_, err := client.Open(t.Context(), "owner",
			&object.ReadRequest{HeadOnly: true, Consumed: p.consumed, Confirm: p.confirm, MaxSize: maxSize})
		return err
	}
	for _, want := range []readProgress{{}, {1, false}, {0, true}, {5 << 40, true}} {
		for _, maxSize := range []int64{0, 64} { // an optional field before them
			if err := send(want, maxSize); err != nil {
				t.Fatal(err)
			}
			if got := <-arrived; got != want {
				t.Errorf("the owner got %+v, want %+v", got, want)
			}
		}
	}
}
