package trees

import (
	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
	"rookery/store"
)

const (
	// minBytes is the minimum length of a read that joins a tree. For a shorter read, a referral is not worth its cost.
	minBytes = 2 << 20
	// smallCluster is the largest number of nodes for which a tree cannot help, because an owner then has at most two
	// readers.
	smallCluster = fanOut + 1
	// aheadExtents is how many extents the fastest nodes may get ahead while the other nodes read one extent. The value
	// assumes that the fastest nodes are twice as fast as the others.
	aheadExtents = 3
)

// Refer may replace the body of an owner's result with a referral, which names the node to read the bytes from. It does
// so if other nodes are reading the same bytes, or if the asking node will store them.
func (t *Trees) Refer(req *object.ReadRequest, res *object.Result) {
	if body, isStream := res.Body.(*flight.Body); isStream && req.Tree.Role == object.TreeRoot {
		t.watch(body, t.treeOf(extentOf(req.Key, res.Info.Version, res.Offset)), req.Asker, nil)
	}
	isShareable := res.Length > 0 && res.Outcome != object.Bypass && res.Info.Strong()
	if !req.Tree.Role.Asks() || req.Asker == "" || !isShareable {
		return
	}
	wanted := span{res.Offset, wantedEnd(req, res)}
	number := object.ExtentOf(res.Offset)
	if req.Pin == nil && number > 0 && !t.Rings.Owns(req.Key, number, res.Info.Size) {
		// This node owns the key, but not this extent, so it must not fetch more of the extent for a relay. If this
		// node got its own copy of the bytes from a tree, the asking node should join that tree through the extent's
		// owner.
		wanted.to = res.Offset + res.Length
		if res.Outcome == object.Hit && t.relays.hasRelayed(extentOf(req.Key, res.Info.Version, res.Offset)) {
			t.replace(res, object.Referral{})
			return
		}
	}
	t.choose(req, res, wanted)
}

// choose decides whether the asking node gets the result's bytes or a referral, and changes the result accordingly.
func (t *Trees) choose(req *object.ReadRequest, res *object.Result, wanted span) {
	_, isStream := res.Body.(*flight.Body)
	switch {
	case wanted.to-wanted.from >= minBytes && (isStream || req.Tree.Keeps):
		t.join(req, res, wanted)
	case req.Tree.Keeps && (res.Length < res.Info.Size || res.Length > store.HotMax):
		t.replace(res, object.Referral{Node: t.Name, End: wanted.to})
	}
}

// wantedEnd returns the offset at which the requested range ends within the extent where the result begins. The
// result's body may end earlier, at the first byte that is not stored yet.
func wantedEnd(req *object.ReadRequest, res *object.Result) int64 {
	_, to, err := req.Range.Resolve(res.Info.Size)
	if err != nil {
		to = res.Offset + res.Length
	}
	return object.ExtentEnd(res.Offset, to)
}

// join gives the asking node its place in the tree of an extent.
func (t *Trees) join(req *object.ReadRequest, res *object.Result, wanted span) {
	readers := len(t.Rings.RingOf(res.Info.Size).Load().Members()) + t.o.Outsiders()
	a := &applicant{span: wanted, node: req.Asker, TreeRequest: req.Tree, staysPlain: readers <= smallCluster}
	a.at, a.IsLoaded = t.Now(), a.IsLoaded || t.ownsNext(req, res)
	in := t.treeOf(extentOf(req.Key, res.Info.Version, wanted.from))
	t.mu.Lock()
	m, isNew := in.place(a)
	t.mu.Unlock()
	referral := object.Referral{Node: t.Name, End: min(wanted.to, m.to)}
	switch {
	case m.isPlain:
		// The body is always a flight.Body here. For any other body, choose calls join only if the node stores the
		// bytes, and such a node is never a plain member.
		if body, ok := res.Body.(*flight.Body); ok {
			t.watch(body, in, req.Asker, m)
		}
		return
	case !isNew:
		referral.Node = a.node
	case m.parent != nil:
		referral.Node = m.parent.node
		t.referrals.Inc()
	}
	t.replace(res, referral)
}

// ownsNext reports whether the asking node owns one of the object's next extents. If so, the asking node will soon be
// busy sending that extent to the fastest readers of the object. This node is one of the fastest readers, because it
// reads the current extent, which it owns, without delay.
func (t *Trees) ownsNext(req *object.ReadRequest, res *object.Result) bool {
	size, here := res.Info.Size, object.ExtentOf(res.Offset)
	for next := here + 1; next <= min(here+aheadExtents, object.ExtentOf(size-1)); next++ {
		if owners := t.Rings.Owners(req.Key, next, size); len(owners) > 0 && owners[0] == req.Asker {
			return true
		}
	}
	return false
}

// treeOf returns the tree of an extent, and creates the tree if necessary. If the tree has been unused for
// timing.TreeFor, treeOf first removes its members with tree.end.
func (t *Trees) treeOf(e extent) *tree {
	now := t.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	in, ok := t.trees.Get(e)
	if !ok {
		in = &tree{ownerZone: t.o.Zone}
		t.trees.Add(e, in)
	} else if in.sending == 0 && now.Sub(in.used) > timing.TreeFor {
		in.end()
	}
	in.used = now
	return in
}

// watch keeps a tree alive until body, which the owner is sending to node, is closed. When the body is closed, watch
// records its speed, and removes plain from the tree. plain is the member that receives the body without a referral, or
// nil.
func (t *Trees) watch(body *flight.Body, in *tree, node string, plain *member) {
	opened := progress{node: node, span: span{body.Offset(), body.Offset()}, at: t.Now()}
	count := func(change int) {
		now := t.Now()
		t.sending.Add(int64(change))
		t.mu.Lock()
		defer t.mu.Unlock()
		if in.sending, in.used = in.sending+change, now; change < 0 {
			in.remove(plain)
			in.noteSent(opened.next(body.Offset(), now))
		}
	}
	count(1)
	body.OnClose(func() { count(-1) })
}

// replace closes a result's body, and gives the result a referral instead. The referral may be zero.
func (t *Trees) replace(res *object.Result, referral object.Referral) {
	body := res.Body
	isNeededSoon := referral.Node == t.Name && res.Outcome == object.Miss && !res.InMemory()
	res.Body, res.Length, res.Referral = nil, 0, referral
	if !isNeededSoon || !t.Tasks.Start(func() {
		_ = pause.For(t.Tasks.Context, timing.RootWait) // the body is closed either way
		body.Close()
	}) {
		body.Close()
	}
}
