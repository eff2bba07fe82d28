package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/derive/compress"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/node"
	"rookery/store"
)

// Explainer is the view of why reads of an object cost requests to S3. It sends its HEAD past the cache, so the
// response is not stored and purges nothing.
type Explainer struct {
	Node    *node.Node
	Nodes   *Nodes
	Copies  *Copies
	Store   *store.Store
	Current Current
}

// Explain returns what is cached of an object, how its next reads will be served, and why. It also compares the object
// with the one at S3. The caller has checked that the operator may read the object.
func (e *Explainer) Explain(ctx context.Context, key object.Key) (v admin.Explanation) {
	cfg, origins := e.Current()
	b := cfg.Bucket(key.Bucket)
	if b == nil || origins[b.Name] == nil { // a reload has removed the bucket
		const text = "The bucket is not configured."
		return admin.Explanation{State: admin.StateUnknown, Text: text, Reasons: unknown(text)}
	}
	p := newPolicy(cfg, b, key.Name, e.Store.Stats().HotObjectBytes)
	o := outlook{key: e.Node.WithOriginID(key), inventory: e.Node.Inventory(), policy: p}
	nodes := e.gather(ctx, &o)
	o.unleased, p.fallback = slices.Contains(leaseless(nodes), o.Node), fallbackText(b.Name, nodes)
	o.current, o.status, v.Reasons = askS3(ctx, origins[b.Name], key, p)
	info := o.current
	if o.isHitForAll() {
		info = o.Info
	}
	v.State, v.Text = o.state()
	v.Cached, v.S3Status, v.Change = o.IsWhole(), o.status, o.change()
	v.NextReads = o.nextReads(e.encodedReads(ctx, &o))
	if v.State == admin.StateError {
		v.CachedStatus = o.Absence.Status
	}
	if info == nil {
		return v
	}
	v.Headers = cachingHeaders(info)
	if v.Reasons = p.notStored(info); len(v.Reasons) > 0 {
		return v
	}
	v.Reasons = slices.Concat(e.notCached(&o, nodes), p.revalidated(info), withoutLease(b, nodes))
	return v
}

// gather asks for the cached data and the nodes' states at the same time, so that a silent node delays it only once.
func (e *Explainer) gather(ctx context.Context, o *outlook) (nodes []admin.NodeView) {
	var asking sync.WaitGroup
	asking.Go(func() { nodes = e.Nodes.All(ctx) })
	asking.Go(func() { o.copies = e.Copies.Of(ctx, o.key) })
	o.Cached = e.Node.Survey(ctx, o.key)
	o.hasFirstPart = o.IsWhole() || e.hasFirstPart(ctx, o)
	asking.Wait()
	return nodes
}

// hasFirstPart reports whether the bytes are cached that the key's owner sends itself, up to another node's extent.
func (e *Explainer) hasFirstPart(ctx context.Context, o *outlook) bool {
	if o.Bytes == 0 || o.Silent != "" {
		return false
	}
	end := int64(object.ExtentBytes)
	for end < o.Info.Size && slices.Index(e.Node.Owners(o.key, object.ExtentOf(end)), o.Node) == 0 {
		end += object.ExtentBytes
	}
	return end < o.Info.Size && o.inventory.Has(ctx, o.key, o.Info, 0, end)
}

// encodedReads predicts the next read for each encoding in which the bucket serves the object.
func (e *Explainer) encodedReads(ctx context.Context, o *outlook) (reads []admin.NextRead) {
	options, info := compress.Options(o.policy.bucket.Compress), cmp.Or(o.Info, o.current)
	if info == nil || o.Silent != "" || !options.ReadsVariant(o.key.Name, info) {
		return nil
	}
	for _, encoding := range options.Encodings {
		key := o.key
		key.Variant = options.Variant(encoding)
		outcome, status, text := o.predictVariant(key, new(e.Node.Survey(ctx, key)))
		read := newNextRead(admin.ClientKind(encoding), outcome, status, text)
		read.Text = "The next read with `Accept-Encoding: " + encoding + "` " + read.Text + "."
		reads = append(reads, read)
	}
	return reads
}

// notCached returns why the cache lacks an object that S3 has and that may be stored; nil if it has all bytes.
func (e *Explainer) notCached(o *outlook, nodes []admin.NodeView) []admin.CacheReason {
	switch {
	case o.IsWhole():
		return nil
	case o.Silent != "":
		return unknown(fmt.Sprintf("The owner, %s, did not answer. See the nodes' health.", o.Silent))
	case o.Absence != nil:
		return []admin.CacheReason{{
			Effect: admin.EffectNotRead,
			Text:   "S3 has the object now. Purge its name to end the cached error at once.",
		}}
	}
	return []admin.CacheReason{absence(o.policy, nodes, e.Node.Owners(o.key, 0))}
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
	text := "Nothing forbids caching the object. Nobody has read all of it yet, or it was purged or evicted."
	if p.redisBytes > 0 {
		text += " Redis may have it, and was not asked."
	}
	return admin.CacheReason{Effect: admin.EffectNotRead, Text: text}
}

// leaseless returns the nodes that hold no lease.
func leaseless(nodes []admin.NodeView) (names []string) {
	for _, n := range nodes {
		if n.Status != nil && !n.Status.Lease.Held {
			names = append(names, n.Name)
		}
	}
	return names
}

// withoutLease returns a reason if some nodes must revalidate their hits.
func withoutLease(b *config.Bucket, nodes []admin.NodeView) []admin.CacheReason {
	names := leaseless(nodes)
	if len(names) == 0 || b.StaleWithoutLease {
		return nil
	}
	return []admin.CacheReason{{
		Effect: admin.EffectConfirmed,
		Text:   "A node that has no lease revalidates each read: " + strings.Join(names, ", ") + ".",
	}}
}
