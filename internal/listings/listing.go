package listings

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"rookery/internal/object"
)

const (
	// maxEntries is the most that a document has room for. Some stores exceed object.MaxListKeys.
	maxEntries = object.MaxDocumentBytes / len("<Contents><Key>k</Key></Contents>")
	// minEntryBytes is the size of an entry with four empty fields.
	minEntryBytes = 4
	// usualEntryBytes is the size of an entry with a name of 80 bytes.
	usualEntryBytes = 128
)

// appendTime appends the age of a list and the sender's wall clock, in nanoseconds.
func appendTime(dst []byte, sent, now time.Time) []byte {
	return binary.AppendVarint(binary.AppendVarint(dst, int64(max(0, now.Sub(sent)))), now.UnixNano())
}

// sent returns when a list was sent, by this node's clock. The age alone omits the time that the
// message took, and the wall clocks may differ, so the earlier of the two results counts.
func (r *reader) sent(now time.Time) time.Time {
	age := r.duration()
	transit := max(0, now.Sub(time.Unix(0, r.number())))
	return now.Add(-age).Add(-transit)
}

// appendListing appends all fields but Sent. Times of objects are in milliseconds, as in S3's lists.
func appendListing(dst []byte, l *object.Listing) []byte {
	dst = slices.Grow(dst, len(l.Entries)*usualEntryBytes)
	dst = appendFlag(binary.AppendUvarint(appendText(dst, l.Bucket), l.Place), l.Replica)
	dst = binary.AppendUvarint(dst, uint64(len(l.Entries)))
	for i := range l.Entries {
		e := &l.Entries[i]
		dst = binary.AppendVarint(appendText(appendText(dst, e.Name), e.ETag), e.Size)
		dst = binary.AppendVarint(dst, e.LastModified.UnixMilli())
	}
	return dst
}

// decodeListing decodes what appendTime and appendListing wrote. It allocates in proportion to the
// message, whatever the count says.
func decodeListing(message []byte, now time.Time) (*object.Listing, error) {
	r := reader{rest: message}
	l := &object.Listing{Sent: r.sent(now), Bucket: r.text(), Place: r.upTo(math.MaxUint64), Replica: r.flag()}
	l.Entries = make([]object.ListEntry, r.upTo(uint64(min(maxEntries, len(r.rest)/minEntryBytes))))
	for i := range l.Entries {
		e := object.ListEntry{Name: r.text(), ETag: r.text(), Size: r.number(), LastModified: time.UnixMilli(r.number()).UTC()}
		r.bad = r.bad || e.Name == "" || len(e.Name) > object.MaxNameBytes
		l.Entries[i] = e
	}
	if err := r.end(); err != nil {
		return nil, err
	}
	return l, nil
}
