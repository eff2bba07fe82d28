package estimate

import (
	"rookery/internal/cost/estimate/logs"
	"rookery/internal/cost/forecast"
	"rookery/internal/object"
)

const (
	// infoBytes is about what a node stores besides the bytes of a chunk: headers, the key, and entries of the index.
	infoBytes = 512
	// maxWatched limits the nodes whose memory and copies are simulated. They stand for all nodes.
	maxWatched = 3
	// maxAnswers is how many 404s a node keeps.
	maxAnswers = 10_000
)

// usage is what the nodes request from S3 and from other zones. The figures of a sample are scaled up.
type usage struct {
	misses             float64 // reads whose first bytes, or whose headers, came from S3
	gets, heads, lists float64
	revalidations      float64 // they are in heads too, or in the demand
	bytes, zoneBytes   float64
}

func (u *usage) add(other *usage) {
	u.misses += other.misses
	u.gets += other.gets
	u.heads += other.heads
	u.lists += other.lists
	u.revalidations += other.revalidations
	u.bytes += other.bytes
	u.zoneBytes += other.zoneBytes
}

// entry is a cached chunk. That of an object's first chunk also has its info, even without any bytes.
type entry struct {
	// validated is when the info was last revalidated. For other chunks it is when they were read ahead, until their
	// first read.
	validated int64
	version   uint32
	blocks    blockSet
	fetches   uint8 // how many fetches have stored the blocks
}

// cluster is a model of the nodes with one layout and one size of disk. It applies their rules for freshness, ranges
// and copies (see packages node and flight), but requests take no time, and nothing fails.
type cluster struct {
	result

	sharedSize int64   // see savings.Prices.SharedSize
	isExact    bool    // the sample has all chunks
	copyShare  float64 // cluster.copies
	copied     float64 // bytes of all copies so far
	watched    int     // the first nodes

	// Each cache stands for those of several nodes. Its hashes include the zone or the node.
	disks       *disk
	memory      *forecast.Cache[entry]
	remoteReads remoteReads
	answers     *forecast.Cache[entry] // 404s and lists; each has the size 1

	// These describe the current read.
	node  int    // that gets the client's request
	owner int    // of the object
	salt  uint64 // for the hashes in disks
	used  usage
}

func newCluster(o *Options, l Layout, diskBytes int64, g *grid, isExact bool) *cluster {
	watched := min(l.Nodes, maxWatched)
	memory := forecast.NewCache[entry](int64(watched) * o.HotBytes)
	return &cluster{
		result:     result{l, diskBytes, newSums[usage](g)},
		sharedSize: o.Prices.SharedSize(), isExact: isExact, copyShare: o.Copies,
		watched: watched, disks: newDisk(l.Nodes, diskBytes, memory), memory: memory,
		remoteReads: newRemoteReads(int64(watched) * diskBytes),
		answers:     forecast.NewCache[entry](int64(l.Nodes) * maxAnswers),
	}
}

// entriesPerChunk returns how many entries the caches of a layout may have for each chunk.
func (l Layout) entriesPerChunk() int {
	if l.Spread == SpreadCluster {
		return 1 + min(l.Nodes, maxWatched)
	}
	return l.Zones + min(l.Nodes, maxWatched)
}

// saltOf makes the hashes of a zone or a node differ from those of the others.
func saltOf(n int) uint64 { return uint64(n+1) * 0x9e3779b97f4a7c15 }

// serve simulates a read.
func (c *cluster) serve(q *read) {
	c.route(q)
	c.used = usage{}
	switch q.kind {
	case logs.NotFound:
		c.serveCached(q, q.policy.notFound, usage{gets: 1})
	case logs.List:
		c.serveCached(q, q.policy.lists, usage{lists: 1, bytes: float64(q.sent)})
	default:
		c.serveObject(q)
	}
	if q.is(strong) { // countDemand has counted its request
		c.used.heads = 0
	}
	if c.used != (usage{}) {
		c.usage.months[q.month].add(&c.used)
		c.usage.prefixes[q.cell.prefix].add(&c.used)
	}
}

// route chooses the nodes. All nodes get equally many requests. Node n is in the zone n modulo Zones.
func (c *cluster) route(q *read) {
	c.node, c.owner, c.salt = below(q.client, c.Nodes), below(q.key, c.Nodes), 0
	if c.Zones > 1 && (c.Spread == SpreadZone || c.Spread == SpreadAuto && sizeOrMax(q.size) > c.sharedSize) {
		zone := c.node % c.Zones
		c.owner, c.salt = zone+c.Zones*below(q.key, (c.Nodes-zone+c.Zones-1)/c.Zones), saltOf(zone)
	}
}

