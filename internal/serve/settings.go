package serve

import (
	"context"
	"slices"
	"strings"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// The settings of the built-in features are declared here, because Policy and Route have them as fields.

// AccessFilter selects the requests that are in the access log: those that meet every condition that
// is set.
type AccessFilter struct {
	Buckets  []string
	Paths    []string // prefixes of decoded paths
	Except   []string // prefixes of decoded paths that are not logged
	Statuses [][2]int // ranges, with both ends
	Slower   time.Duration
	// Share of the other requests is logged. Requests that failed are all logged.
	Share float64
}

// CORSRule lets web pages of other origins read a bucket. Rules mean what they mean in S3 (S3 User
// Guide, "Elements of a CORS configuration"): the first match applies.
type CORSRule struct {
	// AllowedOrigins are origins as browsers send them ("https://app.example.com"),
	// each with at most one "*" for any text. "*" alone is every origin.
	AllowedOrigins []string
	AllowedMethods []string // GET and HEAD
	// AllowedHeaders are names of request headers, each with at most one "*".
	AllowedHeaders []string
	ExposeHeaders  []string      // that a page may read besides those that browsers always show
	MaxAge         time.Duration // how long a browser may cache the preflight; 0: not sent
}

// S3Access lets S3 decide who may do what in a bucket. Clients sign for S3, with credentials whose secrets the node
// does not have, and S3 gets their own requests.
type S3Access struct {
	// Hosts are the names of S3's endpoint, in lower case and without a port. Clients sign for one of them, or for
	// <bucket>.<host>.
	Hosts []string
	// CheckAddress returns an *object.AddressError unless S3 finds the same bucket in an address as the node. Other
	// errors are those of Reader. nil says that S3 does so for all addresses with one of Hosts.
	CheckAddress func(ctx context.Context, a object.Address) error
	// Remember is how long S3's permission counts for the identical request. 0: S3 is asked each time.
	Remember time.Duration
	// OtherBuckets passes on requests for buckets that S3 does not list for the node's credentials.
	OtherBuckets bool
	// Addresses checks the client's address before S3 is asked; nil allows all.
	Addresses *auth.Addresses
	// Certificate checks the client's certificate before S3 is asked; nil if none is required.
	Certificate auth.Rule
	// Permit sends a client's own GET or HEAD to S3, which verifies it. Errors are those of Reader.
	Permit func(ctx context.Context, w *object.Write) (*object.Permission, error)
	// Trusts304 reports whether S3 is known to check all of a client's rights before it answers 304. nil trusts no
	// store.
	Trusts304 func(bucket string) bool
	// HasPersonalHeader reports whether a write through the cluster has given an object tags or a lock. It may be nil.
	HasPersonalHeader func(key object.Key) bool
	// Views are those of all buckets. They translate the sources of copies, which clients name as S3 does.
	Views object.Views
	// Ignores reports whether a query parameter is for Route.Variants and means nothing to S3. nil: none is.
	Ignores func(name string) bool
}

// IsSignedFor reports whether AddressOf accepts a request. Only CheckAddress knows whether S3 reads it in the same way.
func (s *S3Access) IsSignedFor(t *s3api.Target, bucket, name string) bool {
	_, ok := s.AddressOf(t, bucket, name)
	return ok
}

// AddressOf returns the way in which a request names a bucket. It returns false unless the host is one of Hosts, and
// the request names the object as S3's API does. name is "" for the bucket itself.
func (s *S3Access) AddressOf(t *s3api.Target, bucket, name string) (_ object.Address, ok bool) {
	a := object.Address{Bucket: bucket, Host: t.Host, AnyBucket: s.OtherBuckets}
	host, port, _ := strings.Cut(strings.ToLower(t.Host), ":")
	if strings.Trim(port, "0123456789") != "" {
		return a, false
	}
	if endpoint, ok := strings.CutPrefix(host, bucket+"."); ok && t.Path == "/"+name {
		a.IsVirtual = true
		return a, slices.Contains(s.Hosts, endpoint)
	}
	if bucket == object.Every {
		return a, t.Path == "/" && slices.Contains(s.Hosts, host)
	}
	// Stores differ in whether they decode the path before they split it, so the bucket must have no escapes.
	isOfObject := strings.HasPrefix(t.RawPath, "/"+bucket+"/") && t.Path == "/"+bucket+"/"+name
	isOfBucket := name == "" && t.RawPath == "/"+bucket
	return a, (isOfObject || isOfBucket) && slices.Contains(s.Hosts, host)
}
