package peer

import (
	"context"
	"errors"
	"testing"
	"time"

	"rookery/internal/object"
)

// A node of 0.2.0 would reject a request with one of these flags.
func TestAcceptsPartialNeedsSupport(t *testing.T) {
	client, _ := startPair(t, func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		return &object.Result{
			Info: object.Info{Partial: req.AcceptsPartial}, Collapsed: req.Ahead, Changed: req.Purpose == object.ToRecheck,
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
	ahead := &object.ReadRequest{HeadOnly: true, Ahead: true}
	if a, err := client.Open(t.Context(), "owner", ahead); err != nil || !a.Collapsed {
		t.Errorf("the owner does not see Ahead: %v", err)
	}
	client.pool.mu.Lock()
	for conn := range client.pool.all {
		conn.partial = false
	}
	client.pool.mu.Unlock()
	if isPartial(true) || seesPurpose() {
		t.Error("a flag was sent to a node that does not support it")
	}
	if _, err := client.Open(t.Context(), "owner", ahead); !errors.Is(err, object.ErrNotHeld) {
		t.Errorf("an older node was asked to fetch ahead: %v", err)
	}
}

// A node of 0.2.0 would reject a partial info, and the source Redis. An owner answers it with a partial info only if S3 fails.
func TestPartialFlagIsHiddenFromOlderNodes(t *testing.T) {
	s := startServer(t, ServerOptions{Handler: handlerFunc(func(context.Context, *object.ReadRequest) (*object.Result, error) {
		return &object.Result{Info: object.Info{Partial: true}, Source: object.SourceRedis}, nil
	})})
	for _, supports := range []bool{false, true} {
		w := hand(t, s)
		self := hello{protocol: Protocol, minProtocol: MinProtocol, name: "asker", want: "owner", partial: supports, redis: supports}
		req, err := appendRequest(beginFrame(nil, frameRequest), request{read: &object.ReadRequest{HeadOnly: true}})
		if err := errors.Join(err, w.send(endFrame(self.append(beginFrame(nil, frameHello)), 0), time.Minute)); err != nil {
			t.Fatal(err)
		}
		_, err = w.readFrame(frameWelcome, new(buffer)[:])
		if err := errors.Join(err, w.send(endFrame(req, 0), time.Minute)); err != nil {
			t.Fatal(err)
		}
		payload, err := w.readFrame(frameHead, new(buffer)[:])
		source := map[bool]object.Source{false: object.SourceDisk, true: object.SourceRedis}[supports]
		if h, bad := decodeHead(payload, false); err != nil || bad != nil || h.info.Partial != supports || h.source != source {
			t.Errorf("support %v: got %+v: %v, %v", supports, h, err, bad)
		}
	}
}
