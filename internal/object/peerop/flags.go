package peerop

import "rookery/internal/object"

// This file and the codec in package peer are the only code that uses the flags Offer, Confirm and Ahead.

// Decode returns the operation that a request's flags select. The error is object.ErrNotHeld for an offer that lacks
// its pin or its sender. No release sends such an offer. Flags that do not apply to the operation are ignored.
func Decode(req *object.ReadRequest) (Operation, error) {
	switch {
	case IsRead(req):
		return Read{req}, nil
	case req.Offer && (req.Pin == nil || req.Asker == ""):
		return nil, object.ErrNotHeld
	case req.Offer:
		return Offer{From: req.Asker, Key: req.Key, Pin: *req.Pin, Bytes: req.Range, IsSpare: req.Spare}, nil
	case req.Pin == nil:
		return MakeAhead{Key: req.Key, CacheControl: req.CacheControl}, nil
	}
	part := Part{Key: req.Key, Pin: *req.Pin, Bytes: req.Range, Mark: req.PurgeMark, RequestID: req.RequestID}
	switch {
	case req.Confirm && req.OnlyIfHave:
		return Question{Part: part, AsksSlowNode: req.IsOnlySource}, nil
	case req.Confirm:
		return Confirmation{Part: part, MayLeaveEarly: req.Purpose == object.ToOpen}, nil
	}
	return FetchAhead{part}, nil
}

// IsRead reports whether Decode returns a Read.
func IsRead(req *object.ReadRequest) bool {
	isVariant := req.Key.Variant != ""
	switch {
	case req.Offer:
		return false
	case req.Pin == nil:
		return !req.Ahead || !isVariant
	case isVariant: // S3 has no variants, so their bytes cannot be fetched or confirmed
		return true
	case req.Tree.Role == object.TreeChild, req.Tree.Role == object.TreeReport:
		return true
	}
	return !req.Confirm && !req.Ahead
}

// Request implements Operation.
func (r Read) Request() *object.ReadRequest { return r.ReadRequest }

// Request implements Operation.
func (o Offer) Request() *object.ReadRequest {
	return &object.ReadRequest{
		Key: o.Key, Pin: &o.Pin, Range: o.Bytes, Asker: o.From,
		Offer: true, Spare: o.IsSpare, HeadOnly: true, OnlyIfHave: true,
	}
}

// Request implements Operation.
func (f FetchAhead) Request() *object.ReadRequest {
	req := f.ReadRequest()
	req.HeadOnly, req.Ahead = true, true
	return req
}

// Request implements Operation.
func (m MakeAhead) Request() *object.ReadRequest {
	return &object.ReadRequest{Key: m.Key, CacheControl: m.CacheControl, HeadOnly: true, Ahead: true}
}

// Request implements Operation.
func (c Confirmation) Request() *object.ReadRequest {
	req := c.ReadRequest()
	req.HeadOnly, req.Confirm = true, true
	if c.MayLeaveEarly {
		req.Purpose = object.ToOpen
	}
	return req
}

// Request implements Operation.
func (q Question) Request() *object.ReadRequest {
	req := q.ReadRequest()
	req.HeadOnly, req.Confirm, req.OnlyIfHave, req.IsOnlySource = true, true, true, q.AsksSlowNode
	return req
}

// ReadRequest returns the request that reads the part's bytes.
func (p Part) ReadRequest() *object.ReadRequest {
	return &object.ReadRequest{Key: p.Key, Pin: new(p.Pin), Range: p.Bytes, PurgeMark: p.Mark, RequestID: p.RequestID}
}
