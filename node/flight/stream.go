package flight

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"rookery/internal/object"
	"rookery/internal/retry"
	"rookery/node/internal/timing"
)

// stream reads a fetch's bytes in order. If a response body breaks off, the stream resumes at the next byte with Range
// and If-Match. A version without a strong ETag cannot be resumed.
type stream struct {
	fetch    *ChunkFetch
	offset   int64 // the offset of the next byte
	body     *Get
	end      int64         // the offset at which the open body ends
	supplier object.Source // the source of the open body: S3, a former owner or the external cache
	failures retry.Failures
	// hasAskedFormer is true once the stream has asked former owners and the external cache for the bytes. All further
	// requests go to S3.
	hasAskedFormer bool
	// hasPaused is true if the open body was not read for a while. S3 closes idle connections, so a closed connection
	// then does not count as a failure.
	hasPaused bool

	// sum is nil unless the fetch's first response has announced the whole object, and a checksum for it.
	sum       *object.Checksum
	isDamaged bool // the object's bytes contradict sum

	skip int64 // how many bytes of a hedge to discard, because the slow GET has delivered them
}

func (s *stream) close() {
	if replacement := s.closeBody(); replacement != nil {
		replacement.Close()
	}
}

// closeBody closes the open body, and returns the hedged GET that has replaced that body, or nil if there is none.
func (s *stream) closeBody() (replacement *Get) {
	if s.body == nil {
		return nil
	}
	replacement = getOf(s.fetch.watch.EndBody(s.offset == s.end))
	s.body.Close()
	s.body, s.hasPaused, s.skip = nil, false, 0
	s.fetch.endBody()
	return replacement
}

// use makes a GET the open body, and wakes the readers that wait for the response.
func (s *stream) use(g *Get, supplier object.Source, sent time.Time) {
	s.body, s.supplier = g, supplier
	s.fetch.get.readTo.Store(s.offset)
	if supplier == object.SourceOrigin {
		s.fetch.watch.BeginBody(s.fetch.ctx, g.request, s, s.end-s.offset)
	}
	s.fetch.beginBody(supplier, s.end, g.Socket, sent)
}

// BeginHedge implements retry.Body. A GET for an object without a strong ETag cannot be hedged, so new readers start
// another fetch instead.
func (s *stream) BeginHedge() (call retry.Call, ok bool) {
	f := s.fetch
	if f.singleGet {
		f.isGivenUp.Store(true)
		return call, false
	}
	f.get.unanswered.Add(1)
	rest := object.Fetch{Key: f.key, From: min(f.get.readTo.Load(), s.end-1), To: s.end}
	a := object.Attempt{Priority: &f.watch.Priority, Motive: f.infoMotive}
	return retry.Call{Origin: f.s3.Origin, Fetch: pinned(rest, f.pin), Attempt: a}, true
}

