// Package mirror lets a model of the Hugging Face Hub load whenever the cluster has its bytes. It stands on both sides
// of the cache, and the cache does not know it:
//
//   - Origin, behind the cache, answers from cached trees and files before it asks the Hub (origin.go), and chooses the
//     commit of each branch (branch.go).
//   - Reader, before the cache, reads a large file under the name that already has its bytes (reader.go).
//
// All state is in the cache, so it survives restarts and purges end it. The package authorises nothing, and sends no
// request itself. docs/dev/mirror.md has the design.
package mirror

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/origin"
	"rookery/internal/purge"
)

// Cache reads objects as for a client.
type Cache interface {
	Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error)
}

// Inventory finds what the cluster has stored, and keeps memos. It never asks the Hub. See node.Node.Inventory.
type Inventory interface {
	Info(ctx context.Context, key object.Key) *object.Info
	Has(ctx context.Context, key object.Key, info *object.Info, from, to int64) bool
	Open(ctx context.Context, key object.Key, info *object.Info, from, to int64) io.ReadCloser
	Memo(ctx context.Context, key object.Key) string
	PutMemo(ctx context.Context, key object.Key, text string) error
}

// Host is what a node gives to all its mirrors. Its fields may be set after New, but before Start.
type Host struct {
	Cache Cache
	Inventory
	Purges  *purge.State
	Purge   func(ctx context.Context, o purge.Order, wait time.Duration) error
	Log     *slog.Logger
	Metrics *metrics.Set

	jobs   jobs
	checks checks
	trees  parsedTrees
}

// Start must be called before the first read. stop ends the work in the background, and waits for it.
func (h *Host) Start() (stop func()) { return h.jobs.open() }

// Options describe one mirror.
type Options struct {
	Bucket   string
	OriginID uint64
	Refresh  time.Duration
	// Reserves are the patterns of the bucket's reserves, in their order.
	Reserves []string
	// NeedsNoLease says that the bucket serves cached objects without a lease.
	NeedsNoLease bool
}

// remembered bounds each of a mirror's small caches.
const remembered = 4096

// Mirror is one bucket in one configuration. It is safe for concurrent use, and needs no closing.
type Mirror struct {
	Origin *Origin
	Reader *Reader
}

// New returns the mirror of a bucket whose origin is the Hub.
func New(h *Host, hub *origin.Origin, o Options) *Mirror {
	b := &bucket{Host: h, Options: o}
	count := func(metric, label string) *metrics.Counter {
		return h.Metrics.GetOrCreateCounter(fmt.Sprintf("%s{bucket=%q,%s}", metric, o.Bucket, label))
	}
	f := &files{
		bucket:     b,
		matches:    count("rookery_hub_hash_checks_total", `outcome="match"`),
		mismatches: count("rookery_hub_hash_checks_total", `outcome="mismatch"`),
	}
	gone := &deletions{
		bucket: b, ended: cache.NewLoading[string, bool](remembered),
		recent: cache.NewLoading[version, bool](remembered),
		count:  count("rookery_hub_fallbacks_total", `reason="deleted"`),
	}
	return &Mirror{
		Origin: &Origin{Origin: hub, files: f, deletions: gone, branches: &branches{
			files: f, hub: hub, deletions: gone, chosen: cache.NewLoading[string, snapshot](remembered),
			prepared:  cache.NewLoading[string, bool](remembered),
			fallbacks: count("rookery_hub_fallbacks_total", `reason="former_commit"`),
		}},
		Reader: &Reader{
			files: f, hub: hub, complete: cache.NewLoading[string, bool](remembered),
			gate:   &gate{bucket: b, hub: hub, open: cache.NewLoading[hubname.Repo, bool](remembered)},
			homes:  cache.NewLoading[string, *choice](remembered),
			claims: cache.NewLoading[string, string](remembered),
		},
	}
}
