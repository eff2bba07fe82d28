package s3event

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// event is one record: a change, and its object. A record that changes no object has no names.
type event struct {
	buckets []string // the names that the bucket may have at S3
	// names are the readings of the record's key, beginning with the most likely one.
	names   []string
	details purge.Details
	mark    eventMark
	// request is S3's ID of the request that had made the change before its response, or "".
	request string
	// exact is true if two records with this mark must be the same event, delivered twice.
	exact bool
}

// eventMark identifies a record by its bytes: 128 bits of their SHA-256.
type eventMark [16]byte

// in returns the mark of the record's delivery for one bucket.
func (m eventMark) in(bucket string) eventMark {
	sum := sha256.Sum256(append(m[:], bucket...))
	return eventMark(sum[:len(m)])
}

// record is a record of S3 or MinIO, or an event of EventBridge.
type record struct {
	EventName string
	EventTime optional
	S3        subject

	ResponseElements json.RawMessage

	DetailType string `json:"detail-type"`
	Time       optional
	Detail     subject
}

// subject is the object that a record names.
type subject struct {
	Bucket struct {
		Name string
		ARN  optional
	}
	Object struct {
		Key, Sequencer        string
		Size, ETag, VersionID optional
		BridgedVersionID      optional `json:"version-id"`
	}
	DeletionType optional `json:"deletion-type"`
	RequestID    optional `json:"request-id"`
}

// optional is a string or a number that only describes a change. A value of another type is left out, so that it does
// not prevent the purge.
type optional string

// UnmarshalJSON implements json.Unmarshaler.
func (o *optional) UnmarshalJSON(value []byte) error {
	var number json.Number
	if json.Unmarshal(value, (*string)(o)) != nil && json.Unmarshal(value, &number) == nil {
		*o = optional(number)
	}
	return nil
}

// ofObjects matches the beginnings of the kinds that always name an object. "Object " is EventBridge's.
var ofObjects = []string{
	"ObjectCreated", "ObjectRemoved", "LifecycleExpiration", "ObjectRestore", "ObjectTagging", "ObjectAcl", "Object ",
}

func parseEvent(raw json.RawMessage, hasPlainKeys bool) (event, error) {
	var r record
	if err := json.Unmarshal(raw, &r); err != nil {
		return event{}, malformed(err)
	}
	// "ObjectCreated:Put" as S3 writes it, "s3:ObjectCreated:Put" as MinIO does.
	kind, at, when := strings.TrimPrefix(r.EventName, "s3:"), &r.S3, r.EventTime
	if r.DetailType != "" {
		kind, at, when = r.DetailType, &r.Detail, r.Time
	}
	unnamed := at.Bucket.Name == "" || at.Object.Key == ""
	switch {
	case kind == "":
		return event{}, errors.New("no eventName")
	case unnamed && slices.ContainsFunc(ofObjects, func(k string) bool { return strings.HasPrefix(kind, k) }):
		return event{}, errors.New("no name of a bucket or no key of an object")
	// MinIO reports reads, those of the nodes too. An upload in parts changes its object only with ObjectCreated.
	case unnamed, strings.HasPrefix(kind, "ObjectAccessed"), strings.HasPrefix(kind, "MultipartUpload:"):
		return event{}, nil
	}
	e := event{buckets: at.buckets(), details: at.details(kind)}
	if e.names = readings(at.Object.Key, r.DetailType == "" && !hasPlainKeys); len(e.names) == 0 {
		return event{}, fmt.Errorf("the key is not UTF-8 of at most %d bytes", object.MaxNameBytes)
	}
	if t, err := time.Parse(time.RFC3339, string(when)); err == nil {
		e.details.Time = t.UTC()
	}
	e.request = r.request(kind)
	// Without a sequencer, two events can have the same bytes: the object was written twice
	// with the same content in one second, and with other content in between.
	e.exact = at.Object.Sequencer != ""
	sum := sha256.Sum256(raw)
	e.mark = eventMark(sum[:len(e.mark)])
	return e, nil
}

// ofWrites matches the beginnings of the kinds whose change is complete when S3 responds. A restore ends later.
var ofWrites = []string{
	"ObjectCreated", "ObjectRemoved", "ObjectTagging", "Object Created", "Object Deleted", "Object Tags",
}

// request returns event.request for a record of a kind.
func (r *record) request(kind string) string {
	if !slices.ContainsFunc(ofWrites, func(k string) bool { return strings.HasPrefix(kind, k) }) {
		return ""
	}
	var response struct {
		ID optional `json:"x-amz-request-id"`
	}
	_ = json.Unmarshal(r.ResponseElements, &response) // another form must not prevent the purge
	return string(cmp.Or(response.ID, r.Detail.RequestID))
}

// buckets returns the names of the bucket. Ceph has a tenant only in the ARN, as arn:aws:s3:REGION:TENANT:BUCKET. The
// tenant's own users call that bucket BUCKET, and all users can call it TENANT:BUCKET.
func (s *subject) buckets() []string {
	name, arn := s.Bucket.Name, strings.Split(string(s.Bucket.ARN), ":")
	if len(arn) == 6 && arn[4] != "" && arn[5] == name {
		return []string{arn[4] + ":" + name, name}
	}
	return []string{name}
}

// readings returns the valid names that a key may stand for. S3 form-encodes keys and EventBridge does not, but
// other senders use the same formats with other encodings: Ceph and versitygw have S3's form with plain keys. A purge
// too many costs one request to S3; a missing one serves an old version.
func readings(key string, isEncoded bool) (names []string) {
	// Both functions return "" for a key that is not encoded.
	asForm, _ := url.QueryUnescape(key)
	asPath, _ := url.PathUnescape(key)
	all := []string{key, asForm, asPath}
	if isEncoded {
		all = []string{asForm, asPath, key}
	}
	for _, name := range all {
		if name != "" && len(name) <= object.MaxNameBytes && utf8.ValidString(name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// details describes the change for the feed of events. Only a creation is known to concern the current version, so
// the others have no size and no ETag.
func (s *subject) details(kind string) purge.Details {
	o := &s.Object
	d := purge.Details{Sequencer: o.Sequencer, Version: string(cmp.Or(o.VersionID, o.BridgedVersionID))}
	switch kind {
	case "ObjectCreated:Put", "ObjectCreated:Post", "ObjectCreated:Copy", "ObjectCreated:CompleteMultipartUpload",
		"Object Created":
		d.Cause, d.ETag = purge.Created, strings.Trim(string(o.ETag), `"`)
		if size, err := strconv.ParseInt(string(o.Size), 10, 64); err == nil && size >= 0 {
			d.HasSize, d.Size = true, size
		}
	case "ObjectRemoved:DeleteMarkerCreated", "LifecycleExpiration:DeleteMarkerCreated":
		d.Cause = purge.Removed
	case "ObjectRemoved:Delete", "LifecycleExpiration:Delete", "Object Deleted":
		// After the deletion of one version, another may be the current one.
		if d.Version == "" || s.DeletionType == "Delete Marker Created" {
			d.Cause = purge.Removed
		}
	}
	return d
}
