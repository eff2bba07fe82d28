package history

import (
	"slices"
	"sync"
	"time"
)

// RecentSpan is how far Recent looks back. It may be longer by the time between two samples.
const RecentSpan = 5 * time.Minute

// Responses counts the responses of one bucket.
type Responses struct {
	All    uint64
	Errors map[int]uint64 // by status
	// NodeDenied and ClientsDenied are the errors for which S3 has denied the node's request, or the client's own.
	NodeDenied, ClientsDenied uint64
}

// Buckets has the responses by the name of the bucket.
type Buckets map[string]Responses

// Recent turns samples of a node's counters into the counts of the last RecentSpan. The zero value counts from the
// node's start. Safe for concurrent use.
type Recent struct {
	mu      sync.Mutex
	samples []bucketsAt // the oldest first
}

type bucketsAt struct {
	time  time.Time
	total Buckets
}

// Sample keeps total, which has the responses since the node started. The caller must not change it afterwards.
func (r *Recent) Sample(now time.Time, total Buckets) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples = slices.DeleteFunc(r.samples, func(s bucketsAt) bool { return now.Sub(s.time) > RecentSpan })
	r.samples = append(r.samples, bucketsAt{now, total})
}

// Since returns how much the counts in total have grown since span before the newest sample. It leaves out buckets and
// statuses without new responses. span is at most RecentSpan.
func (r *Recent) Since(span time.Duration, total Buckets) Buckets {
	before, recent := r.oldest(span), Buckets{}
	for name, now := range total {
		then := before[name]
		added := Responses{
			All: minus(now.All, then.All), Errors: map[int]uint64{},
			NodeDenied:    minus(now.NodeDenied, then.NodeDenied),
			ClientsDenied: minus(now.ClientsDenied, then.ClientsDenied),
		}
		for status, n := range now.Errors {
			if n > then.Errors[status] {
				added.Errors[status] = n - then.Errors[status]
			}
		}
		if added.All > 0 {
			recent[name] = added
		}
	}
	return recent
}

// oldest returns the oldest sample within span of the newest one.
func (r *Recent) oldest(span time.Duration) Buckets {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.samples {
		if r.samples[len(r.samples)-1].time.Sub(s.time) <= span {
			return s.total
		}
	}
	return nil
}
