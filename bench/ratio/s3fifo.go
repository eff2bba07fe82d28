package ratio

import "container/list"

// s3fifo is S3-FIFO (Yang et al., SOSP 2023). New objects enter a small queue with a tenth of the capacity.
// Those that are read more than once there move to the main queue. The others are evicted, and their ids are
// kept as ghosts. A ghost that is read again enters the main queue. An object stays in the main queue for one
// more round for each of up to three reads.
type s3fifo struct {
	capacity    int64
	held        map[int]*list.Element
	small, main queue
	ghosts      map[int]*list.Element
	ghost       queue
}

const (
	mostReads    = 3 // highest number of reads that S3-FIFO counts
	promoteAbove = 1 // more reads than this in the small queue move an object to the main queue
)

func newS3FIFO(capacity int64) *s3fifo {
	return &s3fifo{capacity: capacity, held: make(map[int]*list.Element), ghosts: make(map[int]*list.Element)}
}

func (p *s3fifo) smallest() int64 { return p.capacity / 10 }

func (p *s3fifo) read(id int, size int64) bool {
	if at, ok := p.held[id]; ok {
		e := at.Value.(*entry)
		e.reads = min(e.reads+1, mostReads)
		return true
	}
	if size > p.capacity {
		return false
	}
	for p.small.bytes+p.main.bytes+size > p.capacity {
		p.evict()
	}
	to := &p.small
	if at, ok := p.ghosts[id]; ok {
		p.ghost.remove(at)
		delete(p.ghosts, id)
		to = &p.main
	}
	p.held[id] = to.push(&entry{id: id, size: size})
	return false
}

func (p *s3fifo) evict() {
	if p.small.bytes >= p.smallest() || p.main.list.Len() == 0 {
		p.evictSmall()
	} else {
		p.evictMain()
	}
}

// evictSmall evicts the oldest object of the small queue with too few reads. Older ones with more reads move to
// the main queue.
func (p *s3fifo) evictSmall() {
	for p.small.list.Len() > 0 {
		e := p.small.pop()
		if e.reads <= promoteAbove {
			delete(p.held, e.id)
			p.addGhost(e)
			return
		}
		e.reads = 0
		p.held[e.id] = p.main.push(e)
		if p.main.bytes > p.capacity-p.smallest() {
			p.evictMain()
		}
	}
}

func (p *s3fifo) evictMain() {
	for {
		e := p.main.pop()
		if e.reads == 0 {
			delete(p.held, e.id)
			return
		}
		e.reads--
		p.held[e.id] = p.main.push(e)
	}
}

// addGhost adds a ghost. The total size of the ghosts is limited to the capacity of the main queue.
func (p *s3fifo) addGhost(e *entry) {
	p.ghosts[e.id] = p.ghost.push(e)
	for p.ghost.bytes > p.capacity-p.smallest() {
		delete(p.ghosts, p.ghost.pop().id)
	}
}
