package node

import (
	"context"
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/internal/buckets"
	"rookery/node/internal/host"
	"rookery/node/internal/lists"
	"rookery/node/internal/remote"
	"rookery/node/internal/validity"
	"rookery/store"
)

// router answers reads for this node's clients. It chooses between this node's cache, its copies, and the owner of
// each extent, and asks the successors of owners that fail. It has no state of its own. Safe for concurrent use.
type router struct {
	base
	replaced *replacements
	lists    *lists.Cache
	owner    *owner
	lacksS3  func(node, bucket string) bool // see Options.LacksS3
	offersS3 func(node, bucket string) bool
}

// read implements Buckets.Open. The key must have the origin ID of b. read treats a variant like any other object.
func (r *router) read(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	r.lists.CompareKey(&req.Key)
	if r.validity.Purges.IsPending(req.Key) {
		revalidating := *req
		revalidating.Wish = req.Wish.WithNoCache()
		req = &revalidating
	}
	if res, err := r.entries.ReadHot(req); res != nil || err != nil {
		return res, err
	}
	if res := r.readOwnDiskHit(ctx, req); res != nil {
		return res, nil
	}
	if err := r.copies.Absence(req); err != nil {
		return nil, err
	}
	req.Key = req.Key.Clone() // the caches retain the key
	req.Tree = r.trees.Ask(req)
	return r.readWithRestarts(b.Within(ctx), req)
}

// readWithRestarts reads from a copy or from the owner. It starts again if S3 has replaced the version meanwhile.
func (r *router) readWithRestarts(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	for restarts := 0; ; restarts++ {
		asked := r.Now()
		res, from, err := r.readCopy(ctx, req)
		if res == nil && err == nil {
			res, from, err = r.askOwner(ctx, req)
		}
		if err != nil {
			return nil, err
		}
		err = r.complete(ctx, req, res, responder{from, asked})
		if err == nil {
			return res, nil
		}
		if !errors.Is(err, object.ErrGone) || restarts == validity.MaxRestarts {
			return nil, err
		}
		again := *req
		again.Suspect = res.Info.Version
		req = &again
	}
}

// readOwnDiskHit serves a client from this node's disk with entries.OpenDiskHit, if this node would ask no other node
// first, or if it owns nothing and caches the object for its own clients. A traced read is left to owner.read, which
// records a span.
func (r *router) readOwnDiskHit(ctx context.Context, req *object.ReadRequest) *object.Result {
	var room [host.MaxCandidates]host.Candidate
	asksOthersFirst := !r.Rings.KeepsAll(req.Key) && len(r.Rings.Candidates(room[:0], req.Key, 0, 0)) > 0
	if asksOthersFirst || trace.IsTraced(ctx) {
		return nil
	}
	res := r.entries.OpenDiskHit(req, r.owner)
	r.Rings.Learn(req.Key, res)
	return res
}

// readCopy returns the object's info if this node has a copy of the first requested byte. The result may have no body;
// extend then reads the copy. res is nil if both the info and the bytes must come from the key's owner.
func (r *router) readCopy(ctx context.Context, req *object.ReadRequest) (res *object.Result, node string, err error) {
	info := r.copies.Info(req.Key)
	// The order matters: the node must check its lease before it reads the purge marks.
	if info == nil || r.Rings.Owns(req.Key, 0, info.Size) || !r.validity.IsLeased(req.Key) ||
		!r.copies.HasFirstByte(req, info) {
		return nil, "", nil
	}
	if res := r.copies.Result(req, info); res != nil {
		return res, r.Name, nil
	}
	headOnly := *req
	headOnly.HeadOnly, headOnly.Tree = true, object.TreeRequest{}
	res, node, err = r.askOwner(ctx, &headOnly)
	if req.HeadOnly || err != nil {
		return res, node, err
	}
	mayMixVersions := res.Outcome == object.Stale && res.ForwardStatus == 0 && validity.MayMixVersions(req, info.Size)
	if res.Outcome == object.Bypass || res.Info.Version != info.Version || mayMixVersions {
		return nil, "", nil
	}
	return res, node, nil
}

// askOwner asks the key's owner. It asks the successors of owners that do not answer, and
// this node last. node is the name of the node that answered.
func (r *router) askOwner(ctx context.Context, req *object.ReadRequest) (res *object.Result, node string, err error) {
	var room [host.MaxCandidates]host.Candidate
	notShared := false // set when the owner that all zones share has replied that it has no such small object
	for _, c := range r.Rings.Candidates(room[:0], req.Key, 0, 0) {
		own := req
		if c.IfShared {
			if notShared {
				continue
			}
			small := *req
			small.MaxSize = r.Rings.SharedSize()
			own = &small
		}
		res, node, err := r.askOrStandIn(ctx, c.Node, own, nil)
		switch {
		case c.IfShared && errors.Is(err, object.ErrNotHeld):
			notShared = true
		case refusesOnlyBytes(req, err): // a node of release 0.2.0 returns its cached refusal of a GET
			continue
		case errors.Is(err, object.ErrCannotDerive):
			continue
		case remote.ShouldSkip(ctx, err):
			r.remote.Skip(c.Node)
		default:
			r.Rings.Learn(req.Key, res)
			return res, node, err
		}
	}
	res, node, err = r.askOrStandIn(ctx, r.Name, req, nil)
	r.Rings.Learn(req.Key, res)
	return res, node, err
}

