package s3client

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"rookery/internal/object"
)

// bucketRegion is the header in which S3 names a bucket's region.
const bucketRegion = "X-Amz-Bucket-Region"

// target is where requests for a bucket's objects are sent, with the region for their signature.
type target struct {
	// request is a template for requests. Its URL path ends where the object's name begins.
	request *http.Request
	region  string
	host    string // the value of the Host header
	// exact says that the path already names a single object, so no name is appended.
	exact bool
}

// hostOf returns the value of the Host header for a URL's scheme and host. It leaves out a default port, as the SDK's
// signer does, and the zone of an IPv6 address, as net/http does.
func hostOf(scheme, host string) string {
	if zone, end := strings.Index(host, "%"), strings.LastIndex(host, "]"); zone >= 0 && zone < end {
		host = host[:zone] + host[end:]
	}
	if scheme == "https" {
		return strings.TrimSuffix(host, ":443")
	}
	return strings.TrimSuffix(host, ":80")
}

// urlOf returns the URL of an object, or of the bucket if name is "".
func (at *target) urlOf(name string) *url.URL {
	return writeURL(at, &object.Write{Key: object.Key{Name: name}})
}

// redirected returns the target of a redirect, or nil if the response is not a redirect that may be followed. S3
// redirects requests for new buckets and for buckets in another region. The node's signature must not reach anyone but
// S3. A redirect is therefore followed only if it leads to the same object, either on the same host or in another AWS
// region. name is the object's key, or "" for a request to the bucket itself.
func (d *direct) redirected(ctx context.Context, res *response, name string, at *target) *target {
	if to := d.moved(ctx, res, at); to != nil || !isRedirect(res.StatusCode) {
		return to
	}
	from := at.urlOf(name)
	to, err := from.Parse(res.Header.Get("Location"))
	if err != nil {
		return nil
	}
	isLoop := to.Path == from.Path && to.Host == from.Host
	if isLoop || !mayFollow(from, to) {
		return nil
	}
	isOtherBucket := name == "" && to.Path != from.Path
	isOtherObject := name != "" && !strings.HasSuffix(to.Path, "/"+name)
	if isOtherBucket || isOtherObject {
		return nil
	}
	sample, region := *at.request, cmp.Or(res.Header.Get(bucketRegion), at.region)
	sample.Host = to.Host
	sample.URL = &url.URL{Scheme: to.Scheme, Host: to.Host, Path: to.Path, RawPath: to.EscapedPath()}
	return &target{request: &sample, region: region, host: hostOf(to.Scheme, to.Host), exact: true}
}

func isRedirect(status int) bool {
	isPermanent := status == http.StatusMovedPermanently || status == http.StatusPermanentRedirect
	return isPermanent || status == http.StatusFound || status == http.StatusTemporaryRedirect
}

// moved handles a response in which AWS says that the bucket is in another region. It returns the target in that
// region, and directs later requests there. For any other response it returns nil. AWS usually names the region in a
// redirect. It sends a 400 instead if the request has reached the bucket but was signed for the wrong region.
func (d *direct) moved(ctx context.Context, res *response, at *target) *target {
	mayNameRegion := isRedirect(res.StatusCode) || res.StatusCode == http.StatusBadRequest
	if d.inRegion == nil || !mayNameRegion {
		return nil
	}
	region := res.Header.Get(bucketRegion)
	if region == "" || region == at.region {
		return nil
	}
	to := d.inRegion(ctx, region)
	if to != nil && d.at.CompareAndSwap(at, to) && !d.anyRegion {
		d.log.Warn("the bucket is in another region, which is asked from now on: set s3.region",
			"region", region, "configured", at.region)
	}
	return to
}

// followingRegion calls send, and calls it again if the response names another region for the bucket. send must use the
// client's current region.
func (c *Client) followingRegion(ctx context.Context, send func() (*http.Response, error)) (*response, error) {
	d, ok := c.objects.(*direct)
	if !ok {
		return converted(send())
	}
	at := d.at.Load()
	res, err := converted(send())
	if err != nil || d.moved(ctx, res, at) == nil {
		return res, err
	}
	drop(res)
	return converted(send())
}

// ofAWS matches S3's hosts at AWS, with or without a bucket's name in front.
var ofAWS = regexp.MustCompile(`(^|\.)s3([.-](dualstack\.)?[a-z0-9-]+)?\.amazonaws\.(com|com\.cn|eu)$`)

func mayFollow(from, to *url.URL) bool {
	if to.Scheme != from.Scheme || to.User != nil {
		return false
	}
	if to.Host == from.Host {
		return true
	}
	isSamePartition := object.StoreOf(from.String(), "") == object.StoreOf(to.String(), "")
	return isSamePartition && ofAWS.MatchString(from.Host) && ofAWS.MatchString(to.Host)
}

// drop discards a response. The connection is reused if little of the body is left.
func drop(res *response) {
	_, _ = io.CopyN(io.Discard, res.Body, maxErrorBytes)
	res.Body.Close()
}
