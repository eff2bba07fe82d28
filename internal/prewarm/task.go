package prewarm

import (
	"time"
)

// State is what a task or a node's share of it does.
type State string

// The states. The last three are final.
const (
	Listing   State = "listing" // the list is being made
	Waiting   State = "waiting" // another task of its token is before this one
	Warming   State = "warming"
	Complete  State = "complete"
	Cancelled State = "cancelled"
	Failed    State = "failed"
)

// Ended reports whether the state is final.
func (s State) Ended() bool { return s == Complete || s == Cancelled || s == Failed }

// Task is an order and its progress.
type Task struct {
	Order
	State State `json:"state"`
	// Reason says why the task has failed.
	Reason string     `json:"reason,omitempty"`
	Ended  *time.Time `json:"ended,omitempty"`
	Listed Listed     `json:"listed"`
	Counts
	// SecondsLeft is an estimate; nil while there is none.
	SecondsLeft *int64    `json:"seconds_left,omitempty"`
	Errors      []Failure `json:"errors"`
	Nodes       []Share   `json:"nodes"`
	// Zones has each zone's part of a task with AllZones. Listed and Counts are then the sums of all zones.
	Zones []ZoneShare `json:"zones,omitempty"`
}

// Listed is the size of a task's list, so far while State is Listing.
type Listed struct {
	Objects int64 `json:"objects"`
	Bytes   int64 `json:"bytes"` // of the objects whose size is in the list
	// Unsized is how many objects have no size in the list.
	Unsized int64 `json:"without_size,omitempty"`
}

// Counts are the objects that a task is done with.
type Counts struct {
	Objects int64 `json:"objects"`
	Fetched int64 `json:"fetched"` // read, and stored if the disk accepts them
	// Cached objects were there already, and fresh.
	Cached int64 `json:"already_cached"`
	// Refused objects may not be cached (no-store, private).
	Refused int64 `json:"not_cacheable"`
	Failed  int64 `json:"failed"`
	Bytes   int64 `json:"bytes"` // read
	// Only a check has these: the objects that are not wholly cached, those of Cached whose next read revalidates them,
	// and the cached bytes.
	Uncached    int64 `json:"not_cached,omitempty"`
	Expired     int64 `json:"expired,omitempty"`
	CachedBytes int64 `json:"cached_bytes,omitempty"`
	// Unknown counts those of Uncached whose owner has not answered.
	Unknown int64 `json:"unknown,omitempty"`
}

func (c *Counts) add(o *Counts) {
	c.Objects += o.Objects
	c.Fetched += o.Fetched
	c.Cached += o.Cached
	c.Refused += o.Refused
	c.Failed += o.Failed
	c.Bytes += o.Bytes
	c.Uncached += o.Uncached
	c.Unknown += o.Unknown
	c.Expired += o.Expired
	c.CachedBytes += o.CachedBytes
}

// Share is what one node does for a task.
type Share struct {
	Node  string `json:"node"`
	State State  `json:"state"`
	// Pause says why the node pauses; "" if it does not.
	Pause string `json:"pause,omitempty"`
	Counts
	Errors []Failure `json:"errors,omitempty"` // only between nodes
}

// isAtLeast reports whether a share counts as much as an earlier state of it, or more.
func (s Share) isAtLeast(earlier Share) bool {
	return s.Objects >= earlier.Objects && s.Bytes >= earlier.Bytes
}

// Failure is an object that could not be read.
type Failure struct {
	Key   string `json:"key"`
	Error string `json:"error"`
	Node  string `json:"node"`
}

// maxFailures is how many failures a node keeps as examples.
const maxFailures = 10
