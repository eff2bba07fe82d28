package faults

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"rookery/internal/purge"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/reads"
	"rookery/internal/testkit/soak"
)

// The kinds of load.
const (
	smallReads    = "reads up to 256 KiB"
	mediumReads   = "reads up to 8 MiB"
	largeReads    = "reads up to 160 MiB"
	rangeReads    = "ranges"
	changingReads = "reads of changing objects"
	clientReads   = "confirmed reads"
	uploading     = "writes"
	listing       = "lists"
	purgeCalls    = "purges"
	imageReads    = "image variants"
	textReads     = "compressed variants"
	streaming     = "event streams"
)

var loadNames = []string{
	smallReads, mediumReads, largeReads, rangeReads, changingReads, clientReads,
	uploading, listing, purgeCalls, imageReads, textReads, streaming,
}

const (
	mostAtOnce  = 64 // operations of one source
	soakTimeout = time.Minute
)

// operation sends one request or a few related ones.
type operation func(context.Context, *rand.Rand)

// source returns the next operation of a load, and the time until the one after it.
type source func(*rand.Rand) (operation, time.Duration)

// sources add up to about 40 MB a second.
func (s *soaking) sources() []source {
	return []source{
		perSecond(100, func(ctx context.Context, r *rand.Rand) {
			s.readStill(ctx, smallReads, whole(popular(r, s.still.small)))
		}),
		s.bytesPerSecond(18e6, mediumReads, func(r *rand.Rand) reads.Request { return whole(popular(r, s.still.medium)) }),
		s.bytesPerSecond(11e6, largeReads, func(r *rand.Rand) reads.Request { return whole(popular(r, s.still.large)) }),
		s.bytesPerSecond(7e6, rangeReads, s.still.anyRange),
		perSecond(40, func(ctx context.Context, r *rand.Rand) { s.readShelf(ctx, r, s.anyReady(r), oneOf(r, s.shelves)) }),
		perSecond(3, s.writeAndRead),
		perSecond(2, s.overwriteAndPurge),
		perSecond(2, s.list),
		perSecond(2, s.readAroundOverwrite),
	}
}

func perSecond(count int, do operation) source {
	return func(*rand.Rand) (operation, time.Duration) { return do, time.Second / time.Duration(count) }
}

func (s *soaking) bytesPerSecond(rate int64, load string, pick func(*rand.Rand) reads.Request) source {
	return func(r *rand.Rand) (operation, time.Duration) {
		w := pick(r)
		pause := time.Duration((w.To - w.From) * int64(time.Second) / rate)
		return func(ctx context.Context, _ *rand.Rand) { s.readStill(ctx, load, w) }, pause
	}
}

// pace starts a source's operations at their times until working ends, and waits for them. It catches up after
// a delay.
func pace(ctx, working context.Context, r *rand.Rand, next source) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, mostAtOnce)
	for due := time.Now(); nodes.Pause(working, time.Until(due)) == nil; {
		do, pause := next(r)
		due = due.Add(pause)
		own := rand.New(rand.NewPCG(r.Uint64(), 0))
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			do(ctx, own)
		})
	}
}

func oneOf[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }

// anyReady picks a node as the balancer would.
func (s *soaking) anyReady(r *rand.Rand) *machine {
	ready := slices.DeleteFunc(slices.Clone(s.machines[:members]), func(m *machine) bool { return !s.balancer.has(m) })
	if len(ready) == 0 {
		return s.any(r)
	}
	return oneOf(r, ready)
}

func (s *soaking) readStill(ctx context.Context, load string, w reads.Request) {
	s.measure(ctx, load, func(ctx context.Context) error {
		class, _, err := reads.Check(ctx, s.balancer, w)
		if class == reads.Wrong || class == reads.Short {
			s.violate(&s.results.Wrong, err.Error())
		}
		return err
	})
}

// readShelf reads an object that changes, or a variant of it.
func (s *soaking) readShelf(ctx context.Context, r *rand.Rand, m *machine, shelf *purgeShelf) {
	load, request := changingReads, s.request
	if slices.Contains(s.texts, shelf) {
		load, request = textReads, s.requestText
	} else if slices.Contains(s.pictures, shelf) {
		load, request = imageReads, s.requestPicture
	}
	s.measure(ctx, load, func(ctx context.Context) error {
		return s.read(m, shelf, func(g *history.Get) (bool, error) { return request(ctx, r, m, shelf, g) })
	})
}

