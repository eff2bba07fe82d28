package delegate

import (
	"net/http"
	"slices"
	"strings"

	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/serve/upload"
)

// fields returns the header fields of a request that S3 gets: all that are signed, and others that S3 acts on. The same
// request gives the same order.
func (q *signedRequest) fields(h serve.Header, changes bool) (fields []object.Field, err error) {
	names, err := sigv4.FieldNames(h)
	if q.signs("Expect") && len(h.Values("Expect")) == 0 { // net/http removes it from HTTP/2 requests
		fields = append(fields, object.Field{Name: "Expect", Value: "100-continue"})
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if !q.isSent(name, changes) {
			continue
		}
		for _, value := range h.Values(name) {
			fields = append(fields, object.Field{Name: name, Value: value})
		}
	}
	return fields, err
}

func (q *signedRequest) isSent(name string, changes bool) bool {
	switch name {
	case "Host":
		return false // it is in object.Signed
	case "Authorization", "Referer", "User-Agent": // policies of S3 can depend on the last two
		return true
	}
	return q.signs(name) || strings.HasPrefix(name, "X-Amz-") && name != "X-Amz-Cf-Id" ||
		changes && upload.IsForS3(name)
}

// signs reports whether the client's signature covers a field, which must not be added then either.
func (q *signedRequest) signs(name string) bool {
	return slices.Contains(q.Headers, strings.ToLower(name))
}

// forS3 returns a copy of a read as S3 gets it, to which the caller may add fields.
func (q *signedRequest) forS3() *object.Write {
	request := q.write
	request.Header = append(slices.Clone(request.Header), q.via)
	return &request
}

// withRange returns a copy of a request with a range, or the request itself if it cannot have one.
func (q *signedRequest) withRange(request *object.Write, r object.Range) *object.Write {
	if r.Kind == object.Whole || request.Method != http.MethodGet || request.Key.Name == "" || q.signs("Range") {
		return request
	}
	ranged := *request
	ranged.Header = append(slices.Clip(request.Header), object.Field{Name: "Range", Value: r.Header()})
	return &ranged
}

// isOfKMS reports whether clients need the right to use a KMS key to read the object. S3 checks that only when it sends
// some of it.
func isOfKMS(info *object.Info) bool {
	return strings.HasPrefix(info.Get("X-Amz-Server-Side-Encryption"), "aws:kms")
}
