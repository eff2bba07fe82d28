package delegate

import (
	"crypto/sha256"
	"encoding/binary"
	"sync"
	"time"

	"rookery/internal/lib/cache"
)

const (
	// maxPermissions is how many permissions of a bucket are remembered.
	maxPermissions = 10_000
	// maxHeaderBytes limits the header of a remembered permission. AWS allows 2 KiB of user metadata.
	maxHeaderBytes = 4 << 10
)

// permissions are the signed requests that S3 has allowed lately. Safe for concurrent use.
//
// Most signatures are used once, and all expire soon. So a new permission must displace an old one, however often
// that was used, which only an LRU guarantees.
type permissions struct {
	mu  sync.Mutex
	all cache.LRU[requestID, permission]
}

// requestID identifies a signed request with everything that S3 decides by.
type requestID [sha256.Size]byte

func newPermissions() *permissions {
	return &permissions{all: cache.LRU[requestID, permission]{Max: maxPermissions}}
}

func (p *permissions) get(id requestID, now time.Time) (found permission, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	found, ok = p.all.Get(id)
	return found, ok && now.Before(found.until)
}

func (p *permissions) add(id requestID, one permission, now time.Time) {
	if !now.Before(one.until) || one.headerBytes() > maxHeaderBytes {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all.Add(id, one)
}

func (p *permissions) remove(id requestID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all.Remove(id)
}

// id is equal only for requests with the same method, host, path, query, signature and header fields. An access key
// alone proves nothing, because the node cannot verify a signature.
func (q *signedRequest) id() (id requestID) {
	sum := sha256.New()
	add := func(text string) {
		sum.Write(binary.AppendUvarint(nil, uint64(len(text))))
		sum.Write([]byte(text))
	}
	add(q.write.Method)
	add(q.write.Signed.Host)
	add(q.write.Signed.Path)
	add(q.write.Query)
	for _, f := range q.write.Header {
		add(f.Name)
		add(f.Value)
	}
	sum.Sum(id[:0])
	return id
}
