// Package mirror lets a model of the Hugging Face Hub load whenever the cluster has its bytes. It stands on both sides
// of the cache, and the cache does not know it:
//
//   - Origin, behind the cache, answers from cached trees and files before it asks the Hub (origin.go), and chooses the
//     commit of each branch (branch.go).
//   - Reader, before the cache, reads a large file under the name that already has its bytes (reader.go).
//
// All state is in the cache, so it survives restarts and purges end it. The package authorises nothing, and sends no
// request itself.
//
// # Files by their hash
//
// The bytes of a large file stay under the first name at which a client read them: their home. A memo, which is an
// empty object with a short text, leads from the repository and the hash to the home. A small file is copied from its
// home to each commit that is read, so its hits need no memo.
//
// A separate object for each hash would be simpler, but a reservation's pattern would not match it, and the files that
// are already cached would have to be copied.
//
// A memo is only a hint. The reader compares the ETags, so a wrong or lost memo costs a fetch, and never gives wrong
// bytes. Two nodes that claim one hash at once may both fetch it.
//
// A node checks the hashes of large files one at a time, from stored bytes. A memo keeps other nodes from repeating the
// check.
//
// # The commit of a branch
//
// A branch's object records its last eight commits, each with the repository's id at that time. The mirror goes through
// them, oldest first, to find those that clients could use during an outage. For each commit, it takes the files that
// clients have read at the last usable commit before it. The commit loads, and is thus usable too, if the cluster has
// its version of each of those files. A file counts as read if it is fully cached, so a hit need not record anything.
//
// The comparison ends after 3 s, because a client is waiting. It skips the remaining files, so the newest commit may
// wrongly count as one that loads. If only the Hub's CDN then fails, the branch goes on announcing that commit. The
// mirror compares again when the Hub fails or names another commit.
//
// What the branch announces depends on the Hub:
//
//   - If the Hub names a commit that loads, the branch announces it, and is fresh for the setting refresh.
//   - If the Hub names a commit that lacks files, and sends the first byte of one, the branch announces it for at most
//     10 s.
//   - If the Hub names a commit, and fails to send its tree, a small file or that byte, the branch announces the newest
//     commit that loads. It is fresh for 5 minutes if it goes back, and otherwise for at most 10 s.
//   - If the Hub fails, the branch announces the newest commit that loads. It is fresh for 5 minutes if it goes back.
//     Otherwise the cached object is served stale.
//
// Files stay fresh for a year, so a gate before the cache reads the repository's refs/:access first (gate.go). Each
// node remembers a result that is no refusal for at most 10 s. If the Hub refuses a cached branch or description, the
// mirror refreshes refs/:access, and purges the repository's prefix softly.
//
// The mirror records a repository's rename like a commit, and redirects clients from the former name. It reuses the
// files that are cached under the former name only while the Hub redirects that name to the new one. If the Hub stops
// doing so, the mirror drops that name's history, because it may now be another repository.
//
// # Purges and leases
//
// A mirror does not purge replaced versions (Freshness.ExpiresOnly). Such a purge would cover the new version too, and
// a branch would lose its history if the Hub failed just then. Copies on other nodes expire with the owner's object
// instead.
//
// The mirror does not use a cached tree, a home or a former commit in place of an object that was purged after they
// were cached. Without a lease, the mirror serves nothing in place of the Hub.
//
// # Renamed repositories
//
// A renamed repository keeps its cached bytes only if the first request after the rename uses its old id.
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
