package node

import (
	"rookery/internal/object"
)

// readHit implements Node.OpenHit. It is a fast path that performs only the steps of owner.read that are needed for a
// hit in the hot set or on the disk. It returns nil for any request that needs more steps.
func (o *owner) readHit(req *object.ReadRequest, most int64) *object.Result {
	if req.Pin != nil || req.Prewarm || req.PassedOver || req.PurgeMark.Applied != 0 ||
		o.validity.MatchingBucket(req.Key) == nil {
		return nil
	}
	short := *req
	short.MaxSize = largestFor(req, most)
	o.lists.CompareKey(&short.Key)
	if res, err := o.entries.ReadHot(&short); res != nil || err != nil {
		return res
	}
	return o.entries.ReadDiskHit(&short)
}

// largestFor returns the value for req.MaxSize (a limit on the object's size) that keeps the result's body from being
// longer than the parameter most.
func largestFor(req *object.ReadRequest, most int64) int64 {
	isShortRange := req.Range.Kind == object.FromTo && req.Range.Last-req.Range.First < most
	isShortSuffix := req.Range.Kind == object.Suffix && req.Range.Last <= most
	hasLowLimit := 0 < req.MaxSize && req.MaxSize <= most
	if req.HeadOnly || isShortRange || isShortSuffix || hasLowLimit {
		return req.MaxSize
	}
	return most
}
