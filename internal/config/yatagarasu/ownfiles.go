package yatagarasu

// Outcome is what an old key does in a file of Rookery's own.
type Outcome int

// The outcomes.
const (
	Ignored   Outcome = iota // it gives a warning
	AlwaysOn                 // a switch that gives a warning if it is off
	MustBeOn                 // a switch that gives an error if it is off
	MustBeOff                // a section that gives an error unless it has enabled: false
	Instead                  // it gives an error that names the key to use
)

// OldKey is an old key without an equivalent.
type OldKey struct {
	Name    string
	Outcome Outcome
	// Text is the reason. For Instead it is the key to use, which begins with a dot if it is in the same section.
	Text         string
	Example, Doc string // for the JSON Schema
}

const (
	notYet     = "not available in this version"
	useImages  = "use buckets[].images, which rookery migrate writes"
	everySize  = "objects of every size are cached, in chunks"
	noOtherWay = "`true` gives no warning"
)

// OwnFiles lists the old keys that Rookery's own files may have, by section; "" is the top. Package config declares
// them, and those that have an equivalent.
var OwnFiles = map[string][]OldKey{
	"": {
		{"image_optimization", MustBeOff, useImages, "{enabled: false}", ""},
		{"claims_verification", Instead, "jwt.claims", "", ""},
	},
	"metrics": {{"enabled", AlwaysOn, "/metrics is always on the admin port", "false", noOtherWay}},
	"observability.tracing": {
		{"otlp_endpoint", Instead, ".endpoint", "", ""},
		{"jaeger_endpoint", Instead, ".endpoint", "", ""},
		{"zipkin_endpoint", Instead, ".endpoint", "", ""},
		{"propagate_context", AlwaysOn, "the traces of clients are always continued", "false", noOtherWay},
	},
	"server": {
		{"https", Instead, "server.tls", "", ""},
		{"threads", Ignored, "all processors that the process may use are used", "4", ""},
	},
	"server.coalescing": {{"enabled", MustBeOn, "requests for the same bytes always share one fetch", "true", ""}},
	"cache": {
		{"enabled", MustBeOn, "there is no Rookery without its cache", "true", ""},
		{"cache_layers", Ignored, "use buckets[].cache.tiers", "[memory]", ""},
		{"warming", Ignored, notYet, "{concurrency: 10}", ""},
	},
	"cache.memory": {{"max_item_size_mb", Ignored, everySize, "10", ""}},
	"cache.disk": {
		{"enabled", AlwaysOn, "only buckets[].cache.tiers keeps objects off the disk", "false", noOtherWay},
		{"sendfile", Ignored, "the node decides how bytes leave", "{enabled: true}", ""},
	},
	"buckets": {
		{"watermark", MustBeOff, useImages, "{enabled: false}", ""},
		{"image_optimization", MustBeOff, useImages, "{enabled: false}", ""},
	},
	"buckets.cache": {
		{"enabled", MustBeOn, "every bucket is cached", "true", ""},
		{"max_item_size_mb", Ignored, everySize, "10", ""},
	},
	"buckets.auth.jwt":      {{"claims_verification", Instead, ".claims", "", ""}},
	"buckets.authorization": {{"openfga_endpoint", Instead, ".openfga_url", "", ""}},
	"auth": {
		{"enabled", Instead, "auth.enabled in each bucket", "", ""},
		{"jwt", Instead, "jwt, and auth.enabled in each bucket", "", ""},
	},
}

// ignoreListed reports the keys that have no effect in Rookery's own files either, unless they were reported before.
// name is the section in OwnFiles.
func (s *section) ignoreListed(name string) {
	for _, key := range OwnFiles[name] {
		if key.Outcome == Ignored && !s.read[key.Name] {
			s.ignore(key.Text, key.Name)
		}
	}
}
