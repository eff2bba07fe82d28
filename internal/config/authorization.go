package config

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
)

// Authorization is the policy server that decides on a bucket's reads: one of the two, or none.
type Authorization struct {
	OPA     *OPA
	OpenFGA *OpenFGA
}

// PolicyServer says where a policy server is, and how the node queries it.
type PolicyServer struct {
	URL       string
	Timeout   time.Duration
	CacheTTL  time.Duration // of decisions; 0: they are not cached
	Token     Secret        // a bearer token for the server; "" for none
	TokenFile string        // the file that Token is from; "" for none
	CAFile    string        // CAs for the server's certificate; "" for the system's
	FailOpen  bool          // reads are allowed while the server does not answer
}

// OPA is an Open Policy Agent.
type OPA struct {
	PolicyServer
	PolicyPath string // below /v1/data, without a slash at either end
	FullPath   bool   // the input's path begins with the bucket's PathPrefix
}

// OpenFGA is an OpenFGA server, with the relation that the node checks there.
type OpenFGA struct {
	PolicyServer
	Store, Model           string // ids; without a Model, the latest one counts
	User, Relation, Object Template
}

// section declares the section authorization. Its other keys depend on its type.
func (a *Authorization) section() value {
	kind := ""
	own := key("type", choice(&kind, "", oneOf("opa", "openfga")...).must(), "opa",
		"The kind of [policy server](../features/protect.md#policy-servers)")
	opa, openFGA := new(OPA).ownKeys(), new(OpenFGA).ownKeys()
	return value{
		field: a, keys: slices.Concat(keys{own}, opa.neededFor("opa"),
			openFGA.neededFor("openfga"), new(PolicyServer).keys()),
		read: func(s *section, key string) {
			if s = s.section(key); !s.given {
				return
			}
			s.read(keys{own})
			switch kind {
			case "opa":
				a.OPA = readNew(s, (*OPA).keys)
				s.refuseAll(openFGA, "is for type: openfga")
			case "openfga":
				a.OpenFGA = readNew(s, (*OpenFGA).keys)
				s.refuseAll(opa, "is for type: opa")
			default:
				s.takeAll(slices.Concat(opa, openFGA, new(PolicyServer).keys()))
			}
		},
		shown: func() any {
			switch {
			case a.OPA != nil:
				return append(yaml.MapSlice{{Key: "type", Value: "opa"}}, a.OPA.keys().shown()...)
			case a.OpenFGA != nil:
				return append(yaml.MapSlice{{Key: "type", Value: "openfga"}}, a.OpenFGA.keys().shown()...)
			}
			return nil
		},
	}
}

// neededFor makes the required keys optional in the schema, and says in the manual which type needs them.
func (all keys) neededFor(kind string) keys {
	all = slices.Clone(all)
	for i := range all {
		if all[i].required {
			all[i].value = all[i].as("", "required for `"+kind+"`")
			all[i].required = false
		}
	}
	return all
}

// checkOpenFGAUsers refuses the default of openfga_user in a bucket with several issuers, because two of them may give
// the same sub to different users.
func checkOpenFGAUsers(buckets []*section, c *Config) {
	for i := range c.Buckets {
		b := &c.Buckets[i]
		s := buckets[i].section("authorization")
		if b.OpenFGA != nil && len(c.issuersOf(b)) > 1 && !s.has("openfga_user") {
			s.fail("openfga_user", "is missing, and the default confuses the users of several issuers: "+
				`add openfga_user: "user:${iss}/${sub}", or "user:${sub}" if no two issuers use the same sub`)
		}
	}
}

// knowsActions reports whether the policy server is told what a client wants to do.
func (a *Authorization) knowsActions() bool {
	return a.OpenFGA == nil ||
		slices.ContainsFunc(a.OpenFGA.Relation, func(part TemplatePart) bool { return part.Value != nil })
}

func (s *section) refuseAll(others keys, why string) {
	for _, k := range others {
		s.refuse(k.name, why)
	}
}

func (p *PolicyServer) keys() keys {
	token := key("token", secret(&p.Token, inHeader), "${ADMIN_TOKEN}",
		"The server's bearer token. Visible ASCII without spaces")
	return append(keys{
		key("ca_file", text(&p.CAFile, filePath, "").as("", "the system's"), "/etc/rookery/opa-ca.pem",
			"CAs (PEM) that verify the server, reread at each reload"),
	}, orFile(token, &p.TokenFile, "/secrets/opa-token")...)
}

