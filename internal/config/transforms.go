package config

import (
	"net/http"
	"net/url"
	"slices"
	"time"

	"rookery/internal/s3api"
)

// Transform is a service that makes another object from an object's bytes.
type Transform struct {
	URL     Secret
	Version string
	// Params has the values that clients may choose for each parameter. The first is the default.
	Params              map[string][]string
	MaxInput, MaxOutput int64 // bytes
	Timeout             time.Duration
	MaxConcurrent       int // calls of one node
}

// mostParams bounds the length of a variant's description.
const mostParams = 8

func (t *Transform) keys() keys {
	return keys{
		key("url", secret(&t.URL, checkServiceURL).must(), "http://redact:8000/",
			"The [service](../features/hooks.md#transforms) that gets each object"),
		key("version", text(&t.Version, named, "1"), `"3"`,
			"Changing this or `url` invalidates cached results"),
		key("params", mapOf(&t.Params, checkName, readParam, showParam).described("map of lists",
			schema{"additionalProperties": listOf(schema{"type": "string"})}).after(t.checkParams), "{lang: [en, de]}",
			"Up to 8 query parameters with their allowed values, the default first"),
		key("max_input", size(&t.MaxInput, 64*mib, 1, 64*gib), "1GiB", "Larger objects get 413"),
		key("max_output", size(&t.MaxOutput, 64*mib, 1, gib), "8MiB",
			"Larger results give 502"),
		key("timeout", duration(&t.Timeout, 30*time.Second, 100*time.Millisecond, time.Hour), "1m",
			"Limit on a whole call, and separately on queueing"),
		key("max_concurrent", integer(&t.MaxConcurrent, 8, 1024), "2",
			"Calls per node. Up to `derive.queue` more wait"),
	}
}

func transformMap(to *map[string]Transform) value {
	v := mapOf(to, checkName,
		func(s *section, name string) Transform { return *readNew(s.section(name), (*Transform).keys) },
		func(t Transform) any { return t.keys().shown() })
	v.keys, v.isMap = new(Transform).keys(), true
	return v
}

func checkName(s *section, name string) {
	if _, problem := named.check(name); problem != "" {
		s.doc.fail(s.keyAt(name), "%s: %s", s.name(), problem)
	}
}

var paramValue = matching("text", func(text string) bool { return len(text) <= 128 }, "want at most 128 bytes")

func readParam(s *section, name string) (values []string) {
	texts(&values, paramValue).read(s, name)
	read := s3api.Parse(&s3api.Request{Method: http.MethodGet, Name: "key", Query: name + "=1"})
	switch {
	case name == "transform", s3api.IsAmz(name), read.Kind != s3api.GetObject, !read.HasUnknown:
		s.fail(name, "the parameter has another meaning in a request: choose another name")
	case s.isEmpty(name):
		s.fail(name, "want at least one value")
	}
	return values
}

func showParam(values []string) any { return mapped(values, escape) }

func (t *Transform) checkParams(s *section) {
	if len(t.Params) > mostParams {
		s.fail("params", "want at most %d", mostParams)
	}
}

// checkServiceURL does not repeat the URL, which may contain a secret.
func checkServiceURL(text string) (problem string) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Fragment != "" {
		return "want an http or https URL without a fragment"
	}
	return ""
}

// EnforcesTransforms reports whether a hook gives clients the result of a transform in place of an object.
func (b *Bucket) EnforcesTransforms() bool {
	return slices.ContainsFunc(b.Hooks.Request, func(h RequestHook) bool { return h.Transform != "" })
}

// checkTransforms checks the rules between transforms and other sections. sections are those of c.Buckets.
func checkTransforms(sections []*section, c *Config) {
	for i, s := range sections {
		b := &c.Buckets[i]
		for name, t := range b.Transforms {
			if t.MaxOutput > c.Derive.MemoryBytes {
				s.section("transforms").section(name).fail("max_output", "is above derive.memory, which holds results")
			}
		}
		for k, hook := range s.section("hooks").list("request") {
			name := b.Hooks.Request[k].Transform
			switch _, ok := b.Transforms[name]; {
			case name == "":
			case !ok:
				hook.fail("transform", "the bucket's transforms have none with the name %q", name)
			case b.Auth.S3.Enabled:
				s.doc.warn(hook.keyAt("transform"), "%s: with auth.s3, clients can still read the originals at S3, "+
					"and S3 checks their conditions and ranges against those", hook.key("transform"))
			}
		}
	}
}
