package ratio

import "container/list"

// policy is an exact simulation of a cache with a capacity in bytes.
type policy interface {
	// read reads an object and reports whether it was a hit. After a miss, the policy may store the object and
	// evict others.
	read(id int, size int64) bool
}

// policies are the simulated policies. The first one has to be LRU, which has a bar of its own.
var policies = []struct {
	name string
	make func(capacity int64) policy
}{
	{"LRU", func(capacity int64) policy { return newLRU(capacity) }},
	{"S3-FIFO", func(capacity int64) policy { return newS3FIFO(capacity) }},
	{"SIEVE", func(capacity int64) policy { return newSieve(capacity) }},
	{"W-TinyLFU", func(capacity int64) policy { return newTinyLFU(capacity) }},
}

// entry is an object in a queue.
type entry struct {
	id    int
	size  int64
	reads int    // since it was stored, up to the highest number that the policy counts
	in    *queue // its current queue
}

// queue is a list of objects with their total size. The newest is at the front.
type queue struct {
	list  list.List
	bytes int64
}

func (q *queue) push(e *entry) *list.Element {
	e.in = q
	q.bytes += e.size
	return q.list.PushFront(e)
}

func (q *queue) remove(at *list.Element) *entry {
	e := at.Value.(*entry)
	q.bytes -= e.size
	q.list.Remove(at)
	return e
}

// pop removes the oldest entry.
func (q *queue) pop() *entry { return q.remove(q.list.Back()) }
