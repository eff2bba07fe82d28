package node

import (
	"fmt"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/store"
)

// openHot answers from the hot set, with this node's own object or a copy of another node's. It
// returns (nil, nil) if the object is not there, is not fresh, or may have been purged.
func (n *Node) openHot(ask *object.ReadRequest) (*object.Result, error) {
	hot, ok := n.store.Hot(ask.Key)
	if !ok || !ask.HeadOnly && int64(len(hot.Body)) != hot.Info.Size { // the set may have the info alone
		return nil, nil
	}
	now := n.now()
	ttl := n.freshFor(ask, &hot.Info, now, int64(len(hot.Body)) == hot.Info.Size)
	if ttl <= 0 {
		return nil, nil
	}
	if !n.isLeasedAt(now, ask.Key) || !n.isAlive(ask.Key, hot) {
		return nil, nil
	}
	a := ask.NewAnswer()
	a.Info, a.Source, a.Outcome, a.TTL, a.At, a.Prepared = hot.Info, object.SourceHot, object.Hit, ttl, now, &hot.Prepared
	n.policy(ask.Key).count.answer(a)
	if ask.HeadOnly {
		return a, nil
	}
	from, to, err := ask.Range.Resolve(hot.Info.Size)
	if err != nil {
		return nil, err
	}
	a.SetBytes(from, hot.Body[from:to])
	return a, nil
}

// freshFor returns how much longer a stored info is fresh. It returns 0 if the info is stale, or if the ask does not
// accept it as it is. It does not check purges. isWhole says that the caller has all bytes of the object.
func (n *Node) freshFor(ask *object.ReadRequest, info *object.Info, now time.Time, isWhole bool) time.Duration {
	if ask.MaxSize > 0 && info.Size > ask.MaxSize || !ask.Accepts(info) || ask.Purpose == object.ToRecheck {
		return 0
	}
	life := n.lifetime(ask.Key, info)
	ttl := n.ttl(now, info, life)
	if !life.Keep || ask.Suspect == info.Version || ask.Wish.Strict() && life.For(life.Fresh-ttl, ask.Wish) != object.UseFresh {
		return 0
	}
	if ask.HeadOnly && n.confirmsHead(ask, life, life.Fresh-ttl, func() bool { return isWhole }) {
		return 0
	}
	return max(ttl, 0)
}

// putHot offers a complete small object to the hot set, which then owns body. known is the
// key's number of changes when the store had the info; 0 if the caller does not know it.
//
// The node may have learned of another version meanwhile. Then the object must not stay in the
// hot set. Whoever learns of another version changes the stored info first and the hot set
// second, and putHot does it in the opposite order, so one of the two notices the other.
func (n *Node) putHot(key object.Key, info *object.Info, body []byte, known uint64) {
	isKnown := func() bool { return known != 0 && known == n.changes.now(key) }
	if !isKnown() && n.hasChanged(key, info) {
		return
	}
	n.store.PutHot(key, info, body)
	if !isKnown() {
		n.recheckHot(key, info)
	}
}

// putHotInfo offers the info alone to the hot set, for clients that need no more: they have the
// object already, or send a HEAD.
func (n *Node) putHotInfo(key object.Key, info *object.Info) {
	if _, ok := n.store.Hot(key); ok || !n.spread.owns(key, 0, info.Size) {
		return
	}
	n.store.PutHotInfo(key, info)
	n.recheckHot(key, info)
}

// recheckHot drops the object from the hot set if the stored info has changed.
func (n *Node) recheckHot(key object.Key, info *object.Info) {
	if n.hasChanged(key, info) {
		n.store.DropHot(key)
	}
}

// hasChanged reports whether the stored info is another one by now, or is suspect.
func (n *Node) hasChanged(key object.Key, info *object.Info) bool {
	now, ok := n.store.Info(key)
	return ok && (!isSameObject(&now, info) || isSuspect(&now)) || !ok && n.store.Healthy() == nil
}

// keepHotCopy keeps a small object of another node in the hot set if it is popular, or if there
// is room. So a popular key does not overload its owner. The copy is fresh for as long as the
// owner said. keepHotCopy reads the whole body before the client gets any of it, so an error
// can still be answered. asked is when the owner was asked: its answer may be older than a list.
func (n *Node) keepHotCopy(ask *object.ReadRequest, a *object.Result, asked time.Time) error {
	if !n.isWorthHotCopy(ask, a) {
		return nil
	}
	body := make([]byte, a.Length)
	_, err := io.ReadFull(a.Body, body)
	a.Body.Close()
	if err != nil {
		return fmt.Errorf("read a copy of %s: %w", ask.Key, err)
	}
	if !n.listed.mayContradict(ask.Key, &a.Info, asked) {
		n.store.PutHot(ask.Key, &a.Info, body)
	}
	if n.listed.mayContradict(ask.Key, &a.Info, asked) { // a list may have arrived meanwhile
		n.store.DropHot(ask.Key)
	}
	a.SetBytes(0, body)
	return nil
}

// isWorthHotCopy reports whether the answer is a whole small object that its owner has stored,
// and worth its memory here. An object that S3 is still sending is passed on as it comes.
func (n *Node) isWorthHotCopy(ask *object.ReadRequest, a *object.Result) bool {
	whole := a.Length == a.Info.Size && a.Length > 0 && a.Length <= store.HotMax
	stored := a.Outcome == object.Hit || a.Outcome == object.Revalidated
	if !whole || !stored || a.Source != object.SourcePeer || a.TTL <= 0 || !a.Info.Strong() {
		return false
	}
	return n.popular.countSmall(ask.Key.Hash(), a.Length, n.hotBytes) >= popularFrom || n.store.HotHasRoom(a.Length)
}

// updateCopies updates or drops this node's copies of an object after its owner has answered.
func (n *Node) updateCopies(key object.Key, a *object.Result, err error, asked time.Time) {
	n.copies.update(key, a, err, asked)
	hot, ok := n.store.Hot(key)
	if !ok {
		return
	}
	if err == nil && !isSameObject(&hot.Info, &a.Info) || isAbsent(err) {
		n.store.DropHot(key)
	}
}
