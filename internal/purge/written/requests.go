package written

import (
	"crypto/sha256"
	"encoding/hex"
	"hash/maphash"
	"strings"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// requestInID precedes the digest of S3's request ID, at the end of an order's ID.
const requestInID = "-request-"

// WithRequest returns the ID for a write's order that also names the request, which S3 must have completed. request is
// the x-amz-request-id of S3's response. The store's events for the write have the same value.
func WithRequest(id, request string) string { return id + requestInID + digest(request) }

func digest(request string) string {
	sum := sha256.Sum256([]byte(request))
	return hex.EncodeToString(sum[:16])
}

func (l *Log) addRequest(o *purge.Order) {
	_, request, ok := strings.Cut(o.ID, requestInID)
	if !ok {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range o.Scopes {
		l.requests.Add(maphash.Comparable(l.seed, [...]string{request, s.Bucket, s.Name}), struct{}{})
	}
}

// HasPurged reports whether this node has applied a purge of the object that was ordered after S3 had completed the
// request. It may return false for an old write.
func (l *Log) HasPurged(request string, key object.Key) bool {
	hash := maphash.Comparable(l.seed, [...]string{digest(request), key.Bucket, key.Name})
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.requests.Get(hash)
	return ok
}
