package serve

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// readPart answers a read of one part of a multipart upload. A HEAD of S3 with the part's number
// returns the part's offset in the object; its bytes are then read and cached as a range of the
// object. Both must be of the same version. If they are not, the next attempts name the two versions
// as suspect, so that the cache confirms them with S3.
func (q *readRequest) readPart(ctx context.Context) (*object.Result, selection, error) {
	var suspectPart, suspectWhole object.Version
	for range maxOpens {
		read := q.forNode(true, object.Range{})
		read.Suspect = suspectPart
		part, err := q.reader.Open(ctx, read)
		if err != nil {
			return nil, selection{}, err
		}
		drop(part)
		from, size, err := partOffset(&part.Info)
		if err != nil {
			return nil, selection{}, err
		}
		v := selectPart(q, &part.Info, from)
		if q.headOnly || !v.hasBody() || v.from == v.to {
			part.Info.Size = size
			return part, v, nil
		}
		read = q.forNode(false, v.rng)
		read.Key.Part, read.Suspect = 0, suspectWhole
		found, err := q.reader.Open(ctx, read)
		if err != nil {
			return nil, selection{}, err
		}
		if found.Info.ETag == part.Info.ETag && found.Info.Size == size &&
			found.Offset == v.from && found.Length == v.to-v.from {
			if count := part.Info.Get(partsCount); count != "" {
				field := object.Field{Name: partsCount, Value: count}
				found.Info.Header = append(slices.Clone(found.Info.Header), field)
			}
			return found, v, nil
		}
		drop(found)
		suspectPart, suspectWhole = part.Info.Version, found.Info.Version
	}
	return nil, selection{}, fmt.Errorf("part %d of %s: %w", q.key.Part, q.key.Name, object.ErrGone)
}

const partsCount = "X-Amz-Mp-Parts-Count"

// partOffset returns the offset of a part in its object, and the object's size. If S3 sent no
// Content-Range the info is that of the whole object: some servers answer so for part 1 of an object
// that was uploaded in one piece.
func partOffset(part *object.Info) (from, size int64, err error) {
	contentRange := part.Get("Content-Range")
	if !part.Strong() {
		return 0, 0, s3api.ErrNotImplemented // a version of the part could not be matched with one of the object
	}
	if contentRange == "" {
		return 0, part.Size, nil
	}
	span, whole, _ := strings.Cut(strings.TrimPrefix(contentRange, "bytes "), "/")
	first, _, _ := strings.Cut(span, "-")
	from, badFrom := strconv.ParseInt(first, 10, 64)
	size, badSize := strconv.ParseInt(whole, 10, 64)
	if badFrom != nil || badSize != nil || from < 0 || from+part.Size > size {
		return 0, 0, fmt.Errorf("a part of %d bytes at %q: %w", part.Size, contentRange, object.ErrBroken)
	}
	return from, size, nil
}

// selectPart is a 206 unless the conditions or an empty part prevent it.
func selectPart(q *readRequest, part *object.Info, from int64) selection {
	if status := q.conditions.Precondition(part); status != http.StatusOK {
		return selection{status: status}
	}
	if part.Size == 0 {
		return selection{status: http.StatusOK}
	}
	return selection{
		status: http.StatusPartialContent, from: from, to: from + part.Size,
		rng: object.Range{Kind: object.FromTo, First: from, Last: from + part.Size - 1},
	}
}
