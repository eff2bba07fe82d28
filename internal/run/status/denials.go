package status

import (
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// stateSpan is how far a bucket's state at S3 looks back.
const stateSpan = time.Minute

// A bucket's score is the number of reads that S3 has denied within stateSpan, and halves with each read that it
// allows. So the order of the reads decides, and neither hits nor the misses before a change of rights can hide it.
const (
	// deniedScore is the score from which S3 counts as denying nearly all reads.
	deniedScore = 10
	// quietScore replaces deniedScore if S3 has allowed no read within stateSpan.
	quietScore = 3
	// maxScore is so low that two allowed reads bring any score below deniedScore.
	maxScore = 32
)

// Denials notices that S3 denies nearly all of this node's reads of a bucket. Anybody who requests names that S3 denies
// can cause that, so it must never change the node's health or readiness. The zero value is ready. Safe for concurrent
// use.
type Denials struct {
	mu       sync.Mutex
	byBucket map[string]*denialScore
}

type denialScore struct {
	denied  []time.Time // the oldest first
	allowed time.Time   // the last allowed read
}

// keepNewest keeps at most n denials.
func (s *denialScore) keepNewest(n int) { s.denied = s.denied[max(0, len(s.denied)-n):] }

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
	s := d.scoreOf(bucket)
	if isDenied && !isArchived {
		s.denied = append(s.denied, time.Now())
		s.keepNewest(maxScore)
		return
	}
	s.allowed = time.Now()
	s.keepNewest(len(s.denied) / 2)
}

// DeniesReads reports whether S3 has denied nearly all of the latest reads of a bucket.
func (d *Denials) DeniesReads(bucket string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.scoreOf(bucket)
	if time.Since(s.allowed) >= stateSpan {
		return len(s.denied) >= quietScore
	}
	return len(s.denied) >= deniedScore
}

// scoreOf returns a bucket's score, without the denials before stateSpan. The caller holds mu.
func (d *Denials) scoreOf(bucket string) *denialScore {
	if d.byBucket == nil {
		d.byBucket = map[string]*denialScore{}
	}
	s := d.byBucket[bucket]
	if s == nil {
		s = new(denialScore)
		d.byBucket[bucket] = s
	}
	s.denied = slices.DeleteFunc(s.denied, func(at time.Time) bool { return time.Since(at) >= stateSpan })
	return s
}
