package node

import (
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/store"
)

const (
	// maxCopiedInfos limits the objects whose owner's info is kept, and maxHeaderBytes the size
	// of an info's header. Together they need 16 MiB at most, and usually a few.
	maxCopiedInfos = 8192
	maxHeaderBytes = 2 << 10
)

// copies keeps popular objects that other nodes own: small ones in the hot set, and chunks of large ones on the disk.
// The store keeps these chunks like all others, under their version. copies keeps the owner's last info of each large
// object. While that is fresh, this node answers alone. Afterwards it asks the owner, but only for the info. Safe for
// concurrent use.
type copies struct {
	common
	validity *validity
	entries  *entries
	remote   *remote

	hotBytes, diskBytes int64 // the store's capacities

	popularKeys   popular // for the hot set
	popularBlocks popular // for the disk, by block of a version
	disk          diskShare

	infoCount atomic.Int64 // on most nodes it is 0, and there is nothing to look up
	mu        sync.Mutex
	infos     cache.LRU[object.Hash, *copiedInfo]
	busy      map[versionKey]chan struct{} // versions that are being copied; closed at the end
}

// versionKey identifies one version of an object.
type versionKey struct {
	key     object.Hash
	version object.Version
}

// copiedInfo is the owner's last info of an object. Immutable.
type copiedInfo struct {
	key  object.Key
	info object.Info
}

func newCopies(c common, v *validity, e *entries, r *remote) *copies {
	stats := c.store.Stats()
	return &copies{
		common: c, validity: v, entries: e, remote: r, hotBytes: stats.HotCapacity, diskBytes: stats.Capacity,
		infos: cache.LRU[object.Hash, *copiedInfo]{Max: maxCopiedInfos}, busy: make(map[versionKey]chan struct{}),
	}
}

// hasFirstByte reports whether the first requested byte is stored here and not purged.
func (c *copies) hasFirstByte(req *object.ReadRequest, info *object.Info) bool {
	if req.HeadOnly {
		return true
	}
	from, to, err := req.Range.Resolve(info.Size)
	return err == nil && from < to &&
		c.entries.isStored(req.Key, info.Pin(), from, from+1, c.validity.purgeMark(req.Key, info))
}

// result answers with the owner's last info. It returns nil if that is not fresh or may have been
// purged. The caller has checked the lease.
func (c *copies) result(req *object.ReadRequest, info *object.Info) *object.Result {
	ttl := c.validity.freshFor(req, info, c.now(), false)
	if ttl <= 0 || c.validity.checkPurges(req.Key, info) != purge.Alive {
		return nil
	}
	res := &object.Result{Info: *info, Source: object.SourceDisk, Outcome: object.Hit, TTL: ttl}
	if req.HeadOnly { // other results are counted with their bytes
		c.validity.bucket(req.Key).count.result(res)
	}
	return res
}

// info returns the owner's last info of an object that is copied here, or nil.
func (c *copies) info(key object.Key) *object.Info {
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

// setInfo keeps the owner's info of an object that is copied here, unless it may be older than a list.
// asked is when the owner was asked.
func (c *copies) setInfo(key object.Key, info *object.Info, asked time.Time) {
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
	c.infoCount.Store(int64(c.infos.Len())) // first: ApplyListing records a list before it reads infoCount
	if c.entries.listed.MayContradict(key, info, asked) {
		c.infos.Remove(key.Hash())
		c.infoCount.Store(int64(c.infos.Len()))
	}
}

// updateInfo replaces or drops the kept info after the owner has answered.
func (c *copies) updateInfo(key object.Key, res *object.Result, err error, asked time.Time) {
	info := c.info(key)
	switch {
	case info == nil, err != nil && !isAbsent(err):
		return
	case err == nil && isCopyable(res):
		c.setInfo(key, &res.Info, asked)
		return
	case err == nil && res.Outcome == object.Stale && res.Info.Version == info.Version:
		return // the kept info is not fresher than the result
	}
	c.drop(key)
}

// drop drops the kept info of a key.
func (c *copies) drop(key object.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.infos.Remove(key.Hash())
	c.infoCount.Store(int64(c.infos.Len()))
}

// isCopyable reports whether later readers of copies may use an owner's result. The age of a stale result is
// not known.
func isCopyable(res *object.Result) bool {
	return res.Outcome != object.Stale && res.Outcome != object.Bypass && res.TTL > 0 &&
		res.Info.Strong() && res.Info.Size > store.HotMax
}

// anyInfo returns the info of the key in the hot set or of a copy on the disk, or nil.
func (c *copies) anyInfo(key object.Key) *object.Info {
	if hot, ok := c.store.Hot(key); ok {
		return &hot.Info
	}
	return c.info(key)
}

// update updates or drops this node's copies of an object, in the hot set and on the disk, after its owner has
// answered.
func (c *copies) update(key object.Key, res *object.Result, err error, asked time.Time) {
	c.updateInfo(key, res, err, asked)
	hot, ok := c.store.Hot(key)
	if !ok {
		return
	}
	if err == nil && !isSameObject(&hot.Info, &res.Info) || isAbsent(err) {
		c.store.DropHot(key)
	}
}
