package cluster

import (
	"time"

	"github.com/zeebo/xxh3"
)

// Complaints are the faults that a node announces, so that the others can work around them.
type Complaints struct {
	Buckets NameSet // those whose S3 the node cannot use
	Nodes   NameSet // those that it passes over because they are slow
	// Offered has the buckets that another node cannot use, and whose S3 has responded to this node since.
	Offered NameSet

	Delayed NameSet       // the buckets whose S3 responds late to the node
	Delay   time.Duration // a lower bound on the time of those responses
	Prompt  NameSet       // the buckets that are delayed for another node, and far faster for this one
}

// NameSet is a Bloom filter of a few names, which fits into a node's metadata. A set of one name also has one in 10,000
// others, and a set of five one in 100. The zero value is empty.
type NameSet uint64

// NameSetOf returns the set of some names.
func NameSetOf(names ...string) (set NameSet) {
	for _, name := range names {
		hash := xxh3.HashString(name)
		set |= 1<<(hash%64) | 1<<(hash>>6%64) | 1<<(hash>>12%64)
	}
	return set
}

// Has reports whether a name may be in the set.
func (s NameSet) Has(name string) bool { return s != 0 && NameSetOf(name)&^s == 0 }

// SetComplaints announces this node's complaints. The only error is ErrClosed.
func (c *Cluster) SetComplaints(all Complaints) error {
	return c.update(func(m *meta) error {
		m.complaints = all
		return nil
	})
}
