package peer

import (
	"context"
	"testing"

	"rookery/internal/object"
)

func TestAcceptsPartialAndPurposeArrive(t *testing.T) {
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		return &object.Result{
			Info: object.Info{Partial: req.AcceptsPartial}, Changed: req.Purpose == object.ToRecheck,
		}, nil
	})
	isPartial := func(accepts bool) bool {
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{HeadOnly: true, AcceptsPartial: accepts})
		if err != nil {
			t.Fatal(err)
		}
		return a.Info.Partial
	}
	if isPartial(false) || !isPartial(true) {
		t.Error("the owner does not see what the reader accepts")
	}
	seesPurpose := func() bool {
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{HeadOnly: true, Purpose: object.ToRecheck})
		return err != nil || a.Changed
	}
	if !seesPurpose() {
		t.Error("the owner does not see the purpose")
	}
}