// below maps the high bits of a hash to the numbers below n. The sample depends on the low bits.
func below(hash uint64, n int) int { return int(hash >> 32 * uint64(n) >> 32) }

// serveCached simulates a 404 or a list, which are cached for a fixed time. cost is that of one request to S3.
func (c *cluster) serveCached(q *read, ttl int64, cost usage) {
	e := c.answers.Get(q.key + c.salt)
	if e != nil && e.version == q.version && q.time-e.validated < ttl {
		return
	}
	w := float64(q.infoWeight)
	c.used = usage{gets: w * cost.gets, lists: w * cost.lists, bytes: w * cost.bytes}
	c.answers.Put(q.key+c.salt, q.infoWeight, entry{validated: q.time, version: q.version})
}

func (c *cluster) serveObject(q *read) {
	if q.infoWeight == 0 {
		c.readChunks(q, false)
		return
	}
	if _, ok := c.inMemory(q, c.node); ok {
		return
	}
	info, ok := entry{}, false
	if c.owner != c.node {
		info, ok = c.inMemory(q, c.owner)
	}
	if ok {
		c.countTransfer(q.infoWeight * (q.to - q.from))
	} else {
		var isCold bool
		info, isCold = c.lookUp(q)
		c.readChunks(q, isCold)
		c.keepOnOwner(q)
	}
	if c.owner != c.node && c.node < c.watched && isSmall(q.size) && q.to-q.from == q.size && c.used.misses == 0 {
		c.memory.Put(q.key+saltOf(c.node), q.infoWeight*(infoBytes+q.size), info)
	}
}

// inMemory returns the info of a small object if a node can answer from its memory.
func (c *cluster) inMemory(q *read, node int) (entry, bool) {
	if node >= c.watched || !isSmall(q.size) {
		return entry{}, false
	}
	e := c.memory.Get(q.key + saltOf(node))
	if e == nil || e.version != q.version || q.revalidates(q.time-e.validated, true) {
		return entry{}, false
	}
	return *e, true
}

// keepOnOwner puts a small object into its owner's memory, once the owner has all of its bytes.
func (c *cluster) keepOnOwner(q *read) {
	if c.owner >= c.watched || !isSmall(q.size) || q.kind != logs.Get {
		return
	}
	if stored := c.disks.Find(q.key + c.salt); stored != nil && stored.blocks == blocksOf(0, q.size) {
		stored.inMemory = q.key + saltOf(c.owner)
		c.memory.Put(stored.inMemory, q.infoWeight*(infoBytes+q.size), stored.entry)
	}
}

// countTransfer counts bytes that the owner sends to the client's node.
func (c *cluster) countTransfer(bytes int64) {
	if c.node < c.watched && c.node%c.Zones != c.owner%c.Zones {
		c.used.zoneBytes += float64(bytes) * float64(c.Nodes) / float64(c.watched)
	}
}

// revalidates reports whether the read revalidates an info of that age. isWhole says that all bytes are cached.
func (q *read) revalidates(age int64, isWhole bool) bool {
	isCheckedHead := q.kind == logs.Head && !q.is(versioned) && q.policy.revalidatesHead(age, isWhole)
	return age >= q.policy.ttl(&q.record) || isCheckedHead
}

// isWhole reports whether the owner has all bytes of a read's object, as far as the sample shows. Like a node, it
// cannot tell for several extents.
func (c *cluster) isWhole(q *read) bool {
	if sizeOrMax(q.size) > object.ExtentBytes {
		return false
	}
	for _, p := range q.probes {
		e := c.disks.Find(chunkID(q.key, p.number) + c.salt)
		if e == nil || e.version != q.version || e.blocks != blocksOf(0, q.size-p.number*object.ChunkBytes) {
			return false
		}
	}
	return true
}

// lookUp gets the object's info on its owner, and asks S3 if it is missing (isCold) or stale.
func (c *cluster) lookUp(q *read) (info entry, isCold bool) {
	w := float64(q.infoWeight)
	e := c.disks.Find(q.key + c.salt)
	if e == nil || e.version != q.version {
		if q.from == q.to { // otherwise the info comes with the bytes
			c.used.heads += w
			c.used.misses += w
		}
		info = entry{validated: q.time, version: q.version}
		c.disks.put(q.key+c.salt, infoBytes, q.infoWeight, info)
		return info, true
	}
	if e.blocks == 0 {
		c.disks.Read(q.key + c.salt)
	}
	age := q.time - e.validated
	if q.revalidates(age, false) && q.revalidates(age, c.isWhole(q)) {
		c.used.heads += w // or a conditional GET, which has the same price
		c.used.revalidations += w
		e.validated = q.time
	}
	return e.entry, false
}
