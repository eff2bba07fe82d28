package sqs

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"rookery/internal/purge/refill"
	"rookery/internal/purge/s3event"
)

const (
	// longPoll is SQS's longest wait.
	longPoll = 20 * time.Second
	// backlogPoll is the wait of parallel polls. It is short, because the messages of one wait for all the others.
	backlogPoll = time.Second
	// maxPolls bounds the parallel polls of a reader.
	maxPolls = 8

	minBackOff, maxBackOff = 250 * time.Millisecond, 20 * time.Second
	// checkEvery is the time between two checks whether the node may poll.
	checkEvery = 250 * time.Millisecond
	// stopGrace is how long a stopped reader may take to finish the messages that it has received.
	stopGrace = 2 * time.Second
	// warnEvery is the shortest time between two equal warnings.
	warnEvery = time.Minute
)

// reader reads one queue, in rounds: it receives messages, commits their purges together, and deletes them.
type reader struct {
	Options
	queue  Queue
	source *s3event.Source
	meter  *meter
	warmer *refill.Queue // nil if the queue does not warm
	stop   context.CancelFunc

	// Only run's goroutine uses the following fields.
	client *client              // nil until it could be created
	warned map[string]time.Time // when each warning was last logged
}

// run reads until ctx ends. The number of parallel polls doubles while all of them are full.
func (r *reader) run(ctx context.Context) {
	polls, backOff := 1, minBackOff
	for ctx.Err() == nil {
		if !r.Node.MayPoll() {
			r.pause(ctx, checkEvery)
			continue
		}
		wait := longPoll
		if polls > 1 {
			wait = backlogPoll
		}
		got, err := r.round(ctx, polls, wait)
		switch {
		case err != nil && ctx.Err() == nil:
			r.meter.errors.Inc()
			r.warn("reading SQS failed: its messages stay in the queue", "err", err)
			r.pause(ctx, backOff/2+rand.N(backOff/2))
			polls, backOff = 1, min(2*backOff, maxBackOff)
		case got.count == polls*maxMessages:
			polls, backOff = min(2*polls, maxPolls), minBackOff
		default:
			polls, backOff = 1, minBackOff
		}
	}
	r.close()
}

// connect creates the client, unless it exists.
func (r *reader) connect(ctx context.Context) (err error) {
	if r.client == nil {
		r.client, err = newClient(ctx, &r.queue, &r.Options)
	}
	return err
}

func (r *reader) close() {
	if r.client != nil {
		r.client.access.Close()
	}
}

// received describes the messages of a round.
type received struct {
	count  int
	oldest time.Time // when the oldest readable one was sent; zero if that is unknown
}

func (r *reader) round(ctx context.Context, polls int, wait time.Duration) (got received, err error) {
	if err := r.connect(ctx); err != nil {
		return got, err
	}
	messages, err := r.receive(ctx, polls, wait)
	if len(messages) == 0 {
		return got, err
	}
	// Messages that are abandoned now would be hidden from the other nodes until their visibility timeout ends.
	finish, cancel := context.WithTimeout(context.WithoutCancel(ctx), visibility)
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopGrace, cancel) })()
	oldest, failure := r.process(finish, messages)
	return received{len(messages), oldest}, errors.Join(err, failure)
}

// receive returns the messages of all polls that succeed, and the error of one that fails.
func (r *reader) receive(ctx context.Context, polls int, wait time.Duration) ([]message, error) {
	got, errs := make([][]message, polls), make([]error, polls)
	var group sync.WaitGroup
	for i := range polls {
		group.Go(func() {
			if got[i], errs[i] = r.client.receive(ctx, wait); errs[i] == nil {
				r.meter.polled()
			}
		})
	}
	group.Wait()
	return slices.Concat(got...), cmp.Or(errs...)
}

// process commits the purges of the messages, and then deletes them. An unreadable message stays, unless it would
// hold up the messages behind it. process returns when the oldest readable message was sent.
func (r *reader) process(ctx context.Context, messages []message) (oldest time.Time, _ error) {
	batch := r.source.NewBatch(r.Node.Buckets(), r.queue.Endpoint)
	var done, unreadable []message
	for _, m := range messages {
		records, err := s3event.Records([]byte(m.body), r.Log)
		if err == nil {
			err = batch.Add(records)
		}
		if err == nil {
			r.meter.received(m.sent)
			oldest = earlier(cmp.Or(oldest, m.sent), m.sent)
			done = append(done, m)
		} else {
			r.logUnreadable(m, err)
			unreadable = append(unreadable, m)
		}
	}
	if r.queue.IsFIFO() {
		done = append(done, unreadable...)
	}
	number, err := batch.Commit(ctx, r.Node)
	if err == nil {
		err = r.noticeUnreadable(ctx, unreadable)
	}
	if err != nil {
		r.meter.kept.Add(len(done))
		return oldest, err
	}
	if r.warmer != nil {
		r.warm(batch.Purges, number)
	}
	return oldest, r.delete(ctx, done)
}

// delete does not retry: a message that it fails to delete returns as a duplicate.
func (r *reader) delete(ctx context.Context, messages []message) error {
	chunks := slices.Collect(slices.Chunk(messages, maxMessages))
	errs := make([]error, len(chunks))
	var group sync.WaitGroup
	for i, chunk := range chunks {
		group.Go(func() {
			var deleted int
			deleted, errs[i] = r.client.delete(ctx, chunk)
			r.meter.deleted.Add(deleted)
			r.meter.kept.Add(len(chunk) - deleted)
		})
	}
	group.Wait()
	return cmp.Or(errs...)
}

// warn logs a warning, unless it has done so recently. The metrics count each occurrence.
func (r *reader) warn(text string, args ...any) {
	now := r.Now()
	if last, ok := r.warned[text]; !ok || now.Sub(last) >= warnEvery {
		r.warned[text] = now
		r.Log.Warn(text, args...)
	}
}
