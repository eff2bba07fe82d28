package prefetch

import (
	"rookery/internal/object"
)

// leastPart is the smallest range that is guessed, and how much a reader must have read before that. A part is never
// shorter than the reader's own ranges, so that S3 gets no more requests.
const leastPart = 8 << 20

// stream is a reader of consecutive ranges. It has read [from, to), and the bytes up to ahead were guessed.
type stream struct {
	from, to, ahead int64
	isCold          bool // it has needed S3
}

// followRanges fetches ahead of a reader of consecutive ranges.
func (p *planner) followRanges(t *trail, r *report, isCold bool) {
	s := &t.stream
	// Among the guessed bytes, the reports of different nodes may overtake each other.
	continues := r.From == s.to || (s.from < r.From && r.From < s.ahead)
	if !continues || s.to == 0 {
		t.hasFooter = t.hasFooter || (r.To == r.Size && r.length() < leastPart)
		*s = stream{from: r.From, to: r.To, isCold: isCold}
		return
	}
	s.to, s.isCold = max(s.to, r.To), s.isCold || isCold
	if !s.isCold || r.Size <= 2*leastPart || !p.mayGuess(r.Path.key(), r.Size) {
		return
	}
	p.follow(r.Path)
	if s.to-s.from >= leastPart {
		p.guessParts(t, r)
	}
}

// guessParts keeps twice the bytes under way that a reader has consumed. A reader that has begun with the footer wants
// only some columns or members, and may stop anywhere. It gets a tenth, which is then the most that is wasted.
func (p *planner) guessParts(t *trail, r *report) {
	s := &t.stream
	consumed, part := s.to-s.from, max(leastPart, r.length())
	lead := 2 * consumed
	if t.hasFooter {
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
