package watermark

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// maxImageBytes is the size of the largest image of a mark.
const maxImageBytes = 4 << 20

var (
	errUnavailable = &object.DeriveError{
		Status: http.StatusServiceUnavailable, Code: "WatermarkUnavailable", RetryAfter: time.Second,
		Message: "The image of a watermark is not available. Please try again.",
	}
	errTooLarge = errors.New("it is larger than 4 MiB")
	errChanged  = errors.New("it has changed")
)

// Unavailable returns the error for a mark whose image cannot be used. Only the log gets the cause, and it is not
// wrapped: a 404 of the mark must not look like one of the requested object.
func Unavailable(source string, cause error) error {
	source, _, _ = strings.Cut(source, "?") // a query may have a token
	return fmt.Errorf("%w (%s: %s)", errUnavailable, source, cause.Error())
}

// keyOf returns the object of a source with s3://.
func keyOf(source string) (key object.Key, ok bool) {
	rest, ok := strings.CutPrefix(source, "s3://")
	key.Bucket, key.Name, _ = strings.Cut(rest, "/")
	return key, ok
}

// versionOf does not use Info.Version, which differs with each fetch of an object without a strong ETag.
func versionOf(info *object.Info) string {
	if info.ETag != "" {
		return info.ETag
	}
	return strconv.FormatInt(info.LastModified.Unix(), 10)
}

// version returns the present version of a mark's image. For an object it asks the node each time, so that a write or
// a purge of the mark takes effect at once.
func (all *Rules) version(ctx context.Context, x *serve.Exchange, source string) (string, error) {
	key, isObject := keyOf(source)
	if !isObject {
		file := all.web.get(ctx, webKey{url: source})
		if file.err != nil {
			return "", Unavailable(source, file.err)
		}
		return file.version, nil
	}
	// Unlike a HEAD, a GET leaves a small object of another node in this node's memory.
	info, err := x.Unchecked().LookUp(ctx, &object.ReadRequest{Key: key, AcceptsPartial: true})
	if err != nil {
		return "", Unavailable(source, err)
	}
	return versionOf(info), nil
}

// Images reads the images of marks for the node that draws them.
type Images struct {
	// Open reads an object of a configured bucket.
	Open func(ctx context.Context, req *object.ReadRequest) (*object.Result, error)
	Web  *Web
}

// Read returns the image of a mark in exactly the mark's version, or an error of Unavailable. The caller must not
// change the bytes.
func (s Images) Read(ctx context.Context, m *Mark) (data []byte, err error) {
	if key, isObject := keyOf(m.Source); isObject {
		data, err = s.readObject(ctx, key, m.Version)
	} else {
		data, err = s.Web.read(ctx, m.Source, m.Version)
	}
	if err != nil {
		return nil, Unavailable(m.Source, err)
	}
	return data, nil
}

func (s Images) readObject(ctx context.Context, key object.Key, version string) ([]byte, error) {
	found, err := s.Open(ctx, &object.ReadRequest{Key: key, AcceptsPartial: true})
	if err != nil || found.Body == nil {
		return nil, err
	}
	defer found.Body.Close()
	if versionOf(&found.Info) != version {
		return nil, errChanged
	}
	return readImage(found.Body)
}

func readImage(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxImageBytes+1))
	if err == nil && len(data) > maxImageBytes {
		return nil, errTooLarge
	}
	return data, err
}
