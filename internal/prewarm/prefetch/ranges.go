package prefetch

import (
	"time"

	"rookery/internal/object"
)

// leastPart is the smallest range that is guessed, and how much a reader must have read before that. A part is never
// shorter than the reader's own ranges, so that S3 gets no more requests.
const leastPart = 8 << 20

// stream is a reader of consecutive ranges. It has read [from, to), and the bytes up to ahead were guessed.
type stream struct {
	from, to, ahead int64
	read            int64 // the bytes that it has read; fewer than to-from if it has skipped some
	cold            int64 // the bytes that it has read and that were not cached
}

// hasNoGap reports whether the reader has read all bytes so far, apart from a magic number at the start.
func (s *stream) hasNoGap() bool { return s.from < object.BlockBytes && s.read >= s.to-s.from }

// scans has the large files of a folder that a client has just read whole, beginning with the footer. Each lets one
// further file be fetched ahead despite its footer, so a client that changes its ways wastes little.
type scans struct {
	client       string
	count, bytes int64
	last         time.Duration
}

func (s *scans) add(client string, bytes int64, now time.Duration) {
	if client != s.client || now-s.last > recent {
		*s = scans{client: client}
	}
	s.count, s.bytes, s.last = s.count+1, s.bytes+bytes, now
}

// take removes one of a client's files, and returns their mean number of uncached bytes, or 0 if there is none.
func (s *scans) take(client string, now time.Duration) (bytes int64) {
	if s.count == 0 || client != s.client || now-s.last > recent {
		return 0
	}
	bytes = s.bytes / s.count
	s.count, s.bytes = s.count-1, s.bytes-bytes
	return bytes
}

// followRanges fetches ahead of a reader of consecutive ranges.
func (p *planner) followRanges(t *trail, r *report, isCold bool) {
	s, cold := &t.stream, int64(0)
	if isCold {
		cold = r.length()
	}
	// Among the guessed bytes, the reports of different nodes may overtake each other.
	continues := r.From == s.to || (s.from < r.From && r.From < s.ahead)
	if !continues || s.to == 0 {
		if r.To == r.Size && r.length() < leastPart {
			t.hasFooter = true
			if t.scanned == 0 {
				t.scanned = p.folderOf(r.Path.folder()).scans.take(r.Client, p.now)
			}
		}
		*s = stream{from: r.From, to: r.To, read: r.length(), cold: cold}
		return
	}
	s.to, s.read, s.cold = max(s.to, r.To), s.read+r.length(), s.cold+cold
	p.countScan(t, r)
	if s.cold == 0 || r.Size <= 2*leastPart || !p.mayGuess(r.Path.key(), r.Size) {
		return
	}
	p.follow(r.Path)
	if s.to-s.from >= leastPart {
		p.guessParts(t, r)
	}
}

// countScan records the read with which a reader has got all of a large file, apart from its footer and indexes.
func (p *planner) countScan(t *trail, r *report) {
	whole, read := r.Size-r.Size/20, t.stream.read
	if t.hasFooter && r.Size > 2*leastPart && read-r.length() < whole && read >= whole {
		p.folderOf(r.Path.folder()).scans.add(r.Client, t.stream.cold, p.now)
	}
}

// guessParts keeps twice the bytes under way that a reader has consumed. A reader that has begun with the footer wants
// only some columns or members, and may stop anywhere. It gets a tenth, which is then the most that is wasted. If it
// has just read another file whole and has skipped nothing in this one, it gets as much as it has consumed, but at
// most a quarter of the uncached bytes that it has read of both files.
func (p *planner) guessParts(t *trail, r *report) {
	s := &t.stream
	consumed, part := s.to-s.from, max(leastPart, r.length())
	lead := 2 * consumed
	if t.scanned > 0 && s.hasNoGap() {
		lead = min(consumed, (t.scanned+s.cold)/4)
	} else if t.hasFooter {
		lead = consumed / 10
	}
	for s.ahead = max(s.ahead, object.ChunkEnd(s.to-1, r.Size)); s.ahead < r.Size; {
		to := object.ExtentEnd(s.ahead, object.ChunkEnd(s.ahead+part-1, r.Size))
		isTooFar := to > s.to+min(lead, maxAheadBytes)
		if isTooFar || !p.guess(t, span{Path: r.Path, From: s.ahead, To: to, Size: r.Size}) {
			return
		}
		s.ahead = to
	}
}
