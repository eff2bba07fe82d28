package prefetch

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
)

const (
	// maxFetches is how many guesses a node fetches at once.
	maxFetches = 128
	// fetchTimeout limits a guess or a list.
	fetchTimeout = time.Minute
)

// fetcher reads the guesses that this node owns. Safe for concurrent use.
type fetcher struct {
	node Node

	mu      sync.Mutex
	running []*outcome
}

// fetch returns when the bytes are cached.
func (f *fetcher) fetch(ctx context.Context, s span) outcome {
	o, key := &outcome{span: s}, s.Path.key()
	if !f.node.MayGuess(key, s.Size) || !f.node.HasRoom(key, s.Size) || !f.begin(o) {
		return outcome{span: s, IsSkipped: true}
	}
	res, err := f.read(ctx, s)

	f.mu.Lock()
	defer f.mu.Unlock()
	f.running = slices.DeleteFunc(f.running, func(other *outcome) bool { return other == o })
	o.IsLost, o.IsShared = err != nil || res.Outcome == object.Bypass, res.Collapsed
	if hasAsked := res.Outcome != object.Hit && !res.Collapsed; o.Requests == 0 && (hasAsked || o.IsLost) {
		o.Requests = 1 // the request has failed or has only revalidated, or another node has sent it
		if res.Outcome == object.Miss {
			o.Bytes = res.Length
		}
	}
	return *o
}

func (f *fetcher) begin(o *outcome) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	hasRoom := len(f.running) < maxFetches
	if hasRoom {
		f.running = append(f.running, o)
	}
	return hasRoom
}

// read returns a result whose body is closed, or an empty one.
func (f *fetcher) read(ctx context.Context, s span) (object.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	// With AcceptsPartial, a guess joins the GET of a client that reads ranges, and needs no HEAD after it.
	req := &object.ReadRequest{
		Key: s.Path.key(), AcceptsPartial: true, NoReadAhead: true, RequestID: "prefetch",
		Priority: object.NewPriority(object.KindBackground),
	}
	if !s.isWhole() {
		req.Range = object.Range{Kind: object.FromTo, First: s.From, Last: s.To - 1}
	}
	res, err := f.node.Open(ctx, req)
	if err != nil {
		return object.Result{}, err
	}
	defer res.CloseBody()
	if res.Outcome != object.Miss || res.Body == nil {
		return *res, nil
	}
	// The object may have grown since its list.
	if _, err = io.CopyN(io.Discard, res.Body, min(res.Length, s.length())); err == nil && !res.Collapsed {
		f.node.Guessed(req.Key, res.Info.Version, s.From, s.To)
	}
	return *res, err
}

// claim implements Prefetcher.Claim.
func (f *fetcher) claim(key object.Key, offset, length int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, o := range f.running {
		own := o.Path.key()
		if own.Name == key.Name && own.Bucket == key.Bucket && o.From <= offset && offset < o.To {
			o.Requests, o.Bytes, o.IsBilled = o.Requests+1, o.Bytes+min(length, o.To-offset), true
			return true
		}
	}
	return false
}
