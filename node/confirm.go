package node

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// This file protects a clusterBody against an overwrite of its object. The node must not begin to send a client the
// stored bytes of a version if S3 no longer has the version's other bytes. Otherwise the body would be truncated, and a
// client that resumes the download would mix two versions. Before the body returns its first byte, the node therefore
// confirms that S3 still has the first missing bytes. clusterBody.fail handles an overwrite that happens after this
// confirmation.

// isUnconfirmed reports whether a result's info was served from the cache without any response from S3.
func isUnconfirmed(outcome object.Outcome, forwardStatus int) bool {
	isStaleWithoutS3 := outcome == object.Stale && forwardStatus == 0
	return outcome == object.Hit || isStaleWithoutS3
}

// firstUnconfirmed returns the offset of the first byte that may be missing from the cache. The node must confirm that
// S3 still has the bytes from there on. firstUnconfirmed returns b.end if no confirmation is needed, for example
// because S3 has just confirmed the version. The parameter owners is the result from the key's owner, and the parameter
// first is the result for the body's first part. The two may be the same result.
func (b *clusterBody) firstUnconfirmed(owners, first *object.Result) int64 {
	isJoined := owners.Outcome == object.Miss && owners.Collapsed &&
		b.asked.Sub(owners.Info.Validated) >= timing.JustConfirmed
	switch {
	case !isUnconfirmed(owners.Outcome, owners.ForwardStatus) && !isJoined:
		return b.end
	case first == owners || first.Outcome == object.Hit:
		return b.partEnd
	case !first.Collapsed && (first.Source == object.SourceOrigin || first.OwnerSource == object.SourceOrigin):
		return b.end
	}
	return b.pos
}

// confirmFrom asks the owners of the body's bytes, starting at the offset from, to confirm that S3 still has the
// version. It asks each owner at most once, and stops as soon as one owner has found a gap or has failed. The only
// error that it returns is object.ErrGone.
func (b *clusterBody) confirmFrom(from int64, mayLeaveEarly bool) error {
	ctx, cancel := context.WithTimeout(b.ctx, timing.PrecautionWait)
	defer cancel()
	asked := map[string]bool{}
	for ; from < b.end && ctx.Err() == nil; from = object.ExtentEnd(from, b.end) {
		owner, to := b.fetcherOf(from), object.ExtentEnd(from, b.end)
		if asked[owner] {
			continue
		}
		if b.leased && b.router.entries.IsStored(b.key, b.pin, from, to, object.PurgeIndex{}) {
			continue
		}
		asked[owner] = true
		b.addHolder(owner)
		rest := b.rangeOf(from, b.end)
		rest.MayLeaveEarly, rest.Priority = mayLeaveEarly, b.priority
		switch hasAskedS3, err := b.router.remote.Confirm(ctx, b.bucket, owner, rest, b.requestID); {
		case errors.Is(err, object.ErrGone):
			return err
		case err != nil, hasAskedS3:
			return nil
		}
	}
	return nil
}

// holder is a node that may keep a GET open until the body reaches the GET's bytes.
type holder struct {
	node    string
	version *flight.Part // only its key and pin matter
}

// addHolder records that a node may keep a GET open for the body.
func (b *clusterBody) addHolder(node string) {
	b.holders = append(b.holders, holder{node, &flight.Part{Key: b.key, Pin: b.pin, From: b.pos, To: b.pos + 1}})
}

// releaseHolders tells the holders in the background that the body needs their GETs no longer.
func (b *clusterBody) releaseHolders() {
	r := b.router
	for _, h := range b.holders {
		r.Tasks.Start(func() {
			// Ignore the error. The holder then closes its GET after timing.ExpectFor.
			_ = r.remote.Release(r.Tasks.Context, b.bucket, h.node, h.version, b.requestID)
		})
	}
	b.holders = nil
}

// fail handles an error from opening or reading a part. It returns the error that ends the body, or nil if the body can
// continue.
//
// If S3 no longer has the version, fail reports this to the key's owner. Without the report, later readers would fail
// at the same byte for as long as the owner's cached info is fresh. If the version has an S3 version ID, the body then
// reads its remaining bytes by that ID, and still expects the same ETag and size. The body does not continue if the
// object is deleted or forbidden.
func (b *clusterBody) fail(err error) error {
	isByVersion := b.versionID != "" && b.key.Version == b.versionID
	if !errors.Is(err, object.ErrGone) || isByVersion {
		return err
	}
	req := &object.ReadRequest{
		Key: b.key, HeadOnly: true, AcceptsPartial: true, Suspect: b.pin.Version, RequestID: b.requestID,
		Priority: b.priority,
	}
	if _, _, refusal := b.router.askOwner(b.ctx, b.bucket, req); b.versionID == "" || validity.IsAbsent(refusal) {
		return err
	}
	b.key.Version, b.info = b.versionID, nil
	if b.parallel != nil {
		b.parallel.kept.Close()
		b.parallel.kept = nil
	}
	return nil
}
