package eviction

import "sync/atomic"

// Segment holds the policy's state for one segment. It is safe for concurrent use after Begin.
type Segment struct {
	bytes  int64
	isMain atomic.Bool
	wrote  atomic.Int64 // its last write
	read   atomic.Int64 // bytes that were read since it was written or renewed
	readAt atomic.Int64 // the last of these reads

	// Only the choice of victims uses these.
	renewed int64 // 0 if it never was
	usedAt  int64 // its last read before that
	sorted  place
}

// Candidate is a cache's segment.
type Candidate interface {
	Use() *Segment
	// ForgetReads makes all its chunks unread.
	ForgetReads()
}

// Begin describes a new segment with room for so many bytes.
func (s *Segment) Begin(bytes, now int64, isMain bool) {
	s.bytes = bytes
	s.isMain.Store(isMain)
	s.wrote.Store(now)
}

// IsMain reports whether the segment has passed probation, or skipped it.
func (s *Segment) IsMain() bool { return s.isMain.Load() }

// Wrote records a write.
func (s *Segment) Wrote(now int64) { s.wrote.Store(now) }

// LastWrite returns the time of the last write.
func (s *Segment) LastWrite() int64 { return s.wrote.Load() }

// Read records the first read of a chunk since it was written, or since the segment's reads were forgotten.
func (s *Segment) Read(bytes, now int64) {
	s.read.Add(bytes)
	s.readAt.Store(now)
}

// MostCopied returns how many bytes of a victim may be copied.
func (s *Segment) MostCopied() int64 { return s.bytes / copiedShare }

// since returns the segment's place in its queue.
func (s *Segment) since() int64 {
	if s.renewed != 0 {
		return s.renewed
	}
	return s.wrote.Load()
}

// wasRead reports whether more than 1/share of the segment was read.
func (s *Segment) wasRead(share int64) bool { return s.read.Load() > s.bytes/share }

// renew makes a segment a main one, as if it was written at a time.
func renew(c Candidate, at int64) {
	s := c.Use()
	s.renewed, s.usedAt = at, s.readAt.Load()
	s.isMain.Store(true)
	forgetReads(c)
}

func forgetReads(c Candidate) {
	c.Use().read.Store(0)
	c.ForgetReads()
}
