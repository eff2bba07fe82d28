package s3client

import (
	"context"
	"crypto/rand"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"rookery/internal/object"
)

// endpointOfAWS matches the host names of AWS's S3 endpoints, without a bucket name in front. If a host name has
// anything in front of the endpoint's name, AWS treats that part as the bucket.
var endpointOfAWS = regexp.MustCompile(
	`^s3(-fips|-accelerate)?(\.dualstack)?([.-][a-z]{2,4}(-[a-z]+)+-\d+)?\.amazonaws\.(com|com\.cn|eu)$`)

// isEndpointOfPartition reports whether a host name is an endpoint of the partition of AWS in which the bucket is.
func (v *view) isEndpointOfPartition(name string) bool {
	return endpointOfAWS.MatchString(name) && object.StoreOf("https://"+name, "") == v.store
}

// KnowsAddress reports whether S3 is known to route a request with this address (host name and addressing style) to
// a.Bucket. If so, the caller need not test the address with ProbeAddress.
func (c *Client) KnowsAddress(a object.Address) bool {
	name := hostName(a)
	if a.IsVirtual {
		endpoint, hasBucket := strings.CutPrefix(name, a.Bucket+".")
		return hasBucket && c.view.isEndpointOfPartition(endpoint)
	}
	if name == c.view.pathHost || c.view.isEndpointOfPartition(name) {
		return true
	}
	_, err := netip.ParseAddr(name)
	return err == nil // a bucket cannot be named like an IP address
}

func hostName(a object.Address) string { return (&url.URL{Host: a.Host}).Hostname() }

// ProbeAddress checks that S3 routes requests with this address to a.Bucket. It sends list requests that have the
// node's credentials and the address's host name. It returns nil if S3's response names the expected bucket. Otherwise
// it returns an *object.AddressError, or one of the errors that Head returns.
func (c *Client) ProbeAddress(ctx context.Context, a object.Address) error {
	one, err := c.forWrite(ctx, &object.Write{
		Key: object.Key{Bucket: a.Bucket}, Signed: &object.Signed{AnyBucket: a.AnyBucket},
	}, Call{})
	if err != nil {
		return err
	}
	if !a.IsVirtual {
		return one.probePath(ctx, a)
	}
	err = one.probeVirtualHost(ctx, a)
	if unproved, ok := errors.AsType[*object.AddressError](err); !ok || unproved.IsRefuted || !one.isOther {
		return err
	}
	// The probe was inconclusive, and the bucket is not one of the node's own. The node only relays requests for this
	// bucket, and may lack permission to list it. So probe again with one of the node's own buckets.
	names, _ := c.Buckets(ctx) // if Buckets fails, the first probe's error is returned
	if len(names) == 0 {
		return err
	}
	a.Bucket, a.Host = names[0], names[0]+a.Host[len(a.Bucket):]
	return c.named(ctx, a.Bucket).probeVirtualHost(ctx, a)
}

// probeVirtualHost probes a virtual-hosted address, whose host begins with the bucket. A store that ignores the host
// responds with a list of all buckets, instead of a list of the bucket's objects.
func (c *Client) probeVirtualHost(ctx context.Context, a object.Address) error {
	got, err := c.listAt(ctx, a.Host, "/")
	switch {
	case err != nil:
		return err
	case got.lists(a.Bucket), c.isOther && got.refuses(a.Bucket):
		return nil
	case got.refused == nil:
		return &object.AddressError{
			Symptom: "S3 does not read the bucket from the host name " + a.Host, IsRefuted: true,
			Cure: "have clients use path style (auth.s3.addressing: path), or give S3 its domain, as with MINIO_DOMAIN",
		}
	}
	return &object.AddressError{
		Symptom: fmt.Sprintf("the node cannot tell whether S3 reads the bucket from the host name %s, "+
			"because its list there gets %s", a.Host, symptomOf(got.refused)),
		Cure: "allow the node to list the bucket, or set auth.s3.addressing: both if S3 does, or use path style",
	}
}

