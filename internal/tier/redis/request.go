package redis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"rookery/internal/object"
)

// ErrSkipped says that a request was not sent or not awaited: Redis has just failed, too many requests are under way,
// the context has ended, or the tier is closed.
var ErrSkipped = errors.New("redis: request skipped")

// Get returns a key's record within Options.Timeout. The record is empty if there is none, or if its seal is broken.
func (t *Tier) Get(ctx context.Context, key object.Key) ([]byte, error) {
	value, err := t.readInTime(ctx, key)
	switch {
	case errors.Is(err, ErrSkipped) || t.isClosed():
		return nil, ErrSkipped
	case hasCode(err, "WRONGTYPE"):
		t.gets.reject(fmt.Errorf("value of %s: %w", key, err))
		return nil, nil
	case err != nil || len(value) == 0 || int64(len(value)) > t.maxValue(): // a node with a larger limit wrote it
		t.gets.done(err)
		return nil, err
	}
	record, err := t.sealer.open(key, value)
	if err != nil {
		t.gets.reject(fmt.Errorf("value of %s: %w", key, err))
		return nil, nil
	}
	t.gets.done(nil)
	return record, nil
}

// readInTime is read with a timeout. The request runs in a goroutine of its own, because no deadline covers all its
// steps: DNS, sentinels, handshakes and redirections. It keeps its slot until it has ended.
func (t *Tier) readInTime(ctx context.Context, key object.Key) ([]byte, error) {
	late := time.NewTimer(t.options.Timeout)
	defer late.Stop()
	if !t.enter(ctx, t.gets, late.C) {
		return nil, ErrSkipped
	}
	var value []byte
	ended := make(chan error, 1)
	go func() {
		defer t.leave(t.gets)
		var err error
		value, err = t.read(key)
		ended <- err
	}()
	select {
	case err := <-ended:
		return value, err
	case <-late.C:
		return nil, fmt.Errorf("no reply within %s: %w", t.options.Timeout, os.ErrDeadlineExceeded)
	case <-ctx.Done():
		return nil, ErrSkipped
	}
}

// read returns a key's value; it is empty if there is none. redigo allocates whatever length a reply announces, so
// the command limits it, to one byte more than the longest value.
func (t *Tier) read(key object.Key) ([]byte, error) {
	return redigo.Bytes(t.client.do("GETRANGE", t.sealer.name(key), 0, t.maxValue()))
}

func (t *Tier) maxValue() int64 { return t.options.MaxSize + t.options.RecordOverhead + sealBytes }

// Put replaces a key's record, and does not keep it. It may take seconds, so call it in the background. Once the
// command is sent, only Close ends it early.
func (t *Tier) Put(ctx context.Context, key object.Key, record []byte) error {
	if !t.enter(ctx, t.sets, time.After(t.client.timeout)) {
		return ErrSkipped
	}
	defer t.leave(t.sets)
	value, err := t.sealer.seal(key, record)
	if err == nil {
		err = t.write(key, value, t.options.TTL)
	}
	if err != nil && t.isClosed() {
		return ErrSkipped
	}
	t.sets.done(err)
	return err
}

func (t *Tier) write(key object.Key, value []byte, ttl time.Duration) error {
	_, err := t.client.do("SET", t.sealer.name(key), value, "PX", ttl.Milliseconds())
	return err
}

// enter waits for a slot of a lane, and reports whether the request may be sent. If so, the caller must call leave.
func (t *Tier) enter(ctx context.Context, l *lane, late <-chan time.Time) bool {
	if !l.admits() {
		return false
	}
	select {
	case l.slots <- struct{}{}:
	case <-late:
		return false
	case <-ctx.Done():
		return false
	}
	if !t.addWork() {
		<-l.slots
		return false
	}
	return true
}

func (t *Tier) leave(l *lane) {
	<-l.slots
	t.work.Done()
}
