package config

import (
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"rookery/internal/object"
)

// S3 is a bucket's origin.
type S3 struct {
	Location               // the first replica; others may be behind it
	Prefix       string    // of the keys at each replica, which clients do not see
	WebServer    bool      // the origin takes keys for paths, and has no API of S3
	LiteralNames bool      // the stores use each key as it is spelled, even if they are not AWS
	Replicas     []Replica // the others, by priority
	Routing      Routing
	MaxConns     int  // requests at once to each replica
	PoolGrows    bool // the pool borrows slots beyond MaxConns
	CountsBodies bool // a GET counts in MaxConns until its body ends, and not only until its headers arrive
	Protection   Protection
}

// Location is a bucket at S3.
type Location struct {
	Choice
	Bucket   string
	Region   string
	Endpoint string // a URL without a path; "" for AWS
	// AccessKey and SecretKey are both set or both empty. If they are empty and Anonymous is not
	// set, the SDK's default chain provides credentials.
	AccessKey   Secret
	SecretKey   Secret
	Credentials CredentialsFile
	Anonymous   bool // requests are not signed
	PathStyle   bool
	CAFile      string        // CAs for Endpoint's certificate; "" for the system's
	Timeout     time.Duration // until the response's headers, and for each wait within its body
	// LongTimeout replaces a shorter Timeout for lists, copies, completions and DeleteObjects.
	LongTimeout time.Duration
	// RequesterPays sends x-amz-request-payer, so that the account of the credentials pays.
	RequesterPays bool
	// UploadTrailers passes a client's trailing checksum on to S3. Otherwise the node verifies it. nil leaves that
	// to the endpoint's scheme.
	UploadTrailers *bool
	// Ambient is nil, or the *s3client.Ambient that replaces the default chain. Only serve s3:// sets it.
	Ambient any
}

// CredentialsFile is the file that a location's keys are from.
type CredentialsFile struct {
	Path         string // "" for none
	SessionToken Secret // belongs to the keys; "" for none
}

// Replica is a further location. It gets requests that fail at locations with lower numbers.
type Replica struct {
	Name     string // unique in its bucket: a label in metrics
	Priority int    // unique in its bucket
	Location
}

// WithoutSecretsOfFiles returns the settings without the credentials that files contain.
func (o S3) WithoutSecretsOfFiles() S3 {
	o.Location = o.Location.withoutSecretsOfFile()
	o.Replicas = slices.Clone(o.Replicas)
	for i := range o.Replicas {
		o.Replicas[i].Location = o.Replicas[i].Location.withoutSecretsOfFile()
	}
	return o
}

func (o Location) withoutSecretsOfFile() Location {
	if path := o.Credentials.Path; path != "" {
		o.AccessKey, o.SecretKey, o.Credentials = "", "", CredentialsFile{Path: path}
	}
	return o
}

func (o *S3) keys() keys {
	own := keys{
		key("prefix", text(&o.Prefix, keyPrefix, ""), "team-a/",
			"Serve [only this prefix](../guide/access.md#one-s3-bucket-for-several-teams), as the bucket's root"),
		key("web_server", boolean(&o.WebServer, false), "true",
			"The origin is [a plain web server](../guide/stores.md#a-web-server)"),
		key("literal_names", boolean(&o.LiteralNames, false), "true",
			"The origin does not [read keys as paths](../guide/stores.md#stores-that-read-keys-as-paths)"),
		key("connection_pool_size", integer(&o.MaxConns, 50, 10000), "200",
			"Slots for [concurrent reads](../guide/stores.md#connection-pool), and as many for writes unless the pool "+
				"grows. Twenty times as many requests may wait; further ones get 503"),
		countsBodiesKey(&o.CountsBodies),
		key("connection_pool_grows", boolean(&o.PoolGrows, true).as("", "false if `connection_pool_size` is set"),
			"true",
			"The pool borrows slots up to [its full size](../guide/stores.md#connection-pool), and does not bound "+
				"writes"),
	}
	replicas := keys{nested("replicas", list(&o.Replicas, (*Replica).keys, (*Replica).check))}
	return slices.Concat(o.Location.keys(), own, o.Protection.keys(), keys{o.routingKey()}, replicas)
}

// countsBodies is the name of the key for S3.CountsBodies.
const countsBodies = "connection_pool_counts_bodies"

