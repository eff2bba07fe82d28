package config

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

// DefaultHub is the default of huggingface.endpoint.
const DefaultHub = "https://huggingface.co"

// HuggingFace makes a bucket a mirror of the Hugging Face Hub.
type HuggingFace struct {
	Endpoint  string // a URL without a last slash
	Token     Secret
	TokenFile string
	Repos     []string      // patterns of KIND/OWNER/NAME; empty for all
	Refresh   time.Duration // whole seconds

	// The following are as in S3.
	CAFile       string
	Timeout      time.Duration
	MaxConns     int
	CountsBodies bool
	Protection   Protection
}

func (h *HuggingFace) keys() keys {
	token := key("token", secret(&h.Token, checkHubToken).as("", "none"), "${HF_TOKEN}",
		"Opens private and gated repositories to every reader of the bucket")
	return slices.Concat(keys{
		key("endpoint", text(&h.Endpoint, hubEndpoint, DefaultHub), "https://hub.example.com",
			"The [Hub](../features/huggingface.md), or another mirror"),
	}, orFile(token, &h.TokenFile, "/secrets/hf/token"), keys{
		key("repos", oneOrMore(&h.Repos, repoPattern).as("", "all; required with a token"), `["models/acme/*"]`,
			"Repositories to mirror: `models/`, `datasets/`, `spaces/` or `kernels/`, then a pattern. "+
				"Others get 404"),
		key("refresh", duration(&h.Refresh, time.Minute, time.Second, 30*24*time.Hour), "10m",
			"TTL of branches, tags and changeable documents"),
		key("ca_file", text(&h.CAFile, filePath, "").as("", "the system's"), "/etc/rookery/hub-ca.pem",
			"CAs (PEM) that verify `endpoint` and its CDN"),
		key("timeout", seconds(&h.Timeout, 20*time.Second, 100*time.Millisecond, 10*time.Minute), "1m",
			"Longest wait for a whole document, or a file's next bytes"),
		key("connection_pool_size", integer(&h.MaxConns, 50, 10000), "200",
			"Concurrent reads from the Hub, and as many from its CDN. "+
				"`retry`, `circuit_breaker`, `rate_limit`, `hedge` and `parallel` work as in `s3`"),
		countsBodiesKey(&h.CountsBodies),
	}, h.Protection.keys().describedIn("buckets[].s3"))
}

func (h *HuggingFace) check(s *section) {
	defaultCountsBodies(s, &h.CountsBodies)
	switch hasToken := s.has("token") || s.has("token_file"); {
	case len(h.Repos) > 0:
	case hasToken:
		s.fail("repos", "clients could read all that the token can: name the repositories, such as [\"models/acme/*\"]")
	case s.has("repos"):
		s.fail("repos", "is empty: leave it out for all repositories")
	}
}

var hubEndpoint = form{"URL", func(text string) (string, string) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return "", "want a URL such as " + DefaultHub
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return "", "want a URL without a user, a password or a query"
	}
	return u.Scheme + "://" + u.Host + strings.TrimRight(u.EscapedPath(), "/"), ""
}}

func checkHubToken(text string) (problem string) {
	if strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' }) {
		return "want the token alone, without blanks or further lines"
	}
	return ""
}

var repoPattern = matching("pattern", func(text string) bool {
	kind, id, _ := strings.Cut(text, "/")
	_, isRepo := hubname.ParseRepo(kind + "/" + strings.ReplaceAll(id, "*", "x"))
	return text == "*" || hubname.IsKind(kind) && isRepo
}, "%q: want models/, datasets/, spaces/ or kernels/, and then a repository or a pattern, such as models/acme/*")

// isOfS3 reports whether the bucket's origin is the one in its section s3.
func (b *Bucket) isOfS3() bool { return b.HuggingFace == nil }

// checkMirror refuses what a mirror cannot have, and gives it the settings of an origin.
func (b *Bucket) checkMirror(s *section) {
	for key, isSet := range map[string]bool{
		"s3": s.has("s3"), "writes": b.Writes, "passthrough": b.Passthrough != 0, "s3_cors": b.S3CORS,
		"plus_is_space": b.PlusIsSpace, "anonymous_lists": b.AnonymousLists, "events": b.Events,
		"index_document": b.IndexDocument != "", "error_document": b.ErrorDocument != "", "graphql": b.GraphQL.Enabled,
		"images": b.Images.Enabled, "video": b.Video.Enabled, "transforms": len(b.Transforms) > 0,
	} {
		if isSet {
			s.fail(key, "a bucket with huggingface cannot have this key: leave it out")
		}
	}
	if b.Name == object.Every {
		s.fail("name", "a bucket with huggingface needs a name of its own, such as hf")
	}
	if b.Auth.S3.Enabled {
		s.fail("auth", "auth.s3 needs an S3 that decides: give jwt for a bucket with huggingface")
	}
	if slices.ContainsFunc(b.Hooks.Request, func(h RequestHook) bool { return !h.Deny || h.Hide }) {
		s.fail("hooks", "a bucket with huggingface can only have request hooks with deny, and without hide")
	}
	cache := s.section("cache")
	for _, key := range []string{"profile", "ttl", "freshness", "rules", "ttl_seconds"} {
		if cache.has(key) {
			cache.fail(key, "only the commit of a branch changes at the Hub: give huggingface.refresh instead")
		}
	}
	if b.Identity != "" {
		cache.fail("identity", "mirrors with different tokens must not share their objects: leave it out")
	}
	h := b.HuggingFace
	b.Freshness = object.Freshness{IsPreset: true, ExpiresOnly: true} // each object has its lifetime in Cache-Control
	b.S3 = S3{MaxConns: h.MaxConns, CountsBodies: h.CountsBodies, Protection: h.Protection, Location: Location{
		// No other bucket shows its objects, and what a token has read is not served once the bucket has none.
		Bucket:   fmt.Sprintf("huggingface:%s:%t", b.Name, h.Token != "" || h.TokenFile != ""),
		Endpoint: h.Endpoint, Anonymous: true, PathStyle: true, CAFile: h.CAFile, Timeout: h.Timeout,
	}}
}