// askNode sends a request to one node, which may be this one, and counts the result. If another node returns a result
// that this node has already purged, askNode repeats the request once, and includes the purge mark so that the other
// node applies the purge first.
func (r *router) askNode(ctx context.Context, node string, req *object.ReadRequest) (*object.Result, error) {
	switch {
	case node == r.Name:
		return r.owner.read(ctx, req)
	case r.remote.IsAlone():
		return nil, object.ErrUnreachable
	case req.Pin == nil: // a pinned read continues a client's download, so it is exempt from MaxWaiting
		if err := r.Gate.Enter(); err != nil {
			return nil, err
		}
		defer r.Gate.Leave()
	}
	before, asked := r.validity.PurgeIndex(), r.Now()
	res, err := r.remote.Send(ctx, node, req)
	if again := r.repeatRequest(req, res, before); again != nil {
		res.CloseBody()
		if res, err = r.remote.Send(ctx, node, again); r.repeatRequest(again, res, before) != nil {
			res.CloseBody()
			res, err = nil, remote.NotApplied(node, again.Floor)
		}
	}
	if err == nil {
		res.Info.Note = purge.Lower(res.Info.Note, before)
	}
	if req.Pin == nil {
		r.replaced.endCopy(ctx, req.Key, res, err, asked)
		r.copies.Update(req.Key, res, err, asked)
		r.copies.KeepAbsence(req, err, before, asked)
	}
	if err != nil {
		r.remote.CountFailure(ctx, err)
		return nil, err
	}
	res.Source = object.SourcePeer
	r.validity.Bucket(req.Key).Count.PeerResult(res)
	return res, nil
}

// repeatRequest returns the request to send again if a purge that this node has applied covers another node's
// result. It returns nil if res is usable or nil. The new request has the purge mark, so that the other node
// applies the purge first. If the object is only suspect, the request also makes that node revalidate it with
// S3. before is this node's purge index from before the first request.
func (r *router) repeatRequest(
	req *object.ReadRequest, res *object.Result, before object.PurgeIndex,
) *object.ReadRequest {
	if res == nil || req.Pin != nil { // a pinned request already carries the purge mark
		return nil
	}
	isCached := res.Outcome == object.Hit || res.Outcome == object.Stale
	status := r.validity.CheckPurgesSince(req.Key, &res.Info, before)
	if status != purge.Dead && (status != purge.Suspect || !isCached) {
		return nil
	}
	next := *req
	next.Floor = r.validity.PurgeMark(req.Key, &res.Info)
	if status == purge.Suspect {
		next.Suspect = res.Info.Version
	}
	return &next
}

// responder says where a result came from.
type responder struct {
	node  string
	asked time.Time // when that node was asked, or earlier
}

// complete extends a node's result to the whole range, and keeps a copy of a popular small object in the hot
// set. On an error the result's body is closed.
func (r *router) complete(ctx context.Context, req *object.ReadRequest, res *object.Result, by responder) error {
	switch {
	case res.Info.Unchanged:
		return nil
	case req.HeadOnly:
		r.copies.KeepInfo(req, res, by.asked)
		return nil
	case res.Outcome == object.Bypass:
		r.resumeBypass(ctx, req, res)
		return nil
	}
	from, to, err := req.Range.Resolve(res.Info.Size)
	if err != nil {
		res.CloseBody()
		return err
	}
	if res.Info.Size == 0 {
		r.copies.KeepInfo(req, res, by.asked)
	}
	if from == to {
		return nil
	}
	hasAll := res.Offset == from && res.Length == to-from
	if hasAll && by.node == r.Name && !r.mayNeedHelp(ctx, req, res) {
		return nil
	}
	if !hasAll || !res.InMemory() || res.Info.Size > store.HotMax { // another node may have to send the rest
		if err := r.extend(ctx, req, res, by, from, to); err != nil {
			return err
		}
	}
	return r.keep(req, res, by)
}

// keep copies a whole object into the hot set if it is popular. A node that owns nothing and caches objects for its own
// clients (Rings.KeepsAll) stores a small object on its disk instead. On an error the result's body is closed.
func (r *router) keep(req *object.ReadRequest, res *object.Result, by responder) error {
	if r.Rings.KeepsAll(req.Key) && res.Info.Size <= store.HotMax {
		return r.copies.KeepSmall(req, res)
	}
	return r.copies.KeepHot(req, res, by.asked)
}

// mayNeedHelp reports whether a local body needs a clusterBody, because it may be fetched in parallel or resumed by
// version ID after an overwrite.
func (r *router) mayNeedHelp(ctx context.Context, req *object.ReadRequest, res *object.Result) bool {
	if res.Stored && r.mayFetchInParallel(ctx, req, res, res.Length) {
		return true
	}
	return !res.InMemory() && !req.OnlyStored() && versionIDOf(req.Key, &res.Info) != ""
}
