package s3client

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"

	"rookery/internal/object"
)

// list signs and sends ListObjects or ListObjectsV2. The SDK's client would double the CPU time of a short list.
func (d *direct) list(ctx context.Context, query *object.Query) (*http.Response, error) {
	var header http.Header
	if query.List.RestoreStatus {
		header = http.Header{"X-Amz-Optional-Object-Attributes": {"RestoreStatus"}}
	}
	return d.getURL(ctx, writeURL(d.at.Load(), &object.Write{Query: listParameters(query)}), header)
}

// getURL signs and sends a GET that names no object. header has further fields, and may be nil.
func (d *direct) getURL(ctx context.Context, target *url.URL, header http.Header) (*http.Response, error) {
	at, sent := d.at.Load(), d.now()
	q := at.request.WithContext(ctx)
	q.Method, q.URL, q.Header = http.MethodGet, target, d.signed.Clone()
	maps.Copy(q.Header, header)
	if err := d.sign(ctx, q, d.signed.Get(payloadHash), at.region); err != nil {
		return nil, err
	}
	maps.Copy(q.Header, d.plain)
	q.Header[invocation], q.Header[acceptEncoding] = []string{newInvocation()}, acceptPlain
	res, err := d.http.Do(q)
	if err != nil {
		return nil, fmt.Errorf("GET bucket: %w", err)
	}
	d.correct(res.Header, sent)
	return res, nil
}

// listParameters returns the query string of a list (S3 API reference).
func listParameters(q *object.Query) string {
	l, all := &q.List, url.Values{}
	add := func(name, value string, isSet bool) {
		if isSet && value != "" {
			all.Set(name, value)
		}
	}
	isV2 := q.Operation == object.ListObjectsV2
	add("list-type", "2", isV2)
	add("prefix", l.Prefix, true)
	add("delimiter", l.Delimiter, true)
	add("marker", l.After, !isV2)
	add("start-after", l.After, isV2)
	add("continuation-token", l.Token, isV2)
	add("fetch-owner", "true", isV2 && l.FetchOwner)
	add("encoding-type", "url", l.URLEncoded)
	add("max-keys", strconv.Itoa(min(l.MaxKeys, object.MaxListKeys)), l.MaxKeys >= 0)
	return all.Encode()
}