func countsBodiesKey(to *bool) keySpec {
	return key(countsBodies, boolean(to, false).as("", "true if `connection_pool_size` is set"), "false",
		"A long read keeps its slot until its body ends")
}

// defaultCountsBodies sets the default of S3.CountsBodies: a pool size that a file gives is a limit for all reads.
func defaultCountsBodies(s *section, to *bool) {
	if !s.has(countsBodies) {
		*to = s.has("connection_pool_size")
	}
}

func (r *Replica) keys() keys {
	return append(keys{
		key("name", text(&r.Name, labelled, "").must(), "far",
			"The replica's label in metrics. `s3` itself is called `primary`"),
		key("priority", integer(&r.Priority, 0, math.MaxInt32).as("", "its position in the list"), "2",
			"`s3` itself is asked first, then the lowest number. No two may be equal"),
	}, r.Location.keys()...)
}

func (o *Location) keys() keys {
	return append(keys{
		key("bucket", text(&o.Bucket, plainText, "").as("", "required"), "acme-products", "The bucket's name at S3"),
		key("region", text(&o.Region, plainText, "us-east-1"), "eu-central-1", "The bucket's region"),
		key("endpoint", text(&o.Endpoint, endpoint, "").as("", "AWS").after(o.usePathStyle),
			"https://minio.internal:9000", "An S3 that is not AWS"),
		key("access_key", secret(&o.AccessKey, anyText).as("", "the SDK's default chain").shownIf(o.givesKeys),
			"${ACCESS_KEY}", "Credentials for S3. Give both keys or none"),
		key("secret_key", secret(&o.SecretKey, anyText).as("", "the SDK's default chain").shownIf(o.givesKeys),
			"${SECRET_KEY}", "The matching secret key"),
		key("credentials_file", credentialsFile(&o.Credentials, &o.AccessKey, &o.SecretKey), "/secrets/s3/credentials",
			"Replaces both keys. It is AWS's shared credentials file (its `default` or only profile), or a directory "+
				"with the files `aws_access_key_id`, `aws_secret_access_key` and optionally `aws_session_token`"),
		key("anonymous", boolean(&o.Anonymous, false), "true", "Do not sign requests"),
		key("path_style", boolean(&o.PathStyle, false).as("", "`false`; with `endpoint` `true`"), "true",
			"Request `/<bucket>/<key>` instead of `<bucket>.<host>`"),
		key("requester_pays", boolean(&o.RequesterPays, false), "true",
			"Send `x-amz-request-payer`, so that the node's account pays"),
		key("upload_trailers", optionalBoolean(&o.UploadTrailers).as("", "`true` over HTTPS"), "false",
			"Pass [trailing checksums](../guide/writes.md#trailing-checksums) on to the origin"),
		key("ca_file", text(&o.CAFile, filePath, "").as("", "the system's"), "/etc/rookery/minio-ca.pem",
			"CAs (PEM) that verify `endpoint`. Overrides `AWS_CA_BUNDLE`"),
		key("timeout", seconds(&o.Timeout, 20*time.Second, 100*time.Millisecond, 10*time.Minute), "5s",
			"Longest wait for headers, or within a body. At most 2 s while another replica is healthy. "+
				"If unset, [longer in an overload](../guide/operations.md#retries-throttling-and-hedged-requests)"),
		key("long_timeout", duration(&o.LongTimeout, 10*time.Minute, 100*time.Millisecond, time.Hour).
			as("", "`10m`, or `timeout` if that is set"), "30m",
			"Replaces a shorter `timeout` for listings, copies, CompleteMultipartUpload and DeleteObjects. "+
				"No retry follows it"),
	}, o.Choice.keys()...)
}

var keyPrefix = form{"text that ends with a slash", func(text string) (string, string) {
	switch {
	case !strings.HasSuffix(text, "/"):
		return "", "want a slash at the end, such as team-a/: " +
			"without it, keys that begin with team-ab would belong to it too"
	case strings.HasPrefix(text, "/"):
		return "", "want no slash at the beginning: keys at S3 have none"
	case object.HasParent(text):
		return "", "has a .. segment"
	case len(text) >= object.MaxNameBytes:
		return "", "is too long: no object's key would fit behind it"
	}
	return text, ""
}}

// givesKeys reports whether the configuration itself has the credentials.
func (o *Location) givesKeys() bool { return o.Credentials.Path == "" }

