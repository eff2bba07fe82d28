package status

import (
	"fmt"
	"net/http"
	"time"

	"rookery/admin"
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

	// current is S3's info of the object, and status that of S3's response. Both are zero until S3 has responded.
	current *object.Info
	status  int
}

// request returns what the node would be asked for a client's GET. AWS's SDKs request the object's checksums.
func (o *outlook) request(client admin.ClientKind) *object.ReadRequest {
	req := &object.ReadRequest{Key: o.key, AcceptsPartial: client == admin.HTTPClient}
	if client == admin.S3Client && !object.IsVersionID(o.key.Version) && o.policy.bucket.LacksLifetime(o.key.Name) {
		req.CacheControl = req.CacheControl.WithNoCache()
	}
	return req
}

func (o *outlook) use(client admin.ClientKind) object.Use {
	if o.Info == nil {
		return object.UseNot
	}
	return o.inventory.Use(o.request(client), o.Info, o.unleased)
}

// isHitForAll reports whether each kind of client gets the object from the cache alone.
func (o *outlook) isHitForAll() bool {
	return o.IsWhole() && o.use(admin.S3Client) == object.UseFresh && o.use(admin.HTTPClient) == object.UseFresh
}

// nextRead predicts a client's next read.
func (o *outlook) nextRead(client admin.ClientKind) admin.NextRead {
	subject := "The next read of a plain HTTP client "
	if client == admin.S3Client {
		subject = "The next read of an S3 client "
	}
	outcome, status, text := o.predict(client)
	if status == 0 {
		return admin.NextRead{Client: client, Text: subject + "cannot be predicted, because " + text + "."}
	}
	return admin.NextRead{Client: client, XCache: outcome.String(), Status: status, Text: subject + text + "."}
}

// predict returns the outcome and the status of a read, and what the read does. If they are unknown, the status is 0
// and the text says why.
func (o *outlook) predict(client admin.ClientKind) (outcome object.Outcome, status int, text string) {
	switch use := o.use(client); {
	case o.Silent != "":
		return 0, 0, o.Silent + " did not answer"
	case o.Absence != nil && o.request(client).CacheControl == nil:
		return object.Hit, o.Absence.Status, fmt.Sprintf("gets %d from the cache", o.Absence.Status)
	case o.IsWhole() && use == object.UseFresh:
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
	case isUnchanged && o.IsWhole():
		return object.Revalidated, http.StatusOK, "waits for S3 to confirm the object, and gets it from the cache"
	case o.policy.redisBytes > 0 && o.current.Size <= o.policy.redisBytes:
		return 0, 0, "Redis may have the object"
	case isUnchanged && use == object.UseWhileRevalidating:
		return object.Stale, http.StatusOK, "gets the stale metadata, and the missing bytes from S3"
	}
	return object.Miss, http.StatusOK, "is a miss"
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
	return fmt.Sprintf("The object is fresh for another %s.", left.Round(time.Second))
}
