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
	// maxKeyBytes is the length of the longest canonical key that object.ParseKey accepts.
	maxKeyBytes = 3*(4096+2) + 2 + 8
)

// The flags of a request.
const (
	askHeadOnly   = 1 << 0
	askOnlyIfHave = 1 << 1
	askPinned     = 1 << 2
	askPassedOver = 1 << 3
	askWish       = 1 << 4 // nodes of releases without this flag reject the request
	askOffer      = 1 << 5
	askSpare      = 1 << 6
	askBlocks     = 1 << 7

	// These flags are beside the kind of the range. They are only sent to nodes whose hello says that
	// they support them.
	askMaxSize = 1 << 7
	askPartial = 1 << 6
	askAhead   = 1 << 5
	// The object.Purpose has the two bits above the kind.
	purposeShift = 2
	askPurpose   = 3 << purposeShift
)

// request is an object.ReadRequest with what else is sent along.
type request struct {
	ask     *object.ReadRequest
	budget  time.Duration // how long the client waits for the whole answer; 0: no limit
	blocks  bool          // the answer may contain whole blocks, which the client verifies
	partial bool          // the other node supports object.ReadRequest.AcceptsPartial and Purpose
	// observed is only sent to nodes whose hello says that they support it.
	observed
}

// appendAsk encodes a request.
func appendAsk(dst []byte, r request) ([]byte, error) {
	var flags byte
	ask := r.ask
	if ask.HeadOnly {
		flags |= askHeadOnly
	}
	if ask.OnlyIfHave {
		flags |= askOnlyIfHave
	}
	if ask.Pin != nil {
		flags |= askPinned
	}
	if ask.PassedOver {
		flags |= askPassedOver
	}
	if ask.Wish != nil {
		flags |= askWish
	}
	if ask.Offer {
		flags |= askOffer
	}
	if ask.Spare {
		flags |= askSpare
	}
	if r.blocks {
		flags |= askBlocks
	}
	dst = append(dst, flags, r.kindByte())
	dst = binary.LittleEndian.AppendUint32(dst, milliseconds(r.budget))
	dst = appendInt(appendInt(dst, ask.Range.First), ask.Range.Last)
	dst = append(dst, ask.Suspect[:]...)
	dst = ask.Floor.Append(dst)
	dst = appendBytes(dst, cut(ask.RequestID, maxRequestIDBytes))

	var scratch [512]byte
	key := ask.Key.AppendCanonical(scratch[:0])
	if len(key) > maxKeyBytes || ask.Pin != nil && len(ask.Pin.ETag) > maxETagBytes {
		return nil, fmt.Errorf("%w: the request is too large", errFrame)
	}
	dst = appendBytes(dst, key)
	if ask.Wish != nil {
		dst = appendWish(dst, ask.Wish)
	}
	if ask.Pin != nil {
		dst = append(dst, ask.Pin.Version[:]...)
		dst = ask.Pin.Note.Append(appendInt(dst, ask.Pin.Size))
		dst = appendBytes(dst, ask.Pin.ETag)
	}
	if ask.MaxSize > 0 {
		dst = appendInt(dst, ask.MaxSize)
	}
	return r.observed.append(dst), nil
}

// kindByte returns the kind of the range with the flags beside it.
func (r *request) kindByte() byte {
	kind := byte(r.ask.Range.Kind)
	if r.ask.MaxSize > 0 {
		kind |= askMaxSize
	}
	if r.ask.AcceptsPartial && r.partial {
		kind |= askPartial
	}
	if r.partial {
		kind |= byte(r.ask.Purpose) << purposeShift
	}
	if r.ask.Ahead {
		kind |= askAhead
	}
	return kind
}

// decodeAsk decodes a request of appendAsk. The result shares no memory with b.
func decodeAsk(b []byte) (request, error) {
	f := fieldsOf(b)
	flags, kindByte := f.Byte(), f.Byte()
	kind := object.RangeKind(kindByte &^ (askMaxSize | askPartial | askAhead | askPurpose))
	budget := time.Duration(f.u32()) * time.Millisecond
	ask := &object.ReadRequest{
		HeadOnly:   flags&askHeadOnly != 0,
		OnlyIfHave: flags&askOnlyIfHave != 0,
		PassedOver: flags&askPassedOver != 0,
		Offer:      flags&askOffer != 0,
		Spare:      flags&askSpare != 0,
		Range:      object.Range{Kind: kind, First: f.size(), Last: f.size()},
		Suspect:    f.id(),
		Floor:      f.note(),
		RequestID:  f.str(maxRequestIDBytes),
	}
	ask.AcceptsPartial, ask.Ahead = kindByte&askPartial != 0, kindByte&askAhead != 0
	ask.Purpose = object.Purpose(kindByte & askPurpose >> purposeShift)
	key, err := object.ParseKey(f.bytes(maxKeyBytes))
	if flags&askWish != 0 {
		ask.Wish = f.wish()
	}
	if flags&askPinned != 0 {
		ask.Pin = &object.Pin{Version: f.id(), Size: f.size(), Note: f.note(), ETag: f.str(maxETagBytes)}
	}
	if kindByte&askMaxSize != 0 {
		ask.MaxSize = f.size()
		if ask.MaxSize == 0 {
			f.Fail()
		}
	}
	seen := f.observed()
	backwards := kind == object.FromTo && ask.Range.First > ask.Range.Last
	if err != nil || !f.Done() || kind > object.Suffix || backwards {
		return request{}, fmt.Errorf("%w: request", errFrame)
	}
	ask.Key = key
	return request{ask: ask, budget: budget, blocks: flags&askBlocks != 0, partial: kindByte&(askPartial|askPurpose) != 0, observed: seen}, nil
}

// milliseconds rounds up, because 0 would mean that there is no limit.
func milliseconds(d time.Duration) uint32 {
	ms := d.Milliseconds()
	if d%time.Millisecond > 0 {
		ms++
	}
	return uint32(min(max(0, ms), math.MaxUint32))
}
