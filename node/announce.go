package node

import (
	"context"
	"sync"
	"time"

	"rookery/internal/object"
)

// Announcer passes lists to the other nodes. Safe for concurrent use.
type Announcer interface {
	// Announce makes every other node call ApplyListing, with Sent converted to that node's clock. It
	// returns when all have done so, or after a short wait. It does not modify the listing.
	Announce(ctx context.Context, l *object.Listing)
}

// Announce applies a list that S3 has just answered on all nodes. No client may get the list before
// Announce returns. Query calls it itself.
func (n *Node) Announce(l *object.Listing) {
	if len(l.Entries) == 0 {
		return
	}
	var others sync.WaitGroup
	if n.announcer != nil {
		others.Go(func() { n.announcer.Announce(n.ctx, l) })
	}
	n.ApplyListing(l)
	others.Wait()
}

// announceDocument announces the entries of a document that no client has yet. Then it drops them,
// because only the text counts as a document's memory.
func (n *Node) announceDocument(d *document, bucket object.Key, sent time.Time) {
	n.Announce(&object.Listing{Bucket: bucket.Bucket, Place: bucket.Place, Sent: sent, Replica: d.Replica, Entries: d.Entries})
	text := *d.Document
	text.Entries = nil
	d.Document = &text
}
