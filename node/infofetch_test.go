package node

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"rookery/internal/object"
	"rookery/ring"
	"rookery/store"
)

// hangingOrigin answers no GET before the node closes.
type hangingOrigin struct{ Origin }

func (hangingOrigin) Head(context.Context, object.Key, object.Attempt) (*object.Info, error) {
	return nil, object.ErrBroken
}

func (hangingOrigin) Get(ctx context.Context, _ object.Fetch, a object.Attempt) (*object.Fetched, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// newInfoFetchNode returns a node, and a key and version, for tests that enter info fetches directly. Readers
// seldom arrive at these moments.
func newInfoFetchNode(t *testing.T) (n *Node, key object.Key, pin object.Pin) {
	t.Helper()
	s, err := store.Open(store.Options{Dir: t.TempDir(), Capacity: 256 << 20})
	if err != nil {
		t.Fatal(err)
	}
	n, err = New(Options{
		Store: s, Ring: new(ring.Ring), Purges: Leased(), FlightBytes: object.ChunkBytes,
		Buckets: map[string]Bucket{"b": {Origin: hangingOrigin{}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(n.Close(), s.Close()); err != nil {
			t.Error(err)
		}
	})
	const size = 64 * object.ChunkBytes
	return n, object.Key{Bucket: "b", Name: "k"}, object.Pin{Version: object.VersionOf(`"x"`, size), Size: size, ETag: `"x"`}
}

// A reader that needs an answer from after its arrival joins only an info fetch that is not sent yet. The
// info fetch must then be sent, and not be answered from the store.
func TestJoinOrStartInfoFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, key, _ := newInfoFetchNode(t)
		sent := n.owner.fetches.requests.tick()
		for name, c := range map[string]struct {
			infoFetch    *infoFetch
			afterArrival bool
			joined       bool
		}{
			"waiting":                                    {&infoFetch{}, false, true},
			"waiting, reader needs a later answer":       {&infoFetch{}, true, true},
			"waiting, other reader needs a later answer": {&infoFetch{infoNeed: infoNeed{afterArrival: true}}, false, true},
			"sent":                              {&infoFetch{state: asking, sent: sent, purgeIndex: n.parts.validity.PurgeIndex()}, false, true},
			"sent, reader needs a later answer": {&infoFetch{state: asking, sent: sent, purgeIndex: n.parts.validity.PurgeIndex()}, true, false},
			"sent when another council was in use": {
				&infoFetch{state: asking, sent: sent, purgeIndex: object.PurgeIndex{Council: [16]byte{9}}}, false, false,
			},
		} {
			before := c.infoFetch
			before.table, before.done = n.owner.fetches, make(chan struct{})
			before.isLatest = true
			n.parts.flights.AddInfoFetch(key, before)
			got, err := n.owner.fetches.enter(t.Context(), key, infoNeed{
				bucket: n.Buckets().set.Configured("b"), afterArrival: c.afterArrival, arrived: n.owner.fetches.requests.now(),
			})
			if err != nil || got.joined != c.joined {
				t.Errorf("%s: joined %v, want %v (%v)", name, got.joined, c.joined, err)
			}
			if c.joined && c.afterArrival && !before.afterArrival {
				t.Errorf("%s: the info fetch may still be answered without S3", name)
			}
			close(before.done) // the next info fetch waits for it
			if !got.joined {
				<-got.done
			}
			got.release()
			n.parts.flights.RemoveInfoFetch(key, before)
		}
	})
}

// An info may be stored after the reader looked and before its info fetch is sent.
func TestInfoFetchLooksIntoStoreFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, key, pin := newInfoFetchNode(t)
		n.Use(n.Prepare(map[string]Bucket{"b": {Origin: hangingOrigin{}, Freshness: object.Freshness{Default: 1 << 40}}}))
		info := object.Info{
			Version: pin.Version, Size: pin.Size, ETag: pin.ETag, Validated: n.parts.Now(), PurgeIndex: n.parts.validity.PurgeIndex(),
		}
		if err := n.parts.Store.PutInfo(key, &info); err != nil {
			t.Fatal(err)
		}
		b := n.Buckets().set.Configured("b")
		for _, r := range []requestKind{headRequest, getRequest} {
			c, err := n.owner.fetches.fetch(t.Context(), key, infoNeed{bucket: b, request: r, seen: info.Validated.Add(-1)})
			if err != nil || c.info.ETag != info.ETag {
				t.Fatalf("got %v", err)
			}
			c.release()
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := n.owner.fetches.fetch(ctx, key,
			infoNeed{bucket: b, request: getRequest, seen: info.Validated}); !errors.Is(err, context.Canceled) {
			t.Errorf("a reader that could not use this info got it again: %v", err)
		}
	})
}
