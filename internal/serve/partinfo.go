package serve

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

const partsCount = "X-Amz-Mp-Parts-Count"

// partInfo is the node's result for the key of a part, and the part's position in its object.
type partInfo struct {
	*object.Result
	from, objectSize int64
}

// locatePart reads the position of a part from its info. If S3 sent no Content-Range the info is that of
// the whole object: some servers answer so for part 1 of an object that was uploaded in one piece.
func locatePart(found *object.Result) (partInfo, error) {
	info := &found.Info
	contentRange := info.Get("Content-Range")
	if !info.Strong() {
		return partInfo{}, s3api.ErrNotImplemented // a version of the part could not be matched with one of the object
	}
	if contentRange == "" {
		return partInfo{found, 0, info.Size}, nil
	}
	span, whole, _ := strings.Cut(strings.TrimPrefix(contentRange, "bytes "), "/")
	first, _, _ := strings.Cut(span, "-")
	from, badFrom := strconv.ParseInt(first, 10, 64)
	size, badSize := strconv.ParseInt(whole, 10, 64)
	if badFrom != nil || badSize != nil || from < 0 || from+info.Size > size {
		return partInfo{}, fmt.Errorf("a part of %d bytes at %q: %w", info.Size, contentRange, object.ErrBroken)
	}
	return partInfo{found, from, size}, nil
}

// isCurrent reports whether the first replica has answered a request for the part that was sent for this read.
func (p *partInfo) isCurrent() bool { return !isFromCache(p.Result) && !p.Info.Replica }

// belongsTo reports whether the part is of this version of the object, with the same headers.
func (p *partInfo) belongsTo(whole *object.Info) bool {
	if p.objectSize != whole.Size || !p.Info.LastModified.Equal(whole.LastModified) ||
		p.Info.Get(object.VersionIDField) != whole.Get(object.VersionIDField) {
		return false
	}
	return p.Info.ETag == whole.ETag || p.mayHaveOwnETag(whole)
}

// mayHaveOwnETag reports whether the part's ETag can be that of its own bytes, as Ceph sends it. Otherwise it is the
// ETag of another version, which may have the same size and be written in the same second.
func (p *partInfo) mayHaveOwnETag(whole *object.Info) bool {
	return isMultipartETag(whole.ETag) && !isMultipartETag(p.Info.ETag) && p.Info.Get(partsCount) != "" &&
		!whole.LastModified.IsZero()
}

// isMultipartETag reports whether an ETag ends with a hyphen and a number of parts.
func isMultipartETag(etag string) bool {
	_, count, _ := strings.Cut(strings.Trim(etag, `"`), "-")
	_, err := strconv.ParseUint(count, 10, 16)
	return err == nil
}

// selection is a 206 unless the conditions or an empty part prevent it.
func (p *partInfo) selection(conditions s3api.Conditions) selection {
	if status := conditions.Precondition(&p.Info); status != http.StatusOK {
		return selection{status: status}
	}
	if p.Info.Size == 0 {
		return selection{status: http.StatusOK}
	}
	to := p.from + p.Info.Size
	return selection{
		status: http.StatusPartialContent, from: p.from, to: to,
		rng: object.Range{Kind: object.FromTo, First: p.from, Last: to - 1},
	}
}
