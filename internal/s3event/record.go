package s3event

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode/utf8"

	"rookery/internal/object"
)

// event is one record: a kind of change, and its object.
type event struct {
	changes bool   // S3's answers for the object may have changed
	bucket  string // at S3
	name    string
	mark    eventMark
	// exact is true if two records with this mark must be the same event, delivered twice.
	exact bool
}

// eventMark identifies a record by its bytes: 128 bits of their SHA-256.
type eventMark [16]byte

// changing are the kinds of events that may change S3's answer to a GET or HEAD of the
// object: its bytes, its headers, its existence or the right to read it. Moves between
// storage classes are not among them: the bytes stay the same, and fetching them again
// from an archive would fail or cost a retrieval.
var changing = map[string]bool{
	"ObjectCreated":       true,
	"ObjectRemoved":       true,
	"LifecycleExpiration": true,
	"ObjectRestore":       true,
	"ObjectTagging":       true, // policies may depend on tags
	"ObjectAcl":           true,
}

// bridged translates EventBridge's names of the kinds in changing.
var bridged = map[string]string{
	"Object Created":           "ObjectCreated",
	"Object Deleted":           "ObjectRemoved", // by an expiry too
	"Object Restore Initiated": "ObjectRestore",
	"Object Restore Completed": "ObjectRestore",
	"Object Restore Expired":   "ObjectRestore",
	"Object Tags Added":        "ObjectTagging",
	"Object Tags Deleted":      "ObjectTagging",
	"Object ACL Updated":       "ObjectAcl",
}

// eventObject is the object that an event names.
type eventObject struct {
	Bucket struct{ Name string }
	Object struct{ Key, Sequencer string }
}

func parseEvent(raw json.RawMessage) (event, error) {
	var r struct {
		EventName  string
		S3         eventObject
		DetailType string `json:"detail-type"` // EventBridge's
		Detail     eventObject
	}
	if err := json.Unmarshal(raw, &r); err != nil {
		return event{}, malformed(err)
	}
	// "ObjectCreated:Put" as S3 writes it, "s3:ObjectCreated:Put" as MinIO does.
	kind, _, _ := strings.Cut(strings.TrimPrefix(r.EventName, "s3:"), ":")
	at := r.S3
	if r.DetailType != "" {
		kind, at = cmp.Or(bridged[r.DetailType], r.DetailType), r.Detail
	}
	e := event{changes: changing[kind], bucket: at.Bucket.Name, name: at.Object.Key}
	switch {
	case kind == "":
		return event{}, errors.New("no eventName")
	case !e.changes:
		return e, nil
	case e.bucket == "" || e.name == "":
		return event{}, errors.New("no name of a bucket or no key of an object")
	}
	if r.DetailType == "" { // EventBridge does not encode the key
		var err error
		if e.name, err = url.QueryUnescape(at.Object.Key); err != nil {
			return event{}, fmt.Errorf("the key is not form-encoded: %w", err)
		}
	}
	if len(e.name) > object.MaxNameBytes || !utf8.ValidString(e.name) {
		return event{}, fmt.Errorf("the key is not UTF-8 of at most %d bytes", object.MaxNameBytes)
	}
	// Without a sequencer, two events can have the same bytes: the object was written twice
	// with the same content in one second, and with other content in between.
	e.exact = at.Object.Sequencer != ""
	sum := sha256.Sum256(raw)
	e.mark = eventMark(sum[:len(e.mark)])
	return e, nil
}
