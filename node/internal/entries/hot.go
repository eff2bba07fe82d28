package entries

import (
	"fmt"
	"io"

	"rookery/internal/object"
	"rookery/node/internal/validity"
	"rookery/store"
)

// ReadHot answers a read from the hot set in memory, which holds both objects that this node owns and copies of other
// nodes' objects. It returns (nil, nil) if the object is not in the hot set, is not fresh, or may have been purged.
func (e *Cache) ReadHot(req *object.ReadRequest) (*object.Result, error) {
	hot, ok := e.Store.Hot(req.Key)
	if !ok {
		return nil, nil
	}
	isWhole := int64(len(hot.Body)) == hot.Info.Size // the hot set may hold an info without its bytes
	if !req.HeadOnly && !isWhole {
		return nil, nil
	}
	now := e.Now()
	ttl := e.validity.FreshFor(req, &hot.Info, now, func() bool { return isWhole })
	if ttl <= 0 {
		return nil, nil
	}
	if !e.validity.IsLeasedAt(now, req.Key) || !e.validity.IsAlive(req.Key, hot) {
		return nil, nil
	}
	res := req.NewAnswer()
	res.Info, res.Source, res.Outcome = hot.Info, object.SourceHot, object.Hit
	res.TTL, res.At, res.Prepared = ttl, now, &hot.Prepared
	e.validity.Bucket(req.Key).Count.Result(res)
	if req.HeadOnly || hot.Info.Unchanged {
		return res, nil
	}
	from, to, err := req.Range.Resolve(hot.Info.Size)
	if err != nil {
		return nil, err
	}
	if from < to && len(hot.Body) > store.HotMax {
		res.SetBorrowedBytes(from, hot.Body[from:to], hot.Lend())
	} else {
		res.SetBytes(from, hot.Body[from:to])
	}
	return res, nil
}

// PutHot passes a complete object to the hot set, which decides whether to keep it and takes ownership of body. known
// is the value that Changes returned for the key when info was read or stored, or 0 if the caller does not have that
// value.
//
// If another goroutine stores a new version at the same time, the old object must not stay in the hot set. That
// goroutine changes the stored info first and checks the hot set second. PutHot changes the hot set first and checks
// the stored info second. So at least one of the two sees the other's change, and drops the old object from the hot
// set.
func (e *Cache) PutHot(key object.Key, info *object.Info, body []byte, known uint64) {
	isKnown := func() bool { return known != 0 && known == e.Changes(key) }
	if !isKnown() && e.hasChanged(key, info) {
		return
	}
	e.Store.PutHot(key, info, body)
	if !isKnown() {
		e.recheckHot(key, info)
	}
}

// PutHotInfo passes an object's info without the bytes to the hot set, which decides whether to keep it. Such an entry
// can answer a HEAD, or a conditional request from a client that already has the object.
func (e *Cache) PutHotInfo(key object.Key, info *object.Info) {
	if _, ok := e.Store.Hot(key); ok || !e.Rings.Owns(key, 0, info.Size) {
		return
	}
	e.Store.PutHotInfo(key, info)
	e.recheckHot(key, info)
}

// recheckHot drops the object from the hot set if the stored info has changed.
func (e *Cache) recheckHot(key object.Key, info *object.Info) {
	if e.hasChanged(key, info) {
		e.Store.DropHot(key)
	}
}

// hasChanged reports whether the key's stored info differs from the parameter info, or is marked as suspect. A missing
// stored info normally counts as a change. The exception is a store that currently accepts no writes, because that
// store could not have saved the info.
func (e *Cache) hasChanged(key object.Key, info *object.Info) bool {
	now, ok := e.Store.Info(key)
	if !ok {
		return e.Store.Accepts(key, 0)
	}
	return !IsSameObject(&now, info) || validity.IsSuspect(&now)
}

// KeepLargeHot tries to add an object of more than store.HotMax bytes to the hot set. It does so only if this node owns
// the object, and res is a cache hit for the whole object. The store keeps a large object in several pieces, so
// KeepLargeHot reads the body of res into one buffer. On an error it closes the body.
func (e *Cache) KeepLargeHot(req *object.ReadRequest, res *object.Result) error {
	key, size := req.Key, res.Info.Size
	if size <= store.HotMax || res.Length != size || !e.Store.FitsHot(key, size) {
		return nil
	}
	isHit := res.Outcome == object.Hit && res.TTL > 0 && !req.OnlyIfHave
	if !isHit || !e.Rings.Owns(key, 0, size) || !e.Store.IsWorthHot(key, &res.Info) {
		return nil
	}
	return e.ReadForHot(key, res, func(body []byte) { e.PutHot(key, &res.Info, body, 0) })
}

// ReadForHot reads the body of res into memory, calls put with the bytes, and makes the bytes the new body of res. On
// an error it closes the body. A body of more than store.HotMax bytes is left unread in two cases: if another call is
// already reading the same key, or if the memory budget for fetches has no room.
func (e *Cache) ReadForHot(key object.Key, res *object.Result, put func(body []byte)) error {
	var reserved reservation
	if res.Length > store.HotMax {
		if _, isBusy := e.readingForHot.LoadOrStore(key.Hash(), nil); isBusy {
			return nil
		}
		defer e.readingForHot.Delete(key.Hash())
		var ok bool
		if reserved, ok = e.flights.Reserve(key.Bucket, res.Length); !ok {
			return nil
		}
	}
	body := make([]byte, res.Length)
	_, err := io.ReadFull(res.Body, body)
	res.Body.Close()
	if err != nil {
		reserved.Release()
		return fmt.Errorf("read %s for the hot set: %w", key, err)
	}
	put(body)
	res.SetBorrowedBytes(0, body, e.lenderOf(key, body, reserved))
	return nil
}

// lenderOf returns an object.Lender, which keeps the memory of body charged to a budget until the client has read the
// body. If the hot set has kept the body, the memory is charged to the hot set, and lenderOf releases reserved.
// Otherwise lenderOf returns reserved itself. It returns nil for a small body, for which nothing was reserved.
func (e *Cache) lenderOf(key object.Key, body []byte, reserved reservation) object.Lender {
	if reserved == nil {
		return nil
	}
	if hot, ok := e.Store.Hot(key); ok && len(hot.Body) > 0 && &hot.Body[0] == &body[0] {
		if lender := hot.Lend(); lender != nil {
			reserved.Release()
			return lender
		}
	}
	return reserved
}

// reservation is a function that frees a reserved part of the memory budget for fetches. It may be nil.
type reservation func()

// Release implements object.Lender.
func (r reservation) Release() {
	if r != nil {
		r()
	}
}
