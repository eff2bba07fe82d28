package ratio

import "container/list"

// sieve is SIEVE (Zhang et al., NSDI 2024): a queue in the order of arrival, with a hand that moves from the
// oldest to the newest object. It evicts the first object that was not read since the hand last passed it.
type sieve struct {
	capacity int64
	held     map[int]*list.Element
	queue    queue
	hand     *list.Element // the next candidate for eviction; nil is the oldest
}

func newSieve(capacity int64) *sieve {
	return &sieve{capacity: capacity, held: make(map[int]*list.Element)}
}

func (p *sieve) read(id int, size int64) bool {
	if at, ok := p.held[id]; ok {
		at.Value.(*entry).reads = 1
		return true
	}
	if size > p.capacity {
		return false
	}
	for p.queue.bytes+size > p.capacity {
		p.evict()
	}
	p.held[id] = p.queue.push(&entry{id: id, size: size})
	return false
}

func (p *sieve) evict() {
	for {
		if p.hand == nil {
			p.hand = p.queue.list.Back()
		}
		at := p.hand
		p.hand = at.Prev()
		if e := at.Value.(*entry); e.reads > 0 {
			e.reads = 0
			continue
		}
		delete(p.held, p.queue.remove(at).id)
		return
	}
}
