package node

import (
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// errNoOffer ends a call for an offered info if the offering node did not send it.
var errNoOffer = fmt.Errorf("%w by the node that offered it", object.ErrNotHeld)

// answer answers a call and wakes its readers. It removes the call as soon as later readers find
// the answer in the store.
func (n *Node) answer(c *call, key object.Key) {
	if c.prev != nil {
		<-c.prev.done
	}
	switch {
	case n.answerWithoutS3(c, key):
	case c.offeredBy != "":
		c.err = errNoOffer
	default:
		n.askS3(c, key)
	}
	if !c.isUnstored {
		n.removeCall(c, key)
	}
	n.publish(c)
	c.fetch.End(c.err)
	if c.inBackground && c.run != nil && c.info.Size <= object.ChunkBytes {
		c.run.Wait()
	}
	n.release(c)
	if c.isUnstored {
		c.run.Wait()
		n.removeCall(c, key)
	}
	if c.run != nil {
		n.offerToExtentOwner(c, key)
	}
}

// smallBodyWait is how long the readers of a small object wait for all of its bytes. After that
// they get the info, and read the bytes as they arrive.
const smallBodyWait = 5 * time.Millisecond

// publish wakes the readers of a call. If the call fetches a small object, it wakes them when the
// bytes are there, or after smallBodyWait.
func (n *Node) publish(c *call) {
	if !c.fetchesRun {
		close(c.done)
		return
	}
	var once sync.Once
	wake := func() { once.Do(func() { close(c.done) }) }
	timer := time.AfterFunc(smallBodyWait, wake)
	c.run.Fetch()
	timer.Stop()
	wake()
}

// answerWithoutS3 tries to answer a call from the previous call, from the store, or from a former
// owner. If it cannot, it returns false and marks the call as sent.
func (n *Node) answerWithoutS3(c *call, key object.Key) bool {
	n.mu.Lock()
	w, isGet := c.need, c.isGet
	n.mu.Unlock()
	answered := c.prev != nil && n.answerFromPrevious(c, key) ||
		w.offeredBy == "" && n.answerFromStore(c, key, &w, isGet) ||
		!w.isNewer() && n.answerFromFormerOwner(c, key, w.complete)
	n.mu.Lock()
	defer n.mu.Unlock()
	c.prev = nil
	// Other readers may have joined meanwhile, with other needs.
	if answered && !c.afterArrival && (c.err != nil || c.fromFormer || isGet == c.isGet && c.info.Validated.After(c.seen)) {
		c.sent = 1
		return true
	}
	c.sent, c.note = n.requests.tick(), n.purges.Note()
	c.info, c.err, c.fromFormer = nil, nil, false
	return false
}

// answerFromPrevious passes on the previous call's error: S3 does not answer, or has no such
// object and that is still cached.
func (n *Node) answerFromPrevious(c *call, key object.Key) bool {
	if err, note := n.absences.get(key); err != nil && n.purges.Judge(key, nil, note) == purge.Alive {
		c.err = err
	} else if err := c.prev.err; err != nil && flight.IsTemporary(err) {
		c.err = err
	}
	return c.err != nil
}

// answerFromStore answers a call with an info that was stored after its first reader looked. The
// info must be fresh, newer than w.seen, and complete if w needs that.
func (n *Node) answerFromStore(c *call, key object.Key, w *need, needsBytes bool) bool {
	info, ok := n.currentInfo(c, key)
	if !ok || !info.Validated.After(w.seen) || w.complete && info.Partial {
		return false
	}
	if n.ttl(n.now(), &info, n.lifetime(key, &info)) <= 0 || !n.isUsable(key, &info, needsBytes) || n.verdict(key, &info) != purge.Alive {
		return false
	}
	c.info = &info
	return true
}

// answerFromFormerOwner answers a call with a former owner's info, if this node has none. The
// info of a leaving node that offers it is also used if it is newer than the stored one.
func (n *Node) answerFromFormerOwner(c *call, key object.Key, complete bool) bool {
	n.mu.Lock()
	offeredBy := c.offeredBy
	n.mu.Unlock()
	stored, ok := n.currentInfo(c, key)
	if ok && offeredBy == "" {
		return false
	}
	n.markSent(c)
	asked := n.now()
	c.info = n.handOff.info(c.ctx, key, offeredBy, complete)
	if c.info != nil {
		n.replaced.await(n.ctx, key.Hash())
	}
	c.fromFormer = c.info != nil && n.lifetime(key, c.info).Keep && c.info.Validated.After(stored.Validated) &&
		!n.listed.mayContradict(key, c.info, asked)
	if c.fromFormer && n.isLatest(c, key) {
		n.putInfo(c, key, c.info)
	}
	return c.fromFormer
}

// markSent must be called before each request. It returns the note for the answer.
func (n *Node) markSent(c *call) object.PurgeIndex {
	n.mu.Lock()
	defer n.mu.Unlock()
	c.sent, c.note, c.listed = n.requests.tick(), n.purges.Note(), nil
	return c.note
}

// askS3 sends a call's request to S3, and retries it.
func (n *Node) askS3(c *call, key object.Key) {
	var err error
	for failures := 1; ; failures++ {
		switch {
		case c.isGet:
			err = n.getObject(c, key)
		case c.part.Kind != object.Whole && !c.complete:
			err = n.getRange(c, key)
		default:
			c.info, err = n.headObject(c, key)
		}
		if err == nil || c.bucket.s3.Retry(c.ctx, failures, err) != nil {
			break
		}
	}
	if err == nil {
		return
	}
	c.err = flight.AsOrigin(err)
	c.info = nil
	if isAbsent(c.err) {
		n.endReplaced(c, key, nil, c.err)
	}
	if n.isLatest(c, key) && c.bucket.Origin == n.policy(key).Origin {
		n.cacheAbsence(c, key)
	}
}

// headObject sends a HEAD and stores the info.
func (n *Node) headObject(c *call, key object.Key) (*object.Info, error) {
	c.bucket.s3.CountRequest()
	note := n.markSent(c)
	info, err := c.bucket.Origin.Head(c.ctx, key, "")
	if err != nil {
		return nil, err
	}
	c.status = http.StatusOK
	if !info.Strong() {
		info.Version = object.OnlyVersion()
	}
	info.Note = note
	n.endReplaced(c, key, info, nil)
	n.storeInfo(c, key, info)
	return info, nil
}

// getObject sends a GET for the whole object, and stores the info. The GET is conditional if the
// object is stored.
func (n *Node) getObject(c *call, key object.Key) error {
	stored := n.infoToConfirm(c, key)
	note := n.markSent(c)
	get, err := c.bucket.s3.Whole(c.ctx, key, stored)
	if same, ok := errors.AsType[*object.NotModified](err); ok {
		return n.renewInfo(c, key, stored, same, note)
	}
	if err != nil {
		return err
	}
	get.Info.Note = note
	return n.useGet(c, key, get)
}

// useGet answers a call with a GET that has an info. The body becomes a run, which ends with its first
// extent: the next one may belong to another node.
func (n *Node) useGet(c *call, key object.Key, get *flight.Get) (err error) {
	if n.endReplaced(c, key, get.Info, nil) {
		n.keepAfterPurge(c, key, get)
	}
	info := get.Info
	c.info, c.status = info, http.StatusOK
	switch {
	case !n.lifetime(key, info).Keep:
		n.storeInfo(c, key, info)
		c.bypass = get
		return nil
	case !n.isWorthRun(key, get):
		get.Close()
		n.storeInfo(c, key, info)
		return nil
	}
	isStored := info.Strong() && n.storeInfo(c, key, info) // others are stored when all their chunks are
	c.run, c.fetchesRun, err = n.flights.Adopt(flight.Whole{
		Context: c.ctx, S3: c.bucket.s3, Key: key, Info: info, Get: get, Changes: c.changes, Complete: func() { n.storeInfo(c, key, info) },
	})
	if err != nil {
		return err
	}
	c.isUnstored = !isStored
	return nil
}

// isWorthRun reports whether the body of a GET should be stored. Without a strong ETag that needs the
// whole object. With one, it is not worth it if the bytes in its first chunk are stored already.
func (n *Node) isWorthRun(key object.Key, get *flight.Get) bool {
	info, from := get.Info, get.Offset
	if !info.Strong() {
		return get.Length == info.Size && info.Size > 0
	}
	return !n.isStored(key, info.Pin(), from, object.ChunkEnd(from, from+get.Length), n.floor(key, info))
}
