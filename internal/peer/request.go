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
	// maxKeyBytes is the length of the longest canonical key without a variant that object.ParseKey accepts. It leaves
	// enough room to add a variant to any name that S3 accepts.
	maxKeyBytes = 3*(4096+2) + 2 + 8
)

// The flags of a request.
const (
	requestHeadOnly     = 1 << 0
	requestOnlyIfHave   = 1 << 1
	requestPinned       = 1 << 2
	requestPassedOver   = 1 << 3
	requestCacheControl = 1 << 4 // nodes of releases without this flag reject the request
	requestOffer        = 1 << 5
	requestSpare        = 1 << 6 // Spare with requestOffer, otherwise Prewarm (ignored up to release 0.4.0)
	requestBlocks       = 1 << 7

	// These flags are stored in the same byte as the request's object.RangeKind. They are sent only to nodes whose
	// hello announces support for them.
	requestMaxSize = 1 << 7
	requestPartial = 1 << 6
	requestAhead   = 1 << 5
	requestExact   = 1 << 4 // object.ReadRequest.NoReadAhead; sent only to nodes that support variants
	// The object.Purpose is stored in the two bits above the object.RangeKind.
	purposeShift   = 2
	requestPurpose = 3 << purposeShift
)

// request is an object.ReadRequest together with the other fields of its frame.
type request struct {
	read    *object.ReadRequest
	batch   []*object.ReadRequest // the requests of a frameBatch; the other fields are then unused
	budget  time.Duration         // how long the client waits for the whole response; 0: no limit
	blocks  bool                  // the response may contain whole blocks, which the client verifies
	partial bool                  // the other node supports object.ReadRequest.AcceptsPartial and Purpose
	// progress is set if the other node supports object.ReadRequest.Consumed and Confirm.
	progress bool
	trees    bool // the other node supports object.TreeRequest
	// uncheckedAbove allows frames without CRCs for objects that are larger than this size; 0 never allows them. It is
	// sent only to nodes that have enabled such frames.
	uncheckedAbove int64
	// client is the S3 client to charge for the read. It is sent only to nodes whose hello announces support for it.
	client payer
	// observed holds the tracing options. They are sent only to nodes whose hello announces support for them.
	observed
}

// supports reports whether the other node's release understands all flags that a request depends on.
func (c *conn) supports(req *object.ReadRequest) bool {
	lacksMaxSize := req.MaxSize != 0 && !c.maxSize
	lacksPartial := req.Ahead && !c.partial
	lacksProgress := req.Confirm && !c.progress
	lacksTrees := req.Tree.Role == object.TreeChild && !c.trees
	lacksReports := req.Tree.Role == object.TreeReport && !c.reports
	return !lacksMaxSize && !lacksPartial && !lacksProgress && !lacksTrees && !lacksReports
}

// appendRequest encodes a request.
func appendRequest(dst []byte, r request) ([]byte, error) {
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
	if req.Wish != nil {
		flags |= requestCacheControl
	}
	if req.Offer {
		flags |= requestOffer
	}
	if hasSpareFlag(req) {
		flags |= requestSpare
	}
	if r.blocks {
		flags |= requestBlocks
	}
	dst = append(dst, flags, r.kindByte())
	dst = binary.LittleEndian.AppendUint32(dst, milliseconds(r.budget))
	dst = appendInt(appendInt(dst, req.Range.First), req.Range.Last)
	dst = append(dst, req.Suspect[:]...)
	dst = req.Floor.Append(dst)
	dst = appendBytes(dst, cut(req.RequestID, maxRequestIDBytes))

	var scratch [512]byte
	key := req.Key.AppendCanonical(scratch[:0])
	hasLongETag := req.Pin != nil && len(req.Pin.ETag) > maxETagBytes
	if len(key) > maxKeyBytes || hasLongETag {
		return nil, fmt.Errorf("%w: the request is too large", errFrame)
	}
	dst = appendBytes(dst, key)
	if req.Wish != nil {
		dst = appendCacheControl(dst, req.Wish)
	}
	if req.Pin != nil {
		dst = append(dst, req.Pin.Version[:]...)
		dst = req.Pin.Note.Append(appendInt(dst, req.Pin.Size))
		dst = appendBytes(dst, req.Pin.ETag)
	}
	if req.MaxSize > 0 {
		dst = appendInt(dst, req.MaxSize)
	}
	return r.observed.append(r.client.append(r.appendTree(r.appendUnchecked(r.appendProgress(dst))))), nil
}

