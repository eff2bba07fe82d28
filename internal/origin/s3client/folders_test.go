package s3client

import (
	"encoding/xml"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// FuzzParseFolders reads a name as a document, which must not panic, and as the folders of a list.
func FuzzParseFolders(f *testing.F) {
	for _, seed := range []string{
		"a/", "/", "<a&b>\"'/", "</Prefix></CommonPrefixes>", "<CommonPrefixes></CommonPrefixes>", "ä\t日本/", "&amp;/",
		"<CommonPrefixes><Prefix>&x;</Prefix></CommonPrefixes>",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, name string) {
		_, _ = ParseFolders(name)
		if !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return r != '\t' && !unicode.IsPrint(r) }) {
			return // encoding/xml replaces some of these
		}
		var escaped strings.Builder
		_ = xml.EscapeText(&escaped, []byte(name))
		entry := "<CommonPrefixes><Prefix>" + escaped.String() + "</Prefix></CommonPrefixes>"
		got, err := ParseFolders("<ListBucketResult><Prefix>asked/</Prefix>" + entry + entry + "</ListBucketResult>")
		if err != nil || !slices.Equal(got, []string{name, name}) {
			t.Errorf("%q, %v", got, err)
		}
	})
}
