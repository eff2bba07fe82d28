package eviction

const (
	// A ghost has 16 bits: a part of its chunk's hash, whether that was in a main segment, and the tick of its
	// eviction.
	tickBits, mainBit, tagShift = 6, 1 << tickBits, tickBits + 1
	tickMask                    = 1<<tickBits - 1
	// capacityTicks is how many ticks it takes to evict the capacity from one kind of segment.
	capacityTicks = 32
	// ghostTicks is how long a ghost lives. With a longer life, loops among other reads displace the main segments.
	ghostTicks = 30
	// recentTicks is the age up to which a little more room would have kept a ghost's chunk.
	recentTicks = 2
	// There is one slot for each bytesPerGhost of the capacity, if the memory allows it.
	bytesPerGhost, leastGhosts = 512, 1 << 10
	// expiredTogether is how many slots expire visits at a time.
	expiredTogether = 64
)

// ghosts remembers evicted chunks by their hashes. A ghost replaces the one in its slot, so a disk with more chunks
// than there are slots forgets them sooner. One lookup in 500 finds the ghost of another chunk.
type ghosts struct {
	slots     []uint16 // 0 if free
	tickBytes int64
	evicted   [2]int64 // bytes, from segments on probation and from main ones
	next      int      // the slot that expire visits next
	due       float64  // how many it has yet to visit
}

// ghost says whether an evicted chunk was in a main segment, and whether it was evicted recently.
type ghost struct{ wasMain, isRecent bool }

func newGhosts(capacity, memory int64) ghosts {
	slots := max(min(capacity/bytesPerGhost, memory/2), leastGhosts)
	return ghosts{slots: make([]uint16, slots), tickBytes: max(capacity/capacityTicks, 1)}
}

// slot returns the slot of a hash, and the bits that tell its ghost from others.
func (g *ghosts) slot(hash uint64) (slot *uint16, tag uint16) {
	hash *= 0x9e3779b97f4a7c15 // a sample has only small hashes
	return &g.slots[(hash>>16)%uint64(len(g.slots))], max(uint16(hash>>(48+tagShift)), 1)
}

// age returns how many ticks ago a ghost was added.
func (g *ghosts) age(value uint16) int64 {
	return (g.evicted[value&mainBit/mainBit]/g.tickBytes - int64(value)) & tickMask
}

func (g *ghosts) find(hash uint64) (ghost, bool) {
	slot, tag := g.slot(hash)
	age := g.age(*slot)
	return ghost{wasMain: *slot&mainBit != 0, isRecent: age < recentTicks}, *slot>>tagShift == tag && age < ghostTicks
}

func (g *ghosts) add(c Chunk, wasMain bool) {
	slot, value := g.slot(c.Hash)
	value <<= tagShift
	evicted := &g.evicted[0]
	if wasMain {
		evicted, value = &g.evicted[1], value|mainBit
	}
	before := *evicted / g.tickBytes
	*slot = value | uint16(before&tickMask)
	bytes := min(c.Weight*c.Bytes, recentTicks*g.tickBytes)
	*evicted += bytes
	g.expire(bytes)
}

// expire frees the slots of old ghosts, before their ticks come round again. It visits a few for each evicted byte, and
// all within half of a ghost's life.
func (g *ghosts) expire(evicted int64) {
	g.due += float64(evicted) * float64(len(g.slots)) / float64(ghostTicks/2*g.tickBytes)
	for g.due >= expiredTogether {
		some := g.slots[g.next:min(g.next+expiredTogether, len(g.slots))]
		for i, value := range some {
			if value != 0 && g.age(value) >= ghostTicks {
				some[i] = 0
			}
		}
		g.next, g.due = (g.next+len(some))%len(g.slots), g.due-float64(len(some))
	}
}
