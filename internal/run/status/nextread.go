package status

import (
	"fmt"
	"net/http"
	"time"

	"rookery/admin"
	"rookery/internal/derive/compress"
	"rookery/internal/object"
	"rookery/node"
)

// outlook has the facts that decide how the next GET of a whole object is served.
type outlook struct {
	node.Cached
	key       object.Key // with its origin ID
	inventory node.Inventory
	policy    *policy
	unleased  bool // the node with the cached info holds no lease
	// hasFirstPart says that the bytes are cached which X-Cache describes.
	hasFirstPart bool
	copies       []admin.Copy // unlike Info, they include a version that a list has contradicted

	// current is S3's info of the object, and status that of S3's response. Both are zero until S3 has responded.
	current *object.Info
	status  int
}

func (o *outlook) use(client admin.ClientKind) object.Use {
	if o.Info == nil {
		return object.UseNot
	}
	req := &object.ReadRequest{Key: o.key, AcceptsPartial: client == admin.WithoutChecksums}
	return o.inventory.Use(req, o.Info, o.unleased)
}

// isHitForAll reports whether even a client that requests checksums gets the object from the cache alone.
func (o *outlook) isHitForAll() bool {
	return o.IsWhole() && o.use(admin.WithChecksums) == object.UseFresh
}

// nextReads predicts the next read with and without checksums. The texts name the checksums only if these matter.
// The predictions for compressed reads follow.
func (o *outlook) nextReads(encoded []admin.NextRead) []admin.NextRead {
	with, without := o.nextRead(admin.WithChecksums), o.nextRead(admin.WithoutChecksums)
	if with.Text != without.Text {
		with.Text, without.Text = "with checksums, as AWS's SDKs send it, "+with.Text, "without checksums "+without.Text
	}
	with.Text, without.Text = "The next read "+with.Text+".", "The next read "+without.Text+"."
	return append([]admin.NextRead{with, without}, encoded...)
}

// nextRead predicts a client's next read. Its text lacks the subject.
func (o *outlook) nextRead(client admin.ClientKind) admin.NextRead {
	outcome, status, text := o.predict(client)
	isFromCache := outcome == object.Hit || outcome == object.Revalidated
	if isFromCache && o.Info != nil && !o.IsWhole() {
		text += " for its first part, which `X-Cache` describes. The missing bytes come from S3"
	}
	return newNextRead(client, outcome, status, text)
}

func newNextRead(client admin.ClientKind, outcome object.Outcome, status int, text string) admin.NextRead {
	if status == 0 {
		return admin.NextRead{Client: client, Text: "cannot be predicted, because " + text}
	}
	return admin.NextRead{Client: client, XCache: outcome.String(), Status: status, Text: text}
}

// predict returns the outcome and the status of a read, and what the read does. If they are unknown, the status is 0
// and the text says why.
func (o *outlook) predict(client admin.ClientKind) (outcome object.Outcome, status int, text string) {
	switch use := o.use(client); {
	case o.Silent != "":
		return 0, 0, o.Silent + " did not answer"
	case o.Absence != nil && !o.policy.freshness.IsStronglyConsistent():
		return object.Hit, o.Absence.Status, fmt.Sprintf("gets %d from the cache", o.Absence.Status)
	case o.hasFirstPart && use == object.UseFresh:
		return object.Hit, http.StatusOK, "is a hit"
	case o.IsWhole() && use == object.UseWhileRevalidating:
		return object.Stale, http.StatusOK, "gets the stale object, while S3 is asked in the background"
	default:
		return o.predictAtS3(use)
	}
}

// predictAtS3 is predict for a read that waits for S3.
func (o *outlook) predictAtS3(use object.Use) (outcome object.Outcome, status int, text string) {
	isUnchanged := o.Info != nil && o.current != nil && o.Info.IsConfirmedBy(o.current)
	switch {
	case o.status == http.StatusNotFound, o.status == http.StatusForbidden:
		return object.Miss, o.status, fmt.Sprintf("gets %d from S3", o.status)
	case o.current == nil:
		return 0, 0, "it depends on S3's response"
	case !o.inventory.Lifetime(o.key, o.current).Keep:
		return object.Bypass, http.StatusOK, "goes to S3, because the object may not be cached"
	case isUnchanged && o.hasFirstPart && use != object.UseWhileRevalidating:
		return object.Revalidated, http.StatusOK, "waits for a revalidation, and gets the object from the cache"
	case o.policy.redisBytes > 0 && o.current.Size <= o.policy.redisBytes:
		return 0, 0, "Redis may have the object"
	case isUnchanged && use == object.UseWhileRevalidating:
		return object.Stale, http.StatusOK, "gets the stale metadata, and the missing bytes from S3"
	}
	return object.Miss, http.StatusOK, "is a miss"
}

