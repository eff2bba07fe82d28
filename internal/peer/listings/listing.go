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

// encodeTime encodes the age of a list and the sender's wall clock, in nanoseconds.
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

// pageHeader is the HTTP header that carries a listing's Page. Keeping that field out of the body lets older nodes
// ignore it, and gives different list requests with the same entries the same digest.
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

// appendListing appends all fields but Sent, Scope, Page and the classes. Times are in milliseconds, as in S3's lists.
// A single flag is set if either Replica or IsOwn is set; requesterHeader tells the receiver which.
func appendListing(dst []byte, l *object.Listing) []byte {
	dst = slices.Grow(dst, len(l.Entries)*usualEntryBytes)
	dst = appendFlag(binary.AppendUvarint(wire.AppendText(dst, l.Bucket), l.Place), l.Replica || l.IsOwn)
	dst = binary.AppendUvarint(dst, uint64(len(l.Entries)))
	for i := range l.Entries {
		e := &l.Entries[i]
		dst = binary.AppendVarint(wire.AppendText(wire.AppendText(dst, e.Name), e.ETag), e.Size)
		dst = binary.AppendVarint(dst, e.LastModified.UnixMilli())
	}
	return dst
}

// appendScope appends the scope of a listing, which may be nil. Older nodes refuse a message that has one.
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
	l := &object.Listing{Sent: sent, Bucket: r.Text(), Place: r.Uvarint(), Replica: r.flag()}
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
