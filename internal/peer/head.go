package peer

import (
	"fmt"
	"time"

	"rookery/internal/object"
)

// head is the first part of a response: an error, or the fields of an object.Result
// without its body.
type head struct {
	err       error // if set, the other fields are empty
	source    object.Source
	outcome   object.Outcome
	collapsed bool
	stored    bool
	changed   bool
	requested bool
	forward   int // S3's HTTP status, as in object.Result.ForwardStatus
	ttl       time.Duration
	offset    int64
	length    int64
	referral  object.Referral
	// info describes the object. If the request has named a version (in its Pin), info has only the version and the
	// purge index. The client of such a request already has the other fields, and omitting them avoids repeating the
	// object's headers with every chunk.
	info object.Info
	full bool // info has all its fields, not only the version and the purge index
	waits
}

// The flags of a head.
const (
	headCollapsed = 1 << 0
	headStored    = 1 << 1
	headFullInfo  = 1 << 2
	headChanged   = 1 << 3
	headRequested = 1 << 4
	// headForward is a shift, not a flag: the three highest bits of the flags hold an index into forwardStatuses.
	headForward = 5
)

// forwardStatuses lists the HTTP statuses from S3 that a head can report. Any other status is reported as 500.
var forwardStatuses = [...]int{0, 200, 304, 500, 502, 503, 504, 429}

func forwardFlags(status int) byte {
	for i, s := range forwardStatuses {
		if s == status {
			return byte(i) << headForward
		}
	}
	return 3 << headForward
}

// appendHead encodes the head of a successful response. If full is true, it includes the whole info. w holds the time
// spent waiting for S3, and is nil unless the client has asked for that time.
func appendHead(dst []byte, a *object.Result, full bool, w *waits) ([]byte, error) {
	var flags byte
	if a.Collapsed {
		flags |= headCollapsed
	}
	if a.Stored {
		flags |= headStored
	}
	if full {
		flags |= headFullInfo
	}
	if a.Changed {
		flags |= headChanged
	}
	if a.Requested {
		flags |= headRequested
	}
	flags |= forwardFlags(a.ForwardStatus)
	dst = append(appendFailure(appendReferral(dst, a.Referral), nil), flags, byte(a.Source), byte(a.Outcome))
	dst = appendInt(dst, int64(a.TTL))
	dst = appendInt(appendInt(dst, a.Offset), a.Length)
	if w != nil {
		dst = w.append(dst)
	}
	if full {
		return a.Info.Append(dst)
	}
	return a.Info.PurgeIndex.Append(append(dst, a.Info.Version[:]...)), nil
}

// decodeHead decodes the head of a response. timed says whether the request has asked how long the owner waited for S3.
// The result shares no memory with b.
func decodeHead(b []byte, timed bool) (head, error) {
	f := fieldsOf(b)
	referral := f.referral()
	if err := f.failure(); err != nil {
		if !f.Done() || referral.Node != "" {
			return head{}, fmt.Errorf("%w: head", errFrame)
		}
		return head{err: err}, nil
	}
	flags := f.Byte()
	h := head{
		source:    object.Source(f.Byte()),
		outcome:   object.Outcome(f.Byte()),
		ttl:       time.Duration(f.i64()),
		offset:    f.size(),
		length:    f.size(),
		referral:  referral,
		collapsed: flags&headCollapsed != 0,
		stored:    flags&headStored != 0,
		full:      flags&headFullInfo != 0,
		changed:   flags&headChanged != 0,
		requested: flags&headRequested != 0,
		forward:   forwardStatuses[flags>>headForward],
	}
	if timed {
		h.waits = f.waits()
	}
	var err error
	if h.full {
		h.info, err = object.DecodeInfo(f.Next(uint64(len(f.Rest()))))
	} else {
		h.info = object.Info{Version: f.id(), PurgeIndex: f.purgeIndex()}
	}
	if err != nil || !f.Done() || h.source > object.SourceRedis || h.outcome > object.Bypass {
		return head{}, fmt.Errorf("%w: head", errFrame)
	}
	return h, nil
}

// fits reports whether the head matches the request. If req.Pin names a version, the head must have that version. The
// announced body must start at the first requested byte and not exceed the requested range. An empty body also matches
// if the first requested byte lies in an extent (a part of a large object) that another node owns, because the key's
// owner then returns only the object's metadata.
func (h *head) fits(req *object.ReadRequest) bool {
	size := h.info.Size
	if req.Pin != nil {
		if h.info.Version != req.Pin.Version {
			return false
		}
		size = req.Pin.Size
	} else if !h.full {
		return false
	}
	isUnchangedVariant := h.info.Unchanged && req.Key.Variant != ""
	if req.HeadOnly || isUnchangedVariant {
		return h.length == 0 && h.referral.Node == ""
	}
	return h.hasBytesOf(req, size)
}

// hasBytesOf reports whether the head matches the byte range that req asks for, in an object of the given size. The
// head announces either a body or a referral, which names another node from which to read the bytes.
func (h *head) hasBytesOf(req *object.ReadRequest, size int64) bool {
	from, to, err := req.Range.Resolve(size)
	if h.referral.Node != "" {
		isWithin := h.offset == from && h.referral.End > from && h.referral.End <= object.ExtentEnd(from, to)
		return err == nil && req.Tree.Role.Asks() && h.length == 0 && isWithin
	}
	mayHaveOtherOwner := req.Pin == nil && object.ExtentOf(from) != 0
	mayBeNone := from == to || mayHaveOtherOwner
	return err == nil && h.offset == from && h.length <= to-from && (h.length > 0 || mayBeNone)
}

// fill overwrites *a with the result that the head describes. It sets no body.
func (h *head) fill(a *object.Result, req *object.ReadRequest) {
	info := h.info
	if req.Pin != nil {
		info.Size, info.ETag = req.Pin.Size, req.Pin.ETag
	}
	*a = object.Result{
		Info: info, Offset: h.offset, Length: h.length, Referral: h.referral,
		Source: object.SourcePeer, OwnerSource: h.source,
		Outcome: h.outcome, Collapsed: h.collapsed, Stored: h.stored, TTL: h.ttl,
		Changed: h.changed, Requested: h.requested, ForwardStatus: h.forward,
	}
}
