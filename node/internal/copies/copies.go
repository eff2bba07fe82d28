// Package copies keeps local copies of popular objects that other nodes own: small objects in the hot set (popular.go),
// chunks of large objects on the disk (copying.go), and the results of HEADs and 404s (bodiless.go). Copies help
// because a read through another node costs two to three times the CPU of a hit in memory, and because one popular key
// would overload its owner.
//
// A node that owns nothing (weight 0) copies every object at the first read. It also keeps the objects' infos (sizes
// and headers) in its store instead of only in memory (keep.go).
//
// A node with a lease caches another owner's 404, or its response to a HEAD or to a GET of an empty object, from the
// third request on. Unless on_head is "never", it still forwards about one HEAD a second to the owner.
package copies

import (
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/entries"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/validity"
	"rookery/store"
)

const (
	// maxCopiedInfos limits the number of objects whose info (size and headers) this node copies from their owners.
	// maxHeaderBytes limits the size of the headers in one such info. Together the infos need at most 16 MiB, and
	// usually a few MiB.
	maxCopiedInfos = 8192
	maxHeaderBytes = 2 << 10
)

// Set manages a node's copies of objects that other nodes own. Copied chunks are stored like all other chunks, under
// the object's version. For each large object, Set keeps the last info (size and headers) that the owner sent. While
// this info is fresh, the node serves the copy without asking the owner. Once the info is stale, the node asks the
// owner for a new info, but not for the bytes. Safe for concurrent use.
type Set struct {
	host.Host
	// Copying tracks the background copies of chunks that are in progress, one for each version of an object.
	Copying host.Backlog
	// MaxBytes limits the disk space for copies.
	MaxBytes atomic.Int64

	validity *validity.Rules
	entries  *entries.Cache
	remote   *remote.Nodes

	hotBytes, diskBytes int64 // the capacities of the store's hot set (in memory) and of its disk

	popularKeys   popular // counts reads of objects that may be copied to the hot set
	popularBlocks popular // counts reads of blocks that may be copied to the disk
	disk          diskShare

	infoCount atomic.Int64 // the length of infos; usually 0, which lets Info skip the lock and the lookup
	mu        sync.Mutex
	infos     cache.LRU[object.Hash, *copiedInfo]
	// wholes lists the objects whose owner has recently answered a client's HEAD without asking S3.
	wholes cache.LRU[object.Hash, whole]

	hasAbsences atomic.Bool // true once a 404 from another node has been put in the negative cache
}

// copiedInfo is the last info (size and headers) that an object's owner has sent. Immutable.
type copiedInfo struct {
	key  object.Key
	info object.Info
}

// New returns a set without copies.
func New(h host.Host, v *validity.Rules, e *entries.Cache, r *remote.Nodes) *Set {
	stats := h.Store.Stats()
	return &Set{
		Host: h, validity: v, entries: e, remote: r, hotBytes: stats.HotCapacity, diskBytes: stats.Capacity,
		infos: cache.LRU[object.Hash, *copiedInfo]{Max: maxCopiedInfos}, Copying: host.Backlog{Max: maxCopying},
		wholes: cache.LRU[object.Hash, whole]{Max: maxCopiedInfos},
	}
}

// HasFirstByte reports whether the first requested byte is stored on this node and is not purged. It also returns true
// if the request needs no bytes.
func (c *Set) HasFirstByte(req *object.ReadRequest, info *object.Info) bool {
	if req.HeadOnly || info.Size == 0 {
		return true
	}
	from, to, err := req.Range.Resolve(info.Size)
	return err == nil && from < to && c.entries.HasBytes(req.Key, info, from, from+1)
}

// Result builds a cache hit from this node's copy of the owner's info. It returns nil if the info is stale or may have
// been purged. The caller must have checked that this node holds a lease.
func (c *Set) Result(req *object.ReadRequest, info *object.Info) *object.Result {
	ttl := c.validity.FreshFor(req, info, c.Now(), func() bool { return c.isWhole(req.Key, info) })
	if ttl <= 0 || c.validity.CheckPurges(req.Key, info) != purge.Alive {
		return nil
	}
	res := &object.Result{Info: *info, Source: object.SourceDisk, Outcome: object.Hit, TTL: ttl}
	if info.Size <= store.HotMax && !c.Rings.KeepsAll(req.Key) { // only the info is cached, in memory
		res.Source = object.SourceHot
	}
	if req.HeadOnly || info.Size == 0 { // a result with a body is counted later, when the body is opened
		c.validity.Bucket(req.Key).Count.Result(res)
	}
	return res
}

