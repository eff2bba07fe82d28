package prewarm

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"
)

// Order says what a task reads, and how fast.
type Order struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Bucket  string    `json:"bucket"`
	// Prefix selects the objects whose names begin with it.
	Prefix string `json:"prefix,omitempty"`
	// Filter selects some of these objects; nil for all.
	Filter *Filter `json:"filter,omitempty"`
	// Manifest is an object with the keys, see ListReader. ManifestBucket is the configured bucket that has it, and
	// the files that it names.
	Manifest       string `json:"manifest,omitempty"`
	ManifestBucket string `json:"manifest_bucket,omitempty"`
	// S3Buckets are the names of Bucket at S3, one for each replica. The manifest may name them.
	S3Buckets []string `json:"s3_buckets,omitempty"`
	// S3Prefix and ManifestPrefix begin the keys at S3 of the objects in Bucket and in ManifestBucket. Names do not
	// have them.
	S3Prefix       string `json:"s3_prefix,omitempty"`
	ManifestPrefix string `json:"manifest_prefix,omitempty"`
	// Keys says that the list came with the request.
	Keys bool `json:"keys,omitempty"`
	// OnlyCheck says that the task fetches nothing, and counts what is cached.
	OnlyCheck bool `json:"check,omitempty"`
	// AllZones says that each zone with owners of its own has a task with this ID. OtherZones names these zones
	// without that of Node, whether or not they take part. Zones.Start sets it.
	AllZones   bool     `json:"all_zones,omitempty"`
	OtherZones []string `json:"other_zones,omitempty"`
	// Token names the token that has started the task; "" for the admin token. Each token has its own places for tasks,
	// and tokens take turns.
	Token string `json:"token,omitempty"`
	// Node is the node that got the request. New sets it.
	Node string `json:"node"`
	Limits
}

// Limits bound what each node does for a task.
type Limits struct {
	Requests    int   `json:"requests_per_second"`
	Bytes       int64 `json:"bytes_per_second"`
	Concurrency int   `json:"concurrency"`
}

// DefaultLimits apply to what an operator leaves out.
var DefaultLimits = Limits{Requests: 200, Bytes: 100 << 20, Concurrency: 8}

const (
	maxRequests    = 10_000
	maxBytes       = 100 << 30
	minBytes       = 64 << 10
	maxConcurrency = 64
)

// Check returns an error if a limit is out of range.
func (l *Limits) Check() error {
	switch {
	case l.Requests < 1 || l.Requests > maxRequests:
		return fmt.Errorf("requests_per_second must be 1 to %d", maxRequests)
	case l.Bytes < minBytes || l.Bytes > maxBytes:
		return errors.New("bytes_per_second must be 64 KiB to 100 GiB")
	case l.Concurrency < 1 || l.Concurrency > maxConcurrency:
		return fmt.Errorf("concurrency must be 1 to %d", maxConcurrency)
	}
	return nil
}

// sharesPlaces reports whether two orders count against the same limit of tasks in progress.
func (o *Order) sharesPlaces(other *Order) bool {
	return o.Token == other.Token && o.OnlyCheck == other.OnlyCheck
}

// isValid checks an order from another node.
func (o *Order) isValid() bool {
	isFileName := filepath.Base(filepath.Join("/", o.ID)) == o.ID // the list's file has the ID as its name
	return isFileName && o.Check() == nil
}
