package object

import (
	"errors"
	"strings"
	"time"
)

// ErrSlowList is wrapped by the timeout of a list. S3 may be healthy, and another attempt would take as long.
var ErrSlowList = errors.New("the list takes too long")

// Operation is the type of a Query.
type Operation uint8

// The operations, by their names in the S3 API reference.
const (
	ListObjectsV2 Operation = iota
	ListObjects
	GetObjectAttributes
	GetObjectTagging
)

// Query requests an XML document from S3: a page of a list, or metadata of one object. Equal
// queries are the same request.
type Query struct {
	Operation Operation
	// Key is the configured bucket and, except for lists, the object. The Variant of a list only separates it in the
	// cache.
	Key        Key
	List       List       // for ListObjectsV2 and ListObjects
	Attributes Attributes // for GetObjectAttributes
}

// IsList reports whether the query is a list of objects.
func (q *Query) IsList() bool { return q.Operation == ListObjectsV2 || q.Operation == ListObjects }

// Clone returns a copy of a query for a cache. See Key.Clone.
func (q *Query) Clone() Query {
	c := *q
	c.Key = q.Key.Clone()
	list := &c.List
	for _, text := range []*string{&list.Prefix, &list.Delimiter, &list.After, &list.Token, &c.Attributes.Names} {
		*text = strings.Clone(*text)
	}
	return c
}

// MaxListKeys is the largest number of names on a page of S3's.
const MaxListKeys = 1000

// List are the parameters of a list.
type List struct {
	Prefix, Delimiter string
	After             string // start-after of V2, marker of V1
	Token             string // continuation-token, V2 only
	// MaxKeys is 0 to MaxListKeys, or negative to leave it to S3.
	MaxKeys       int
	URLEncoded    bool // encoding-type=url
	FetchOwner    bool // V2 only
	RestoreStatus bool // the only optional attribute that S3 has
}

// Attributes are the parameters of GetObjectAttributes.
type Attributes struct {
	Names               string // S3's names, joined by commas
	MaxParts, PartsFrom int    // 0 leaves them to S3
}

// MaxDocumentBytes is the largest document that is accepted from S3. A page of 1,000 names of 1,024
// bytes, with every byte escaped (%xx), has 3.1 MB; usual pages have 0.1 to 1 MB.
const MaxDocumentBytes = 4 << 20

// CompressedListBytes returns how much of a node's memory for documents may hold compressed lists: three quarters of
// the half that is for cached lists.
func CompressedListBytes(documentBytes int64) int64 { return documentBytes * 3 / 8 }

// Document is S3's response to a Query: well-formed XML in which the name of S3's bucket is replaced
// by the configured one.
type Document struct {
	Text      []byte  // immutable
	Header    []Field // S3's header fields that clients may see
	Validated time.Time
	Replica   bool // as in Info
	// Entries are the objects in a list that S3 has just answered.
	Entries []ListEntry
	// CompressedBytes is CompressedPageBytes of a list's keys, even if Entries was skipped.
	CompressedBytes int64
}
