package s3client

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"rookery/internal/object"
	"rookery/internal/origin/roundtrip"
)

// queryRequest is the GET for a query (S3 API reference).
type queryRequest struct {
	name       string // the object's key at S3; "" for a list
	parameters url.Values
	header     http.Header
}

// send signs and sends a query. Only buckets with special signing use the SDK's client, because it would double the CPU
// time of a short list.
func (c *Client) send(ctx context.Context, q *object.Query) (*http.Response, error) {
	r := &queryRequest{parameters: url.Values{}, header: http.Header{}}
	switch q.Operation {
	case object.ListObjects, object.ListObjectsV2:
		r.setList(&q.List, q.Operation == object.ListObjectsV2)
	case object.GetObjectAttributes:
		r.setObject(q.Key, "attributes")
		setIf(r.header, "X-Amz-Object-Attributes", q.Attributes.Names, true)
		setIf(r.header, "X-Amz-Max-Parts", strconv.Itoa(q.Attributes.MaxParts), q.Attributes.MaxParts > 0)
		setIf(r.header, "X-Amz-Part-Number-Marker", strconv.Itoa(q.Attributes.PartsFrom), q.Attributes.PartsFrom > 0)
	case object.GetObjectTagging:
		r.setObject(q.Key, "tagging")
	default:
		return nil, fmt.Errorf("operation %d is not implemented", q.Operation)
	}
	d, ok := c.objects.(*direct)
	if !ok {
		return r.sendWith(ctx, c.sdk, c.view.Bucket)
	}
	target := writeURL(d.at.Load(), &object.Write{Key: object.Key{Name: r.name}, Query: r.parameters.Encode()})
	return d.getURL(ctx, target, r.header)
}

func (r *queryRequest) setList(l *object.List, isV2 bool) {
	setIf(r.parameters, "list-type", "2", isV2)
	setIf(r.parameters, "prefix", l.Prefix, true)
	setIf(r.parameters, "delimiter", l.Delimiter, true)
	setIf(r.parameters, "marker", l.After, !isV2)
	setIf(r.parameters, "start-after", l.After, isV2)
	setIf(r.parameters, "continuation-token", l.Token, isV2)
	setIf(r.parameters, "fetch-owner", "true", isV2 && l.FetchOwner)
	setIf(r.parameters, "encoding-type", "url", l.URLEncoded)
	setIf(r.parameters, "max-keys", strconv.Itoa(min(l.MaxKeys, object.MaxListKeys)), l.MaxKeys >= 0)
	setIf(r.header, "X-Amz-Optional-Object-Attributes", "RestoreStatus", l.RestoreStatus)
}

func (r *queryRequest) setObject(key object.Key, subresource string) {
	r.name, r.parameters[subresource] = key.Name, []string{""}
	setIf(r.parameters, "versionId", key.Version, true)
}

// setIf sets a parameter or a header field, if it applies and its value is not empty.
func setIf(all map[string][]string, name, value string, applies bool) {
	if applies && value != "" {
		all[name] = []string{value}
	}
}

// sendWith lets the SDK find the endpoint, and sign and send the request. The SDK's operation only decides whether the
// path names the bucket or an object.
func (r *queryRequest) sendWith(ctx context.Context, sdk *s3.Client, bucket string) (*http.Response, error) {
	fill := s3.WithAPIOptions(beforeSigning("Query", func(q *smithyhttp.Request) {
		q.URL.RawQuery = r.parameters.Encode()
		maps.Copy(q.Header, r.header)
	}))
	if r.name == "" {
		return unparsed(ctx, sdk.ListObjectsV2, &s3.ListObjectsV2Input{Bucket: &bucket}, fill)
	}
	return unparsed(ctx, sdk.GetObject, &s3.GetObjectInput{Bucket: &bucket, Key: &r.name}, fill)
}

// getURL signs and sends a GET that does not read an object's bytes. header has further fields, and may be nil.
func (d *direct) getURL(ctx context.Context, target *url.URL, header http.Header) (*http.Response, error) {
	at, sent := d.at.Load(), d.now()
	q := at.request.WithContext(ctx)
	q.Method, q.URL, q.Header = http.MethodGet, target, d.signed.Clone()
	maps.Copy(q.Header, header)
	if err := d.sign(ctx, q, d.signed.Get(payloadHash), at.region); err != nil {
		return nil, err
	}
	maps.Copy(q.Header, d.plain)
	q.Header[invocation], q.Header[acceptEncoding] = []string{string(appendInvocationID(nil))}, []string{acceptPlain}
	res, err := d.http.Do(q)
	if err != nil {
		return nil, fmt.Errorf("GET: %w", err)
	}
	d.correct(roundtrip.HeaderOf(res.Header), sent)
	return res, nil
}
