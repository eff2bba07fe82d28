package s3client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/encoding/httpbinding"

	"rookery/internal/object"
	"rookery/internal/origin/roundtrip"
)

const (
	checksumMode = "X-Amz-Checksum-Mode"
	enabled      = "ENABLED"
	invocation   = "Amz-Sdk-Invocation-Id" // a random UUID, which helps AWS support to find a request
	payloadHash  = "X-Amz-Content-Sha256"
	requestPayer = "X-Amz-Request-Payer"
)

// direct signs and sends requests without the SDK's client, which would take four times as long. It copies the
// endpoint, the region, the addressing style and the constant headers from one sample request that the SDK has built.
type direct struct {
	http        wire
	pool        *roundtrip.Pool // the connections for GETs and HEADs of objects
	now         func() time.Time
	credentials aws.CredentialsProvider // nil: requests are not signed
	signer      *v4.Signer
	readSigner  readSigner
	plainForm   *plainForm // nil if no read can use the fast path in plainread.go

	at            atomic.Pointer[target]
	service       string      // the AWS service name in the credential scope of signatures
	signed, plain http.Header // the constant headers, split into signed and unsigned (plain) ones
	log           *slog.Logger
	// inRegion returns the target (URL and signing region) for the same bucket in another AWS region, or nil if there
	// is no such target. inRegion itself is nil if an endpoint is configured.
	inRegion func(ctx context.Context, region string) *target
	// anyRegion says that the bucket is served through the wildcard entry of the configuration (object.Every), so the
	// operator cannot configure a region for this bucket alone.
	anyRegion bool
	// refusesExpect says that S3, or a proxy in front of it, has responded to the node's Expect with a 417.
	refusesExpect atomic.Bool

	// countRepeated counts a request whose response was dropped, because the request had to be repeated with another
	// Accept-Encoding.
	countRepeated func(r *request)

	front front

	// skew is how far S3's clock was ahead of the node's in the last response.
	skew     atomic.Int64
	skewless bool // the SDK's configuration disables clock skew correction
}

// newSender returns the sender that handles GETs and HEADs of the bucket's objects.
func newSender(ctx context.Context, client *s3.Client, o *Options, via connections) sender {
	if o.Dialect != nil {
		return byDialect{o.Dialect, wire{via.Transport}}
	}
	if !object.HasSpecialSigning(o.Bucket) {
		if d := newDirect(client.Options(), sample(ctx, client, o.Bucket, "")); d != nil {
			d.http, d.pool = wire{via.Transport}, via.reads
			d.now, d.log = o.Now, o.Log.With("bucket", o.Name, "replica", o.Replica)
			d.countRepeated = func(r *request) { o.Used(o.Name, "", usageOfRepeated(r)) }
			if client.Options().BaseEndpoint == nil {
				d.inRegion = func(ctx context.Context, region string) *target {
					return targetOf(sample(ctx, client, o.Bucket, region), region)
				}
			}
			return d
		}
	}
	return bySDK{client, o.Bucket}
}

const sampleKey = "k"

// sample returns the request that the SDK would send to get an object, or nil if the SDK cannot build the request.
// Nothing is sent, and the node's credentials are not used. If region is "", sample uses the client's region.
func sample(ctx context.Context, client *s3.Client, bucket, region string) *http.Request {
	r := &capture{}
	_, _ = client.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: aws.String(sampleKey)}, func(o *s3.Options) {
		o.HTTPClient = r
		o.Region = cmp.Or(region, o.Region)
		if o.Credentials != nil {
			o.Credentials = credentials.NewStaticCredentialsProvider("sample", "sample", "")
		}
	})
	return r.request
}

// capture stores a request instead of sending it.
type capture struct{ request *http.Request }

func (r *capture) Do(q *http.Request) (*http.Response, error) {
	r.request = q
	return nil, errors.New("captured")
}

