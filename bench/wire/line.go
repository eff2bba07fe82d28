package wire

import (
	"math/rand/v2"
	"time"
)

// path describes a link.
type path struct {
	roundTrip time.Duration
	loss      float64 // the share of packets that are dropped, in each direction
	mtu       int     // bytes of an IP packet
}

// line decides which packets arrive, and when. It does no I/O, and is not safe for concurrent use.
type line struct {
	path
	// Large and small packets have separate sequences of losses. So the number of acknowledgements, which varies, does
	// not change which data is lost.
	large, small *rand.Rand
	queue        []delayed // by time of arrival
	carried      int64     // bytes of the packets that were not dropped
}

type delayed struct {
	packet packet
	due    time.Time
}

func newLine(p path) *line {
	l := &line{path: p}
	l.seed(0, 0)
	return l
}

// seed restarts the losses. Lines with the same seed and round drop the same packets, counted from here.
func (l *line) seed(seed, round uint64) {
	l.large, l.small = rand.New(rand.NewPCG(seed, 2*round)), rand.New(rand.NewPCG(seed, 2*round+1))
}

// send queues a packet without its lost segments. It keeps p.
func (l *line) send(p packet, now time.Time) {
	if !p.isIPv4() {
		return
	}
	p.swapAddresses()
	for _, part := range l.survivors(p) {
		l.queue = append(l.queue, delayed{part, now.Add(l.roundTrip / 2)})
		l.carried += int64(len(part))
	}
}

// survivors drops each segment separately, because losing all segments of a packet would multiply the loss by up to 44.
func (l *line) survivors(p packet) (parts []packet) {
	random := l.small
	if len(p) > l.mtu/2 {
		random = l.large
	}
	from, count := 0, p.segments()
	for i := range count {
		if random.Float64() >= l.loss {
			continue
		}
		if from < i {
			parts = append(parts, p.cut(from, i))
		}
		from = i + 1
	}
	switch {
	case from == 0:
		return []packet{p}
	case from < count:
		return append(parts, p.cut(from, count))
	}
	return parts
}

// receive returns the next packet that has arrived, or nil.
func (l *line) receive(now time.Time) packet {
	if len(l.queue) == 0 || l.queue[0].due.After(now) {
		return nil
	}
	p := l.queue[0].packet
	l.queue[0] = delayed{}
	l.queue = l.queue[1:]
	return p
}

// untilNext returns the time until the next packet arrives, but at most limit.
func (l *line) untilNext(now time.Time, limit time.Duration) time.Duration {
	if len(l.queue) == 0 {
		return limit
	}
	return min(max(l.queue[0].due.Sub(now), 0), limit)
}
