package slowpeers

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A node's debt is the accumulated time that reads have waited for its slow transfers. Reads skip the node when its
	// debt reaches maxDebt. One sample adds at most maxStep, so that a single pause cannot get a node skipped.
	maxDebt, maxStep = 3 * time.Second, 750 * time.Millisecond
	// trialDebt is the debt (accumulated waiting time) that a slow node has when reads begin to use it again. The value
	// is close to maxDebt, so that a node that is still slow is skipped again after it has delayed only a few reads.
	trialDebt = maxDebt - 500*time.Millisecond
	// A slow node is skipped for the duration of its back-off. The back-off begins at firstBackOff and doubles each
	// time the node is found slow again, up to longestBackOff. The back-off returns to firstBackOff after the node has
	// not been skipped for quietTime.
	firstBackOff, longestBackOff, quietTime = 10 * time.Second, 160 * time.Second, 10 * time.Minute
	// pingEvery is the shortest interval between two pings to one node. After a slow ping, the node counts as distant
	// (as having a long round trip). distantFor is how long that lasts, unless the next ping ends it sooner.
	pingEvery, distantFor = time.Second, 3 * time.Second
)

// Peer holds the measurements of one node. Safe for concurrent use.
type Peer struct {
	name    string
	waiting [kinds]atomic.Int64
	until   atomic.Pointer[time.Time] // the end of the last back-off; nil if there was none
	// stalled is the time of the node's last stall. A stall is a transfer that was slower than S3, and that kept the
	// read waiting for longer than S3Response.
	stalled atomic.Pointer[time.Time]
	pinged  atomic.Pointer[time.Time] // when the last ping began
	// distant is when the last ping ended, if that ping took longer than S3Response. Otherwise distant is nil.
	distant atomic.Pointer[time.Time]

	mu        sync.Mutex
	address   string
	roundTrip time.Duration // the shortest round trip to address
	backOff   time.Duration
	histories [kinds]history
}

// history holds a node's recent samples of one Kind.
type history struct {
	paces   [5]float64 // the latest samples, in nanoseconds per byte or per response
	samples int
	last    time.Time
	debt    time.Duration
}

// Connected records how long it took to open a TCP connection to the node.
func (p *Peer) Connected(address string, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if address != p.address || took < p.roundTrip {
		p.address, p.roundTrip = address, took
	}
}

// BeginPing reports whether a ping of the node is due. If so, the caller should measure the round-trip time now, and
// pass the result to EndPing.
func (p *Peer) BeginPing(now time.Time) bool {
	last := p.pinged.Load()
	isDue := last == nil || now.Sub(*last) >= pingEvery
	return isDue && p.pinged.CompareAndSwap(last, new(now))
}

// EndPing records the round-trip time of a ping. Unlike a response time, it does not include queueing at the node.
func (p *Peer) EndPing(took time.Duration, now time.Time) {
	if took > S3Response {
		p.distant.Store(new(now))
	} else {
		p.distant.Store(nil)
	}
}

func (p *Peer) isDistant(now time.Time) bool {
	at := p.distant.Load()
	return at != nil && now.Sub(*at) < distantFor
}

// BeginWait records that the caller starts to wait for the node. The caller calls EndWait when the wait is over. Both
// methods return the number of concurrent waits of the given Kind, including the caller's.
func (p *Peer) BeginWait(of Kind) int64 { return p.waiting[of].Add(1) }

// EndWait ends a wait that BeginWait has started.
func (p *Peer) EndWait(of Kind) int64 { return p.waiting[of].Add(-1) + 1 }

// IsPassedOver reports whether reads currently skip the node because it was found to be slow.
func (p *Peer) IsPassedOver(now time.Time) bool {
	until := p.until.Load()
	return until != nil && now.Before(*until)
}

// isSlow reports whether the node still counts as slow. That requires two things: reads are skipping the node or did so
// within recentFor, and the time that reads have waited for the node (its debt) is still above maxStep.
func (p *Peer) isSlow(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	hasDebt := max(p.histories[Response].debt, p.histories[Stream].debt, p.histories[Head].debt) > maxStep
	return hasDebt && p.IsPassedOver(now.Add(-recentFor))
}

func (p *Peer) hasStalled(now time.Time) bool {
	at := p.stalled.Load()
	return at != nil && now.Sub(*at) < stalledFor
}

func (p *Peer) distance() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.roundTrip
}

// pace returns the median of the node's last samples, in nanoseconds per byte for a Stream and per response otherwise.
// isRecent is false if the samples are too old.
func (p *Peer) pace(of Kind, now time.Time) (pace float64, isRecent bool) {
	p.mu.Lock()
	h := p.histories[of]
	p.mu.Unlock()
	if now.Sub(h.last) > recentFor {
		return 0, false
	}
	paces := h.paces[:min(h.samples, len(h.paces))]
	slices.Sort(paces)
	return paces[len(paces)/2], true
}

// record adds a sample, and reports whether the accumulated waiting time for the node has reached maxDebt, so that
// reads should skip the node.
func (p *Peer) record(s *Sample, isLate bool, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := &p.histories[s.Kind]
	if now.Sub(h.last) > recentFor && !p.IsPassedOver(now.Add(-recentFor)) {
		*h = history{}
	}
	h.paces[h.samples%len(h.paces)] = float64(s.Elapsed) / float64(s.Units)
	sinceLast := max(now.Sub(h.last), 0)
	h.samples, h.last = h.samples+1, now
	if s.Kind != Stream {
		p.roundTrip = min(p.roundTrip, s.Elapsed)
	}
	if p.IsPassedOver(now) {
		return false
	}
	if isLate {
		h.debt = min(h.debt+min(s.Share, maxStep), maxDebt)
	} else {
		h.debt -= min(h.debt/4, sinceLast)
	}
	return h.debt == maxDebt
}

// passOver begins a back-off, during which reads skip the node. cause is the kind of sample in which the node was slow.
func (p *Peer) passOver(cause Kind, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.IsPassedOver(now) {
		return
	}
	p.backOff = min(2*p.backOff, longestBackOff)
	if !p.IsPassedOver(now.Add(-quietTime)) {
		p.backOff = firstBackOff
	}
	p.histories[cause].debt = trialDebt
	p.until.Store(new(now.Add(p.backOff)))
}
