package s3client

import (
	"bytes"
	"net/url"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
)

// contents holds the fields of one <Contents> element, which describes an object in a list, as S3 wrote them.
type contents struct{ key, etag, size, lastModified, class []byte }

// recordListField saves the text of the XML element that is being closed, if the element is a field of a listed object
// or the list's EncodingType. scanner.entries uses the saved text later.
func (s *scanner) recordListField(text []byte) {
	if len(s.open) == 2 && string(s.open[1]) == "EncodingType" {
		s.urlEncoded = string(text) == "url"
	}
	if s.keysOnly || len(s.open) != 3 || string(s.open[1]) != "Contents" {
		return
	}
	switch c := &s.contents[len(s.contents)-1]; string(s.open[2]) {
	case "Key":
		c.key = text
	case "ETag":
		c.etag = text
	case "Size":
		c.size = text
	case "LastModified":
		c.lastModified = text
	case "StorageClass":
		c.class = text
	}
}

// withoutOwnFolder removes the object with an empty name from a list that has the names that clients see. The key of
// that object is the view's prefix.
func withoutOwnFolder(list []byte) []byte {
	before, after, _ := bytes.Cut(list, []byte("<Key></Key>"))
	before, _, isOpened := bytes.CutLast(before, []byte("<Contents>"))
	_, after, isClosed := bytes.Cut(after, []byte("</Contents>"))
	if !isOpened || !isClosed {
		return list
	}
	rest := string(before) + string(after)
	count, _, _ := element(rest, "KeyCount")
	if n, err := strconv.Atoi(count); err == nil && n > 0 {
		rest = strings.Replace(rest, "<KeyCount>"+count, "<KeyCount>"+strconv.Itoa(n-1), 1)
	}
	return []byte(rest)
}

// entries returns the objects in a response to ListObjects or ListObjectsV2. It returns nil for other documents. It
// leaves out the keys that no client can read.
func (s *scanner) entries(view *object.View) []object.ListEntry {
	if len(s.contents) == 0 || !strings.EqualFold(string(s.root), roots[object.ListObjects]) {
		return nil
	}
	entries := make([]object.ListEntry, 0, len(s.contents))
	for i := range s.contents {
		c := &s.contents[i]
		key, isValid := s.decodeKey(c.key)
		if name, isShown := view.ShownAs(key); isValid && isShown && len(name) <= object.MaxNameBytes {
			entries = append(entries, c.entry(name))
		}
	}
	return entries
}

// decodeKey decodes a key as the SDKs do, with "+" for a space. It undoes URL encoding only if the document's
// EncodingType says so, because some servers ignore the encoding-type of the request.
func (s *scanner) decodeKey(text []byte) (key string, ok bool) {
	key, ok = unescape(string(text))
	if !ok || !s.urlEncoded {
		return key, ok
	}
	key, err := url.QueryUnescape(key)
	return key, err == nil
}

// entry converts the fields into a ListEntry. It treats a malformed field as missing.
func (c *contents) entry(name string) object.ListEntry {
	e := object.ListEntry{Name: name, Size: -1, ETag: unescapeETag(c.etag)}
	if object.ClassOf(string(c.class)) != "" { // the standard storage class is left as "", which saves an allocation
		e.Class = string(c.class)
	}
	if size, err := strconv.ParseInt(string(c.size), 10, 64); err == nil && size >= 0 {
		e.Size = size
	}
	if e.LastModified.UnmarshalText(c.lastModified) != nil {
		e.LastModified = time.Time{}
	}
	return e
}

// unescapeETag resolves the XML references in an ETag. It has a fast path for the usual ETag, in which only the quotes
// are escaped.
func unescapeETag(text []byte) string {
	for _, quote := range [...]string{"&quot;", "&#34;"} {
		rest, begins := bytes.CutPrefix(text, []byte(quote))
		bare, ends := bytes.CutSuffix(rest, []byte(quote))
		if begins && ends && bytes.IndexByte(bare, '&') < 0 {
			return `"` + string(bare) + `"`
		}
	}
	etag, _ := unescape(string(text))
	return etag
}
