package slowpeers

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Late transfers add their time to a node's debt, and the node is passed over at maxDebt. One sample adds at most
	// maxStep, so that a single pause is not enough.
	maxDebt, maxStep = 3 * time.Second, 750 * time.Millisecond
	// trialDebt is the debt with which a node is tried again, so that few reads wait if it is still slow.
	trialDebt = maxDebt - 500*time.Millisecond
	// A node is passed over for its back-off. That doubles each time, and starts again after a quiet time.
	firstBackOff, longestBackOff, quietTime = 10 * time.Second, 160 * time.Second, 10 * time.Minute
	// A node gets at most one ping in pingEvery. A long round trip counts for distantFor, or until the next ping.
	pingEvery, distantFor = time.Second, 3 * time.Second
)

// Peer is the record of one node. Safe for concurrent use.
type Peer struct {
	name    string
	waiting [kinds]atomic.Int64
	until   atomic.Pointer[time.Time] // the end of the last back-off; nil if there was none
	stalled atomic.Pointer[time.Time] // when it was last slower than S3 for longer than S3Response
	pinged  atomic.Pointer[time.Time] // when the last ping began
	distant atomic.Pointer[time.Time] // when it ended, if it took longer than S3Response; otherwise nil

	mu        sync.Mutex
	address   string
	roundTrip time.Duration // the shortest one to that address
	backOff   time.Duration
	histories [kinds]history
}

// history has the recent samples of one kind.
type history struct {
	paces   [5]float64 // nanoseconds for a unit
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

// BeginPing reports whether the caller should measure the node's round trip now, and pass it to EndPing.
func (p *Peer) BeginPing(now time.Time) bool {
	last := p.pinged.Load()
	isDue := last == nil || now.Sub(*last) >= pingEvery
	return isDue && p.pinged.CompareAndSwap(last, new(now))
}

// EndPing records a round trip that has waited for no request.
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

// BeginWait counts a wait for the node until EndWait. Both return the number of such waits, including the caller's.
func (p *Peer) BeginWait(of Kind) int64 { return p.waiting[of].Add(1) }

// EndWait ends a wait of BeginWait.
func (p *Peer) EndWait(of Kind) int64 { return p.waiting[of].Add(-1) + 1 }

// IsPassedOver reports whether the node is in its back-off.
func (p *Peer) IsPassedOver(now time.Time) bool {
	until := p.until.Load()
	return until != nil && now.Before(*until)
}

// isSlow reports whether the node is passed over, or has not yet paid its debt after that.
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

// pace returns the median of the node's last paces, unless they are old.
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

// record adds a sample, and reports whether the node should now be passed over.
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

// passOver begins a back-off because of one kind of sample.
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
