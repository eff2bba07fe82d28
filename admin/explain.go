package admin

import (
	"context"
	"net/http"
	"time"
)

// explainTimeout limits the wait for the nodes and for S3.
const explainTimeout = 15 * time.Second

// Explanation is the answer of GET /admin/cache/explain: what is cached of an object, how its next reads will be
// served, and why they cost requests to S3.
type Explanation struct {
	Key string `json:"key"`
	// Cached says that the nodes have all bytes of the object, fresh or stale.
	Cached bool       `json:"cached"`
	State  CacheState `json:"state"`
	// CachedStatus is 404 or 403 with StateError, and otherwise 0.
	CachedStatus int    `json:"cached_status,omitempty"`
	Text         string `json:"text"` // the state for people
	// Change says for people how the object at S3 differs from what the nodes have stored; "" if it does not.
	Change string `json:"change,omitempty"`
	// NextReads has a prediction for each ClientKind. Where both are the same, so are their texts. If the bucket
	// compresses the object, one for each encoding follows, whose Client is the encoding.
	NextReads []NextRead `json:"next_reads"`
	// S3Status is the status of the HEAD that was sent for this explanation; 0 if none was.
	S3Status int `json:"s3_status,omitempty"`
	// Headers are those of S3's headers that decide about caching.
	Headers map[string][]string `json:"headers"`
	// Reasons is empty if nothing keeps reads from being hits.
	Reasons []CacheReason `json:"reasons"`
	// Warnings are about a name that looks like a mistake, unless an object has it.
	Warnings []string `json:"warnings,omitempty"`
}

// CacheState says what is cached of an object.
type CacheState string

// The states.
const (
	StateCached     CacheState = "cached"     // all bytes
	StateIncomplete CacheState = "incomplete" // the metadata, but not all bytes
	StateError      CacheState = "error"      // S3's 404 or 403
	StateNone       CacheState = "none"
	StateUnknown    CacheState = "unknown" // an owner has not answered
)

// ClientKind says whether a client requests the object's checksums. If the cache lacks them, that needs a request.
type ClientKind string

// The kinds of client.
const (
	WithChecksums    ClientKind = "s3"   // such as AWS's SDKs
	WithoutChecksums ClientKind = "http" // such as a browser
)

// NextRead predicts the response to the next GET of a whole object, without conditions, from a client that may read it.
type NextRead struct {
	Client ClientKind `json:"client"`
	// XCache and Status are those of the response. They are zero if the response cannot be predicted.
	XCache string `json:"x_cache"`
	Status int    `json:"status,omitempty"`
	Text   string `json:"text"` // all this for people
}

// CacheReason is one reason why reads of an object cost requests to S3.
type CacheReason struct {
	Effect CacheEffect `json:"effect"`
	Header string      `json:"header,omitempty"` // S3's header that causes it, with its value
	// Setting is the configuration key that causes it. Rule is the pattern of the bucket's rule that has the key.
	Setting string `json:"setting,omitempty"`
	Rule    string `json:"rule,omitempty"`
	Text    string `json:"text"` // all this for people
}

// CacheEffect says what a CacheReason does to reads.
type CacheEffect string

// The effects.
const (
	EffectNotStored CacheEffect = "not_stored" // the nodes may not or cannot store the object
	EffectConfirmed CacheEffect = "confirmed"  // S3 is asked before the cached object is served
	EffectMissing   CacheEffect = "missing"    // S3 has no such object
	EffectForbidden CacheEffect = "forbidden"  // S3 refuses the node
	EffectNotRead   CacheEffect = "not_read"   // the object was not read yet, or was purged or evicted
	EffectUnknown   CacheEffect = "unknown"    // S3 was not asked, or has failed
)

func (h *handler) explain(w http.ResponseWriter, r *http.Request) {
	key, ok := h.readableKey(w, r)
	if !ok {
		return
	}
	if h.Explain == nil {
		refuse(w, http.StatusServiceUnavailable, codeUnavailable, "this node cannot explain objects")
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), explainTimeout)
	defer cancel()
	v := h.Explain(ctx, key)
	v.Key, v.Reasons, v.NextReads = key.String(), listed(v.Reasons), listed(v.NextReads)
	if exists := v.S3Status == http.StatusOK || v.Cached; !exists {
		names := h.addressing(ctx, key.Bucket)
		v.Warnings = append(blankWarnings(false, key.Name), names.keyWarnings([]string{key.Name})...)
	}
	if v.Headers == nil {
		v.Headers = map[string][]string{}
	}
	writeJSON(w, http.StatusOK, v)
}
