package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strconv"
	"strings"

	"rookery/internal/config"
	"rookery/internal/lib/sockets"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/run"
)

// bucketFlags are the arguments with which serve needs no file.
type bucketFlags struct {
	Bucket    *bucketURL `arg:"" optional:"" help:"What to serve to this machine alone, without --config: s3://BUCKET, s3://BUCKET/PREFIX, 's3://*' for all buckets, or hf:// for Hugging Face."`
	Endpoint  *string    `aliases:"endpoint-url" help:"With a bucket: the URL of an S3 other than AWS, or of another Hub. Also $$AWS_ENDPOINT_URL or $$HF_ENDPOINT." placeholder:"URL"`
	Region    string     `help:"With a bucket: its region. Also $$AWS_REGION, or that of the profile." placeholder:"NAME"`
	Profile   string     `help:"With a bucket: the profile in ~/.aws. Also $$AWS_PROFILE." placeholder:"NAME"`
	Anonymous bool       `aliases:"no-sign-request" help:"With a bucket: read it without credentials, because it is public."`
	Port      *int       `help:"With a bucket: the port for clients; the first free one from 8080 if not given. With 0, any free one." placeholder:"N"`
	AllUsers  bool       `help:"With a bucket: let every user of this machine read it with your credentials. By default, only you and root can on Linux."`

	TTL          string `help:"With s3://: the longest time for which an object is served without a revalidation, such as 1h. Without it or --cache-profile, each read is revalidated." placeholder:"DURATION"`
	CacheProfile string `help:"With s3://: the cache profile, which depends on who changes the objects: followed (at MinIO), immutable, lakehouse or strict." placeholder:"NAME"`
}

// bucketURL is a bucket at S3, a folder in it, or repositories at Hugging Face.
type bucketURL struct {
	name   string
	prefix string // "", or a text that ends with a slash
	isHub  bool
	repos  string // a pattern for huggingface.repos; "" for all
}

// UnmarshalText parses s3://BUCKET/FOLDER. As in AWS's tools, the folder is not URL-encoded.
func (u *bucketURL) UnmarshalText(text []byte) error {
	if repos, ok := strings.CutPrefix(string(text), hubScheme); ok {
		return u.parseHub(repos)
	}
	location, ok := strings.CutPrefix(string(text), "s3://")
	u.name, u.prefix, _ = strings.Cut(location, "/")
	switch {
	case !ok || u.name == "":
		return fmt.Errorf("want s3://BUCKET, not %q; a configuration file goes after --config", text)
	case strings.Contains(u.prefix, "*"):
		return fmt.Errorf("%q: want a prefix without wildcards, such as s3://%s/img/", text, u.name)
	case u.prefix != "" && !strings.HasSuffix(u.prefix, "/"):
		u.prefix += "/"
	}
	return nil
}

// String implements fmt.Stringer.
func (u *bucketURL) String() string {
	if u.isHub {
		return hubScheme + u.repos
	}
	return "s3://" + u.name + "/" + u.prefix
}

// shownName returns the bucket's name, or a placeholder for all buckets, which a shell does not expand.
func (u *bucketURL) shownName() string { return strings.Replace(u.name, object.Every, "BUCKET", 1) }

// check refuses values with which no node would start.
func (f *bucketFlags) check() error {
	switch {
	case f.Port != nil && (*f.Port < 0 || *f.Port > maxPort):
		return fmt.Errorf("--port must be 0 to %d", maxPort)
	case f.Endpoint != nil && *f.Endpoint == "": // often a shell variable that is not set, and would mean AWS
		return errors.New("--endpoint must not be empty")
	case f.Bucket.isHub && f.Region != "":
		return errors.New("hf:// has no --region")
	case f.Bucket.isHub && f.Profile != "":
		return errors.New("hf:// has no --profile")
	case f.Bucket.isHub && f.TTL+f.CacheProfile != "":
		return errors.New("hf:// has no --ttl and no --cache-profile")
	}
	if err := checkFreshnessFlags(f.TTL, f.CacheProfile); err != nil {
		return err
	}
	trial := f.node(&s3client.Ambient{Region: "us-east-1"})
	trial.dir, trial.token, trial.port, trial.adminPort, trial.diskBytes = "trial", "trial", 1, 2, mostDiskBytes
	_, err := trial.config()
	return err
}

// node returns the settings that the flags give, and else those of AWS's tools.
func (f *bucketFlags) node(ambient *s3client.Ambient) *localNode {
	l := &localNode{
		bucket: f.Bucket, endpoint: ambient.Endpoint, region: cmp.Or(f.Region, ambient.Region), anonymous: f.Anonymous,
		ambient: ambient, caFile: ambient.CAFile, addressingStyle: ambient.AddressingStyle,
		ttl: f.TTL, cacheProfile: f.CacheProfile,
	}
	if f.Endpoint != nil {
		l.endpoint = *f.Endpoint
	}
	return l
}

// withEnvironment returns the settings of the flags, and of AWS's or Hugging Face's tools.
func (f *bucketFlags) withEnvironment(ctx context.Context, getenv config.Getenv) (*localNode, error) {
	if f.Bucket.isHub {
		l := f.node(new(s3client.Ambient))
		l.useHubVariables(getenv)
		return l, nil
	}
	ambient, err := s3client.ReadAmbient(ctx, f.Region, f.Profile, f.Anonymous)
	if err != nil {
		return nil, err
	}
	l := f.node(ambient)
	if !l.anonymous {
		has, err := ambient.HasCredentials(ctx)
		if err != nil {
			return nil, fmt.Errorf("get the credentials of AWS (a public bucket needs none: add --anonymous): %w", err)
		}
		l.anonymous, l.lacksCredentials = !has, !has
	}
	return l, nil
}

