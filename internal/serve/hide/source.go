package hide

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/upload"
)

// roots are the root elements of the lists (S3 API reference).
var roots = map[s3api.Kind]string{
	s3api.ListObjects:  "ListBucketResult",
	s3api.ListVersions: "ListVersionsResult",
	s3api.ListUploads:  "ListMultipartUploadsResult",
}

// request names a page of any kind of list.
type request struct {
	prefix, delimiter string
	from              position
	most              int // entries
}

// position is where a page begins. The zero position is the beginning of the list.
type position struct {
	after string // a name
	id    string // of a version or an upload of that name
	token string // of ListObjectsV2
}

// source gets further pages of a client's list, with the node's credentials.
type source struct {
	x          *serve.Exchange
	writer     upload.Writer
	first      request // the client's, without its size
	pageSize   int
	urlEncoded bool
	// The names of two parameters of versions and uploads.
	idParameter, mostParameter string
}

func newSource(x *serve.Exchange, writer upload.Writer) *source {
	s := &source{x: x, writer: writer, idParameter: "version-id-marker", mostParameter: "max-keys"}
	s.pageSize = object.MaxListKeys
	if l := &x.Op.List; x.Op.Kind == s3api.ListObjects {
		s.first = request{prefix: l.Prefix, delimiter: l.Delimiter, from: position{after: l.After, token: l.Token}}
		s.urlEncoded = l.URLEncoded
		if l.MaxKeys >= 0 {
			s.pageSize = l.MaxKeys
		}
		return s
	}
	if x.Op.Kind == s3api.ListUploads {
		s.idParameter, s.mostParameter = "upload-id-marker", "max-uploads"
	}
	values := map[string]string{}
	for p := range s3api.Parameters(x.Op.Query) {
		values[p.Name], _ = p.Value() // the node has encoded it
	}
	from := position{after: values["key-marker"], id: values[s.idParameter]}
	s.first = request{prefix: values["prefix"], delimiter: values["delimiter"], from: from}
	s.urlEncoded = values["encoding-type"] == "url"
	if most, err := strconv.Atoi(values[s.mostParameter]); err == nil {
		s.pageSize = min(most, object.MaxListKeys)
	}
	return s
}

func (s *source) parse(text string) (*page, error) {
	p, err := parsePage(text, roots[s.x.Op.Kind], s.urlEncoded)
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", errUnreadable, err)
	}
	return p, nil
}

func (s *source) fetch(ctx context.Context, r request) (*page, error) {
	get := s.versionsOrUploads
	if s.x.Op.Kind == s3api.ListObjects {
		get = s.objects
	}
	text, err := get(ctx, r)
	if err != nil {
		return nil, err
	}
	return s.parse(text)
}

func (s *source) objects(ctx context.Context, r request) (string, error) {
	l := s.x.Op.List
	l.Prefix, l.Delimiter, l.After, l.Token, l.MaxKeys = r.prefix, r.delimiter, r.from.after, r.from.token, r.most
	return s.x.Objects().FurtherPage(ctx, l)
}

func (s *source) versionsOrUploads(ctx context.Context, r request) (string, error) {
	query := []object.Field{{Name: "versions"}, {Name: s.mostParameter, Value: strconv.Itoa(r.most)}}
	if s.x.Op.Kind == s3api.ListUploads {
		query[0].Name = "uploads"
	}
	if s.urlEncoded {
		query = append(query, object.Field{Name: "encoding-type", Value: "url"})
	}
	for name, value := range map[string]string{
		"prefix": r.prefix, "delimiter": r.delimiter, "key-marker": r.from.after, s.idParameter: r.from.id,
	} {
		if value != "" {
			query = append(query, object.Field{Name: name, Value: value})
		}
	}
	written, err := s.writer.Write(ctx, &object.Write{
		Key: s.x.Key(), Method: http.MethodGet, Query: s3api.EncodeQuery(query), Hash: sigv4.EmptyPayload,
	})
	if err != nil {
		return "", err
	}
	return string(written.Document), nil
}
