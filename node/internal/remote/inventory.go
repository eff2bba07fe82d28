package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// Inventory looks up the object metadata (infos) and bytes that the nodes of the cluster have stored. It never sends a
// request to an origin. A node that does not respond is treated as if it had stored nothing. Every key must have its
// origin ID (Key.OriginID) set. Safe for concurrent use.
type Inventory struct{ nodes *Nodes }

// Inventory returns the cluster's inventory.
func (r *Nodes) Inventory() Inventory { return Inventory{r} }

// holders returns the nodes that may have stored an extent. The list begins with the owner, and always includes this
// node.
func (v Inventory) holders(key object.Key, extent, size int64) (names []string) {
	r := v.nodes
	if r.IsAlone() {
		return []string{r.Name}
	}
	all := slices.Clone(r.Rings.Owners(key, extent, size))
	for _, in := range r.Rings.InUse {
		owners := in.Load().Owners(key, extent)
		older := in.Load().Predecessors(key, extent, r.Now().Add(-timing.HandOffFor))
		all = slices.Concat(all, owners[:min(1, len(owners))], older[:min(len(older), maxPredecessors)])
	}
	for _, name := range append(all, r.Name) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Info returns the metadata that some node has stored for key, however old, or nil if there is none. It ignores
// metadata that a hard purge has invalidated, and prefers the copy on the key's owner.
func (v Inventory) Info(ctx context.Context, key object.Key) *object.Info {
	info, _ := v.find(ctx, key)
	return info
}

func (v Inventory) find(ctx context.Context, key object.Key) (info *object.Info, isAtOwner bool) {
	for i, name := range v.holders(key, 0, 0) {
		info, err := v.infoAt(ctx, name, key)
		if err == nil && v.nodes.validity.CheckPurges(key, info) != purge.Dead {
			return info, i == 0
		}
	}
	return nil, false
}

func (v Inventory) infoAt(ctx context.Context, node string, key object.Key) (*object.Info, error) {
	if node != v.nodes.Name {
		return v.requestInfo(ctx, node, key)
	}
	if info, ok := v.nodes.Store.Info(key); ok {
		return &info, nil
	}
	return nil, object.ErrNotHeld
}

// requestInfo reads the info from a node's cache. The error may be a cached 404 or 403.
func (v Inventory) requestInfo(ctx context.Context, node string, key object.Key) (*object.Info, error) {
	before := v.nodes.validity.PurgeIndex()
	req := storedInfoRequest(key)
	req.IsOnlySource = true
	res, err := v.lookUp(ctx, node, peerop.Read{ReadRequest: req})
	if err != nil {
		return nil, err
	}
	res.Info.PurgeIndex = purge.Lower(res.Info.PurgeIndex, before)
	return &res.Info, nil
}

// call executes an operation on a node, which uses the bucket of its current configuration.
func (v Inventory) call(ctx context.Context, node string, op peerop.Operation) (*object.Result, error) {
	r := v.nodes
	if node == r.Name {
		return r.Local(ctx, r.validity.MatchingBucket(op.Subject().Key), op)
	}
	return r.send(ctx, node, op)
}

// lookUp executes an operation on a node, with a timeout. The operation's result must have no body.
func (v Inventory) lookUp(ctx context.Context, node string, op peerop.Operation) (*object.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.InventoryWait)
	defer cancel()
	return v.call(ctx, node, op)
}

// memoField is the header field that holds the text of a memo (see PutMemo).
const memoField = "X-Rookery-Memo"

// PutMemo stores a memo, which is a short text, on this node and on the key's owner. The key must not exist at any
// origin. A memo is stored as an empty object with the text in a header, so it is purged, evicted and handed over like
// any other object. A later memo replaces an earlier memo with the same key.
func (v Inventory) PutMemo(ctx context.Context, key object.Key, text string) error {
	r, version := v.nodes, object.VersionOf(text, 0)
	info := &object.Info{
		Version: version, ETag: fmt.Sprintf(`"%x"`, version), Header: []object.Field{{Name: memoField, Value: text}},
		Validated: r.Now(), PurgeIndex: r.validity.PurgeIndex(),
	}
	if !r.entries.PutInfo(key, info) {
		return errors.New("the store has refused a memo")
	}
	if r.Rings.Owns(key, 0, 0) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timing.InventoryWait)
	defer cancel()
	return r.GiveToOwner(ctx, key, info)
}

