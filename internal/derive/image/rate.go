package image

import (
	"context"
	"hash/maphash"
	"net/http"
	"sync/atomic"
	"time"

	"rookery/internal/auth/limit"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// storedVariants has the hashes of variants that the cluster had stored at their last read. It saves their hits a
// second look-up. A wrong entry lets one variant be made without counting it, and is then removed.
type storedVariants struct {
	seed  maphash.Seed
	slots [4096]atomic.Uint64
}

func newStoredVariants() *storedVariants { return &storedVariants{seed: maphash.MakeSeed()} }

// slot returns the slot of the exchange's variant, and the hash that stands for it there.
func (s *storedVariants) slot(x *serve.Exchange) (*atomic.Uint64, uint64) {
	hash := maphash.Comparable(s.seed, [...]string{x.Bucket.Bucket, x.Op.Name, x.Op.Version, x.Variant.Description})
	return &s.slots[hash%uint64(len(s.slots))], hash
}

// serveLimited serves a variant that counts against the client's rate unless it is stored. needsVariant says that
// the source must not be served in its place.
func (h *handler) serveLimited(ctx context.Context, x *serve.Exchange, needsVariant bool) error {
	slot, hash := h.stored.slot(x)
	isKnown := slot.Load() == hash
	if x.Variant.Transient || !isKnown && !x.Objects().IsVariantStored(ctx) {
		if err := h.countNew(x); err != nil {
			return h.refuse(ctx, x, err, needsVariant)
		}
	}
	err := h.serveVariant(ctx, x)
	if isStored := wasStored(&x.Event); isStored && !isKnown {
		slot.Store(hash)
	} else if !isStored && isKnown {
		slot.Store(0)
	}
	return err
}

// wasStored reports whether the node has served the request without making anything.
func wasStored(e *serve.Event) bool {
	return e.Cached && !e.Made
}

// countNew counts a new variant against the client's subject, or against its address if it has no subject of its own.
func (h *handler) countNew(x *serve.Exchange) error {
	var refusal *limit.Refusal
	if who := x.Access().Identity(); who.Subject == "" || who.Bearer() {
		refusal = h.NewVariants.Arrive(x.Event.Started, x.ClientAddress())
	} else {
		subject := limit.Who{Scheme: who.SchemeOfRights(), Issuer: who.Issuer, Subject: who.Subject}
		refusal = h.NewVariants.Identified(x.Event.Started, subject)
	}
	if refusal == nil {
		return nil
	}
	x.Limits().CountLimitHit("new_variants")
	return &s3api.Error{
		Status: http.StatusTooManyRequests, Code: "SlowDown",
		Message:    "Please ask for fewer new images (images.new_variants).",
		RetryAfter: int((refusal.After + time.Second - 1) / time.Second),
	}
}
