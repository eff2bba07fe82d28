package listings

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rookery/internal/lib/wire"
	"rookery/internal/object"
)

const (
	// maxEntries is the largest number of entries that fits into a list response of object.MaxDocumentBytes.
	// object.MaxListKeys is not a safe bound, because some stores exceed it.
	maxEntries = object.MaxDocumentBytes / len("<Contents><Key>k</Key></Contents>")
	// minEntryBytes is the size of an entry with four empty fields.
	minEntryBytes = 4
	// usualEntryBytes is the size of an entry with a name of 80 bytes.
	usualEntryBytes = 128
)

// encodeTime encodes two values in nanoseconds: the time since the list was requested from S3 (its age), and the
// sender's current wall-clock time.
func encodeTime(sent, now time.Time) []byte {
	return binary.AppendVarint(binary.AppendVarint(nil, int64(max(0, now.Sub(sent)))), now.UnixNano())
}

// cutTime decodes what encodeTime wrote, and returns when the list was requested, by this node's clock. The age alone
// would omit the message's transit time, and the wall clock alone would suffer from clock skew. So cutTime computes the
// time both ways, and returns the earlier result.
func cutTime(message []byte, now time.Time) (sent time.Time, rest []byte, err error) {
	r := newReader(message)
	age := r.duration()
	transit := max(0, now.Sub(time.Unix(0, r.Varint())))
	if r.Failed() {
		return time.Time{}, nil, errMalformed
	}
	return now.Add(-age).Add(-transit), r.Rest(), nil
}

// pageHeader is the HTTP header that carries a listing's Page. Page is kept out of the body, so that the body's digest
// stays the same when different list requests return the same entries.
const pageHeader = "Rookery-Page"

func encodePageID(id object.PageID) http.Header {
	return http.Header{pageHeader: {fmt.Sprintf("%x %x", id.Request, id.Content)}}
}

// decodePageID returns the zero ID if the header is missing or malformed.
func decodePageID(h http.Header) (id object.PageID) {
	if _, err := fmt.Sscanf(h.Get(pageHeader), "%x %x", &id.Request, &id.Content); err != nil {
		return object.PageID{}
	}
	return id
}

// appendListing encodes a listing, except for Sent, Scope, Page and the entries' storage classes. Times are in
// milliseconds, as in S3's lists. Replica and IsOwn share one flag, which is set if either is true; requesterHeader
// tells the receiver which of the two the flag stands for.
func appendListing(dst []byte, l *object.Listing) []byte {
	dst = slices.Grow(dst, len(l.Entries)*usualEntryBytes)
	dst = appendFlag(binary.AppendUvarint(wire.AppendText(dst, l.Bucket), l.OriginID), l.Replica || l.IsOwn)
	dst = binary.AppendUvarint(dst, uint64(len(l.Entries)))
	for i := range l.Entries {
		e := &l.Entries[i]
		dst = binary.AppendVarint(wire.AppendText(wire.AppendText(dst, e.Name), e.ETag), e.Size)
		dst = binary.AppendVarint(dst, e.LastModified.UnixMilli())
	}
	return dst
}

// appendScope appends a listing's scope, which is the prefix and delimiter for which the listing is complete. It
// appends nothing if s is nil.
func appendScope(dst []byte, s *object.ListScope) []byte {
	if s == nil {
		return dst
	}
	return wire.AppendText(wire.AppendText(dst, s.Prefix), s.Delimiter)
}

// decodeListing decodes what appendListing and appendScope wrote. Its allocations are bounded by the message's length,
// whatever number of entries the message claims.
func decodeListing(message []byte, sent time.Time) (*object.Listing, error) {
	r := newReader(message)
	l := &object.Listing{Sent: sent, Bucket: r.Text(), OriginID: r.Uvarint(), Replica: r.flag()}
	l.Entries = make([]object.ListEntry, r.UpTo(uint64(min(maxEntries, len(r.Rest())/minEntryBytes))))
	for i := range l.Entries {
		e := object.ListEntry{
			Name: r.Text(), ETag: r.Text(), Size: r.Varint(), LastModified: time.UnixMilli(r.Varint()).UTC(),
		}
		if e.Name == "" || len(e.Name) > object.MaxNameBytes {
			r.Fail()
		}
		l.Entries[i] = e
	}
	if len(r.Rest()) > 0 {
		l.Scope = &object.ListScope{Prefix: r.Text(), Delimiter: r.Text()}
	}
	if err := r.end(); err != nil {
		return nil, err
	}
	return l, nil
}
