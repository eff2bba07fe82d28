package config

import (
	"math"
	"slices"
	"time"

	"rookery/internal/object"
)

// Events bounds the journal of events and the clients' streams, and has the queues with S3's notifications.
type Events struct {
	Keep       time.Duration
	DiskBytes  int64 // see Config.JournalBytes
	MaxStreams int
	Queues     []Queue
	// WebhookEndpoint is the store that calls the webhook, in the form of Queue.Endpoint.
	WebhookEndpoint string
}

func (e *Events) keys() keys {
	return keys{
		key("keep", duration(&e.Keep, 24*time.Hour, time.Second, 30*24*time.Hour).live(), "1h",
			"How long clients can resume"),
		key("disk", size(&e.DiskBytes, 256*mib, 64<<10, math.MaxInt64).live(), "1GiB",
			"The journal's part of the cache's disk, at most an eighth"),
		key("max_streams", integer(&e.MaxStreams, 5000, 1_000_000).live(), "20000",
			"Streams per node. Further ones get 503"),
		e.queuesKey(),
		nested("webhook", part(keys{
			key("endpoint", text(&e.WebhookEndpoint, notifyingStore, "").as("", "unknown").live(), "aws",
				"The origin that sends to `POST /admin/events/s3`, unless the call has `?endpoint=`"),
		})),
	}
}

// notifyingStore is the form of a store that sends notifications.
var notifyingStore = form{"URL without a path, or `aws`", func(text string) (kept, problem string) {
	if text == "aws" {
		return text, ""
	}
	return endpoint.check(text)
}}

// HasEvents reports whether a bucket has events, so that the node keeps a journal.
func (c *Config) HasEvents() bool {
	return slices.ContainsFunc(c.Buckets, func(b Bucket) bool { return b.Events })
}

// JournalBytes returns the limit of the journal. The journal is never evicted, so it must leave room for the cache and
// for the council's log.
func (c *Config) JournalBytes() int64 { return min(c.Events.DiskBytes, c.Cache.DiskBytes/8) }

// SameS3 reports whether the buckets that clients know by two names read from one bucket at S3 first. Purges of
// writes go by the name at S3 alone, so they also reach buckets of other endpoints. views is the result of Views.
func (c *Config) SameS3(views object.Views, one, other string) bool {
	if one == other {
		return true
	}
	a, b := c.Bucket(one), c.Bucket(other)
	if a == nil || b == nil {
		return false
	}
	viewA, _ := views.Of(one)
	viewB, _ := views.Of(other)
	return a.Identity != "" && a.Identity == b.Identity ||
		a.S3.Endpoint == b.S3.Endpoint && a.S3.Store() == b.S3.Store() && viewA.Bucket == viewB.Bucket
}
