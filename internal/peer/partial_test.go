package peer

import (
	"context"
	"errors"
	"testing"
	"time"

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

// A node of 0.2.0 would reject a partial info. An owner answers it with one only if S3 fails.
func TestPartialFlagIsHiddenFromOlderNodes(t *testing.T) {
	s := startServer(t, ServerOptions{Handler: handlerFunc(func(context.Context, *object.Ask) (*object.Answer, error) {
		return &object.Answer{Info: object.Info{Partial: true}}, nil
	})})
	for _, supports := range []bool{false, true} {
		w := hand(t, s)
		self := hello{protocol: Protocol, minProtocol: MinProtocol, name: "asker", want: "owner", partial: supports}
		ask, err := appendAsk(beginFrame(nil, frameAsk), request{ask: &object.Ask{HeadOnly: true}})
		if err := errors.Join(err, w.send(endFrame(self.append(beginFrame(nil, frameHello)), 0), time.Minute)); err != nil {
			t.Fatal(err)
		}
		_, err = w.readFrame(frameWelcome, new(buffer)[:])
		if err := errors.Join(err, w.send(endFrame(ask, 0), time.Minute)); err != nil {
			t.Fatal(err)
		}
		payload, err := w.readFrame(frameHead, new(buffer)[:])
		if h, bad := decodeHead(payload, false); err != nil || bad != nil || h.info.Partial != supports {
			t.Errorf("support %v: got %+v: %v, %v", supports, h.info, err, bad)
		}
	}
}
