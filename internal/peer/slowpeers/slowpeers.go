// Package slowpeers finds the nodes that send far more slowly than their peers. It does no I/O: package peer reports
// its transfers.
//
// Reads skip ("pass over") a slow node, and its objects are then fetched from S3 again. So the rules are cautious:
//
//   - Only waits that the node itself must have caused count against it, and concurrent waits are divided among the
//     transfers. For a node with a long round trip, each wait counts in full, because queueing does not explain it.
//   - The peers that the node is compared with are measured by the total time of single transfers, including their
//     waits for S3 and for clients.
//   - A node that is at least as fast as S3 is never slow.
//   - At most a third of the nodes are slow.
//
// A node must be 10 times slower than most in a cluster of three, 20 times in one of four, and so on up to 100, because
// more readers share each link. It is also slow if its round trip exceeds 150 ms, and most others respond ten times
// sooner.
package slowpeers

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A node counts as slow only if most of its peers are faster by a certain factor. The factor is slowFactor times
	// the number of further nodes that may be competing with this node for the suspect's bandwidth, and is capped at
	// mostFactor. slowFactor is high because clients read ten ranges at once, and TCP shares a saturated link unevenly
	// among such reads.
	slowFactor, mostFactor = 10, 100
	// S3Response is the assumed time to the first byte of a slow request to S3.
	S3Response = 150 * time.Millisecond
	// s3BytesPerSecond is the assumed throughput of a slow request to S3. A node counts as being as fast as S3 if it
	// delivers this rate to each of its possible readers. Every other node is a possible reader, but at most
	// mostReaders readers are counted.
	s3BytesPerSecond, mostReaders = 16 << 20, 16
	// crowdedPace is 8 MB/s, expressed in nanoseconds per byte. A peer that sends more slowly than this never counts as
	// faster than another node. Such a low speed suggests that the links are saturated. On saturated links any
	// connection may stall for seconds after losing packets, so a stall is no evidence against one node.
	crowdedPace = 125
	// stalledFor is how long a peer's speed is distrusted after one of its transfers has stalled. During that time the
	// peer never counts as faster than another node. When all links lose packets, every node has both fast transfers
	// and stalls, so a peer's fast transfers do not prove that another node is slow.
	stalledFor = 5 * time.Second
	// recentFor is how long the samples of a node stay valid.
	recentFor = 30 * time.Second
	// nearby is the tolerance in deciding whether one node is much nearer than another: smaller differences between
	// their round-trip times are ignored.
	nearby = 2 * time.Millisecond
)

// Kind is a kind of measurement. Only measurements of the same kind are compared.
type Kind int

// These are the kinds of measurement.
const (
	Response Kind = iota // the time until the last byte of a small cache hit
	Stream               // the time to receive some bytes of a longer body
	Head                 // the time for a cache hit without a body, which a saturated link hardly delays
	kinds
)

// Sample is one measurement of a node.
type Sample struct {
	Kind Kind
	// Units is the number of bytes for a Stream, and otherwise 1.
	Units int64
	// Waited is the waiting time that only the node or the link to it can have caused. Share is the same time, but with
	// each wait divided by the number of concurrent waits.
	Waited, Share time.Duration
	// Late is set only for a Stream whose head took longer than S3Response to arrive. It is the time beyond S3Response.
	// Share includes this delay, but Waited does not.
	Late time.Duration
	// Elapsed is the total time that the transfer of Units took, including delays that the node did not cause.
	Elapsed time.Duration
}

// charge returns how much of the sample's time counts against the node, and how many times faster the node's peers must
// be for the node to count as slow.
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

// Detector records the speeds of all other nodes, and decides which nodes are slow. The zero value is ready to use.
// Safe for concurrent use.
type Detector struct {
	peers sync.Map     // maps a node's name to its *Peer
	nodes atomic.Int64 // number of nodes in the cluster
	// judging is held while a node is marked as slow, so that concurrent decisions cannot mark more than a third of the
	// nodes.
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

// SetMembers sets the number of nodes in the cluster, and deletes the measurements of nodes that have left the cluster.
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
	nodes, slow := 1, 0 // start at 1 to count this node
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

// isOutpaced reports whether most peers with recent transfers have been faster than fastPace, in nanoseconds per unit.
// It ignores peers whose round-trip time is much shorter than that of p.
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

// Slow returns the sorted names of the nodes that are being skipped, or were skipped recently and have not yet shown
// that they are fast again.
func (d *Detector) Slow(now time.Time) (names []string) {
	for p := range d.all {
		if p.isSlow(now) {
			names = append(names, p.name)
		}
	}
	slices.Sort(names)
	return names
}
