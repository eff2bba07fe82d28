package peer

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"rookery/internal/object"
)

const (
	maxRequestIDBytes = 128
	maxETagBytes      = 2 << 10
	// maxKeyBytes limits the length of an encoded key. It equals the longest canonical key that object.ParseKey
	// accepts, not counting a variant. Any object name that S3 accepts is short enough to fit together with a variant.
	maxKeyBytes = 3*(4096+2) + 2 + 8
)

// The flags of a request.
const (
	requestHeadOnly     = 1 << 0
	requestOnlyIfHave   = 1 << 1
	requestPinned       = 1 << 2
	requestPassedOver   = 1 << 3
	requestCacheControl = 1 << 4
	requestOffer        = 1 << 5
	// requestSpare has two meanings. Together with requestOffer, it stands for peerop.Offer.IsSpare. Alone, it
	// stands for Prewarm.
	requestSpare  = 1 << 6
	requestBlocks = 1 << 7

	// These flags are stored in the same byte as the request's object.RangeKind.
	requestMaxSize = 1 << 7
	requestPartial = 1 << 6
	requestAhead   = 1 << 5
	requestExact   = 1 << 4 // object.ReadRequest.NoReadAhead
	// The object.Purpose is stored in the two bits above the object.RangeKind.
	purposeShift   = 2
	requestPurpose = 3 << purposeShift
)

// request is an object.ReadRequest together with the other fields of its frame.
type request struct {
	read   *object.ReadRequest
	flags  opFlags
	batch  []*object.ReadRequest // the requests of a frameBatch; the other fields are then unused
	budget time.Duration         // how long the client waits for the whole response; 0: no limit
	blocks bool                  // the response may contain frameBlocks, which the client verifies
	// uncheckedAbove is the object size above which the owner may send frames without CRCs; 0 forbids such frames. The
	// field is sent only to nodes that have enabled such frames.
	uncheckedAbove int64
	client         payer // the S3 client to charge for the read
	observed             // the tracing options
}

// appendRequest encodes a request.
func appendRequest(dst []byte, r request) ([]byte, error) {
	dst, err := r.appendMain(dst)
	if err != nil {
		return nil, err
	}
	return r.observed.append(r.client.append(r.appendTree(r.appendUnchecked(r.appendProgress(dst))))), nil
}

// appendMain encodes a request without its optional parts.
func (r *request) appendMain(dst []byte) ([]byte, error) {
	var flags byte
	req := r.read
	if req.HeadOnly {
		flags |= requestHeadOnly
	}
	if req.OnlyIfHave {
		flags |= requestOnlyIfHave
	}
	if req.Pin != nil {
		flags |= requestPinned
	}
	if req.PassedOver {
		flags |= requestPassedOver
	}
	if req.CacheControl != nil {
		flags |= requestCacheControl
	}
	if r.flags.offer {
		flags |= requestOffer
	}
	if r.hasSpareFlag() {
		flags |= requestSpare
	}
	if r.blocks {
		flags |= requestBlocks
	}
	dst = append(dst, flags, r.kindByte())
	dst = binary.LittleEndian.AppendUint32(dst, milliseconds(r.budget))
	dst = appendInt(appendInt(dst, req.Range.First), req.Range.Last)
	dst = append(dst, req.Suspect[:]...)
	dst = req.PurgeMark.Append(dst)
	dst = appendBytes(dst, cut(req.RequestID, maxRequestIDBytes))

	var scratch [512]byte
	key := req.Key.AppendCanonical(scratch[:0])
	hasLongETag := req.Pin != nil && len(req.Pin.ETag) > maxETagBytes
	if len(key) > maxKeyBytes || hasLongETag {
		return nil, fmt.Errorf("%w: the request is too large", errFrame)
	}
	dst = appendBytes(dst, key)
	if req.CacheControl != nil {
		dst = appendCacheControl(dst, req.CacheControl)
	}
	if req.Pin != nil {
		dst = append(dst, req.Pin.Version[:]...)
		dst = req.Pin.PurgeIndex.Append(appendInt(dst, req.Pin.Size))
		dst = appendBytes(dst, req.Pin.ETag)
	}
	if req.MaxSize > 0 {
		dst = appendInt(dst, req.MaxSize)
	}
	return dst, nil
}

// Each of these bytes introduces an optional part of a request. In order, the parts are Consumed alone, Consumed with
// the flag confirm, uncheckedAbove, the Tree, and the client's name. The tracing options are optional too. They come
// last and begin with 0 or 1, so a decoder can tell all parts apart by their first byte.
const (
	progressOnly    = 0x80
	progressConfirm = 0x81
	partUnchecked   = 0x82
	partTree        = 0x83
	partClient      = 0x84
)

// appendProgress encodes the flag confirm and the request's Consumed. It appends nothing if both are zero.
func (r *request) appendProgress(dst []byte) []byte {
	switch {
	case r.flags.confirm:
		return appendInt(append(dst, progressConfirm), r.read.Consumed)
	case r.read.Consumed > 0:
		return appendInt(append(dst, progressOnly), r.read.Consumed)
	}
	return dst
}

