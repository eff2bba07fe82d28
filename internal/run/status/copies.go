package status

import (
	"context"
	"encoding/hex"
	"net/url"
	"slices"
	"strconv"
	"time"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/peer/mesh"
)

// The paths at which nodes tell each other what they have cached of an object.
const (
	heldPath   = "/held"
	chunksPath = "/chunks"
)

// Copies is the view of an object's cached data on all nodes.
type Copies struct {
	Mesh  *mesh.Mesh
	Cache *Cache
}

// Register serves this node's copies to other nodes.
func (c *Copies) Register() {
	c.Mesh.HandleJSON(heldPath, func(q url.Values) any { return c.describeHeld(keyOf(q)) })
	c.Mesh.HandleJSON(chunksPath, func(q url.Values) any { return c.chunksOf(q) })
}

// Of returns what each node has cached of an object.
func (c *Copies) Of(ctx context.Context, key object.Key) []admin.Copy {
	query := url.Values{"bucket": {key.Bucket}, "name": {key.Name}, "version": {key.Version}}
	var all []admin.Copy
	var large *admin.Info
	for _, a := range mesh.Gather(ctx, c.Mesh, heldPath, query, c.describeHeld(key)) {
		one := admin.Copy{Node: a.Node, Held: a.Value}
		if a.Err != nil {
			one.Held, one.Reason = nil, a.Err.Error()
		}
		if one.Held != nil && one.Held.Extents > 1 && (large == nil || one.Node == one.Held.Owners[0].Owner) {
			large = one.Held
		}
		all = append(all, one)
	}
	if large == nil {
		return all
	}
	query.Set("content", large.Version)
	query.Set("size", strconv.FormatInt(large.SizeBytes, 10))
	cfg, _ := c.Cache.Current()
	if b := cfg.Bucket(key.Bucket); b != nil {
		query["tag"] = slices.Collect(infoOf(large).Tags(b.TagHeaders))
	}
	for _, a := range mesh.Gather(ctx, c.Mesh, chunksPath, query, c.chunksOf(query)) {
		at := slices.IndexFunc(all, func(one admin.Copy) bool { return one.Node == a.Node })
		if at >= 0 && a.Err == nil {
			all[at].Chunks = a.Value
		}
	}
	return all
}

// chunksOf returns the chunks of a version on this node's disk. The query names the object, the version
// of its bytes, its size and its tags.
func (c *Copies) chunksOf(q url.Values) *admin.Chunks {
	content, err := hex.DecodeString(q.Get("content"))
	size, errSize := strconv.ParseInt(q.Get("size"), 10, 64)
	var version object.Version
	if err != nil || errSize != nil || len(content) != len(version) {
		return nil
	}
	copy(version[:], content)
	pin := object.Pin{Version: version, Size: size}
	chunks := admin.HeldChunks(size, c.Cache.hasChunk(keyOf(q), pin, slices.Values(q["tag"])))
	return &chunks
}

// keyOf reads the key from the query that Copies.Of sends.
func keyOf(q url.Values) object.Key {
	return object.Key{Bucket: q.Get("bucket"), Name: q.Get("name"), Version: q.Get("version")}
}

// describeHeld returns what this node has cached of an object; nil for nothing.
func (c *Copies) describeHeld(key object.Key) *admin.Info {
	held, ok := c.Cache.Held(key)
	if !ok {
		return nil
	}
	v := admin.Describe(key, &held, c.Cache.Node.Owners, time.Now())
	return &v
}

// infoOf returns an info with the headers of a copy.
func infoOf(held *admin.Info) *object.Info {
	info := new(object.Info)
	for name, values := range held.Headers {
		for _, value := range values {
			info.Header = append(info.Header, object.Field{Name: name, Value: value})
		}
	}
	return info
}