// serveBucket serves the bucket until ctx ends.
func (c *serveCmd) serveBucket(ctx context.Context, p *process) error {
	signal.Stop(p.hup) // there is no file to reload, and the node must not outlive its terminal
	l, err := c.withEnvironment(ctx, p.getenv)
	if err != nil {
		return err
	}
	lock, err := l.openDir(p.getenv)
	if err != nil {
		return err
	}
	defer lock.Close()
	if l.port, l.adminPort, err = choosePorts(c.Port); err != nil {
		return err
	}
	cfg, err := l.config()
	if err != nil {
		return err
	}
	if err := l.checkBucket(ctx, cfg); err != nil {
		return err
	}
	c.wrapListener = l.chooseAudience(c.AllUsers, sockets.UserOf)
	c.load = func(string, config.Getenv) (*config.Config, []config.Warning, error) { return cfg, nil, nil }
	c.started = func(ctx context.Context, n *run.Node) {
		select {
		case <-n.Joined():
			if cfg.Buckets[0].IsFollowed() {
				l.unfollowed = run.TryFollowing(ctx, cfg).Text
			}
			l.printHints(ctx, p.stdout)
		case <-ctx.Done():
		}
	}
	_, err = c.serve(ctx, p)
	return err
}

// localNode is a node that serves one bucket to this machine.
type localNode struct {
	bucket           *bucketURL
	endpoint, region string
	ambient          *s3client.Ambient // provides the credentials
	caFile           string
	addressingStyle  string
	anonymous        bool
	lacksCredentials bool // anonymous without the flag
	hubToken         string
	audience         string // who may connect, for the hints

	ttl, cacheProfile string // at most one is set
	unfollowed        string // why the profile followed does not work, for the hints

	dir, token      string
	diskBytes       int64
	port, adminPort int
}

// localConfig is the configuration of a localNode. Values come by reference, so that none needs quoting.
// allowed_hosts keeps web pages from reading the bucket with the user's credentials.
const localConfig = `
node: {name: local, data_dir: "${DIR}"}
server: {address: 127.0.0.1, port: "${PORT}", allowed_hosts: [localhost], ` +
	`probes: "${PROBES}", drain: 0s, body_drain: 5s}
admin: {address: 127.0.0.1, port: "${ADMIN_PORT}", token: "${TOKEN}"}
cache: {memory: 256MiB, disk: "${DISK}"}
log: {level: warn}
reload: {watch: false}
buckets:
  - name: "${BUCKET}"
    auth: {enabled: false}
`

// localS3 has the bucket's keys for S3.
const localS3 = `    anonymous_lists: true
    anonymous_versions: true
    s3:
      bucket: "${BUCKET}"
      region: "${REGION}"
      anonymous: "${ANONYMOUS}"
`

// argumentOfKey translates the keys in errors of the configuration.
var argumentOfKey = strings.NewReplacer(
	"buckets[0].name", "the bucket", "buckets[0].s3.prefix", "the prefix",
	"buckets[0].s3.endpoint", "--endpoint", "buckets[0].s3.region", "--region",
	"buckets[0].huggingface.endpoint", "--endpoint or HF_ENDPOINT", "buckets[0].huggingface.token", "HF_TOKEN")

func (l *localNode) config() (*config.Config, error) {
	values := map[string]string{
		"DIR": l.dir, "PORT": strconv.Itoa(l.port),
		"ADMIN_PORT": strconv.Itoa(l.adminPort), "TOKEN": l.token, "PROBES": "/",
		"DISK": strconv.FormatInt(l.diskBytes, 10), "BUCKET": l.bucket.name, "PREFIX": l.bucket.prefix,
		"REGION": l.region, "ENDPOINT": l.endpoint, "ANONYMOUS": strconv.FormatBool(l.anonymous),
		"REPOS": l.bucket.repos, "HF_TOKEN": l.hubToken, "TTL": l.ttl,
		"CACHE_PROFILE": cmp.Or(l.cacheProfile, "strict"),
	}
	if l.bucket.name == "health" || l.bucket.name == "ready" { // the probes would hide its lists
		values["PROBES"] = "/-/"
	}
	text := localConfig + l.bucketKeys()
	cfg, _, err := config.Parse("", []byte(text), func(name string) (string, bool) { return values[name], true })
	if all, ok := errors.AsType[config.Errors](err); ok {
		return nil, errors.New(argumentOfKey.Replace(all[0].Message))
	}
	if err == nil {
		l.useProfile(&cfg.Buckets[0].S3.Location)
	}
	return cfg, err
}

// useProfile applies the settings of AWS's profile, which nodes with a configuration file ignore.
func (l *localNode) useProfile(at *config.Location) {
	at.Ambient = l.ambient
	if !strings.HasPrefix(at.Endpoint, "http:") {
		at.CAFile = l.caFile
	}
	if l.addressingStyle == "path" || l.addressingStyle == "virtual" {
		at.PathStyle = l.addressingStyle == "path"
	}
}

// bucketKeys returns the keys of the bucket in localConfig.
func (l *localNode) bucketKeys() string {
	if l.bucket.isHub {
		return l.hubKeys()
	}
	text := localS3
	if l.endpoint != "" {
		text += "      endpoint: \"${ENDPOINT}\"\n"
	}
	if l.bucket.prefix != "" {
		text += "      prefix: \"${PREFIX}\"\n"
	}
	if l.ttl != "" {
		return text + `    cache: {prefetch: true, ttl: "${TTL}"}`
	}
	return text + `    cache: {prefetch: true, profile: "${CACHE_PROFILE}"}`
}
