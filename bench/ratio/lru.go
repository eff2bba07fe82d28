package ratio

import "container/list"

// lru evicts the least recently used object.
type lru struct {
	capacity int64
	held     map[int]*list.Element
	queue    queue
}

func newLRU(capacity int64) *lru {
	return &lru{capacity: capacity, held: make(map[int]*list.Element)}
}

func (p *lru) read(id int, size int64) bool {
	if at, ok := p.held[id]; ok {
		p.queue.list.MoveToFront(at)
		return true
	}
	if size > p.capacity {
		return false
	}
	for p.queue.bytes+size > p.capacity {
		delete(p.held, p.queue.pop().id)
	}
	p.held[id] = p.queue.push(&entry{id: id, size: size})
	return false
}
