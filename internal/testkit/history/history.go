// Package history records the operations on a cluster and its answers, and finds the answers that a purge forbids.
//
// A purge "binds" a GET if the GET must return the version that the origin had when the purge was requested, or a
// newer one. The rules are:
//   - A purge binds every GET that starts after the purge was reported complete.
//   - A write through the cluster counts as a purge. It is requested when the origin has the new version, and is
//     complete when the client has its answer.
//   - A purge, complete or not, also binds later GETs on each node that has applied it. Answers that the object
//     is absent are exempt, because nodes pass them to each other without a purge index.
//   - Soft purges bind nothing. A stale answer that no purge forbids is legal, and so is any error.
//   - Every answer must be exactly one version, complete, and that version must have existed.
//
// Two more rules bind reads after writes that went straight to the origin: one for a change that a node has found
// (changes.go), and one for lists (lists.go).
//
// A read of a name without a TTL needs no purge to bind it. All such reads of an object, by any client, must be
// linearisable with all its changes (confirmed.go).
//
// The package reads no clock. A Recorder uses a counter as a logical clock: if a goroutine saw one event end
// before another began, the first has the lower number. The check therefore also works while a fake clock stands
// still.
package history

import (
	"sync"
	"sync/atomic"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// Moment is a logical timestamp: an event that ended before another began has the lower Moment. Zero means never.
type Moment int64

// Overwrite is one change of an object at the origin. The changes of a key do not overlap, and have consecutive
// versions.
type Overwrite struct {
	Key                object.Key
	Version            int      // starts at 1
	Tags               []string // the tags of this version
	Deleted            bool     // the change deletes the object
	Invoked, Completed Moment
	// ReplacesETag means that the first replica had a strong ETag before, and now has a different one or no
	// object.
	ReplacesETag bool
}

// Purge records one purge.
type Purge struct {
	Scopes []purge.Scope
	Soft   bool
	// Completed is when the purge was reported complete, or zero if it never was.
	Invoked, Completed Moment
	// Seen lists the nodes that were observed to have applied the purge.
	Seen []Observation
	// Write is the outcome of the write that caused the purge.
	Write Write
	// Via describes which node got the request and how it ended, for reports.
	Via string

	sparesLists bool // the purge stands for a change that a node served without ordering a purge
}

// Write is the outcome of a write through the cluster.
type Write int

const (
	// NoWrite is a purge without a write.
	NoWrite Write = iota
	// Acknowledged writes are seen by every later read. Completed is set.
	Acknowledged
	// Pending writes are answered with "X-Rookery-Purge: pending". They bind only the node in Seen, which took the
	// write, including its answers that the object is absent.
	Pending
	// Interrupted writes got no answer, but S3 executed them. Completed is the moment by which their node must
	// have purged the object.
	Interrupted
)

// Observation records that a node had applied a purge by a given moment.
type Observation struct {
	Node string
	At   Moment
}

// Get records one read that did not fail.
type Get struct {
	Key     object.Key
	Version int    // the version served; 0 if the answer was that the object is absent
	Node    string // the node that got the request
	Invoked Moment
	// Completed is when the client had the whole answer.
	Completed Moment
	// Wrong says why the answer is not exactly one complete version. It is "" for an intact answer.
	Wrong string
	// Via describes how the answer was produced, for reports.
	Via string
	// IsConfirmed says that the name has no TTL, so that the read must be strongly consistent, whoever sent it.
	IsConfirmed bool

	// The other fields are optional. The checks of changes and lists use them.

	// IsList says that the version was an entry of a list.
	IsList bool
	// Answered is when the client had the version, which may be before the body.
	Answered Moment
	// FetchedBy is the node that asked S3 for this answer; "" if it came from a cache.
	FetchedBy string
	// Sent is when the answer left FetchedBy. Another node may still delay it, for example for a purge of its own.
	Sent Moment
	// Route lists the node that got the request, and the nodes that answered it about the object during this read.
	Route    []string
	OriginID uint64 // identifies the S3 bucket
}

// Recorder records a history. Its zero value is ready to use. It is safe for concurrent use.
type Recorder struct {
	moment atomic.Int64

	mu         sync.Mutex
	overwrites map[object.Key][]Overwrite // in order of version
	purges     []Purge
	gets       []Get
	changes    []*Change
	orders     []*Order
	lists      []given // in order
	transfers  map[objectVersion][]Transfer
}

// Now returns the next moment. Call it before an operation starts, and after the operation is known to have ended.
func (r *Recorder) Now() Moment { return Moment(r.moment.Add(1)) }

// Overwrite records a change. The caller must record it before the key changes again.
func (r *Recorder) Overwrite(o Overwrite) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.overwrites == nil {
		r.overwrites = make(map[object.Key][]Overwrite)
	}
	r.overwrites[o.Key] = append(r.overwrites[o.Key], o)
}

// Purge records a purge once its outcome is known.
func (r *Recorder) Purge(p Purge) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.purges = append(r.purges, p)
}

// Get records an answer.
func (r *Recorder) Get(g Get) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gets = append(r.gets, g)
}
