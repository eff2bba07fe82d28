package trees

import (
	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
	"rookery/store"
)

const (
	// minBytes is the minimum length of a read that joins a distribution tree. For a shorter read, being referred to
	// another node costs more than it saves.
	minBytes = 2 << 20
	// smallCluster is the largest number of nodes for which a distribution tree cannot help. In such a cluster an owner
	// sends to at most two other nodes anyway.
	smallCluster = fanOut + 1
	// aheadExtents is the assumed lead, in extents, that the fastest readers of an object can gain while the other
	// nodes read one extent. The value assumes that the fastest nodes are twice as fast as the others.
	aheadExtents = 3
)

// Refer runs on an owner before it sends a result to another node. Refer may replace the result's body with a referral,
// which names the node from which to read the bytes. It does so if other nodes are reading the same bytes, or if the
// asking node will store the bytes.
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

// join adds the asking node to the distribution tree of an extent. Unless that node should read the body directly, join
// replaces the result's body with a referral to the node's parent.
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
		// The node gets the body directly, without a referral. The type assertion always succeeds: with any other body,
		// choose calls join only for a node that stores the bytes, and such a node always gets a referral.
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

// ownsNext reports whether the asking node owns one of the object's next extents. If so, the asking node is a poor
// parent, because it will soon be busy sending its own extent to the object's fastest readers. This node is one of
// those readers, because it owns the current extent and so reads it without delay.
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

// watch keeps the given tree alive while the owner sends body to another node. When the body is closed, watch records
// the speed at which it was sent. If the node receives the body without a referral, the parameter plain is the node's
// member, which watch then removes from the tree. Otherwise plain is nil.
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

// replace closes a result's body, and gives the result a referral instead, which names the node to read the bytes from.
// The referral may be the zero value.
func (t *Trees) replace(res *object.Result, referral object.Referral) {
	body := res.Body
	isNeededSoon := referral.Node == t.Name && res.Outcome == object.Miss && !res.InMemory()
	res.Body, res.Length, res.Referral = nil, 0, referral
	if !isNeededSoon || !t.Tasks.Start(func() {
		_ = pause.For(t.Tasks.Context, timing.RootWait) // close the body even if the pause is cut short
		body.Close()
	}) {
		body.Close()
	}
}
