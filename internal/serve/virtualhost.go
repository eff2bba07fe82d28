package serve

import (
	"slices"
	"strings"

	"rookery/internal/s3api"
)

// This file has the errors for clients that name the bucket in a host which Policy.Domain does not cover.

const virtualHostHint = "If the host name has the bucket, set server.domain to the rest of that name, " +
	"or have the client use path style."

var (
	errNoVirtualHost = &s3api.Error{
		Status: 400, Code: "InvalidRequest",
		Message: "The request is for a bucket, but its path names none. " + virtualHostHint,
	}
	errNoBucketInPath = &s3api.Error{
		Status: 404, Code: s3api.ErrNoSuchBucket.Code, Message: s3api.ErrNoSuchBucket.Message + " " + virtualHostHint,
	}
)

// isForVirtualHost reports whether a request for the root was meant for a bucket. SDKs would take the response to
// ListBuckets for a list without objects. visible are the buckets that the client may see.
//
// ListObjects with only a prefix is the same request as ListBuckets, so the host decides. A request without parameters
// stays ListBuckets, because many endpoints begin with the name of their bucket.
func (p *policy) isForVirtualHost(l *s3api.BucketList, host string, visible []*Bucket) bool {
	return l.OfObjects ||
		!l.OfBuckets && (l.Prefix != "" || l.HasResource) && slices.ContainsFunc(visible, p.beginsHost(host))
}

// noSuchBucket returns the error for a path that selects no bucket. The hint is only for buckets whose names any client
// can confirm with a request in path style.
func (p *policy) noSuchBucket(host string) error {
	begins := p.beginsHost(host)
	if slices.ContainsFunc(p.routes.all, func(b *Bucket) bool { return !b.PrefixOnly && begins(b) }) {
		return errNoBucketInPath
	}
	return s3api.ErrNoSuchBucket
}

// beginsHost returns a function that reports whether a Host field is a bucket's name, a dot and a domain. That is never
// so for an address, or for a name that the configuration gives to the node itself.
func (p *policy) beginsHost(host string) func(*Bucket) bool {
	name := hostName(host)
	isOwn := isAddress(name) || "."+name == p.routes.suffix || slices.Contains(p.hosts, name)
	return func(b *Bucket) bool {
		n := len(b.Bucket)
		return !isOwn && len(name) > n && name[n] == '.' && strings.EqualFold(name[:n], b.Bucket)
	}
}