// failMode declares what happens while the server does not answer.
func (p *PolicyServer) failMode(name string) keySpec {
	warn := func(s *section) {
		if p.FailOpen {
			s.doc.warn(s.where(name),
				"%s: is open: while the policy server does not answer, "+
					"every client that auth and ip_filter let in may read the whole bucket", s.key(name))
		}
	}
	return key(name,
		choice(&p.FailOpen, false, word[bool]{"closed", false}, word[bool]{"open", true}).after(warn), "closed",
		"`open` allows reads [while the server fails](../features/protect.md#when-the-policy-server-is-down)")
}

func (o *OPA) keys() keys { return append(o.ownKeys(), o.PolicyServer.keys()...) }

func (o *OPA) ownKeys() keys {
	return keys{
		key("opa_url", text(&o.URL, policyURL, "").must(), "http://127.0.0.1:8181", "The agent's address"),
		key("opa_policy_path", text(&o.PolicyPath, policyPath, "").must(), "authz/allow",
			"Package and rule, as after `/v1/data/`"),
		key("opa_path", choice(&o.FullPath, false, word[bool]{"key", false}, word[bool]{"request", true}), "request",
			"`request` puts the bucket's `path_prefix` before the object's key in `input.path`"),
		key("opa_timeout_ms", units(&o.Timeout, time.Millisecond, 100, 1, 60_000), "250",
			"Time limit per decision"),
		key("opa_cache_ttl_seconds", units(&o.CacheTTL, time.Second, 60, 0, 24*3600), "0",
			"TTL of decisions"),
		o.failMode("opa_fail_mode"),
	}
}

func (f *OpenFGA) keys() keys { return append(f.ownKeys(), f.PolicyServer.keys()...) }

func (f *OpenFGA) ownKeys() keys {
	return append(keys{
		key("openfga_url", text(&f.URL, policyURL, "").must(), "http://127.0.0.1:8080",
			"OpenFGA's HTTP API"),
		key("openfga_store", text(&f.Store, openFGAID, "").must(), "01H0H015178Y2V4CX10C2KGHF4", "The store's id"),
		key("openfga_model", text(&f.Model, openFGAID, "").as("", "the latest"), "01GXSA8YR785C4FYS3C0RTG7B1",
			"The authorization model's id"),
		key("openfga_user", template(&f.User, "user:${sub}", checkOpenFGAName), `"user:${email}"`,
			"The tuple's user. `${…}` is a required claim, not an environment variable. "+
				"Required with several issuers"),
		key("openfga_relation", template(&f.Relation, "viewer", checkRelation, "action"), `"can_${action}"`,
			"The tuple's relation. With `writes` it needs `${action}`: `read`, `list`, `write`, `delete`, or "+
				"`buckets` for the bucket itself"),
		key("openfga_object", template(&f.Object, "${type}:${bucket}/${key}",
			checkOpenFGAObject, "type", "bucket", "key"), `"document:${key}"`,
			"The [tuple's](../features/protect.md#openfga) object"),
		key("openfga_timeout", duration(&f.Timeout, 100*time.Millisecond, time.Millisecond, time.Minute), "250ms",
			"Time limit per decision"),
		key("openfga_cache_ttl", duration(&f.CacheTTL, time.Minute, 0, 24*time.Hour), "0s",
			"TTL of decisions"),
		f.failMode("openfga_fail_mode"),
	}, obsolete("buckets.authorization")...)
}

// openFGAID is an id that is a single segment of a path.
var openFGAID = matching("id", regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`).MatchString,
	"%q: want an id of OpenFGA, such as 01H0H015178Y2V4CX10C2KGHF4")

var policyURL = form{"URL", func(text string) (string, string) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" ||
		u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return "", "want a URL such as http://127.0.0.1:8181, without a user, a password or a query"
	}
	return text, ""
}}

// policyNames are names of Rego packages and of a rule.
var policyNames = regexp.MustCompile(`^[A-Za-z0-9_-]+(/[A-Za-z0-9_-]+)*$`)

var policyPath = form{"text", func(path string) (string, string) {
	if path = strings.Trim(path, "/"); !policyNames.MatchString(path) {
		return "", "want the names of packages and a rule, as authz/allow"
	}
	return path, ""
}}
