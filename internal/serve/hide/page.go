package hide

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// page is one page of a list, as S3 has written it.
type page struct {
	start, end  string    // the text up to the root's first child, and after its last one
	fields      []element // the children of the root that are no entries
	entries     []entry   // in the order in which S3 counts them
	isSorted    bool      // S3 has written the objects in that order; directory buckets do not
	isTruncated bool
	// isEncoded says that the page declares URL encoding, and mayBeEncoded that the request has asked for it.
	isEncoded, mayBeEncoded bool
}

// entry is an object, a version, a delete marker, an upload or a common prefix.
type entry struct {
	xml      string // the whole element
	text     string // the name as it is written there
	name     string
	other    string // the name if the store has encoded it without saying so; otherwise the same
	isPrefix bool
}

// isAny reports whether a test holds for any reading of the entry's name.
func (e *entry) isAny(test func(name string) bool) bool {
	return test(e.name) || e.other != e.name && test(e.other)
}

func parsePage(text, root string, mayBeEncoded bool) (*page, error) {
	all, err := elementsOf(text)
	if err != nil {
		return nil, err
	}
	if len(all) != 1 || !strings.EqualFold(all[0].name, root) || all[0].content == "" {
		return nil, fmt.Errorf("want one %s", root)
	}
	children, err := elementsOf(all[0].content)
	if err != nil {
		return nil, err
	}
	end := strings.LastIndex(text, "</")
	p := &page{start: text[:end-len(all[0].content)], end: text[end:], mayBeEncoded: mayBeEncoded}
	p.isEncoded, p.isTruncated = textOf(children, "EncodingType") == "url", textOf(children, "IsTruncated") == "true"
	for _, child := range children {
		if err := p.add(child); err != nil {
			return nil, err
		}
	}
	byName := func(a, b entry) int { return strings.Compare(a.name, b.name) }
	p.isSorted = slices.IsSortedFunc(slices.DeleteFunc(slices.Clone(p.entries), isPrefix), byName)
	if root != roots[s3api.ListObjects] || slices.ContainsFunc(p.entries, isPrefix) { // S3 writes each kind apart
		slices.SortStableFunc(p.entries, byName)
	}
	return p, nil
}

func isPrefix(e entry) bool { return e.isPrefix }

// add records a child of the root. Every child with a key is an entry, whatever the store calls it.
func (p *page) add(child element) error {
	parts, err := elementsOf(child.content)
	if err != nil {
		return err
	}
	if child.name != "CommonPrefixes" {
		if key := textOf(parts, "Key"); key != "" {
			p.entries = append(p.entries, p.entryOf(child.xml, key, false))
		} else if child.name != "Contents" {
			p.fields = append(p.fields, child)
		} else {
			return errors.New("an entry without a key")
		}
		return nil
	}
	for _, part := range parts { // some stores put all prefixes into one element
		if part.name == "Prefix" {
			p.entries = append(p.entries, p.entryOf(tagged(child.name, part.xml), part.content, true))
		}
	}
	return nil
}

// entryOf decodes a name as the SDKs do: by the page's EncodingType, and with "+" for a space.
func (p *page) entryOf(xml, text string, isPrefix bool) entry {
	name := unescape(text)
	e := entry{xml: xml, text: text, name: name, other: name, isPrefix: isPrefix}
	if decoded, err := url.QueryUnescape(name); err == nil && p.isEncoded {
		e.name, e.other = decoded, decoded
	} else if err == nil && p.mayBeEncoded {
		e.other = decoded
	}
	return e
}

// at returns the XML and the kind of the entries with these indexes. They are copies, so that a few entries do not keep
// a whole page in memory.
func (p *page) at(indexes []int) []entry {
	entries := make([]entry, len(indexes))
	for i, index := range indexes {
		entries[i] = entry{xml: strings.Clone(p.entries[index].xml), isPrefix: p.entries[index].isPrefix}
	}
	return entries
}

// marker returns the name after which S3 says that the next page begins; an empty one if it does not.
func (p *page) marker() entry {
	return p.entryOf("", cmp.Or(textOf(p.fields, "NextMarker"), textOf(p.fields, "NextKeyMarker")), false)
}

// next returns the position of the next page.
func (p *page) next() position {
	if token := p.token(); token != "" {
		return position{token: unescape(token)}
	}
	id := cmp.Or(textOf(p.fields, "NextVersionIdMarker"), textOf(p.fields, "NextUploadIdMarker"))
	next := position{after: p.marker().name, id: unescape(id)}
	if next.after == "" && len(p.entries) > 0 {
		next.after = p.entries[len(p.entries)-1].name
	}
	return next
}

// namesAny reports whether the page's marker is a hidden name.
func (p *page) namesAny(hidden serve.HiddenNames) bool {
	marker := p.marker()
	return marker.name != "" && marker.isAny(hidden.Has)
}
