package peer

import (
	"encoding/binary"
	"time"

	"rookery/internal/object"
)

// The flags of an object.CacheControl.
const (
	controlNoCache       = 1 << 0
	controlNoStore       = 1 << 1
	controlOnlyIfCached  = 1 << 2
	controlMaxAge        = 1 << 3
	controlMaxStale      = 1 << 4
	controlIsStrong      = 1 << 5
	controlIsRevalidated = 1 << 6
)

// appendCacheControl encodes the cache directives of a client's request, with durations in
// seconds.
func appendCacheControl(dst []byte, w *object.CacheControl) []byte {
	var flags byte
	for _, f := range [...]struct {
		set bool
		is  byte
	}{
		{w.NoCache, controlNoCache},
		{w.NoStore, controlNoStore},
		{w.OnlyIfCached, controlOnlyIfCached},
		{w.MaxAge != object.NoLimit, controlMaxAge},
		{w.MaxStale != object.NoLimit, controlMaxStale},
		{w.IsStrong, controlIsStrong},
		{w.IsRevalidated, controlIsRevalidated},
	} {
		if f.set {
			flags |= f.is
		}
	}
	dst = append(dst, flags)
	for _, limit := range [...]time.Duration{w.MaxAge, w.MaxStale, w.MinFresh} {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(max(0, limit)/time.Second))
	}
	return dst
}

// cacheControl decodes the directives that appendCacheControl has encoded.
func (f *fields) cacheControl() *object.CacheControl {
	flags := f.Byte()
	seconds := func() time.Duration { return time.Duration(f.u32()) * time.Second }
	w := &object.CacheControl{
		NoCache:       flags&controlNoCache != 0,
		NoStore:       flags&controlNoStore != 0,
		OnlyIfCached:  flags&controlOnlyIfCached != 0,
		MaxAge:        seconds(),
		MaxStale:      seconds(),
		MinFresh:      seconds(),
		IsStrong:      flags&controlIsStrong != 0,
		IsRevalidated: flags&controlIsRevalidated != 0,
	}
	if flags&controlMaxAge == 0 {
		w.MaxAge = object.NoLimit
	}
	if flags&controlMaxStale == 0 {
		w.MaxStale = object.NoLimit
	}
	return w
}
