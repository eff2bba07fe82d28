package serve

import (
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// attributeNames are the attributes that GetObjectAttributes knows (S3 API reference).
var attributeNames = []string{"ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"}

// attributesOf parses the header fields of GetObjectAttributes.
func attributesOf(r *Request) (a object.Attributes, err error) {
	var names []string
	for name := range s3api.CommaList(r.List("X-Amz-Object-Attributes")) {
		if !slices.Contains(attributeNames, name) {
			return a, s3api.ErrInvalidAttributes
		}
		names = append(names, name)
	}
	if len(names) == 0 {
		return a, s3api.ErrNoAttributes
	}
	slices.Sort(names) // the same names in another order are the same query
	a.Names = strings.Join(slices.Compact(names), ",")
	most, isNumber := s3api.SmallNumber(r.First("X-Amz-Max-Parts"))
	from, isMarker := s3api.SmallNumber(r.First("X-Amz-Part-Number-Marker"))
	if !isNumber || !isMarker {
		return a, s3api.ErrInvalidMaxParts
	}
	a.MaxParts, a.PartsFrom = most, from
	return a, nil
}

// restoreStatus reports whether a list asks for RestoreStatus, the only optional attribute there is.
func restoreStatus(r *Request) (requested bool, err error) {
	for name := range s3api.CommaList(r.List("X-Amz-Optional-Object-Attributes")) {
		if name != "RestoreStatus" {
			return false, s3api.ErrInvalidAttributes
		}
		requested = true
	}
	return requested, nil
}
