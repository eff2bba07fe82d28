package gateway

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/audit"
	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

var (
	twoSettings  = &s3api.Error{Status: 400, Code: "InvalidArgument", Message: "An x-amz-* setting has different values in the header and in the query."}
	formWithCall = &s3api.Error{Status: 400, Code: "InvalidRequest", Message: "A form must be sent to the bucket, without a sub-resource."}
)

// headerOfWrite returns the request's header together with the settings in its query. It refuses a header that cannot
// be passed on.
func (r *Request) headerOfWrite(w *wanted) (http.Header, error) {
	names, err := auth.FieldNames(r.Header)
	if err != nil {
		return nil, err
	}
	header := http.Header{}
	for _, f := range w.Settings {
		header.Add(f.Name, f.Value)
	}
	for _, name := range names {
		values := r.Header.Values(name)
		if header[name] != nil && !slices.Equal(header[name], values) {
			return nil, twoSettings
		}
		header[name] = values
	}
	if w.Kind != s3api.ChangeObject && r.hasForm() { // a store could take it for PostObject, whose key the guard has not seen
		return nil, formWithCall
	}
	return header, refuseInWrite(header)
}

// fieldsForS3 returns the header fields that S3 stores with an object or that change what a write does, sorted by
// their names. It leaves out the fields in which clients send tokens.
func fieldsForS3(h http.Header, tokens []string) (fields []object.Field) {
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if !isForS3(name) || slices.Contains(tokens, name) {
			continue
		}
		for _, value := range h[name] {
			if name == "Content-Encoding" {
				value = withoutChunked(value)
			}
			if name != "Content-Encoding" || value != "" {
				fields = append(fields, object.Field{Name: name, Value: value})
			}
		}
	}
	return fields
}

func isForS3(name string) bool {
	switch name {
	case "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Md5", "Content-Type", "Expires",
		"If-Match", "If-None-Match":
		return true
	case "X-Amz-Date", "X-Amz-Content-Sha256", "X-Amz-Security-Token", "X-Amz-S3session-Token", "X-Amz-Decoded-Content-Length", "X-Amz-Trailer",
		"X-Amz-Copy-Source", "X-Amz-Cf-Id", "X-Amz-Request-Payer":
		return false
	}
	return strings.HasPrefix(name, "X-Amz-")
}

// withoutChunked removes the encoding of the transfer, which is not the object's.
func withoutChunked(encodings string) string {
	var kept []string
	for encoding := range commaList(encodings) {
		if !strings.EqualFold(encoding, "aws-chunked") {
			kept = append(kept, encoding)
		}
	}
	return strings.Join(kept, ",")
}

// copySource returns the object that a request copies, which its client must be allowed to read. values are those of
// x-amz-copy-source.
func (c *Core) copySource(ctx context.Context, r *Request, p *policy, values []string, a *Answer) (*object.Key, error) {
	key, err := s3api.ParseCopySource(values, func(bucket string) bool {
		b := p.routes.named(bucket)
		return b != nil && b.PlusIsSpace
	})
	if err != nil {
		return nil, err
	}
	from := p.routes.named(key.Bucket)
	switch {
	case from == nil && !object.IsBucketName(key.Bucket):
		return nil, s3api.InvalidArgument("Invalid copy source bucket name", "x-amz-copy-source", values[0])
	case from == nil:
		return nil, s3api.ErrNoSuchBucket
	case p.refusesName(key.Name):
		return nil, s3api.InvalidArgument("Invalid copy source object key", "x-amz-copy-source", values[0])
	}
	asked := r.authRequest(from, auth.Read, key.Name)
	entry := audit.Entry{Bucket: key.Bucket, Action: auth.Read.String(), Key: key.Name, Version: key.Version}
	who, err := from.Guard.Authorize(ctx, &asked)
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return nil, c.deny(a, r, denied, entry)
	}
	if err != nil {
		return nil, err
	}
	if from.AuditReads && c.audit != nil {
		c.recordSource(a, r, who, entry)
	}
	return &key, nil
}
