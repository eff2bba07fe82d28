package s3client

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"rookery/internal/object"
)

// roots maps each query operation to the root element of its XML response (S3 API reference). At least one server,
// MinIO, writes GetObjectAttributesResponse with a lower-case first letter.
var roots = [...]string{
	object.ListObjectsV2:       "ListBucketResult",
	object.ListObjects:         "ListBucketResult",
	object.GetObjectAttributes: "GetObjectAttributesResponse",
	object.GetObjectTagging:    "Tagging",
}

// maxDepth limits the nesting of XML elements. S3's documents never reach this depth.
const maxDepth = 16

// shortObjectBytes is roughly the minimum size of an object's entry in a list.
const shortObjectBytes = 160

var errDocument = errors.New("not a document of S3")

// readDocument parses the response to a query, and rewrites it with the names that clients see. With
// skipsEntries, it parses only the key of each listed object, and returns no entries.
func readDocument(text []byte, q *object.Query, view *object.View, skipsEntries bool) (*object.Document, error) {
	s, err := scan(text, skipsEntries)
	if err != nil {
		return nil, err
	}
	if text, err = s.rewrite(q, view); err != nil {
		return nil, err
	}
	if view.Prefix != "" && q.IsList() && object.IsDirectoryName(view.Bucket) {
		text = withoutOwnFolder(text)
	}
	size := object.CompressedPageBytes(len(s.keys), func(i int) []byte { return s.text[s.keys[i].from:s.keys[i].to] })
	return &object.Document{Text: text, Entries: s.entries(view), CompressedBytes: size}, nil
}

// rewrite returns a copy of the document with the names that clients see. It replaces the keys. It also replaces each
// Name element directly below the root, because in a list that element names the bucket. All other bytes stay as S3
// wrote them. It returns an error if the document is not of the type that the query requests. It also returns an error
// if a list has a key outside the query's prefix, because the reader is only authorised for that prefix.
//
// This code cannot use encoding/xml. S3 writes control characters in names as character references (&#x1;) that XML 1.0
// does not allow. S3 clients accept these references, but encoding/xml refuses them. encoding/xml also would not
// reproduce the input exactly.
func (s *scanner) rewrite(q *object.Query, view *object.View) ([]byte, error) {
	if root := roots[q.Operation]; !strings.EqualFold(string(s.root), root) {
		return nil, fmt.Errorf("%w: <%s> in place of <%s>", errDocument, s.root, root)
	}
	for _, key := range s.keys {
		if key.isListed && !isUnder(s.text[key.from:key.to], &q.List) {
			return nil, fmt.Errorf("%w: it lists what does not begin with the prefix that was asked for", errDocument)
		}
	}
	edits, err := s.namesOf(view, q.List.URLEncoded)
	if err != nil {
		return nil, err
	}
	if len(s.names) > 0 {
		var name bytes.Buffer
		_ = xml.EscapeText(&name, []byte(view.Name)) // a bytes.Buffer does not fail
		for _, old := range s.names {
			edits = append(edits, edit{old.from, old.to, name.Bytes()})
		}
	}
	return edited(s.text, edits), nil
}

// edit is a replacement in a text. The field by holds the new content for the bytes [from, to).
type edit struct {
	from, to int
	by       []byte
}

// edited returns a copy of text with the edits applied. The edits must not overlap.
func edited(text []byte, edits []edit) []byte {
	slices.SortFunc(edits, func(a, b edit) int { return a.from - b.from })
	out, from := make([]byte, 0, len(text)+64*len(edits)), 0
	for _, e := range edits {
		out = append(append(out, text[from:e.from]...), e.by...)
		from = e.to
	}
	return append(out, text[from:]...)
}

