package s3client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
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
	fixedFields fixedFields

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
	countRepeated func(r *read)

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
			d.countRepeated = func(r *read) { o.Used(o.Name, "", usageOfRepeated(r)) }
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
	d.fixedFields = newFixedFields(d.signed, d.plain)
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
		region: region, host: hostOf(sample.URL.Scheme, cmp.Or(sample.Host, sample.URL.Host)),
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
func (d *direct) send(r *read) (*response, error) {
	at, encoding := d.at.Load(), d.front.encoding()
	res, err := d.sendOnce(r, at, encoding)
	if err != nil {
		return nil, err
	}
	if to := d.redirected(r.caller, res, r.Key.Name, at); to != nil {
		drop(res)
		at = to
		if res, err = d.sendOnce(r, at, encoding); err != nil {
			return nil, err
		}
	}
	if acceptsGzip := encoding == acceptGzip; d.front.mayHaveChanged(res, acceptsGzip) {
		return d.retryWithOtherEncoding(r, at, res, acceptsGzip)
	}
	return res, nil
}

// sendOnce sends one HTTP request for a read. encoding is the value of Accept-Encoding.
func (d *direct) sendOnce(r *read, at *target, encoding string) (res *response, err error) {
	r.readRoute = readRoute{direct: d, at: at, encoding: encoding}
	if err := r.prepare(); err != nil {
		return nil, err
	}
	if d.pool.IsDirect(at.request) {
		span := r.startSpan()
		res, err = d.pool.Send(r.caller, at.request.URL, r)
		res, err = checkPooled(span, res, err)
	} else {
		res, err = roundtrip.ViaNetHTTP(r.StartTimer(), r.sendByProxy)
	}
	if err != nil {
		return nil, fmt.Errorf("%s object: %w", r.method, err)
	}
	d.correct(res.Header, r.start)
	if r.method == http.MethodGet && isPartOfObject(res) {
		res.StatusCode = http.StatusPartialContent
	}
	return res, nil
}

// checkPooled does for a result of the pool what wire.Do does for one of net/http: it turns a 407 into an error, and
// records the result in span, which may be nil.
func checkPooled(span *trace.Span, res *response, err error) (*response, error) {
	if err == nil && res.StatusCode == http.StatusProxyAuthRequired {
		res.Body.Close()
		res, err = nil, errProxyRefuses
	}
	if err != nil {
		span.End(err)
	} else if span != nil {
		res.Body = traceResponse(span, res.StatusCode, res.Body)
	}
	return res, err
}

// clockOfS3 returns the estimated time on S3's clock, for use in signatures.
func (d *direct) clockOfS3() time.Time { return d.now().Add(time.Duration(d.skew.Load())) }

// correct updates the estimate of S3's clock from a response's Date header, as the SDK does. The node signs with this
// estimate, because a signature is valid for only 15 minutes. correct ignores very slow responses. It also ignores
// responses with an Age header, which come from a cache.
func (d *direct) correct(h header, sent time.Time) {
	now := d.now()
	if d.credentials == nil || d.skewless || h.Get("Age") != "" || now.Sub(sent) > 15*time.Minute {
		return
	}
	if theirs, err := parseDate(h.Get("Date")); err == nil {
		d.skew.Store(int64(theirs.Sub(now)))
	}
}
