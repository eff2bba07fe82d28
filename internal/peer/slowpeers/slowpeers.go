// Package slowpeers finds the nodes that send far more slowly than their peers. It does no I/O: package peer reports
// its transfers.
//
// The rules are cautious, because a node's objects are fetched from S3 again if it is passed over:
//
//   - A node is judged by the waits that only it can have caused, and by all of its concurrent transfers together.
//     Only a node with a long round trip is judged by single transfers, because no queue explains their waits.
//   - Its peers are measured by the whole time of single transfers, including their waits for S3 and for clients.
//   - A node that is at least as fast as S3 is never slow.
//   - At most a third of the nodes are slow.
package slowpeers

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// slowFactor is how many times faster than a node most of its peers must be, for each further node that may read
	// from it, and up to mostFactor. Clients read ten ranges at once, and TCP shares a full link unevenly.
	slowFactor, mostFactor = 10, 100
	// S3Response is how long a slow request to S3 takes for its first byte.
	S3Response = 150 * time.Millisecond
	// s3BytesPerSecond is the rate of such a request. A node is as fast if it has that rate for all other nodes
	// together, or for mostReaders of them.
	s3BytesPerSecond, mostReaders = 16 << 20, 16
	// crowdedPace, in nanoseconds for a byte, is 8 MB/s. Peers that are slower prove nothing: on full links, a single
	// connection may stall for seconds after it has lost packets.
	crowdedPace = 125
	// stalledFor is how long a peer that has stalled proves nothing. If all links lose packets, some transfers on each
	// are fast, and others take seconds.
	stalledFor = 5 * time.Second
	// recentFor is how long a transfer counts.
	recentFor = 30 * time.Second
	// nearby is a difference between round trips that does not matter.
	nearby = 2 * time.Millisecond
)

// Kind is a kind of measurement. Only those of one kind are compared.
type Kind int

// The kinds.
const (
	Response Kind = iota // a small hit, until its last byte
	Stream               // some bytes of a longer body
	Head                 // a hit without a body, which a full link hardly delays
	kinds
)

// Sample is one measurement of a node.
type Sample struct {
	Kind Kind
	// Units is the number of bytes for a Stream, and otherwise 1.
	Units int64
	// Waited is the time that only the node or the link to it can have caused. Share is the same time, with each wait
	// divided by the number of concurrent ones.
	Waited, Share time.Duration
	// Late is by how much the head of a Stream came later than S3's would. Only Share includes that time.
	Late time.Duration
	// Elapsed is the time that the units took, whatever the cause.
	Elapsed time.Duration
}

// charge returns the time for which a sample's node is to blame, and how many times faster its peers may be.
func (s *Sample) charge(nodes int64, isDistant bool) (blamed time.Duration, factor int64) {
	if isDistant {
		return s.Waited + s.Late, slowFactor
	}
	return s.Share, min(slowFactor*max(nodes-2, 1), mostFactor)
}

func (s *Sample) isSlowerThanS3(nodes int64, blamed time.Duration) bool {
	if s.Kind != Stream {
		return s.Waited > S3Response
	}
	readers := min(max(nodes-1, 1), mostReaders)
	return blamed.Seconds()*s3BytesPerSecond > float64(readers*s.Units)
}

// Detector has the speeds of all other nodes. The zero value is ready. Safe for concurrent use.
type Detector struct {
	peers sync.Map     // of *Peer, by name
	nodes atomic.Int64 // in the cluster
	// judging is held while a node becomes slow, so that two do not both take the last place.
	judging sync.Mutex
}

// Peer returns the record of a node.
func (d *Detector) Peer(name string) *Peer {
	p, ok := d.peers.Load(name)
	if !ok {
		p, _ = d.peers.LoadOrStore(name, &Peer{name: name})
	}
	return p.(*Peer)
}

func (d *Detector) all(yield func(*Peer) bool) {
	d.peers.Range(func(_, p any) bool { return yield(p.(*Peer)) })
}

// SetMembers sets the number of nodes in the cluster, and forgets those that have left it.
func (d *Detector) SetMembers(count int, isMember func(name string) bool) {
	d.nodes.Store(int64(count))
	for p := range d.all {
		if !isMember(p.name) {
			d.peers.Delete(p.name)
		}
	}
}

// Record counts a measurement of a node.
func (d *Detector) Record(p *Peer, s Sample, now time.Time) {
	blamed, factor := s.charge(d.nodes.Load(), p.isDistant(now))
	isSlow := s.isSlowerThanS3(d.nodes.Load(), blamed)
	if isSlow && s.Waited > S3Response {
		p.stalled.Store(new(now))
	}
	isLate := isSlow && d.isOutpaced(p, s.Kind, float64(blamed)/float64(factor*s.Units), now)
	if isDue := p.record(&s, isLate, now); !isDue {
		return
	}
	d.judging.Lock()
	defer d.judging.Unlock()
	nodes, slow := 1, 0 // the first node is this one
	for other := range d.all {
		nodes++
		if other == p || other.IsPassedOver(now) {
			slow++
		}
	}
	if 3*slow <= nodes {
		p.passOver(s.Kind, now)
	}
}

// isOutpaced reports whether most peers with recent transfers have needed less than fastPace, in nanoseconds for a
// unit. Peers that are much nearer than p are left out.
func (d *Detector) isOutpaced(p *Peer, of Kind, fastPace float64, now time.Time) bool {
	compared, faster, distance := 0, 0, p.distance()
	for other := range d.all {
		pace, isRecent := other.pace(of, now)
		if other == p || !isRecent || 2*other.distance()+nearby < distance {
			continue
		}
		compared++
		isCrowded := of == Stream && pace > crowdedPace
		if pace < fastPace && !isCrowded && !other.hasStalled(now) {
			faster++
		}
	}
	return 2*faster > compared
}

// Slow returns the sorted names of the nodes that are passed over, or are being tried again.
func (d *Detector) Slow(now time.Time) (names []string) {
	for p := range d.all {
		if p.isSlow(now) {
			names = append(names, p.name)
		}
	}
	slices.Sort(names)
	return names
}
