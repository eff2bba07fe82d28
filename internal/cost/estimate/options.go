package estimate

import (
	"net/http"
	"time"

	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// The values of cluster.spread.
const (
	SpreadCluster = "cluster"
	SpreadZone    = "zone"
	SpreadAuto    = "auto"
)

// Layout is a cluster without the size of its disks. Zones is from 1 to Nodes.
type Layout struct {
	Nodes  int    `json:"nodes"`
	Zones  int    `json:"zones"`
	Spread string `json:"spread"`
}

// Bucket has a bucket's settings for the cache.
type Bucket struct {
	Freshness  object.Freshness
	Rules      object.FreshnessRules
	Lists      time.Duration // how long lists are cached
	IsSparse   bool          // cache.fill_chunks is false
	IsFollowed bool          // it has the profile followed
}

// SetTTL gives all names the key ttl with that value, in place of their other TTLs.
func (b *Bucket) SetTTL(ttl time.Duration) {
	set := func(f *object.Freshness) {
		f.Basis, f.Default, f.IsSuspended = object.UpperBound, ttl, false
		f.Override.Fresh, f.Max.Fresh = nil, nil
	}
	set(&b.Freshness)
	for i := range b.Rules {
		set(&b.Rules[i].Freshness)
	}
}

// Options are the settings of an estimate.
type Options struct {
	Layouts []Layout // at least one
	// NodeLoad is the most that one node carries; zero for DefaultNodeLoad. With AddNodes, layouts with more nodes are
	// simulated too if the logs' peak needs them.
	NodeLoad Load
	AddNodes bool
	// Disks are the sizes of one node's disk, in bytes. MoreDisks adds that many sizes that suit the logs.
	Disks     []int64
	MoreDisks int
	HotBytes  int64   // of one node's memory for small objects
	Copies    float64 // cluster.copies
	// HasReserves says that the nodes have reserves, which are not simulated.
	HasReserves bool
	// FinishAbandoned is cache.finish_abandoned, in bytes.
	FinishAbandoned int64
	// Buckets has the settings by the names in the logs. It must have object.Every, which is for all other names.
	Buckets map[string]*Bucket

	Prices    savings.Prices
	DiskPrice float64 // for a GB of disk and a month
	Currency  string

	PrefixDepth int  // savings.prefix_depth
	Prefixes    int  // how many the report lists
	BehindCDN   bool // leaves out the requests that CloudFront has answered from its own cache

	// Progress is called often, with the bytes of the logs that were read, and later with the share of the
	// simulation that is done. It may be nil.
	Progress func(readBytes int64, simulated float64)

	// Tests lower these limits. 0 stands for maxEntries and runRecords.
	entries, run int
}

// policy is how long the answers for some objects are cached, in milliseconds. Logs have no Cache-Control, so only the
// configuration counts.
type policy struct {
	fresh, notFound, lists int64
	freshByID              int64 // fresh for a read with a version id
	onHead                 object.OnHead
	checksRanges, isSparse bool
}

func policyOf(f *object.Freshness, b *Bucket) policy {
	life := f.Lifetime(&object.Info{})
	p := policy{
		fresh: life.Fresh.Milliseconds(), freshByID: life.Fresh.Milliseconds(),
		notFound: f.NegativeTTL(http.StatusNotFound).Milliseconds(), lists: b.Lists.Milliseconds(),
		onHead: f.OnHead, checksRanges: f.ChecksRanges(), isSparse: b.IsSparse,
	}
	if life.Immutable {
		p.onHead = object.ConfirmNever
	}
	if !f.IsStated() {
		p.freshByID = object.NamedVersionTTL.Milliseconds()
	}
	return p
}

// ttl returns for how long a read may rely on the last revalidation.
func (p *policy) ttl(r *record) int64 {
	if r.is(versioned) {
		return p.freshByID
	}
	return p.fresh
}

// justRevalidated is for how many milliseconds after a revalidation no HEAD or range causes another one.
const justRevalidated = 1000

// revalidatesHead reports whether a node asks S3 about a client's HEAD, although it may use its info of that age.
func (p *policy) revalidatesHead(age int64, isWhole bool) bool {
	const maxExpiring = 60_000
	if age < justRevalidated || p.onHead == object.ConfirmNever {
		return false
	}
	return p.onHead == object.ConfirmAlways || !isWhole || p.fresh-age <= min(p.fresh/10, maxExpiring)
}
