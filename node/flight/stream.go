package flight

import (
	"fmt"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// source is where a stream's current bytes come from. A stream goes from unasked to former
// or to fromS3, and from former to fromS3.
type source uint8

const (
	// unasked: no former owner has been asked. If the fetch began with an open GET, the bytes come from that.
	unasked source = iota
	// former: a former owner sends the bytes that it has stored.
	former
	// fromS3: each further GET goes to S3.
	fromS3
)

// stream is a fetch's bytes in order. A body that breaks is resumed at the next byte with Range and If-Match,
// unless the version has no strong ETag.
type stream struct {
	fetch    *ChunkFetch
	offset   int64 // of the next byte
	body     *Get
	end      int64 // of body
	source   source
	received int64 // bytes since the last failure
	failures int   // since a whole chunk was received without one
}

func (s *stream) close() {
	if s.body != nil {
		s.body.Close()
		s.body = nil
	}
}

// read reads at least one byte, or returns an error. It retries failed requests.
func (s *stream) read(p []byte) (int, error) {
	for {
		if err := s.open(); err != nil {
			return 0, err
		}
		n, err := s.body.Body.Read(p[:min(int64(len(p)), s.end-s.offset)])
		switch {
		case n > 0:
			s.offset += int64(n)
			if s.source == former && !s.body.FromTier {
				s.fetch.s3.FormerBytes.Add(n)
			}
			if s.received += int64(n); s.received >= object.ChunkBytes {
				s.failures = 0
			}
			return n, nil
		case err == nil:
		case s.source == former: // it has no more bytes
			s.close()
		default:
			err = fmt.Errorf("body of %s ended early, at byte %d: %w", s.fetch.key, s.offset, err)
			if err := s.retry(err); err != nil {
				return 0, err
			}
		}
	}
}

// open makes sure that a body is open for the next byte. It has the rest of the fetch, or the part of it that
// a former owner has. open retries failed requests.
func (s *stream) open() error {
	if s.offset == s.end {
		s.close()
	}
	f, t := s.fetch, s.fetch.table
	for s.body == nil {
		t.mu.Lock()
		s.end = f.end
		t.mu.Unlock()
		if s.source == unasked {
			if body, end := t.node.FormerOwner(f.ctx, f.key, f.pin, f.mark, s.offset, s.end); body != nil {
				s.body, s.end = body, end
				s.setSource(former)
				return nil
			}
		}
		s.setSource(fromS3)
		var err error
		s.body, err = f.s3.Part(f.ctx, object.Fetch{Key: f.key, From: s.offset, To: s.end}, f.pin)
		if err != nil {
			if err := s.retry(err); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *stream) setSource(now source) {
	s.source = now
	s.fetch.table.mu.Lock()
	defer s.fetch.table.mu.Unlock()
	s.fetch.fromFormer, s.fetch.fromTier = now == former, now == former && s.body.FromTier
	if now == former { // its bytes may be older than the fetch, but not than the purge mark
		s.fetch.purgeIndex = purge.Lower(s.fetch.mark, s.fetch.purgeIndex)
	}
}

// retry waits before the next attempt. It returns an error if there is none.
func (s *stream) retry(err error) error {
	s.close()
	s.failures, s.received = s.failures+1, 0
	if !s.fetch.singleGet {
		err = s.fetch.s3.Retry(s.fetch.ctx, s.failures, err)
	}
	return AsOrigin(err)
}