// Info returns the last info (size and headers) that the owner has sent for an object that this node has copied. It
// returns nil if this node has no such info.
func (c *Set) Info(key object.Key) *object.Info {
	if c.Rings.KeepsAll(key) {
		return c.storedInfo(key)
	}
	if c.infoCount.Load() == 0 {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if found, ok := c.infos.Get(key.Hash()); ok && found.key == key {
		return &found.info
	}
	return nil
}

// setInfo keeps the info (size and headers) that the owner has sent for an object that this node copies. The info is
// not used if a recent listing may have shown a newer version. The argument asked is when the request was sent to the
// owner.
func (c *Set) setInfo(key object.Key, info *object.Info, asked time.Time) {
	if c.Rings.KeepsAll(key) {
		c.storeInfo(key, info, asked)
		return
	}
	size := 0
	for _, f := range info.Header {
		size += len(f.Name) + len(f.Value)
	}
	if size > maxHeaderBytes {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.infos.Add(key.Hash(), &copiedInfo{key, *info})
	// Update infoCount before checking Listed for a listing that contradicts the info. ApplyListing works in the
	// opposite order: it records a listing in Listed and then reads infoCount. So either the check below finds a
	// concurrent listing, or ApplyListing finds this info.
	c.infoCount.Store(int64(c.infos.Len()))
	if c.entries.Listed.MayContradict(key, info, asked) {
		c.infos.Remove(key.Hash())
		c.infoCount.Store(int64(c.infos.Len()))
	}
}

// Update renews or drops this node's copies of an object, in the hot set and on the disk, according to the result or
// the error that the object's owner has just returned.
func (c *Set) Update(key object.Key, res *object.Result, err error, asked time.Time) {
	if err != nil && !validity.IsAbsent(err) {
		return
	}
	c.entries.Negative.Remove(key) // a copy, or a 404 from a time when this node acted as the owner
	info := c.Info(key)
	if err == nil && c.isReusable(key, res) && (info != nil || c.Rings.KeepsAll(key)) {
		c.setInfo(key, &res.Info, asked)
	} else if info != nil {
		areBothStale := err == nil && res.Outcome == object.Stale && res.Info.Version == info.Version
		if !areBothStale {
			c.Drop(key)
		}
	}
	if hot, ok := c.Store.Hot(key); ok && (err != nil || !entries.IsSameObject(&hot.Info, &res.Info)) {
		c.Store.DropHot(key)
	}
}

// Drop removes this node's copy of a key's info (size and headers).
func (c *Set) Drop(key object.Key) {
	if c.Rings.KeepsAll(key) {
		c.entries.DropInfo(key, object.Version{})
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.infos.Remove(key.Hash())
	c.infoCount.Store(int64(c.infos.Len()))
}

// isReusable reports whether later readers may use the info in a result from the key's owner. A stale result is not
// reusable, because its age is unknown. A result without a TTL is reusable only if the bytes go to this node's disk.
// The node then asks the owner for the info on each read, and serves the bytes from its own copy.
func (c *Set) isReusable(key object.Key, res *object.Result) bool {
	return res.Outcome != object.Stale && res.Outcome != object.Bypass && res.Info.Strong() &&
		(res.TTL > 0 || res.Info.Size > store.HotMax || c.Rings.KeepsAll(key))
}

// IsCopyable reports whether the bytes of an owner's result may be copied to the disk.
func (c *Set) IsCopyable(req *object.ReadRequest, res *object.Result) bool {
	return c.isReusable(req.Key, res) && (res.Info.Size > store.HotMax || c.Rings.KeepsAll(req.Key)) &&
		(req.CacheControl == nil || !req.CacheControl.NoStore)
}

// AnyInfo returns the key's info from the hot set or from a copy on the disk, or nil.
func (c *Set) AnyInfo(key object.Key) *object.Info {
	if hot, ok := c.Store.Hot(key); ok {
		return &hot.Info
	}
	return c.Info(key)
}
