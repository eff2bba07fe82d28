package config

import (
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"time"

	"rookery/internal/object"
)

// S3Access lets S3 decide who may do what in a bucket: clients sign for S3, with credentials of their own.
type S3Access struct {
	Enabled      bool
	Hosts        []string // the names of S3's endpoint for which clients sign, in lower case
	Addressing   Addressing
	Remember     time.Duration // how long S3's permission counts for the identical request
	OtherBuckets bool          // requests for buckets that the node cannot list pass through
	Trust304     *bool         // whether S3's 304 proves a client's right; nil if the file does not say
}

// Addressing says where S3 reads the bucket of a request for one of S3Access.Hosts.
type Addressing int

// The values of auth.s3.addressing.
const (
	ProbeAddresses Addressing = iota // the node finds out
	OnlyPathStyle                    // in the path
	BothStyles                       // in the path, or in front of the host
)

var addressings = []word[Addressing]{{"auto", ProbeAddresses}, {"path", OnlyPathStyle}, {"both", BothStyles}}

func (a *S3Access) keys() keys {
	return keys{
		key("enabled", boolean(&a.Enabled, false), "true",
			"Let S3 check [clients' own credentials](../features/s3-credentials.md)"),
		key("hosts", oneOrMore(&a.Hosts, hostName).as("", "that of `s3.endpoint`, or AWS's for `s3.region`"),
			"s3.example.com",
			"Hosts for which clients sign"),
		key("addressing", choice(&a.Addressing, ProbeAddresses, addressings...), "path",
			"[Where S3 reads the bucket](../features/s3-credentials.md#path-style-and-virtual-hosted-style) at these "+
				"hosts: in the `path`, or in `both` the path and the host name. With `auto` the node probes S3"),
		key("remember", duration(&a.Remember, 10*time.Second, 0, 5*time.Minute), "1m",
			"TTL of S3's permission for an identical request"),
		key("trust_304", optionalBoolean(&a.Trust304).as("", "true at AWS, otherwise false"),
			"false", "Accept the origin's 304 as proof of a client's permission. **Set `true` only for "+
				"[a safe origin](../features/s3-credentials.md#which-stores-are-trusted)**"),
		key("other_buckets", boolean(&a.OtherBuckets, false), "true",
			"With `name: \"*\"`, also relay requests for anybody else's buckets, uncached"),
	}
}

// leaveToS3 turns off every way in which the node itself would decide. It refuses a section that turns one on.
func (a *BucketAuth) leaveToS3(s *section) {
	if len(a.SigV4)+len(a.SignedURLs.Keys) > 0 || a.JWT.Enabled && s.section("jwt").given ||
		a.BearerChallenge && s.has("challenge") {
		s.fail("s3", "S3 decides who may do what: leave out jwt, sigv4, signed_urls and challenge")
	}
	if a.Public {
		s.fail("public", "with s3, only S3 decides who may read: leave it out")
	}
	if a.Sessions {
		s.fail("sessions", "with s3, clients sign with credentials of S3: leave it out")
	}
	a.Certificates.checkBesideS3(s)
	*a = BucketAuth{Enabled: true, S3: a.S3, Certificates: a.Certificates}
}

var hostName = form{"host name", func(text string) (string, string) {
	if !regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$`).MatchString(text) {
		return "", "want a host name without a port, such as s3.example.com"
	}
	return strings.ToLower(text), ""
}}

// CostOfDistrust says what a bucket with auth.s3 loses if its store's 304 is not trusted.
const CostOfDistrust = "signed ranges and parts come from the origin even if they are cached"

// warnUntrusted warns if the store is not AWS, and the file does not say whether to trust its 304.
func (b *Bucket) warnUntrusted(s *section) {
	if b.Auth.S3.Trust304 == nil && !b.S3.IsAWS() {
		s.doc.warn(s.keyAt("auth"), "%s: without auth.s3.trust_304: true, %s. rookery check --connect says whether "+
			"that line is safe at your origin. If it is not, say false", s.name(), CostOfDistrust)
	}
}

// checkS3Access refuses what cannot work if clients sign for S3: S3 must know the bucket and its objects by the same
// names. It also sets the default of hosts.
func (b *Bucket) checkS3Access(s *section) {
	b.warnUntrusted(s)
	if b.Name != object.Every && b.S3.Bucket != b.Name {
		s.fail("name", "clients sign S3's name of the bucket: say %s", b.S3.Bucket)
	}
	if b.S3.Prefix != "" {
		s.fail("s3", "clients sign the keys at S3: leave out s3.prefix")
	}
	if b.OnWrite != OnWriteOff {
		s.fail("cache", "on_write cannot cache uploads that clients have signed for S3: leave it out")
	}
	for key, isSet := range map[string]bool{
		"path_prefix":     b.PathPrefix != "" && b.PathPrefix != "/"+b.Name,
		"anonymous_lists": b.AnonymousLists, "passthrough": b.Passthrough != 0,
		"authorization":  b.OPA != nil || b.OpenFGA != nil,
		"index_document": b.IndexDocument != "", "error_document": b.ErrorDocument != "",
	} {
		if isSet {
			s.fail(key, "has no effect with auth.s3, "+
				"since S3 decides by the requests that clients have signed for it: leave it out")
		}
	}
	if len(b.Auth.S3.Hosts) > 0 {
		return
	}
	if b.Auth.S3.Hosts = b.S3.names(); b.Auth.S3.Hosts == nil {
		s.fail("auth", "s3.endpoint has an address and no name: give the name for which clients sign in auth.s3.hosts")
	}
}

// names returns the names under which clients know the endpoint; nil if it has only an address.
func (o *Location) names() []string {
	if o.Endpoint == "" {
		all := []string{"s3." + o.Region + object.PartitionOf(o.Region).Domain}
		if o.Region == "us-east-1" {
			all = append(all, "s3.amazonaws.com")
		}
		return all
	}
	u, err := url.Parse(o.Endpoint)
	if err != nil {
		return nil
	}
	if _, err := netip.ParseAddr(u.Hostname()); err == nil {
		return nil
	}
	return []string{strings.ToLower(u.Hostname())}
}
