package listings

import (
	"bytes"
	"crypto/sha256"
	"sync"

	"rookery/internal/lib/cache"
)

const (
	// maxRecentBytes limits the memory of the pages that a node keeps. It is the same on all nodes, so that they keep
	// about the same pages.
	maxRecentBytes = 4 << 20
	// maxRecentPageBytes keeps a single page from evicting most others. It is enough for 1,000 names of the maximum
	// length.
	maxRecentPageBytes = maxRecentBytes / 2
	// recentOverhead estimates the memory that a kept page needs in addition to its bytes.
	recentOverhead = 256
)

// digest is the SHA-256 of an encoded listing. It covers Bucket, OriginID, Entries and Scope, and the replica
// flag.
type digest [sha256.Size]byte

// recentPages keeps the encoded listings that this node has sent or received most recently. Every node receives
// every listing, so a page that this node keeps is probably kept by the others too. The zero value is empty. Safe for
// concurrent use.
type recentPages struct {
	mu    sync.Mutex
	pages cache.LRU[digest, []byte]
	bytes int64
}

// keep stores a copy of an encoded listing as the most recent page. It reports whether the page was kept already.
func (r *recentPages) keep(listing []byte) (d digest, wasKept bool) {
	d = sha256.Sum256(listing)
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, wasKept = r.pages.Get(d); wasKept || len(listing) > maxRecentPageBytes {
		return d, wasKept
	}
	if r.pages.Removed == nil {
		r.pages.Removed = func(_ digest, page []byte) { r.bytes -= pageMemory(page) }
	}
	page := bytes.Clone(listing) // the caller's slice may have much spare capacity
	r.pages.Add(d, page)
	r.bytes += pageMemory(page)
	for r.bytes > maxRecentBytes {
		r.pages.RemoveOldest()
	}
	return d, false
}

// get returns an encoded listing, which the caller must not change, and makes it the most recent page.
func (r *recentPages) get(d digest) (listing []byte, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pages.Get(d)
}

// memory returns the bytes that the pages use.
func (r *recentPages) memory() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bytes
}

func pageMemory(page []byte) int64 { return int64(cap(page)) + recentOverhead }
