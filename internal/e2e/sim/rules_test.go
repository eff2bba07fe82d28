package sim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// stallLimit is the least time for which a node retries a body that has begun.
const stallLimit = 30 * time.Second

// use is the time in which a client read, wrote or purged an object. The file's mu guards it.
type use struct {
	file         *file
	began, ended time.Time // ended is zero until then
}

func (f *file) beginUse() *use {
	f.mu.Lock()
	defer f.mu.Unlock()
	u := &use{file: f, began: time.Now()}
	f.uses = append(f.uses, u)
	return u
}

func (u *use) end() {
	u.file.mu.Lock()
	defer u.file.mu.Unlock()
	u.ended = time.Now()
}

// isShared reports whether another client has used the object since a second before this use began.
func (u *use) isShared() bool {
	u.file.mu.Lock()
	defer u.file.mu.Unlock()
	return slices.ContainsFunc(u.file.uses, func(o *use) bool {
		return o != u && (o.ended.IsZero() || o.ended.After(u.began.Add(-time.Second)))
	})
}

// checkRefusal checks a response with an error status, and returns the read's outcome.
func (x *transfer) checkRefusal(status int, text string) (outcome string) {
	switch {
	case x.life.Err() != nil:
		return "its node has ended"
	case x.ctx.Err() != nil:
		return "the client has left"
	case strings.Contains(text, "The object is changing") && x.mayHaveSpentRestarts():
		return "status 503, because three versions in a row were replaced"
	case x.mayFail && status >= http.StatusInternalServerError:
		return "an expected failure"
	case status < http.StatusInternalServerError || !x.world.areFaultsOn.Load():
		x.world.fail(x.file, "%v got the status %d, want the object: %s", x, status, text)
	}
	return fmt.Sprint("status ", status)
}

// mayHaveSpentRestarts reports whether S3 can have replaced the version of each attempt. A read starts again at most
// twice, and its first version may have been replaced before it began.
func (x *transfer) mayHaveSpentRestarts() bool {
	x.file.mu.Lock()
	defer x.file.mu.Unlock()
	n := len(x.file.versions)
	return n > 3 && !x.file.versions[n-2].created.Before(x.use.began)
}

// checkCut checks that the manual has a reason for a body that has ended early, and returns the read's outcome.
func (x *transfer) checkCut(err error) (outcome string) {
	reason := x.whyVersionIsGone()
	if reason == "" && x.mayHaveStalled() {
		reason = "S3 has stalled"
	}
	if reason == "" {
		x.world.fail(x.file, "%v was cut after %d bytes (%v), want the whole body", x, x.received, err)
	}
	return "cut, because " + reason
}

// whyVersionIsGone returns the exception of docs/guide/freshness.md that lets a body outlive its version, or "".
func (x *transfer) whyVersionIsGone() string {
	_, replaced, _ := x.file.find(x.version.etag)
	switch {
	case replaced.IsZero() || x.file.key.Bucket == versioned:
		return ""
	case !replaced.Before(x.use.began):
		return "the object was overwritten during the read"
	case x.form == open:
		return "an open range of an overwritten object began at once"
	case x.use.isShared():
		return "another client's GET or purge met the check of an overwritten object"
	case x.world.areFaultsOn.Load():
		return "a fault or an eviction met the check of an overwritten object"
	case x.world.lostRecords() > x.lostBefore:
		return "a crash has damaged a block of an overwritten object"
	}
	return ""
}

// lostRecords returns how many records the running nodes have found damaged by a crash.
func (w *world) lostRecords() (count uint64) {
	for _, p := range w.processes() {
		count += p.metrics.GetOrCreateCounter("rookery_lost_records_total").Get()
	}
	return count
}

// mayHaveStalled reports whether S3 can have sent nearly nothing for as long as docs/guide/operations.md requires for a cut.
func (x *transfer) mayHaveStalled() bool {
	x.file.mu.Lock()
	defer x.file.mu.Unlock()
	outage := x.world.lastOutage.Load()
	hasHung := x.file.hung.After(x.use.began) || outage != nil && outage.After(x.use.began)
	return hasHung && time.Since(x.use.began) >= stallLimit
}