// probePath probes a path-style address. The risk is that the store treats the host name as a bucket, and the whole
// path as a key. The probe can rule out this risk even if the credentials may not list the bucket. It is enough that
// S3's error response names the expected bucket, or that a request for "/" returns the list of all buckets.
func (c *Client) probePath(ctx context.Context, a object.Address) error {
	if a.Bucket != object.Every {
		got, err := c.listAt(ctx, a.Host, "/"+a.Bucket)
		mayNameHost := strings.HasPrefix(strings.ToLower(hostName(a))+".", a.Bucket+".")
		if err != nil || got.lists(a.Bucket) || got.refuses(a.Bucket) && !mayNameHost {
			return err
		}
	}
	got, err := c.listAt(ctx, a.Host, "/")
	switch {
	case err != nil || got.root == "ListAllMyBucketsResult":
		return err
	case got.bucket != "", got.refused != nil && got.refused.Code == "NoSuchBucket":
		return &object.AddressError{
			Symptom: "S3 takes the host name " + a.Host + " for a bucket", IsRefuted: true,
			Cure: "make that name S3's own domain, or give another one in auth.s3.hosts",
		}
	}
	return &object.AddressError{
		Symptom: "the node cannot tell whether S3 reads the bucket from the path at " + a.Host +
			", because it gets no list there",
		Cure: "allow the node to list the bucket, or set auth.s3.addressing: path if S3 does",
	}
}

// probed is S3's response to a probe of an address.
type probed struct {
	refused *object.OriginError // S3's error response; nil if the status is 200
	root    string              // the name of the XML root element, if the status is 200
	// bucket is the bucket name in S3's list or error response. key is the object key in the error response.
	bucket, key string
}

func (p *probed) lists(bucket string) bool { return p.refused == nil && p.bucket == bucket }

func (p *probed) refuses(bucket string) bool {
	return p.refused != nil && p.bucket == bucket && p.key == ""
}

// passingCodes are S3's codes for transient errors. These errors say nothing about an address or about the node's
// permissions, and a client may retry the request.
var passingCodes = map[string]bool{
	"RequestTimeout": true, "ExpiredToken": true, "TokenRefreshRequired": true, "RequestTimeTooSkewed": true,
	"OperationAborted": true,
}

// listAt sends ListObjects to the endpoint, with the given Host header and a random prefix. No object has that prefix,
// so the list is empty. A real list also repeats the prefix, which distinguishes the list from an object that somebody
// has stored at the same path.
func (c *Client) listAt(ctx context.Context, host, path string) (*probed, error) {
	d, ok := c.objects.(*direct)
	if !ok {
		return nil, errNotPassedOn
	}
	prefix := ProbeKey + "-" + rand.Text()
	w := &object.Write{
		Method: http.MethodGet, Query: "max-keys=1&prefix=" + prefix, Signed: &object.Signed{Host: host, Path: path},
	}
	ctx, x := c.begin(ctx, listKind, "", Call{})
	defer x.cancel(nil)
	x.cause = object.CauseCheck
	res, err := c.followingRegion(ctx, func() (*http.Response, error) { return d.sendWithOwnKeys(ctx, w) })
	if err != nil {
		return nil, x.unanswered(err)
	}
	defer drop(res)
	if res.StatusCode == http.StatusOK {
		got, err := readProbedList(res, prefix)
		if err != nil {
			return nil, x.unanswered(err)
		}
		x.answered(nil)
		return got, nil
	}
	refused, document := c.responses.readRefusal(res)
	x.answered(refused)
	if refused.Status >= http.StatusInternalServerError || refused.Status == http.StatusTooManyRequests {
		return nil, refused
	}
	if passingCodes[refused.Code] {
		return nil, &object.OriginError{
			Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable", Unsent: true,
			Message: "The node's probe of the address got " + refused.Code + ".",
		}
	}
	return &probed{refused: refused, bucket: document.text("BucketName"), key: document.text("Key")}, nil
}

// sendWithOwnKeys builds the request in the same way as a request that a client has signed, but signs it with the
// node's own credentials, and sends it.
func (d *direct) sendWithOwnKeys(ctx context.Context, w *object.Write) (*http.Response, error) {
	at := d.at.Load()
	q, err := signedRequest(ctx, w, at, http.NoBody)
	if err != nil {
		return nil, err
	}
	maps.Copy(q.Header, d.signed)
	if err := d.sign(ctx, q, d.signed.Get(payloadHash), at.region); err != nil {
		return nil, err
	}
	return d.http.Do(q)
}

// readProbedList parses the body of a 200. A response with an ETag is an object or a website's page, and not a list, so
// readProbedList returns an empty result for it.
func readProbedList(res *response, prefix string) (*probed, error) {
	text, err := io.ReadAll(io.LimitReader(res.Body, maxErrorBytes))
	if err != nil || res.Header.Get("Etag") != "" {
		return new(probed), err
	}
	var list struct {
		XMLName      xml.Name
		Name, Prefix string
	}
	_ = xml.Unmarshal(text, &list) // a long list is truncated, but only its root element is needed
	got := &probed{root: list.XMLName.Local}
	if got.root == "ListBucketResult" && list.Prefix == prefix {
		got.bucket = list.Name
	}
	return got, nil
}
