package hide

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
)

// repeated are the elements in which a list repeats its request (S3 API reference). Others may depend on the entries.
var repeated = []string{
	"Name", "Bucket", "Prefix", "Delimiter", "MaxKeys", "MaxUploads", "EncodingType",
	"Marker", "KeyMarker", "VersionIdMarker", "UploadIdMarker", "ContinuationToken", "StartAfter",
}

// rewritten returns the page with other entries. It repeats the client's parameters, and continues where last does.
// Every page is written so, because S3's own form would mark those that have no hidden name.
func (p *page) rewritten(entries []entry, last *page, isV2 bool) string {
	parts := []string{p.start}
	for _, f := range p.fields {
		if slices.Contains(repeated, f.name) {
			parts = append(parts, f.xml)
		}
	}
	if isV2 || textOf(p.fields, "KeyCount") != "" { // some stores leave out a count of 0
		parts = append(parts, tagged("KeyCount", strconv.Itoa(len(entries))))
	}
	parts = append(parts, tagged("IsTruncated", strconv.FormatBool(last.isTruncated)))
	if last.isTruncated { // otherwise a marker may be the last name, hidden or not
		parts = append(parts, last.continuation())
	}
	parts = slices.Grow(parts, len(entries)+1)
	for _, prefixes := range [...]bool{false, true} {
		for i := range entries {
			if entries[i].isPrefix == prefixes {
				parts = append(parts, entries[i].xml)
			}
		}
	}
	return strings.Join(append(parts, p.end), "")
}

// continuation returns the token and the markers of a page that ends with a visible entry. The markers are made from
// that entry: some stores name the last key within a common prefix, or add the state of their own walk.
func (p *page) continuation() (xml string) {
	for _, f := range p.fields {
		switch {
		case !strings.HasPrefix(f.name, "Next"):
		case f.name == "NextContinuationToken":
			xml += tagged(f.name, p.token())
		case len(p.entries) == 0:
			xml += f.xml
		case f.name == "NextMarker", f.name == "NextKeyMarker":
			xml += tagged(f.name, p.lastEntry().text)
		case !p.lastEntry().isPrefix:
			xml += tagged(f.name, cmp.Or(p.lastEntry().id(), f.content))
		}
	}
	return xml
}

// token returns the token for the next page as it is written; "" if there is none. MinIO appends the state of its walk
// to the last name, which tells whether the node has needed further pages. It accepts a token without that.
func (p *page) token() string {
	token := textOf(p.fields, "NextContinuationToken")
	plain, err := base64.StdEncoding.DecodeString(token)
	if end := bytes.LastIndex(plain, []byte("[minio_cache:")); err == nil && end > 0 {
		return base64.StdEncoding.EncodeToString(plain[:end])
	}
	return token
}

func (p *page) lastEntry() *entry { return &p.entries[len(p.entries)-1] }

// id returns the id of a version or an upload as it is written; "" for other entries.
func (e *entry) id() string {
	whole, _ := elementsOf(e.xml) // parsePage has read both
	parts, _ := elementsOf(whole[0].content)
	return cmp.Or(textOf(parts, "VersionId"), textOf(parts, "UploadId"))
}