// namesOf returns the edits that replace all keys in a document by the names that clients see. A key outside the view's
// prefix is an error.
func (s *scanner) namesOf(view *object.View, urlEncoded bool) (edits []edit, err error) {
	if view.Prefix == "" {
		return nil, nil
	}
	for _, key := range s.keys {
		text := string(s.text[key.from:key.to])
		if text == "" { // the list has an empty element for a parameter that the request did not set
			continue
		}
		rest, ok := withoutPrefix(text, view.Prefix, urlEncoded)
		if !ok {
			return nil, fmt.Errorf("%w: it has a key outside of the bucket's prefix", errDocument)
		}
		edits = append(edits, edit{from: key.from, to: key.to - len(rest)})
	}
	return edits, nil
}

// scanner parses the XML that S3 servers write: elements, attributes, text, comments and one declaration. It does not
// support CDATA or DOCTYPE, and therefore no custom entities.
type scanner struct {
	text  []byte
	at    int
	root  []byte   // nil before the root element
	open  [][]byte // the names of the open elements, the root first
	names []span   // the position of the text of each Name element directly below the root
	keys  []span   // the position of the text of each key, prefix and marker

	leaf       int        // the offset just after the latest start tag
	contents   []contents // the objects of a list
	keysOnly   bool       // the other fields of listed objects are skipped, and contents stays empty
	urlEncoded bool       // the list's EncodingType says that its keys are URL-encoded
}

// span is the byte range [from, to) of a document.
type span struct {
	from, to int
	isListed bool // the span is a name or a common prefix in a list
}

// scan parses a document.
func scan(text []byte, keysOnly bool) (*scanner, error) {
	if !utf8.Valid(text) {
		return nil, fmt.Errorf("%w: not UTF-8", errDocument)
	}
	objects := min(len(text)/shortObjectBytes, object.MaxListKeys)
	s := &scanner{text: text, keys: make([]span, 0, objects+4), keysOnly: keysOnly}
	if !keysOnly {
		s.contents = make([]contents, 0, objects)
	}
	if err := s.document(); err != nil {
		return nil, fmt.Errorf("%w: %w, at byte %d", errDocument, err, s.at)
	}
	return s, nil
}

// document parses the whole text, which must be one root element.
func (s *scanner) document() error {
	for s.at < len(s.text) {
		if err := s.nextTag(); err != nil {
			return err
		}
	}
	switch {
	case len(s.open) > 0:
		return fmt.Errorf("it ends within <%s>", s.open[len(s.open)-1])
	case s.root == nil:
		return errors.New("no element")
	}
	return nil
}

// nextTag parses the text before the next tag, and the tag.
func (s *scanner) nextTag() error {
	unread, end := s.text[s.at:], 0
	if unread[0] != '<' {
		if end = bytes.IndexByte(unread, '<'); end < 0 {
			end = len(unread)
		}
	}
	if len(s.open) == 0 && len(bytes.TrimSpace(unread[:end])) > 0 {
		return errors.New("text outside of the root")
	}
	s.at += end
	switch rest := unread[end:]; {
	case len(rest) == 0:
		return nil
	case len(rest) > 1 && rest[1] == '/':
		return s.close(rest)
	case len(rest) > 1 && isInName[rest[1]]:
		return s.begin(rest)
	case bytes.HasPrefix(rest, []byte("<?xml ")) && s.root == nil:
		return s.skip("?>")
	case bytes.HasPrefix(rest, []byte("<!--")):
		return s.skip("-->")
	}
	return s.begin(unread[end:])
}

func (s *scanner) skip(end string) error {
	n := bytes.Index(s.text[s.at:], []byte(end))
	if n < 0 {
		return fmt.Errorf("no %s", end)
	}
	s.at += n + len(end)
	return nil
}

// begin parses a start tag, or a self-closing tag such as <a/>.
func (s *scanner) begin(rest []byte) error {
	name, end := startTag(rest)
	switch {
	case end < 0:
		return errors.New("a tag without an end")
	case len(name) == 0:
		return fmt.Errorf("an element %.40q", rest[1:end])
	case len(s.open) == maxDepth:
		return errors.New("too many elements within each other")
	case len(s.open) == 0 && s.root != nil:
		return errors.New("a second root")
	case s.root == nil:
		s.root = name
	}
	s.at += end + 1
	if rest[end-1] == '/' {
		return nil
	}
	s.open, s.leaf = append(s.open, name), s.at
	if len(s.open) == 2 && string(name) == "Contents" && !s.keysOnly {
		s.contents = append(s.contents, contents{})
	}
	if spans, isListed := s.spans(); spans != nil {
		*spans = append(*spans, span{s.at, s.at, isListed})
	}
	return nil
}

