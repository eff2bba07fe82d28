package status

import (
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/history"
	"rookery/internal/origin/s3client"
)

// A bucket's score is the number of different names that S3 has denied, and halves with each read that it allows. So
// the order of the reads decides, and neither hits nor the misses before a change of rights can hide it.
const (
	// deniedScore is the score from which S3 counts as denying nearly all reads.
	deniedScore = 10
	// maxScore is so low that two allowed reads bring any score below deniedScore.
	maxScore = 32
)

// Denials notices that S3 denies nearly all of this node's reads of a bucket. Anybody who requests names that S3 denies
// can cause that, so it must never change the node's health or readiness. The zero value is ready. Safe for concurrent
// use.
type Denials struct {
	mu       sync.Mutex
	byBucket map[string]denialScore
}

type denialScore struct {
	keys   []object.Key // the oldest first
	denied time.Time    // the last denial
}

// newest returns the last n keys.
func (s denialScore) newest(n int) []object.Key { return s.keys[len(s.keys)-n:] }

// Count counts S3's reply to one of the node's own requests for a configured bucket. Lists are left out, because they
// need another right.
func (d *Denials) Count(bucket string, r *object.Reply) {
	if r.Query != nil || errors.Is(r.Err, s3client.ErrCredentials) {
		return
	}
	refused, ok := errors.AsType[*object.OriginError](r.Err)
	isDenied := ok && (refused.Status == http.StatusUnauthorized || refused.Status == http.StatusForbidden)
	isArchived := ok && refused.Code == "InvalidObjectState" // S3 checks the right first
	d.mu.Lock()
	defer d.mu.Unlock()
	switch s := d.current(bucket); {
	case isDenied && !isArchived:
		if d.byBucket == nil {
			d.byBucket = map[string]denialScore{}
		}
		if !slices.Contains(s.keys, r.Key) {
			s.keys = append(s.keys, r.Key)
		}
		d.byBucket[bucket] = denialScore{s.newest(min(len(s.keys), maxScore)), time.Now()}
	case len(s.keys) > 0:
		d.byBucket[bucket] = denialScore{s.newest(len(s.keys) / 2), s.denied}
	}
}

// DeniesReads reports whether S3 has denied nearly all of the latest reads of a bucket.
func (d *Denials) DeniesReads(bucket string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.current(bucket).keys) >= deniedScore
}

// current returns a bucket's score, which ends history.RecentSpan after the last denial. The caller holds mu.
func (d *Denials) current(bucket string) denialScore {
	s := d.byBucket[bucket]
	if len(s.keys) > 0 && time.Since(s.denied) > history.RecentSpan {
		return denialScore{}
	}
	return s
}
