package peer

import (
	"fmt"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
)

// The protocol has one kind of request, whose flags select the operation. This file converts between the two.

// opFlags are the flags of a request that select an operation other than a read. A read has none.
type opFlags struct{ offer, spare, ahead, confirm bool }

// call is an operation in the form of the protocol.
type call struct {
	*object.ReadRequest
	flags opFlags
}

// callOf converts an operation to the form of the protocol.
func callOf(op peerop.Operation) call {
	switch op := op.(type) {
	case peerop.Read:
		return call{ReadRequest: op.ReadRequest}
	case peerop.Offer:
		req := &object.ReadRequest{
			Key: op.Key, Pin: new(op.Pin), Range: op.Bytes, PassedOver: op.PassedOver, HeadOnly: true, OnlyIfHave: true,
		}
		return call{req, opFlags{offer: true, spare: op.IsSpare}}
	case peerop.MakeAhead:
		return call{&object.ReadRequest{Key: op.Key, PassedOver: op.PassedOver, HeadOnly: true}, opFlags{ahead: true}}
	case peerop.FetchAhead:
		return callAbout(&op.Part, opFlags{ahead: true})
	case peerop.Confirmation:
		c := callAbout(&op.Part, opFlags{confirm: true})
		if op.MayLeaveEarly {
			c.Purpose = object.ToOpen
		}
		return c
	case peerop.Release: // a node without this operation reads these flags as a question, which changes nothing
		c := callAbout(&op.Part, opFlags{confirm: true})
		c.OnlyIfHave, c.Purpose = true, object.ToOpen
		return c
	case peerop.Question:
		c := callAbout(&op.Part, opFlags{confirm: true})
		c.OnlyIfHave, c.IsOnlySource = true, op.AsksSlowNode
		return c
	}
	panic(fmt.Sprintf("peer: unknown operation %T", op))
}

// callAbout returns a call about a part, whose response has no body.
func callAbout(part *peerop.Part, flags opFlags) call {
	req := part.ReadRequest()
	req.HeadOnly = true
	return call{req, flags}
}

// operation returns the operation that a received call's flags select. Flags that do not apply to the operation are
// ignored. The error is object.ErrNotHeld for an offer that lacks its pin.
func (c call) operation() (peerop.Operation, error) {
	switch {
	case c.isRead():
		return peerop.Read{ReadRequest: c.ReadRequest}, nil
	case c.flags.offer && c.Pin == nil:
		return nil, object.ErrNotHeld
	case c.flags.offer:
		return peerop.Offer{
			From: c.Asker, Key: c.Key, Pin: *c.Pin, Bytes: c.Range, IsSpare: c.flags.spare, PassedOver: c.PassedOver,
		}, nil
	case c.Pin == nil:
		return peerop.MakeAhead{Key: c.Key, PassedOver: c.PassedOver}, nil
	}
	part := peerop.Part{
		Key: c.Key, Pin: *c.Pin, Bytes: c.Range, Mark: c.PurgeMark, RequestID: c.RequestID, PassedOver: c.PassedOver,
	}
	switch {
	case c.flags.confirm && c.OnlyIfHave && c.Purpose == object.ToOpen:
		return peerop.Release{Part: part}, nil
	case c.flags.confirm && c.OnlyIfHave:
		return peerop.Question{Part: part}, nil
	case c.flags.confirm:
		return peerop.Confirmation{Part: part, MayLeaveEarly: c.Purpose == object.ToOpen}, nil
	}
	return peerop.FetchAhead{Part: part}, nil
}

// isRead reports whether the call's operation is a peerop.Read.
func (c call) isRead() bool {
	isVariant := c.Key.Variant != ""
	switch {
	case c.flags.offer:
		return false
	case c.Pin == nil:
		return !c.flags.ahead || !isVariant
	case isVariant: // S3 has no variants, so their bytes cannot be fetched or confirmed
		return true
	case c.Tree.Role == object.TreeChild, c.Tree.Role == object.TreeReport:
		return true
	}
	return !c.flags.confirm && !c.flags.ahead
}
