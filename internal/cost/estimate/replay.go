package estimate

import (
	"time"

	"rookery/internal/cost/estimate/logs"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// cell says where a request is counted: the indexes of its month and its prefix.
type cell struct{ month, prefix int }

// grid finds the cells of records that come in order of time.
type grid struct {
	starts   []int64        // of the months, and the end of the last one; in milliseconds since 1970
	prefixes map[uint64]int // the indexes of the listed prefixes. All others have the next index
	month    int
}

func newGrid(first, last int64, listed []*prefix) grid {
	g := grid{prefixes: map[uint64]int{}}
	year, month, _ := time.UnixMilli(first).UTC().Date()
	for start := first; start <= last; month++ {
		start = time.Date(year, month, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
		g.starts = append(g.starts, start)
	}
	for i, p := range listed {
		g.prefixes[p.hash] = i
	}
	return g
}

func (g *grid) cellOf(r *record) cell {
	for r.time >= g.starts[g.month+1] {
		g.month++
	}
	i, ok := g.prefixes[r.prefix]
	if !ok {
		i = len(g.prefixes)
	}
	return cell{g.month, i}
}

// sums has a value for each month and for each prefix.
type sums[T any] struct{ months, prefixes []T }

func newSums[T any](g *grid) sums[T] {
	return sums[T]{make([]T, len(g.starts)-1), make([]T, len(g.prefixes)+1)}
}

// countDemand counts a request as a hit, or as passed on to S3 if it cannot be cached.
func countDemand(c *savings.Counts, r *record) {
	requests, bytes, toS3 := savings.DiskRequests, savings.DiskBytes, savings.S3Gets
	switch {
	case r.kind == logs.NotFound:
		requests, bytes = savings.OtherRequests, savings.OtherBytes
		c[savings.NotFoundRequests]++
	case r.kind == logs.List, r.kind == logs.Metadata:
		requests, bytes, toS3 = savings.ListRequests, savings.ListBytes, savings.S3Lists
	case r.is(uncached):
		requests, bytes = savings.OriginRequests, savings.OriginBytes
	}
	c[requests]++
	c[bytes] += uint64(r.sent)
	if r.is(uncached) {
		c[toS3]++
		if r.kind != logs.NotFound {
			c[savings.S3Bytes] += uint64(r.sent)
		}
	}
	if r.is(strong) { // a sample would be off by the reads of the hottest objects
		c[savings.S3Heads]++
	}
}

// read is a request with what all simulated clusters need to know about it.
type read struct {
	record
	cell
	policy  *policy
	version uint32 // changes with the object
	end     int64  // the object's size, or else the end of the furthest read so far. Nothing beyond it is fetched
	client  uint64 // a random number, which selects the node that gets the request

	infoWeight int64  // see sample.infoWeight
	chunks     []pick // of the bytes [from, to)
	probes     []pick // for a HEAD or with isCheckDue: some chunks of the object
	isCheckDue bool   // see replay.isCheckDue
	// aheadTo is where the owner stops to read ahead for a sequential reader; 0 for other readers.
	aheadTo     int64
	aheadChunks []pick
}

// replay prepares the reads of the sample, in order of time.
type replay struct {
	grid
	sample   *sample
	policies []policy

	read        read
	requests    uint64
	writes      uint32
	formerSizes int64                  // see Gaps
	objects     map[uint64]objectState // of those with chunks in the sample
	sequences   [1 << 12]sequence
	checks      [1 << 14]check
}

type objectState struct {
	version uint32
	size    int64
	former  int64 // the size of the version before
	reached int64 // the end of the furthest read
}

// sequence is a reader whose ranges follow each other.
type sequence struct {
	next  uint64 // the hash of the key and the offset where its next range begins
	reads int
}

// check is the last range of an object for which isCheckDue was true.
type check struct {
	key  uint64
	time int64
}

// isCheckDue reports whether a read is a range that revalidates a partly cached object before its TTL ends. Logs do
// not show If-Match, which would exempt it.
func (p *replay) isCheckDue(r *record) bool {
	if !r.is(partial) || r.is(versioned|strong) || !p.policies[r.policy].checksRanges {
		return false
	}
	last := &p.checks[r.key>>32%uint64(len(p.checks))]
	if last.key == r.key && r.time-last.time < justRevalidated {
		return false
	}
	*last = check{r.key, r.time}
	return true
}

// prepare returns nil if a request needs no simulation. The result is valid until the next call.
func (p *replay) prepare(r *record) *read {
	if r.kind == logs.Write {
		p.writes++
		if o, ok := p.objects[r.key]; ok {
			p.objects[r.key] = objectState{version: o.version + 1, size: logs.Unknown}
		}
		return nil
	}
	p.requests++
	if r.is(uncached) {
		return nil
	}
	q := &p.read
	q.infoWeight, q.chunks = p.sample.infoWeight(r.key), p.sample.picks(q.chunks[:0], r.key, r.from, r.to)
	q.aheadTo, q.isCheckDue = p.readAhead(r), p.isCheckDue(r)
	q.aheadChunks = p.sample.picks(q.aheadChunks[:0], r.key, object.Chunks(r.to)*object.ChunkBytes, q.aheadTo)
	if q.infoWeight == 0 && len(q.chunks) == 0 && len(q.aheadChunks) == 0 {
		return nil
	}
	q.record, q.cell, q.policy, q.client = *r, p.cellOf(r), &p.policies[r.policy], mixed(p.requests)
	if r.kind == logs.List {
		q.version = p.writes // the log does not say which lists a write changes
	} else {
		p.identify(q)
	}
	if q.aheadTo > q.end {
		q.aheadTo = q.end
		q.aheadChunks = p.sample.picks(q.aheadChunks[:0], r.key, object.Chunks(r.to)*object.ChunkBytes, q.aheadTo)
	}
	if (r.kind == logs.Head || q.isCheckDue) && q.size <= object.ExtentBytes {
		q.probes = spaced(p.sample.picks(q.probes[:0], r.key, 0, q.size))
	}
	return q
}

// spaced keeps a few chunks, from the first to the last. More would make HEADs of large objects slow.
func spaced(all []pick) []pick {
	const most = 4
	if len(all) <= most {
		return all
	}
	for i := range most {
		all[i] = all[i*(len(all)-1)/(most-1)]
	}
	return all[:most]
}

// identify sets the version of a read's object, and its size if an earlier line has it. Another size is another
// version.
func (p *replay) identify(q *read) {
	o, ok := p.objects[q.key]
	was := o
	switch {
	case !ok, o.size == logs.Unknown:
		o.size = q.size
	case q.kind == logs.NotFound:
		o = objectState{version: o.version + 1, size: logs.Unknown}
	case q.is(looseSize):
		o.size = max(o.size, q.size)
	case q.size != logs.Unknown && q.size != o.size:
		if q.size == o.former && q.size > 0 {
			p.formerSizes += q.infoWeight
		}
		o = objectState{version: o.version + 1, size: q.size, former: o.size}
	}
	if o.reached = max(o.reached, q.to); !ok || o != was {
		p.objects[q.key] = o
	}
	q.version, q.size, q.end = o.version, o.size, max(o.size, o.reached)
	if q.size < q.to {
		q.size = logs.Unknown
	}
}

// readAhead returns up to where a node would fetch for the reader of a range, or 0. The rule is that of node/flight.
func (p *replay) readAhead(r *record) int64 {
	const sequenceReads, maxAhead = 3, 8 << 20
	if !r.is(partial) || r.is(guessed|strong) || r.to == r.size || isSmall(r.size) {
		return 0
	}
	this, next, reads := mixed(r.key+uint64(r.from)), mixed(r.key+uint64(r.to)), 1
	if earlier := &p.sequences[this%uint64(len(p.sequences))]; earlier.next == this {
		reads, *earlier = earlier.reads+1, sequence{}
	}
	p.sequences[next%uint64(len(p.sequences))] = sequence{next, reads}
	length := r.to - r.from
	if reads < sequenceReads || length == 0 || length > maxAhead {
		return 0
	}
	ahead := min(maxAhead, length<<min(reads-sequenceReads, 10))
	return object.ChunkEnd(r.to+ahead-1, object.ExtentEnd(r.to-1, sizeOrMax(r.size)))
}

// smallBytes is the size up to which nodes fetch objects whole, and keep them in memory.
const smallBytes = 256 << 10

func isSmall(size int64) bool { return size != logs.Unknown && size <= smallBytes }

func sizeOrMax(size int64) int64 {
	if size == logs.Unknown {
		return 2 * maxOffset
	}
	return size
}