// progress decodes the part that appendProgress writes, if the request has that part.
func (f *fields) progress() (confirm bool, consumed int64) {
	rest := f.Rest()
	hasProgress := len(rest) > 0 && (rest[0] == progressOnly || rest[0] == progressConfirm)
	if !hasProgress {
		return false, 0
	}
	confirm, consumed = f.Byte() == progressConfirm, f.size()
	if !confirm && consumed == 0 {
		f.Fail()
	}
	return confirm, consumed
}

// appendUnchecked encodes uncheckedAbove, unless it is zero.
func (r *request) appendUnchecked(dst []byte) []byte {
	if r.uncheckedAbove == 0 {
		return dst
	}
	return appendInt(append(dst, partUnchecked), r.uncheckedAbove)
}

// uncheckedAbove decodes the part that appendUnchecked writes. It returns 0 if the request has no such part.
func (f *fields) uncheckedAbove() int64 {
	if rest := f.Rest(); len(rest) == 0 || rest[0] != partUnchecked {
		return 0
	}
	f.Byte()
	size := f.size()
	if size == 0 {
		f.Fail()
	}
	return size
}

// hasSpareFlag reports whether a request is sent with requestSpare.
func (r *request) hasSpareFlag() bool {
	isPrewarmRead := r.read.Prewarm && !r.flags.offer
	return r.flags.spare || isPrewarmRead
}

// kindByte returns the request's second byte, which holds the object.RangeKind and several flags.
func (r *request) kindByte() byte {
	kind := byte(r.read.Range.Kind) | byte(r.read.Purpose)<<purposeShift
	if r.read.MaxSize > 0 {
		kind |= requestMaxSize
	}
	if r.read.AcceptsPartial {
		kind |= requestPartial
	}
	if r.flags.ahead {
		kind |= requestAhead
	}
	if r.read.NoReadAhead {
		kind |= requestExact
	}
	return kind
}

// decodeRequest decodes a request that appendRequest has encoded. The result shares no memory with b.
func decodeRequest(b []byte) (request, error) {
	f := fieldsOf(b)
	flags, kindByte := f.Byte(), f.Byte()
	const beside = requestMaxSize | requestPartial | requestAhead | requestExact | requestPurpose
	kind := object.RangeKind(kindByte &^ beside)
	budget := time.Duration(f.u32()) * time.Millisecond
	req := &object.ReadRequest{
		HeadOnly:   flags&requestHeadOnly != 0,
		OnlyIfHave: flags&requestOnlyIfHave != 0,
		PassedOver: flags&requestPassedOver != 0,
		Prewarm:    flags&requestSpare != 0 && flags&requestOffer == 0,
		Range:      object.Range{Kind: kind, First: f.size(), Last: f.size()},
		Suspect:    f.id(),
		PurgeMark:  f.purgeIndex(),
		RequestID:  f.str(maxRequestIDBytes),
	}
	op := opFlags{offer: flags&requestOffer != 0, ahead: kindByte&requestAhead != 0}
	op.spare = op.offer && flags&requestSpare != 0
	req.AcceptsPartial = kindByte&requestPartial != 0
	req.NoReadAhead = kindByte&requestExact != 0
	req.Purpose = object.Purpose(kindByte & requestPurpose >> purposeShift)
	key, err := object.ParseKey(f.bytes(maxKeyBytes))
	if flags&requestCacheControl != 0 {
		req.CacheControl = f.cacheControl()
	}
	if flags&requestPinned != 0 {
		req.Pin = &object.Pin{Version: f.id(), Size: f.size(), PurgeIndex: f.purgeIndex(), ETag: f.str(maxETagBytes)}
	}
	if kindByte&requestMaxSize != 0 {
		req.MaxSize = f.size()
		if req.MaxSize == 0 {
			f.Fail()
		}
	}
	op.confirm, req.Consumed = f.progress()
	uncheckedAbove := f.uncheckedAbove()
	f.tree(req)
	client, seen := f.payer(), f.observed()
	backwards := kind == object.FromTo && req.Range.First > req.Range.Last
	if err != nil || !f.Done() || kind > object.Suffix || backwards {
		return request{}, fmt.Errorf("%w: request", errFrame)
	}
	req.Key = key
	return request{
		read: req, flags: op, budget: budget, blocks: flags&requestBlocks != 0, uncheckedAbove: uncheckedAbove,
		client: client, observed: seen,
	}, nil
}

// milliseconds converts a time limit to milliseconds. It rounds up, because 0 would mean that there is no limit.
func milliseconds(d time.Duration) uint32 {
	ms := d.Milliseconds()
	if d%time.Millisecond > 0 {
		ms++
	}
	return uint32(min(max(0, ms), math.MaxUint32))
}

// isUrgent reports whether a request goes ahead of clients' reads, in the queue for a connection and at the gate for
// large bodies. Requests for stored data do. Their sender waits only briefly and then fetches the bytes from S3 again,
// and the reads in the queues may be waiting for the very same bytes.
func isUrgent(req *object.ReadRequest) bool { return req.OnlyIfHave }