// Memo returns the text that PutMemo has stored under key, or "" if there is none. If Memo finds the text on a former
// owner of the key, it also stores the text on the current owner.
func (v Inventory) Memo(ctx context.Context, key object.Key) string {
	info, isAtOwner := v.find(ctx, key)
	if info == nil {
		return ""
	}
	if !isAtOwner {
		_ = v.PutMemo(ctx, key, info.Get(memoField)) // if this fails, the next call of Memo tries again
	}
	return info.Get(memoField)
}

func (v Inventory) part(key object.Key, info *object.Info, from, to int64) *flight.Part {
	return &flight.Part{
		Key: key, Pin: info.Pin(), PurgeMark: v.nodes.validity.PurgeMark(key, info),
		From: from, To: object.ExtentEnd(from, to),
	}
}

// Has reports whether the bytes [from, to) of a version are stored or being fetched.
func (v Inventory) Has(ctx context.Context, key object.Key, info *object.Info, from, to int64) bool {
	for ; from < to; from = object.ExtentEnd(from, to) {
		p := v.part(key, info, from, to)
		holds := func(node string) bool {
			has, _ := v.holds(ctx, node, p) // a silent node counts as empty
			return has
		}
		if ctx.Err() != nil || !slices.ContainsFunc(v.holders(key, object.ExtentOf(from), info.Size), holds) {
			return false
		}
	}
	return true
}

// IsFresh reports whether an info from Info or Survey can be served without revalidation.
func (v Inventory) IsFresh(key object.Key, info *object.Info) bool {
	return v.nodes.validity.IsFresh(key, info) && v.nodes.validity.CheckPurges(key, info) == purge.Alive
}

func (v Inventory) holds(ctx context.Context, node string, p *flight.Part) (bool, error) {
	res, err := v.lookUp(ctx, node, peerop.Question{Part: partOf(p, ""), AsksSlowNode: true})
	return err == nil && res.Outcome == object.Hit, err
}

// Open returns the stored bytes [from, to) of a version. The body fails with io.ErrUnexpectedEOF at the first byte
// that no node has. The caller closes it.
func (v Inventory) Open(ctx context.Context, key object.Key, info *object.Info, from, to int64) io.ReadCloser {
	return &storedBody{at: from, to: to, open: func(at int64) io.ReadCloser {
		return v.openFirst(ctx, v.part(key, info, at, to))
	}}
}

// openFirst reads the byte range p from the first node that has stored its first byte. If that node has only the
// beginning of the range, the body is shorter than p. openFirst returns nil if no node has the first byte.
func (v Inventory) openFirst(ctx context.Context, p *flight.Part) io.ReadCloser {
	for _, node := range v.holders(p.Key, object.ExtentOf(p.From), p.Pin.Size) {
		req := RequestFor(p, "")
		req.OnlyIfHave, req.IsOnlySource = true, true
		res, err := v.call(ctx, node, peerop.Read{ReadRequest: req})
		if err != nil {
			continue
		}
		if res.Offset == p.From && res.Length > 0 && res.Length <= p.To-p.From {
			return res.Body
		}
		res.CloseBody()
	}
	return nil
}

// storedBody concatenates the bodies that several nodes return.
type storedBody struct {
	at, to  int64
	open    func(at int64) io.ReadCloser // returns nil if no node has that byte
	current io.ReadCloser                // the body that is being read; nil between two bodies
}

func (b *storedBody) Read(p []byte) (n int, err error) {
	for n == 0 && err == nil && len(p) > 0 {
		if b.at == b.to {
			return 0, io.EOF
		}
		if b.current == nil {
			if b.current = b.open(b.at); b.current == nil {
				return 0, fmt.Errorf("no node has stored the byte %d: %w", b.at, io.ErrUnexpectedEOF)
			}
		}
		n, err = b.current.Read(p)
		b.at += int64(n)
		if errors.Is(err, io.EOF) {
			err = b.Close()
		}
	}
	return n, err
}

func (b *storedBody) Close() error {
	if b.current == nil {
		return nil
	}
	defer func() { b.current = nil }()
	return b.current.Close()
}