// Each of these bytes begins an optional part of a request: Consumed (without or with Confirm), uncheckedAbove, the
// Tree and the client. The tracing options, which are optional too and come last, begin with 0 or 1, so a decoder can
// tell all parts apart by their first byte.
const (
	progressOnly    = 0x80
	progressConfirm = 0x81
	partUnchecked   = 0x82
	partTree        = 0x83
	partClient      = 0x84
)

// appendProgress encodes Confirm and Consumed, unless both are zero or the other node would reject them.
func (r *request) appendProgress(dst []byte) []byte {
	switch {
	case r.progress && r.read.Confirm:
		return appendInt(append(dst, progressConfirm), r.read.Consumed)
	case r.progress && r.read.Consumed > 0:
		return appendInt(append(dst, progressOnly), r.read.Consumed)
	}
	return dst
}

// progress decodes the part that appendProgress writes, and reports whether the request has that part.
func (f *fields) progress(req *object.ReadRequest) bool {
	rest := f.Rest()
	hasProgress := len(rest) > 0 && (rest[0] == progressOnly || rest[0] == progressConfirm)
	if !hasProgress {
		return false
	}
	if req.Confirm, req.Consumed = f.Byte() == progressConfirm, f.size(); !req.Confirm && req.Consumed == 0 {
		f.Fail()
	}
	return true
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
func hasSpareFlag(req *object.ReadRequest) bool {
	isPrewarmRead := req.Prewarm && !req.Offer
	return req.Spare || isPrewarmRead
}

// kindByte returns the byte that holds the kind of the range and the flags that share this byte.
func (r *request) kindByte() byte {
	kind := byte(r.read.Range.Kind)
	if r.read.MaxSize > 0 {
		kind |= requestMaxSize
	}
	if r.read.AcceptsPartial && r.partial {
		kind |= requestPartial
	}
	if r.partial {
		kind |= byte(r.read.Purpose) << purposeShift
	}
	if r.read.Ahead {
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
		Offer:      flags&requestOffer != 0,
		Spare:      flags&requestSpare != 0 && flags&requestOffer != 0,
		Prewarm:    flags&requestSpare != 0 && flags&requestOffer == 0,
		Range:      object.Range{Kind: kind, First: f.size(), Last: f.size()},
		Suspect:    f.id(),
		Floor:      f.purgeIndex(),
		RequestID:  f.str(maxRequestIDBytes),
	}
	req.AcceptsPartial, req.Ahead = kindByte&requestPartial != 0, kindByte&requestAhead != 0
	req.NoReadAhead = kindByte&requestExact != 0
	req.Purpose = object.Purpose(kindByte & requestPurpose >> purposeShift)
	key, err := object.ParseKey(f.bytes(maxKeyBytes))
	if flags&requestCacheControl != 0 {
		req.Wish = f.cacheControl()
	}
	if flags&requestPinned != 0 {
		req.Pin = &object.Pin{Version: f.id(), Size: f.size(), Note: f.purgeIndex(), ETag: f.str(maxETagBytes)}
	}
	if kindByte&requestMaxSize != 0 {
		req.MaxSize = f.size()
		if req.MaxSize == 0 {
			f.Fail()
		}
	}
	progress, uncheckedAbove, trees := f.progress(req), f.uncheckedAbove(), f.tree(req)
	client, seen := f.payer(), f.observed()
	backwards := kind == object.FromTo && req.Range.First > req.Range.Last
	if err != nil || !f.Done() || kind > object.Suffix || backwards {
		return request{}, fmt.Errorf("%w: request", errFrame)
	}
	req.Key = key
	return request{
		read: req, budget: budget, blocks: flags&requestBlocks != 0, uncheckedAbove: uncheckedAbove, client: client,
		partial: kindByte&(requestPartial|requestPurpose) != 0, progress: progress, trees: trees, observed: seen,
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