// newDirect builds a direct sender from a sample request of the SDK. It returns nil if it cannot imitate the sample.
// That happens if the sample's path does not end with the object's name, or if the node has credentials but the sample
// is not signed with AWS4-HMAC-SHA256.
func newDirect(o s3.Options, sample *http.Request) *direct {
	at := targetOf(sample, o.Region)
	if at == nil {
		return nil
	}
	d := &direct{
		credentials: o.Credentials, skewless: o.DisableClockSkewCorrection, signed: http.Header{},
		plain: http.Header{},
	}
	if d.credentials != nil {
		_, scope, _ := strings.Cut(sample.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential=sample/")
		scope, _, _ = strings.Cut(scope, ",")
		scoped := strings.Split(scope, "/")
		if len(scoped) != 4 {
			return nil
		}
		at.region, d.service = scoped[1], scoped[2]
		d.signer = v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	}
	for name, values := range sample.Header {
		isPerRequest := name == "Authorization" || name == invocation || name == "X-Amz-Date" || name == acceptEncoding
		if isPerRequest {
			continue
		}
		if strings.HasPrefix(name, "X-Amz-") {
			d.signed[name] = values
		} else {
			d.plain[name] = values
		}
	}
	d.plainForm = newPlainForm(d.signed, d.plain)
	d.at.Store(at)
	return d
}

// targetOf returns the URL and region for a bucket's requests, taken from a sample request of the SDK. It returns nil
// if the sample's path does not end with the object's name.
func targetOf(sample *http.Request, region string) *target {
	if sample == nil || !strings.HasSuffix(sample.URL.EscapedPath(), "/"+sampleKey) {
		return nil
	}
	return &target{
		region: region,
		request: &http.Request{
			Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Host: sample.Host,
			URL: &url.URL{
				Scheme: sample.URL.Scheme, Host: sample.URL.Host,
				Path:    strings.TrimSuffix(sample.URL.Path, sampleKey),
				RawPath: strings.TrimSuffix(sample.URL.EscapedPath(), sampleKey),
			},
		},
	}
}

// send sends the request, and repeats it once if the response shows that another URL or another Accept-Encoding is
// needed.
func (d *direct) send(ctx context.Context, r *request) (*http.Response, error) {
	at, encodings := d.at.Load(), d.front.encodings()
	res, err := d.once(ctx, r, at, encodings)
	if err != nil {
		return nil, err
	}
	if to := d.redirected(ctx, res, r.Key.Name, at); to != nil {
		drop(res)
		at = to
		if res, err = d.once(ctx, r, at, encodings); err != nil {
			return nil, err
		}
	}
	if acceptsGzip := slices.Equal(encodings, acceptGzip); d.front.mayHaveChanged(res, acceptsGzip) {
		return d.asStored(ctx, r, at, res, acceptsGzip)
	}
	return res, nil
}

func (d *direct) once(ctx context.Context, r *request, at *target, encodings []string) (*http.Response, error) {
	sent := d.now()
	res, err := d.sendPlain(ctx, r, at, encodings)
	if res == nil && err == nil {
		res, err = d.sendAny(ctx, r, at, encodings)
	}
	if err != nil {
		return nil, err
	}
	d.correct(res.Header, sent)
	if r.method == http.MethodGet && isPartOfObject(res) {
		res.StatusCode = http.StatusPartialContent
	}
	return res, nil
}

// sendAny sends a read with net/http and the SDK's signer. It handles the reads that the fast path, sendPlain, cannot.
func (d *direct) sendAny(ctx context.Context, r *request, at *target, encodings []string) (*http.Response, error) {
	q := at.request.WithContext(ctx)
	q.Method, q.URL, q.Header = r.method, d.url(r, at), d.header(r)
	if err := d.complete(q, at.region, encodings); err != nil {
		return nil, err
	}
	res, err := wire{d.pool}.Do(q)
	if err != nil {
		return nil, fmt.Errorf("%s object: %w", r.method, err)
	}
	return res, nil
}

// complete signs a request without a body, and then adds the header fields that are not signed.
func (d *direct) complete(q *http.Request, region string, encodings []string) error {
	err := d.sign(q.Context(), q, d.signed.Get(payloadHash), region)
	maps.Copy(q.Header, d.plain)
	q.Header[invocation], q.Header[acceptEncoding] = []string{uuid.NewV4().String()}, encodings
	return err
}

// url returns the object's URL. S3 expects the name to be escaped exactly once, and the path not to be cleaned.
func (d *direct) url(r *request, at *target) *url.URL {
	u := *at.request.URL
	if !at.exact {
		u.Path += r.Key.Name
		u.RawPath += httpbinding.EscapePath(r.Key.Name, false)
	}
	var query []string
	if part := r.part(); part != 0 {
		query = append(query, "partNumber="+strconv.Itoa(part))
	}
	if r.Key.Version != "" {
		query = append(query, "versionId="+url.QueryEscape(r.Key.Version))
	}
	u.RawQuery = strings.Join(query, "&")
	return &u
}

// header returns the header fields of a read that the signature must cover.
func (d *direct) header(r *request) http.Header {
	// 14 fields are enough for a signed request. A larger capacity would double the size of the map.
	h := make(http.Header, 14)
	maps.Copy(h, d.signed)
	for _, f := range [...]struct{ name, value string }{
		{"If-Match", r.IfMatch}, {"If-None-Match", r.IfNoneMatch}, {"Range", r.ranged()},
	} {
		if f.value != "" {
			h[f.name] = []string{f.value}
		}
	}
	if r.IsWhole() {
		h[checksumMode] = []string{enabled}
	}
	return h
}

// clockOfS3 returns the estimated time on S3's clock, for use in signatures.
func (d *direct) clockOfS3() time.Time { return d.now().Add(time.Duration(d.skew.Load())) }

// correct updates the estimate of S3's clock from a response's Date header, as the SDK does. The node signs with this
// estimate, because a signature is valid for only 15 minutes. correct ignores very slow responses. It also ignores
// responses with an Age header, which come from a cache.
func (d *direct) correct(h http.Header, sent time.Time) {
	now := d.now()
	if d.credentials == nil || d.skewless || h.Get("Age") != "" || now.Sub(sent) > 15*time.Minute {
		return
	}
	if theirs, err := parseDate(h.Get("Date")); err == nil {
		d.skew.Store(int64(theirs.Sub(now)))
	}
}
