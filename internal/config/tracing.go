package config

import (
	"net/url"
	"strconv"
)

// Tracing says where the node sends its traces. The zero Tracing sends none.
type Tracing struct {
	Enabled  bool
	Endpoint string // URL of an OTLP/HTTP receiver
	Headers  []TracingHeader
	Ratio    float64 // of the requests that are traced
	Service  string
}

// TracingHeader is a header field for the receiver of the traces.
type TracingHeader struct {
	Name  string
	Value Secret
}

func (t *Tracing) keys() keys {
	off := func(s *section) { s.off = s.off || !t.Enabled }
	return append(keys{
		key("enabled", boolean(&t.Enabled, false).after(off), "true", "Required in a `tracing` section"),
		key("endpoint", text(&t.Endpoint, receiver, "").as("", "required"), "http://otel-collector:4318",
			"OTLP/HTTP receiver of [traces](logs.md#traces). A missing `/v1/traces` is added"),
		nested("headers", list(&t.Headers, (*TracingHeader).keys)),
		key("sampling_ratio", ratio(&t.Ratio, 0.01), "1",
			"Share of requests to trace"),
		key("service_name", text(&t.Service, plainText, "rookery"), "images-cache", "`service.name` of the traces"),
	}, oldTracingKeys()...)
}

func (h *TracingHeader) keys() keys {
	return keys{
		key("name", text(&h.Name, matching("header name", headerName.MatchString, "%q is not a header's name"),
			"").must(), "Authorization",
			"A header for the receiver, such as credentials"),
		key("value", secret(&h.Value, anyText).must(), `"Bearer ${ADMIN_TOKEN}"`, "The header's value"),
	}
}

// check requires enabled in the section, as that of the audit log does.
func (t *Tracing) check(s *section) {
	switch {
	case s.given && !s.off && !s.has("enabled"):
		s.doc.fail(s.at, "%s: say enabled: true or enabled: false", s.name())
	case t.Enabled:
		s.missing("endpoint")
	}
	if !t.Enabled {
		*t = Tracing{}
	}
}

var receiver = form{"URL", func(text string) (string, string) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" ||
		u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return "", strconv.Quote(text) +
			": want a URL such as http://otel-collector:4318, without a user, a password or a query"
	}
	return text, ""
}}
