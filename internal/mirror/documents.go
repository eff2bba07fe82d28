package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

// This file reads the documents that can change without a commit.

const (
	// documentWait is short, because the same request may have waited 6 s for its branch on another node, and the
	// Python client gives up after 10 s.
	documentWait = 2 * time.Second
	// maxResolved limits the branches in a list whose commits are replaced, beside main. Each costs a request.
	maxResolved = 3
	// maxRefsBytes is the size of the largest list in which commits are replaced.
	maxRefsBytes = 256 << 10
)

// openDocument reads a document. It is always refreshed as a whole: after a HEAD that finds a change, the cache would
// have no bytes to serve while the Hub fails.
func (r *Reader) openDocument(
	ctx context.Context, from Cache, req *object.ReadRequest, n hubname.Name,
) (*object.Result, error) {
	b := r.files
	whole := *req
	whole.HeadOnly, whole.Range, whole.Lent = false, object.Range{}, nil
	res, err := openSoon(ctx, from, whole, n)
	if err == nil && b.isOverdue(&res.Info) {
		res.CloseBody()
		_, _ = b.read(ctx, n.String(), io.Discard, noCache) // after a failure the cached one is served
		res, err = from.Open(ctx, &whole)
	}
	if err == nil && n.Subject == hubname.Refs && res.Length > 0 && res.Length <= maxRefsBytes {
		res, err = b.editRefs(ctx, n, res)
	}
	if err != nil || res.Body == nil || !req.HeadOnly && req.Range.Kind == object.Whole {
		return res, err
	}
	return narrow(res, req)
}

// openSoon serves a stale document if the Hub needs more than documentWait, and the refresh goes on. A document with
// parameters is always waited for, because it may have the verdict of a scan.
func openSoon(ctx context.Context, from Cache, req object.ReadRequest, n hubname.Name) (*object.Result, error) {
	if n.Query != "" || req.CacheControl != nil {
		return from.Open(ctx, &req)
	}
	waiting, cancel := context.WithCancel(ctx) // the body needs it, so it ends with ctx
	timer := time.AfterFunc(documentWait, cancel)
	res, err := from.Open(waiting, new(req))
	if timer.Stop() {
		return res, err
	}
	if err == nil {
		res.CloseBody()
	}
	req.CacheControl = &object.CacheControl{MaxAge: object.NoLimit, MaxStale: hubname.WhileFailing}
	return from.Open(ctx, &req)
}

// isOverdue reports whether a document is older than Refresh, and release 0.4.0 has cached it for a year. An empty list
// cannot change.
func (b *bucket) isOverdue(info *object.Info) bool {
	return info.Size > int64(len("[]")) && info.Get("Cache-Control") == hubname.AtCommit &&
		time.Since(info.Validated) > b.Refresh
}

// narrow turns the result for a whole object into that of a request. The rest of the body is read when it is closed.
func narrow(whole *object.Result, req *object.ReadRequest) (*object.Result, error) {
	body := whole.Body
	rest := func() {
		_, _ = io.Copy(io.Discard, body) // only the cache needs it
		body.Close()
	}
	if req.HeadOnly {
		rest()
		whole.Body, whole.Length = nil, 0
		return whole, nil
	}
	from, to, err := req.Range.Resolve(whole.Info.Size)
	if err == nil {
		_, err = io.CopyN(io.Discard, body, from)
	}
	if err != nil {
		rest()
		return nil, err
	}
	whole.Body = &closeHook{ReadCloser: io.NopCloser(io.LimitReader(body, to-from)), closed: func(int64) { rest() }}
	whole.Offset, whole.Length = from, to-from
	return whole, nil
}

// editRefs gives the branches in a list the commits that they announce. llama.cpp takes its commit from this list.
func (b *bucket) editRefs(ctx context.Context, n hubname.Name, res *object.Result) (*object.Result, error) {
	var lists map[string]json.RawMessage
	var branches []map[string]any
	err := json.NewDecoder(res.Body).Decode(&lists)
	res.CloseBody()
	if err = cmp.Or(err, json.Unmarshal(lists["branches"], &branches)); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", object.ErrBroken, n, err)
	}
	refs := make([]*object.Result, len(branches)) // nil where the listed commit stays
	var reads sync.WaitGroup
	for i, branch := range branches {
		n.Revision, _ = branch["name"].(string)
		name := n.Ref().String()
		if i < maxResolved || n.Revision == hubname.DefaultRevision {
			reads.Go(func() { refs[i], _ = b.read(ctx, name, nil, nil) })
		}
	}
	reads.Wait()
	for i, ref := range refs {
		switch {
		case ref == nil:
		case movedTo(&ref.Info) != "":
			return ref, nil
		case ref.Info.Get(hubname.CommitField) != "":
			branches[i]["targetCommit"] = ref.Info.Get(hubname.CommitField)
		}
	}
	lists["branches"], _ = json.Marshal(branches) // both were decoded from JSON
	text, _ := json.Marshal(lists)
	edited := &object.Result{
		Info: *inMemory(text, jsonType, res.Info.Get("Cache-Control")).info, TTL: res.TTL,
		Source: res.Source, OwnerSource: res.OwnerSource, Owner: res.Owner, Outcome: res.Outcome,
	}
	edited.SetBytes(0, text)
	return edited, nil
}
