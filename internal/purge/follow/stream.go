package follow

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/purge/s3event"
)

const (
	// pingEvery is how often MinIO sends a line without records. A ping vouches for little more than that time, so a
	// link that delays the lines more and more counts as silent too.
	pingEvery, pingSlack = time.Second, 100 * time.Millisecond
	// maxSilence is by how much the pings may fall behind, and firstSilence is the wait for the first one.
	maxSilence, firstSilence = 4 * time.Second, 10 * time.Second
	// MinIO drops events without a sign once its buffer for a listener is full. It is a gap if three quarters of that
	// buffer arrive at once, or if more than the whole arrives in each second. maxBuffer is the most that is assumed.
	maxBuffer = 1000
	// writeLead is how long the events of the cluster's own writes wait for the purges of these. MinIO sends a write's
	// event together with its response, and an event that overtakes the write's purge costs a second one.
	writeLead = 50 * time.Millisecond
	// maxWaiting is how many lines may wait for their commit, and maxLineBytes limits each.
	maxWaiting, maxLineBytes = 4 * maxBuffer, 64 << 10
)

var (
	errSilent    = errors.New("the store's stream of events has fallen silent")
	errBurst     = errors.New("the store sends more events than the cluster can follow")
	errRemoved   = errors.New("a bucket was deleted, which sends no events for its objects")
	errNotStream = fmt.Errorf("%w: it has no stream like MinIO's, and no queue is configured for it", ErrRefused)
	errDenied    = fmt.Errorf("%w: the node lacks the permission s3:ListenBucketNotification "+
		"(s3:ListenNotification for all buckets)", ErrRefused)
)

// Store opens MinIO's stream of events, with a ping each second. The errors are those of a read.
type Store interface {
	// Listen also returns how many events the store buffers for the stream, or 0 if that is unknown.
	Listen(ctx context.Context, onlyBuckets bool) (stream io.ReadCloser, buffer int, err error)
}

// Purger commits the purges for events. Safe for concurrent use.
type Purger interface {
	// NewBatch returns an empty batch for the events of the store at an endpoint.
	NewBatch(endpoint string) *s3event.Batch
	s3event.Council
}

// Stream is the Source for a store that streams its events as MinIO does. Its interfaces must hold comparable values.
type Stream struct {
	Store    Store
	Endpoint string
	Purger   Purger
	// OnlyBuckets selects the events of deleted buckets. A stream with a prefix lacks these, because they have no key.
	OnlyBuckets bool
	// HasSignedWriters says that clients may send writes through the cluster that they have signed for the store. The
	// events of these look like those of direct writers.
	HasSignedWriters bool
}

// line is a line of the stream: some records, or a ping.
type line struct {
	records []json.RawMessage
	isOwn   bool      // a node has made the change
	asOf    time.Time // set for a ping: the store has sent all events from before this time
}

// Subscribe implements Source. One goroutine reads the stream without ever waiting for the other, which commits.
// A gap does not cancel a commit, because the council would take that for a loss of its quorum.
func (s Stream) Subscribe(running context.Context, caughtUp func(time.Time)) error {
	ctx, end := context.WithCancelCause(running)
	lines := make(chan line, maxWaiting)
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { end(s.read(ctx, end, lines)) })
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case first := <-lines:
			asOf, err := s.commit(running, first, lines)
			if err != nil {
				end(err)
			}
			if !asOf.IsZero() && ctx.Err() == nil {
				caughtUp(asOf)
			}
		}
	}
}

// commit commits a line together with all that wait behind it, and returns the time of their last ping.
func (s Stream) commit(ctx context.Context, first line, more <-chan line) (asOf time.Time, err error) {
	all := []line{first}
	for range len(more) {
		all = append(all, <-more)
	}
	if s.HasSignedWriters || slices.ContainsFunc(all, func(l line) bool { return l.isOwn }) {
		_ = pause.For(ctx, writeLead) // the commit fails if ctx has ended
	}
	batch := s.Purger.NewBatch(s.Endpoint)
	batch.HasPlainKeys = true
	for _, l := range all {
		if err := batch.Add(l.records); err != nil {
			return time.Time{}, fmt.Errorf("read an event: %w", err)
		}
		asOf = later(asOf, l.asOf)
	}
	_, err = batch.Commit(ctx, s.Purger)
	return asOf, err
}

// read passes on the lines of the stream until there is a gap, and returns its cause.
func (s Stream) read(ctx context.Context, end context.CancelCauseFunc, lines chan<- line) error {
	silence := time.AfterFunc(firstSilence, func() { end(errSilent) })
	defer silence.Stop()
	body, buffer, err := s.Store.Listen(ctx, s.OnlyBuckets)
	switch refused, ok := errors.AsType[*object.OriginError](err); {
	case ok && refused.Code == "AccessDenied":
		return fmt.Errorf("%w: %w", errDenied, err)
	case ok && !refused.Temporary():
		return fmt.Errorf("%w: %w", ErrRefused, err)
	case err != nil:
		return fmt.Errorf("subscribe to the store's events: %w", err)
	}
	defer body.Close()
	in := bufio.NewScanner(body)
	in.Buffer(nil, maxLineBytes)
	var asOf time.Time
	buffer = min(cmp.Or(buffer, maxBuffer), maxBuffer)
	room := rate.NewLimiter(rate.Limit(buffer), buffer*3/4)
	for in.Scan() {
		l, err := parseLine(in.Bytes())
		switch {
		case err != nil:
			return err
		case len(l.records) == 0:
			asOf = afterPing(asOf)
			l.asOf = asOf
			silence.Reset(time.Until(asOf.Add(maxSilence)))
		}
		if !room.AllowN(time.Now(), len(l.records)) || len(lines) == cap(lines) {
			return errBurst
		}
		lines <- l
	}
	return fmt.Errorf("the store's stream of events has ended: %w", cmp.Or(in.Err(), io.EOF))
}

// afterPing returns the time up to which events have arrived after a further ping. before is zero for the first ping.
func afterPing(before time.Time) time.Time {
	now, most := time.Now(), before.Add(pingEvery+pingSlack)
	if before.IsZero() || now.Before(most) {
		return now
	}
	return most
}

func parseLine(text []byte) (line, error) {
	var message struct{ Records []json.RawMessage }
	switch err := json.Unmarshal(text, &message); {
	case err != nil && !bytes.HasPrefix(text, []byte("{")):
		return line{}, errNotStream
	case err != nil:
		return line{}, fmt.Errorf("read an event: %w", err)
	case bytes.Contains(text, []byte(`"eventName":"s3:BucketRemoved`)):
		return line{}, errRemoved
	}
	isOwn := bytes.Contains(text, []byte(`"userAgent":"`+object.WriterAgent+`"`))
	return line{records: message.Records, isOwn: isOwn}, nil
}
