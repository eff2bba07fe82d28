package ratio

import "container/list"

// tinyLFU is W-TinyLFU (Einziger et al., ACM ToS 2017): an LRU window with a hundredth of the capacity, and a
// main cache with two LRU parts, probation and protected. An object that leaves the window enters the main
// cache if it was requested more often than each object it would displace. The counts go up to 15 and are
// exact, without a sketch. They are halved after ten requests for each cached object.
type tinyLFU struct {
	capacity                     int64
	held                         map[int]*list.Element
	window, probation, protected queue
	counts                       map[int]int
	counted                      int // since the counts were halved
}

const mostCounted = 15

func newTinyLFU(capacity int64) *tinyLFU {
	return &tinyLFU{capacity: capacity, held: make(map[int]*list.Element), counts: make(map[int]int)}
}

func (p *tinyLFU) read(id int, size int64) bool {
	p.count(id)
	if at, ok := p.held[id]; ok {
		p.touch(at)
		return true
	}
	if size > p.capacity {
		return false
	}
	p.held[id] = p.window.push(&entry{id: id, size: size})
	for p.window.bytes > p.capacity/100 {
		p.admit(p.window.pop())
	}
	return false
}

func (p *tinyLFU) count(id int) {
	p.counts[id] = min(p.counts[id]+1, mostCounted)
	p.counted++
	if p.counted < 10*len(p.held) || p.counted < 100 {
		return
	}
	p.counted = 0
	for id, n := range p.counts {
		if n /= 2; n == 0 {
			delete(p.counts, id)
		} else {
			p.counts[id] = n
		}
	}
}

// touch makes an object the newest of its part. From probation it moves to the protected part, which has four
// fifths of the main cache.
func (p *tinyLFU) touch(at *list.Element) {
	e := at.Value.(*entry)
	if e.in != &p.probation {
		e.in.list.MoveToFront(at)
		return
	}
	p.probation.remove(at)
	p.held[e.id] = p.protected.push(e)
	for p.protected.bytes > p.mainBytes()*4/5 {
		back := p.protected.pop()
		p.held[back.id] = p.probation.push(back)
	}
}

func (p *tinyLFU) mainBytes() int64 { return p.capacity - p.capacity/100 }

// admit adds an object from the window to probation, if each object it displaces was requested less often.
func (p *tinyLFU) admit(e *entry) {
	for p.probation.bytes+p.protected.bytes+e.size > p.mainBytes() {
		from := &p.probation
		if from.list.Len() == 0 {
			from = &p.protected
		}
		if from.list.Len() == 0 || p.counts[from.list.Back().Value.(*entry).id] >= p.counts[e.id] {
			delete(p.held, e.id)
			return
		}
		delete(p.held, from.pop().id)
	}
	p.held[e.id] = p.probation.push(e)
}
