package s3client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
)

// errPartIgnored means that S3 has described a whole object of several parts in place of one of them. SeaweedFS does so
// for a HEAD, but not for a GET.
var errPartIgnored = fmt.Errorf("%w: a 200 for one of several parts", object.ErrBroken)

// partByGet returns the info of a part from the header of a GET, and discards the body.
func (c *Client) partByGet(ctx context.Context, key object.Key, call Call) (*object.Info, error) {
	r := c.beginRead(ctx, getKind, http.MethodGet, object.Fetch{Key: key}, call)
	defer r.cancel(nil)
	res, err := c.objects.send(r)
	if err != nil {
		return nil, r.unanswered(err)
	}
	defer res.Body.Close()
	info, err := c.responses.partHead(res, key.Part, r.start)
	if err == nil {
		err = checkInfoSize(info)
	}
	r.answered(err)
	return info, err
}

// partHead converts the response to a HEAD with a part number into an info that describes only that part of a multipart
// upload. The info's size is the size of the part. Its header keeps Content-Range, which gives the part's offset in the
// object. Checksums are dropped, since they cover only the part. An S3 without support for parts responds with a 200
// for the whole object, which is a correct response for part 1.
func (k *responseChecker) partHead(res *response, part int, sent time.Time) (*object.Info, error) {
	if err := k.refusal(res); err != nil {
		if refused, ok := errors.AsType[*object.OriginError](err); ok &&
			refused.Status == http.StatusRequestedRangeNotSatisfiable {
			refused.Code, refused.Message = "InvalidPartNumber", "The requested partnumber is not satisfiable."
		}
		return nil, err
	}
	contentRange := res.Header.Get("Content-Range")
	parts, _ := strconv.Atoi(res.Header.Get("X-Amz-Mp-Parts-Count"))
	switch {
	case res.StatusCode == http.StatusOK && parts > 1:
		return nil, errPartIgnored
	case res.ContentLength < 0:
		return nil, fmt.Errorf("%w: no Content-Length", object.ErrBroken)
	case part == 1 && (res.StatusCode == http.StatusOK || isEmptyObject(res)):
		return newInfo(res, sent), nil
	case res.StatusCode != http.StatusPartialContent:
		return nil, fmt.Errorf("%w: status %d to a HEAD of part %d", object.ErrBroken, res.StatusCode, part)
	}
	if from, to, size, ok := parseContentRange(contentRange); !ok || size < 0 || to-from != res.ContentLength {
		return nil, fmt.Errorf("%w: Content-Length %d with Content-Range %q to a HEAD of part %d",
			object.ErrBroken, res.ContentLength, contentRange, part)
	}
	info := newInfo(res, sent)
	info.Header = slices.DeleteFunc(info.Header,
		func(f object.Field) bool { return strings.HasPrefix(f.Name, "X-Amz-Checksum-") })
	info.Header = append(info.Header, object.Field{Name: "Content-Range", Value: contentRange})
	return info, nil
}

// isEmptyObject reports whether a 206 describes an empty object. No valid Content-Range exists for that case, so MinIO
// sends "bytes 0--1/0" or omits the field.
func isEmptyObject(res *response) bool {
	contentRange := res.Header.Get("Content-Range")
	return res.StatusCode == http.StatusPartialContent && res.ContentLength == 0 &&
		(contentRange == "" || strings.HasSuffix(contentRange, "/0"))
}
