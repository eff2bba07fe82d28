package s3api

import (
	"encoding/xml"
	"iter"
	"strings"
)

// CommaList yields the non-empty elements of a list in a header field (RFC 9110 §5.6.1).
func CommaList(field string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for element := range strings.SplitSeq(field, ",") {
			if element = strings.TrimSpace(element); element != "" && !yield(element) {
				return
			}
		}
	}
}

// EscapeXML returns text as the content of an XML element.
func EscapeXML(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a strings.Builder does not fail
	return b.String()
}
