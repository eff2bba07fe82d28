package peer

import (
	"context"
	"testing"

	"rookery/internal/object"
)

func TestConsumedArrives(t *testing.T) {
	arrived := make(chan int64, 1)
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		arrived <- req.Consumed
		return new(object.Result), nil
	})
	for _, want := range []int64{0, 1, 5 << 40} {
		for _, maxSize := range []int64{0, 64} { // an optional field before it
			req := &object.ReadRequest{HeadOnly: true, Consumed: want, MaxSize: maxSize}
			if _, err := client.Open(t.Context(), "owner", req); err != nil {
				t.Fatal(err)
			}
			if got := <-arrived; got != want {
				t.Errorf("the owner got %d, want %d", got, want)
			}
		}
	}
}