func (s *soaking) writeAndRead(ctx context.Context, r *rand.Rand) {
	shelf, began := oneOf(r, s.plain), s.now()
	s.measure(ctx, uploading, func(ctx context.Context) error {
		w, pending, err := s.write(ctx, r, s.anyReady(r), shelf)
		if pending {
			return errors.New("the purge of a write is pending")
		}
		if err == nil {
			s.acknowledge(w.object, began)
		}
		return err
	})
	s.readShelf(ctx, r, s.anyReady(r), shelf)
}

func (s *soaking) overwriteAndPurge(ctx context.Context, r *rand.Rand) {
	shelf := oneOf(r, s.shelves)
	shelf.overwrite(s.s3, &s.record, r)
	scope := shelf.scope(r)
	if scope.Kind == purge.All && r.IntN(30) > 0 { // or S3 would have to confirm most reads of the other bucket
		scope = purge.Scope{Kind: purge.Bucket, Bucket: purgedBucket}
	}
	s.measure(ctx, purgeCalls, func(ctx context.Context) error {
		if !s.purge(ctx, r, s.anyReady(r), scope, false) {
			return errors.New("a purge was refused or did not complete")
		}
		return nil
	})
	s.readShelf(ctx, r, s.anyReady(r), shelf)
}

// readAroundOverwrite changes an object straight at S3, and tells no node. Clients read it before and afterwards.
func (s *soaking) readAroundOverwrite(ctx context.Context, r *rand.Rand) {
	const readsOnEachSide = 3
	shelf := oneOf(r, s.plain)
	for i := range 2 * readsOnEachSide {
		if i == readsOnEachSide {
			shelf.overwrite(s.s3, &s.record, r)
		}
		s.measure(ctx, clientReads, func(ctx context.Context) error { return s.readConfirmed(ctx, r, s.anyReady(r), shelf) })
	}
}

// measure runs a request and records its outcome.
func (s *soaking) measure(ctx context.Context, load string, request func(context.Context) error) {
	m := &meter{began: time.Now()}
	limited, cancel := context.WithTimeout(context.WithValue(ctx, meterKey{}, m), soakTimeout)
	defer cancel()
	err := request(limited)
	if ctx.Err() == nil {
		s.count(load, m, err)
	}
}

func (s *soaking) count(load string, m *meter, err error) {
	s.resultsMu.Lock()
	defer s.resultsMu.Unlock()
	at := s.now()
	if err == nil {
		s.results.Succeed(s.results.Loads[slices.Index(loadNames, load)], at, m.firstByte, m.bytes)
		return
	}
	text := strings.ReplaceAll(err.Error(), "\n", " ")
	s.results.Failures = append(s.results.Failures, soak.Failure{At: at, Load: load, Text: text})
	if !s.results.IsExcused(at) {
		s.printViolation("late error in " + load + ": " + text)
	}
}

// meter measures the requests that have it in their context. They must not overlap.
type meter struct {
	began     time.Time
	firstByte time.Duration // of the first response's body, or of its header if it has none
	bytes     int64         // of the bodies in both directions
}

type meterKey struct{}

// newMeteredClient keeps few idle connections, so that those of a burst do not stay open at the node.
func newMeteredClient() *http.Client {
	return &http.Client{Transport: meteredTransport{&http.Transport{
		DialContext: (&net.Dialer{Timeout: 10 * time.Second}).DialContext, DisableCompression: true, MaxIdleConnsPerHost: 4,
	}}}
}

type meteredTransport struct{ *http.Transport }

func (t meteredTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.Transport.RoundTrip(request)
	m, ok := request.Context().Value(meterKey{}).(*meter)
	if !ok || err != nil {
		return response, err
	}
	m.bytes += request.ContentLength
	body := &meteredBody{ReadCloser: response.Body, meter: m, awaited: m.firstByte == 0}
	if body.awaited {
		m.firstByte = time.Since(m.began)
	}
	response.Body = body
	return response, nil
}

type meteredBody struct {
	io.ReadCloser
	meter   *meter
	awaited bool // the next byte is the meter's first
}

func (b *meteredBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n > 0 && b.awaited {
		b.awaited, b.meter.firstByte = false, time.Since(b.meter.began)
	}
	b.meter.bytes += int64(n)
	return n, err
}
