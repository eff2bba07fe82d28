package status

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/store"
)

// Explainer is the view of why reads of an object cost requests to S3. It sends its HEAD past the cache, so the
// response is not stored and purges nothing.
type Explainer struct {
	Copies  *Copies
	Nodes   *Nodes
	Store   *store.Store
	Current Current
}

// Explain returns the reasons for an object. It asks S3 unless a node has a fresh copy. The caller has checked that the
// operator may read the object.
func (e *Explainer) Explain(ctx context.Context, key object.Key) admin.Explanation {
	cfg, origins := e.Current()
	b := cfg.Bucket(key.Bucket)
	if b == nil || origins[b.Name] == nil { // a reload has removed the bucket
		return admin.Explanation{Reasons: unknown("The bucket is not configured.")}
	}
	copies, nodes := e.gather(ctx, key)
	held := newestCopy(copies)
	p := newPolicy(cfg, b, key.Name, e.Store.Stats().HotObjectBytes)
	p.fallback = fallbackText(b.Name, nodes)
	v := admin.Explanation{Cached: held != nil}
	var info *object.Info
	if held != nil && held.TTLSeconds >= 0 {
		info = infoOf(held)
	} else {
		info, v.S3Status, v.Reasons = askS3(ctx, origins[b.Name], key, p)
	}
	if info == nil {
		return v
	}
	v.Headers = cachingHeaders(info)
	if v.Reasons = p.notStored(info); len(v.Reasons) > 0 {
		return v
	}
	if held == nil {
		v.Reasons = append(v.Reasons, absence(p, nodes, e.Copies.Cache.Node.Owners(key, 0)))
	}
	v.Reasons = slices.Concat(v.Reasons, p.confirmed(info), withoutLease(b, nodes))
	return v
}

// gather asks for the copies and the nodes' states at the same time, so that a silent node delays it only once.
func (e *Explainer) gather(ctx context.Context, key object.Key) (copies []admin.Copy, nodes []admin.NodeView) {
	var asking sync.WaitGroup
	asking.Go(func() { nodes = e.Nodes.All(ctx) })
	copies = e.Copies.Of(ctx, key)
	asking.Wait()
	return copies, nodes
}

// newestCopy returns the copy that stays fresh longest; nil if there is none.
func newestCopy(copies []admin.Copy) (newest *admin.Info) {
	for _, c := range copies {
		if c.Held != nil && (newest == nil || c.Held.TTLSeconds > newest.TTLSeconds) {
			newest = c.Held
		}
	}
	return newest
}

// infoOf returns those parts of a copy's info that decide about caching.
func infoOf(held *admin.Info) *object.Info {
	info := &object.Info{Size: held.SizeBytes, Validated: held.Validated}
	for name, values := range held.Headers {
		for _, value := range values {
			info.Header = append(info.Header, object.Field{Name: name, Value: value})
		}
	}
	return info
}

// askS3 sends a HEAD. It returns either the info, or the reason why there is none. status is 0 if it sent nothing.
func askS3(
	ctx context.Context, s3 *origin.Origin, key object.Key, p *policy,
) (info *object.Info, status int, reasons []admin.CacheReason) {
	switch name := key.Name; {
	case p.bucket.HuggingFace != nil:
		return nil, 0, unknown("The bucket is a mirror of Hugging Face, which is not asked about single objects.")
	case object.Resolve(name) != name || strings.HasSuffix(name, "/") || !object.IsOfObject(name):
		// The operator's right to read this name says nothing about the other object.
		return nil, 0, unknown("S3 was not asked, because some stores take this name for that of another object.")
	}
	info, err := s3.Head(ctx, key, object.Attempt{})
	if err == nil {
		return info, http.StatusOK, nil
	}
	refused, ok := errors.AsType[*object.OriginError](err)
	if !ok || refused.Unsent {
		return nil, 0, unknown("S3 could not be asked about this object. See the nodes' health.")
	}
	return nil, refused.Status, []admin.CacheReason{p.refusal(refused)}
}

func unknown(text string) []admin.CacheReason {
	return []admin.CacheReason{{Effect: admin.EffectUnknown, Text: text}}
}

// absence returns why no node has an object that may be stored. owners begins with the object's owner.
func absence(p *policy, nodes []admin.NodeView, owners []string) admin.CacheReason {
	for _, n := range nodes {
		if len(owners) > 0 && n.Name == owners[0] && n.Status != nil && n.Status.Disk.Full && !p.bucket.Tiers.NoDisk {
			return admin.CacheReason{
				Effect: admin.EffectNotStored,
				Text:   fmt.Sprintf("The disk of the owner, %s, is full or fails, so it stores nothing.", n.Name),
			}
		}
	}
	text := "The object may be cached. Nobody has read it yet, or it was purged or evicted."
	if p.redisBytes > 0 {
		text += " Redis may have it, and was not asked."
	}
	return admin.CacheReason{Effect: admin.EffectNotRead, Text: text}
}

// withoutLease returns a reason if some nodes must have their hits confirmed.
func withoutLease(b *config.Bucket, nodes []admin.NodeView) []admin.CacheReason {
	var names []string
	for _, n := range nodes {
		if n.Status != nil && !n.Status.Lease.Held {
			names = append(names, n.Name)
		}
	}
	if len(names) == 0 || b.StaleWithoutLease {
		return nil
	}
	return []admin.CacheReason{{
		Effect: admin.EffectConfirmed,
		Text:   "S3 confirms each read through a node that has no lease: " + strings.Join(names, ", ") + ".",
	}}
}
