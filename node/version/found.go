package version

import (
	"rookery/node/flight"
	"rookery/node/internal/validity"
)

// Found is the current version for one reader. It may hold the bytes that arrived with the info, until Release.
type Found struct {
	validity.Found
	fetch *fetch // nil if the info was cached
}

// IsFetched reports whether the reader has waited for a fetch.
func (f *Found) IsFetched() bool { return f.fetch != nil }

// Chunks returns the chunk fetch that reads the body of the GET, or nil if there is none.
func (f *Found) Chunks() *flight.ChunkFetch {
	if f.fetch == nil {
		return nil
	}
	return f.fetch.chunks
}

// IsFromTier reports whether the external cache has supplied this version, even if S3 has then revalidated it.
func (f *Found) IsFromTier() bool {
	hasRecord := f.fetch != nil && f.fetch.tierRecord != nil
	return hasRecord && !f.Changed && f.fetch.tierRecord.Info.IsConfirmedBy(f.Info)
}

// TakeBypass hands the GET of an uncacheable object to the first reader for which fits returns true. It returns nil to
// all other readers.
func (f *Found) TakeBypass(fits func(*flight.Get) bool) *flight.Get {
	if f.fetch == nil { // the info was cached, but a new configuration makes the object uncacheable
		return nil
	}
	if get := f.fetch.bypass.Load(); get != nil && fits(get) && f.fetch.bypass.CompareAndSwap(get, nil) {
		return get
	}
	return nil
}

// Retire keeps new readers from joining the fetch. Call it if S3 no longer has the version.
func (f *Found) Retire() {
	if f.fetch != nil {
		f.fetch.isRetired.Store(true)
	}
}

// Release ends the reader's use of the fetch. A body that the reader has opened stays valid.
func (f *Found) Release() { f.fetch.release() }