// close parses an end tag.
func (s *scanner) close(rest []byte) error {
	end := s.endTag(rest)
	if end < 0 {
		return fmt.Errorf("%.40s ends nothing", rest)
	}
	spans, isListed := s.spans()
	if spans != nil {
		(*spans)[len(*spans)-1].to = s.at
	}
	s.recordListField(s.text[s.leaf:s.at])
	s.open = s.open[:len(s.open)-1]
	if s.at += end + 1; isListed && s.keysOnly && string(s.open[1]) == "Contents" {
		s.skipContents()
	}
	return nil
}

// skipContents moves to the end tag of a Contents element, unless other text before it resembles that tag.
func (s *scanner) skipContents() {
	const begin, end = "</Co", "ntents" // the search is quick because the other tags seldom have an n
	rest := s.text[s.at:]
	if n := bytes.Index(rest, []byte(end)); n >= 0 && bytes.HasSuffix(rest[:n], []byte(begin)) {
		s.at += n - len(begin)
	}
}

// spans returns the slice (s.names or s.keys) that records the position of the current element's text. It returns nil
// if the element's position is not needed. isListed says that the text is an object's key or a common prefix in a list.
func (s *scanner) spans() (spans *[]span, isListed bool) {
	depth := len(s.open)
	if depth < 2 {
		return nil, false
	}
	parent := s.open[depth-2]
	switch string(s.open[depth-1]) {
	case "Name":
		if depth == 2 {
			return &s.names, false
		}
	case "Key":
		if string(parent) != "Tag" {
			return &s.keys, depth == 3 && string(parent) == "Contents"
		}
	case "Prefix":
		return &s.keys, depth == 3 && string(parent) == "CommonPrefixes"
	case "Marker", "NextMarker", "StartAfter", "KeyMarker", "NextKeyMarker":
		return &s.keys, false
	}
	return nil, false
}

// startTag parses a start tag or a self-closing tag. It returns the element's name and the position of the closing ">".
// end is -1 if the ">" is missing. name is empty if the element's name has characters that S3 does not use.
func startTag(tag []byte) (name []byte, end int) {
	for end = 1; end < len(tag) && isInName[tag[end]]; {
		end++
	}
	name, after := tag[1:end], tag[end:]
	if len(after) > 0 && after[0] == '>' {
		return name, end
	}
	if len(after) > 0 && !isSpace(after[0]) && !bytes.HasPrefix(after, []byte("/>")) {
		name = nil
	}
	return name, tagEnd(tag)
}

// endTag checks that tag closes the innermost open element, and returns the position of the tag's ">". It returns -1
// for any other tag.
func (s *scanner) endTag(tag []byte) int {
	if len(s.open) == 0 || !bytes.HasPrefix(tag[len("</"):], s.open[len(s.open)-1]) {
		return -1
	}
	for end := len("</") + len(s.open[len(s.open)-1]); end < len(tag); end++ {
		if tag[end] == '>' {
			return end
		}
		if !isSpace(tag[end]) {
			break
		}
	}
	return -1
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

// tagEnd returns the position of the ">" that ends a tag, or -1 if there is none. It skips any ">" inside an attribute
// value.
func tagEnd(tag []byte) int {
	var quote byte
	for i, c := range tag {
		switch {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'':
			quote = c
		case c == '>':
			return i
		case c == '<' && i > 0:
			return -1
		}
	}
	return -1
}

// isInName is true for the characters that may occur in S3's element names.
var isInName = func() (is [256]bool) {
	for _, c := range "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:" {
		is[c] = true
	}
	return is
}()