// predictVariant is predict for a read of a compressed variant, which the nodes cache apart from the object.
func (o *outlook) predictVariant(key object.Key, variant *node.Cached) (object.Outcome, int, string) {
	outcome, status, text := o.predict(admin.WithoutChecksums)
	isCompressed := variant.IsWhole() && !variant.Info.Unchanged
	readsTwice := !isCompressed || !compress.SuggestsText(key.Name)
	if outcome == object.Revalidated && readsTwice && o.inventory.Lifetime(o.key, o.current).Fresh > 0 {
		outcome, text = object.Hit, "waits for a revalidation, and then counts as a hit"
	}
	req := &object.ReadRequest{Key: key, AcceptsPartial: true}
	switch {
	case isCompressed && o.inventory.Use(req, variant.Info, o.unleased) == object.UseFresh:
		return object.Hit, http.StatusOK, "is a hit"
	case status != http.StatusOK || outcome == object.Bypass:
		return outcome, status, text
	case !variant.IsWhole():
		return object.Miss, status, "is a miss, because this encoding is not cached"
	case !isCompressed: // the client gets the object itself
		return outcome, status, text
	}
	source := o.Info
	if outcome == object.Miss {
		source = o.current
	}
	switch v := variant.Info; {
	case v.Version != object.VariantVersion(source.Version, v.ETag, v.Size):
		return object.Miss, status, "is a miss, because this encoding is of an older version"
	case outcome == object.Miss:
		return object.Revalidated, status, "waits for a revalidation, and gets this encoding from the cache"
	}
	return outcome, status, text
}

// change says how the object at S3 differs from what the nodes have stored; "" if it does not, or if that is unknown.
func (o *outlook) change() string {
	if o.Absence != nil && o.current != nil {
		return fmt.Sprintf("The object has changed at S3: it can be read now, after a %d.", o.Absence.Status)
	}
	stored := o.Info
	for _, c := range o.copies {
		if stored == nil && c.Held != nil {
			stored = &object.Info{ETag: c.Held.ETag, Size: c.Held.SizeBytes}
		}
	}
	switch now := o.current; {
	case stored != nil && o.status == http.StatusNotFound:
		return "The object has been deleted at S3."
	case stored == nil, now == nil, stored.ETag == now.ETag && stored.Size == now.Size:
		return ""
	}
	return fmt.Sprintf("The object has changed at S3: it had the ETag %s and %d bytes, and now has %s and %d bytes.",
		stored.ETag, stored.Size, o.current.ETag, o.current.Size)
}

// state returns what is cached, and the same for people.
func (o *outlook) state() (admin.CacheState, string) {
	switch {
	case o.IsWhole():
		return admin.StateCached, "All bytes are cached. " + o.freshness()
	case o.Silent != "":
		return admin.StateUnknown, fmt.Sprintf("It is unknown what is cached, because %s did not answer.", o.Silent)
	case o.Absence != nil:
		return admin.StateError, fmt.Sprintf("S3's response %d is cached for another %s.",
			o.Absence.Status, o.Absence.Remembered.Round(time.Second))
	case o.Info != nil:
		return admin.StateIncomplete, "The object's metadata is cached, but some or all of its bytes are not."
	}
	return admin.StateNone, "The object is not cached."
}

func (o *outlook) freshness() string {
	if !o.inventory.IsFresh(o.key, o.Info) {
		return "The object is stale."
	}
	left := o.inventory.Lifetime(o.key, o.Info).Fresh - time.Since(o.Info.Validated)
	text := fmt.Sprintf("The object is fresh for another %s.", left.Round(time.Second))
	if o.current == nil && o.status != http.StatusNotFound {
		text += " It is unknown whether it has changed at S3."
	}
	return text
}
