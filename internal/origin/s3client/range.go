package s3client

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rookery/internal/object"
)

// fetchedRange checks the response to a GET for which Fetch.Range was set, and converts the response into a Fetched. It
// returns an error if the response does not give the object's size.
func fetchedRange(res *response, r object.Range, sent time.Time) (*object.Fetched, error) {
	size := res.ContentLength
	if res.StatusCode != http.StatusOK {
		_, _, size, _ = parseContentRange(res.Header.Get("Content-Range"))
	}
	from, to, err := r.Resolve(size)
	if err != nil {
		// The range is unsatisfiable, but an S3 that ignores Range still responds with a 200. Use none of the body.
		from, to = 0, 0
	}
	f := &object.Fetched{ETag: res.Header.Get("Etag"), Offset: from, Length: to - from, Size: size}
	isUsableWhole := res.StatusCode == http.StatusOK && from <= maxSkipped
	isPart := res.StatusCode == http.StatusPartialContent
	if isUsable := isUsableWhole || isPart; size < 0 || !isUsable {
		return nil, fmt.Errorf("%w: status %d and the size %d to a GET of a range",
			object.ErrBroken, res.StatusCode, size)
	}
	if isPart {
		if _, err := checkPart(res, object.Fetch{From: from, To: to}, f.ETag); err != nil {
			return nil, err
		}
	}
	f.Info = newInfo(res, sent)
	f.Info.Header, f.Info.Partial = slices.DeleteFunc(f.Info.Header, describesBody), true
	setSize(f.Info, size)
	return f, nil
}

// describesBody reports whether a field is a checksum of the response's body, which may be a part of the object.
func describesBody(f object.Field) bool {
	return strings.HasPrefix(f.Name, "X-Amz-Checksum-") || f.Name == "Content-Md5" || f.Name == "Content-Digest"
}
