package version

import (
	"context"

	"rookery/internal/obs/trace"
	"rookery/node/flight"
)

// This file lets a reader join or start a fetch, and wait for its result.

// share is one reader's reference to a fetch.
type share struct {
	*fetch
	hasJoined bool // another reader has started the fetch
	// provider is an older fetch that brings the reader's bytes, or nil. The reader holds a reference to it too.
	provider *fetch
}

// bringsVersion reports whether the provider has got the same version as the reader's own fetch.
func (s *share) bringsVersion() bool {
	p := s.provider
	return p != nil && p.info != nil && p.info.Version == s.info.Version
}

// fetchShared joins or starts a fetch, and waits for its result. It returns no fetch and no error if the reader should
// look at the cache again.
func (v *Finder) fetchShared(ctx context.Context, n *need) (share, error) {
	s, err := v.join(ctx, n)
	if s.fetch == nil {
		return s, err
	}
	err = s.wait(ctx, s.hasJoined)
	if s.provider != nil {
		needsProvider := err == nil && s.err == nil && !s.isLoaded && !v.holdsByte(n.key, s.info, n.firstByte)
		if needsProvider {
			err = s.provider.wait(ctx, true)
		}
		if !needsProvider || err != nil {
			s.provider.leave()
			s.provider = nil
		}
	}
	if err != nil {
		s.leave()
		return share{}, err
	}
	return s, nil
}

// join adds a reader to a fetch, or starts one.
func (v *Finder) join(ctx context.Context, n *need) (s share, err error) {
	hash, wanted := n.key.Hash(), n.request
	v.mu.Lock()
	defer v.mu.Unlock()
	r := v.records[hash]
	if r != nil {
		s.fetch, s.provider = r.choose(n, v.Validity)
		r.announce(wanted, n.clientRange)
	}
	switch s.hasJoined = s.fetch != nil; {
	case s.hasJoined:
		s.addReader(n)
		if !s.isSent {
			s.merge(n)
		}
	case !n.afterArrival && (v.Entries.IsOutdated(n.key, &n.entry) || v.Entries.IsRenewed(n.key, &n.entry)):
		return share{}, nil // a fetch has probably just ended
	case !v.Tasks.Begin():
		return share{}, flight.ErrClosed
	default:
		shared, span := trace.Share(v.Tasks.Context, ctx, "fetch")
		s.fetch = &fetch{finder: v, need: *n, ctx: shared, span: span}
		s.begin()
		go s.run(r != nil && n.afterArrival)
	}
	if s.provider != nil {
		s.provider.addReader(n)
	}
	return s, nil
}

// fetchAlone executes a fetch that stores nothing, and ends with ctx.
func (v *Finder) fetchAlone(ctx context.Context, n *need) share {
	f := v.beginAlone(ctx, n)
	defer v.remove(f)
	f.askS3()
	f.publish()
	f.release()
	return share{fetch: f}
}

// beginAlone returns a fetch that no other reader can join. The caller executes it, and removes it from the table.
func (v *Finder) beginAlone(ctx context.Context, n *need) *fetch {
	f := &fetch{finder: v, need: *n, ctx: ctx, isAlone: true}
	v.mu.Lock()
	defer v.mu.Unlock()
	f.begin()
	return f
}