// usePathStyle sets what nearly every S3 outside of AWS expects.
func (o *Location) usePathStyle(*section) { o.PathStyle = true }

var endpoint = form{"URL without a path", func(text string) (string, string) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return "", "want a URL such as https://s3.example.com"
	case u.User != nil:
		return "", "want no user or password in the URL: use access_key and secret_key"
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "":
		return "", "want a URL without a path or a query"
	}
	return u.Scheme + "://" + u.Host, ""
}}

func (o *Location) check(s *section) {
	if s.has("timeout") && !s.has("long_timeout") {
		o.LongTimeout = o.Timeout
	}
	access, secret, file := s.has("access_key"), s.has("secret_key"), s.has("credentials_file")
	switch {
	case file && (access || secret):
		s.fail("credentials_file", "give access_key and secret_key, or credentials_file, not both")
	case file && o.Anonymous:
		s.fail("anonymous", "credentials_file and anonymous: true contradict each other")
	case access && !secret:
		s.fail("access_key", "secret_key is missing beside it: give both or none")
	case secret && !access:
		s.fail("secret_key", "access_key is missing beside it: give both or none")
	case access && o.Anonymous:
		s.fail("anonymous", "keys and anonymous: true contradict each other")
	}
	o.checkDirectoryBucket(s)
}

func (o *Location) checkDirectoryBucket(s *section) {
	if o.Anonymous && object.IsDirectoryName(o.Bucket) {
		s.fail("anonymous", "a directory bucket needs credentials: remove anonymous")
	}
}

func (r *Replica) check(s *section) {
	if r.Bucket == object.Every {
		s.fail("bucket", "replicas are single buckets")
	}
	r.Location.check(s)
	s.missing("bucket")
}

// primary is the name of the first replica in metrics.
const primary = "primary"

// check sorts the replicas. The first one is s3 itself. Files of Yatagarasu also have it among the
// replicas, beside s3 or instead of it.
func (o *S3) check(s *section) {
	o.Location.check(s)
	defaultCountsBodies(s, &o.CountsBodies)
	if !s.has("connection_pool_grows") {
		o.PoolGrows = !s.has("connection_pool_size")
	}
	if o.WebServer && o.LiteralNames {
		s.fail("literal_names", "a web server reads keys as paths: remove this setting or web_server")
	}
	sections := s.list("replicas")
	lines := map[string]position{}
	for i := range o.Replicas {
		r := &o.Replicas[i]
		if r.Priority == 0 {
			r.Priority = i + 1
		}
		for _, same := range o.Replicas[:i] {
			if same.Name == r.Name && same.Name != "" {
				sections[i].fail("name", "%s is the name of another replica too (line %d)",
					same.Name, lines[same.Name].line)
			}
			if same.Priority == r.Priority {
				sections[i].fail("priority", "%d is the priority of replica %s too", same.Priority, same.Name)
			}
		}
		lines[r.Name] = sections[i].at
	}
	slices.SortStableFunc(o.Replicas, func(a, b Replica) int { return a.Priority - b.Priority })
	o.takeFirst(s)
	if slices.ContainsFunc(o.Replicas, func(r Replica) bool { return r.Name == primary }) {
		s.doc.fail(lines[primary], "%s: %s is what s3 is called, the first: give this replica another name",
			s.key("replicas"), primary)
	}
}

// takeFirst removes s3 itself from the replicas.
func (o *S3) takeFirst(s *section) {
	alone := slices.ContainsFunc([]string{
		"bucket", "region", "endpoint", "access_key", "secret_key", "credentials_file",
		"anonymous", "path_style", "requester_pays", "timeout", "long_timeout", "weight", "zone", "upload_trailers",
	}, s.has)
	if !alone && len(o.Replicas) > 0 {
		o.Location, o.Replicas = o.Replicas[0].Location, o.Replicas[1:]
		return
	}
	s.missing("bucket")
	i := slices.IndexFunc(o.Replicas, func(r Replica) bool {
		return r.Bucket == o.Bucket && r.Region == o.Region && r.Endpoint == o.Endpoint
	})
	switch {
	case i == 0:
		o.Location, o.Replicas = o.Replicas[0].Location, o.Replicas[1:]
	case i > 0:
		s.fail("replicas", "%s is s3 itself, which is the first: leave it out or give it the lowest priority",
			o.Replicas[i].Name)
	}
}