// EndHedge implements retry.Body. If S3 no longer has the version, the slow GET continues for its current readers.
func (s *stream) EndHedge(fetch object.Fetch, response *object.Fetched, err error) bool {
	f, t := s.fetch, s.fetch.table
	if err == nil {
		err = checkPart(response, fetch, f.pin)
	}
	isGone := errors.Is(asGone(err), object.ErrGone)
	if isGone {
		t.node.DropInfo(f.key, f.pin.Version)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if isGone {
		f.outlive(t.now())
	}
	f.get.unanswered.Add(-1)
	f.changed.raise()
	return err == nil
}

// read reads at least one byte, or returns an error. It retries failed requests.
func (s *stream) read(p []byte) (int, error) {
	for {
		if err := s.open(); err != nil {
			return 0, err
		}
		n, err := s.readBody(p)
		switch {
		case n > 0:
			s.count(n)
			s.verify(p[:n])
			return n, nil
		case err == nil:
			continue
		}
		if err := s.dropBody(err); err != nil {
			return 0, err
		}
	}
}

// dropBody drops a body that has ended early. It returns nil if the stream can continue.
func (s *stream) dropBody(cause error) error {
	// An early end is expected in two cases, and is then not a failure: a former owner has run out of bytes, or the
	// connection was closed during a pause.
	isExpected := s.supplier != object.SourceOrigin || s.hasPaused
	switch replacement := s.closeBody(); {
	case replacement != nil:
		s.use(replacement, object.SourceOrigin, time.Time{})
		s.skip = s.offset - replacement.Offset
	case !isExpected:
		return s.retry(fmt.Errorf("body of %s ended early, at byte %d: %w", s.fetch.key, s.offset, cause))
	}
	return nil
}

// readBody reads the open body once. While s.skip is positive, it discards what it reads and returns no bytes.
func (s *stream) readBody(p []byte) (int, error) {
	s.fetch.watch.Reading()
	n, err := s.body.Body.Read(p[:min(int64(len(p)), cmp.Or(s.skip, s.end-s.offset))])
	s.fetch.watch.Received(n)
	if s.skip > 0 {
		s.skip -= int64(n)
		return 0, err
	}
	return n, err
}

// count moves the stream past bytes that it has read.
func (s *stream) count(n int) {
	s.offset += int64(n)
	s.fetch.get.readTo.Store(s.offset)
	if s.supplier == object.SourcePeer {
		s.fetch.s3.FormerBytes.Add(n)
	}
	s.failures.Received(n)
}

// verify adds bytes to the checksum. If they are the object's last ones and the checksum differs, verify has the object
// removed from the cache before any reader gets them, so that a client's next attempt reaches S3.
func (s *stream) verify(p []byte) {
	if s.sum == nil {
		return
	}
	_, _ = s.sum.Write(p) // a hash accepts everything
	if f := s.fetch; s.offset == f.pin.Size && !s.sum.Matches() {
		s.isDamaged = true
		f.table.node.EndDamaged(f.key, f.pin.Version, s.sum.Field)
	}
}

// open ensures that a body is open at the next byte. A body from S3 covers the rest of the fetch. A body from a former
// owner covers only the bytes that the former owner has stored. open retries failed requests.
func (s *stream) open() error {
	if s.offset == s.end {
		s.close()
	}
	f, t := s.fetch, s.fetch.table
	for s.body == nil {
		s.end = f.ask()
		if !s.hasAskedFormer {
			s.hasAskedFormer = true
			if body, end := t.node.OpenWithoutS3(f.ctx, f.key, f.pin, f.mark, s.offset, s.end); body != nil {
				s.end = end
				s.use(body, body.supplier(), time.Time{})
				return nil
			}
		}
		sent := t.now()
		a := object.Attempt{Motive: cmp.Or(f.motive(s.offset), f.infoMotive)}
		fetch := object.Fetch{Key: f.key, From: s.offset, To: s.end, OnRefusal: new(f.refuse)}
		body, err := f.s3.part(f.ctx, fetch, f.pin, &f.watch, a)
		if err == nil {
			s.use(body, object.SourceOrigin, sent)
		} else if err := s.retry(err); err != nil {
			return err
		}
	}
	return nil
}

// retry waits before the next attempt. It returns an error if no further attempt is allowed.
func (s *stream) retry(err error) error {
	s.close()
	f := s.fetch
	f.failRequest()
	if f.singleGet {
		return AsOrigin(err)
	}
	return f.s3.RetryFetch(f.ctx, &f.watch, &s.failures, err)
}

// pause waits until a reader needs more bytes, or the fetch should end. The GET normally stays open, so that the pause
// costs no extra request. pause closes the GET only if other requests need its connection.
func (s *stream) pause() {
	f, t := s.fetch, s.fetch.table
	long := time.NewTimer(timing.LongPause)
	defer long.Stop()
	var needed <-chan struct{}
	for isLong := false; ; {
		wake, isExpecting := f.pauseIfAhead(isLong)
		if wake == nil {
			return
		}
		var lookAtClock <-chan time.Time
		if isExpecting {
			lookAtClock = time.After(timing.ExpectCheck)
		}
		select {
		case <-wake:
		case <-lookAtClock:
		case <-t.ctx.Done():
		case <-needed:
			needed = nil
			s.close()
		case <-long.C:
			isLong = true
			if s.hasPaused = s.body != nil && !f.singleGet; s.hasPaused && s.body.Slot != nil {
				var resume func()
				needed, resume = s.body.Slot.Pause()
				defer resume()
			}
		}
	}
}
