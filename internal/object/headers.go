package object

import (
	"slices"
	"strings"
)

// DescribesObject reports whether a header field may be passed from S3 to clients. Those are the fields that S3
// documents for GetObject (S3 API reference), and those of HTTP for representations and caches. All others would
// describe the node or its connection, or instruct the browser.
func DescribesObject(name string) bool {
	switch name {
	case "Cache-Control", "Cdn-Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language",
		"Content-Location", "Content-Type", "Expires", "Vary",
		"X-Amz-Archive-Status", "X-Amz-Delete-Marker", "X-Amz-Expiration", "X-Amz-Missing-Meta", "X-Amz-Mp-Parts-Count",
		"X-Amz-Replication-Status", "X-Amz-Restore", "X-Amz-Storage-Class", "X-Amz-Tagging-Count", "X-Amz-Version-Id",
		"X-Amz-Website-Redirect-Location":
		return true
	}
	for _, family := range [...]string{
		"X-Amz-Meta-", "X-Amz-Checksum-", "X-Amz-Object-Lock-", "X-Amz-Server-Side-Encryption",
	} {
		if strings.HasPrefix(name, family) {
			return true
		}
	}
	return false
}

// IsChecksum reports whether a header field is a checksum. S3 sends these only to clients that ask for them (S3 API
// reference, "GetObject", x-amz-checksum-mode).
func IsChecksum(name string) bool { return strings.HasPrefix(name, "X-Amz-Checksum-") }

// HasHeadersOf reports whether the info has the same headers as a newer response, as far as clients or the given tag
// headers show them. Many stores add fields that differ in each response. A partial response says nothing about
// checksums.
func (i *Info) HasHeadersOf(response *Info, tagHeaders []string) bool {
	if i.Partial && !response.Partial {
		return false
	}
	isIgnored := func(f Field) bool {
		isShown := DescribesObject(f.Name) || f.Name == "Date" || slices.Contains(tagHeaders, f.Name)
		return !isShown || response.Partial && IsChecksum(f.Name)
	}
	var ownRoom, otherRoom [16]Field
	own, other := append(ownRoom[:0], i.Header...), append(otherRoom[:0], response.Header...)
	return slices.Equal(slices.DeleteFunc(own, isIgnored), slices.DeleteFunc(other, isIgnored))
}
