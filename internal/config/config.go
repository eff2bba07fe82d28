package config

import "github.com/goccy/go-yaml"

// Config is a checked configuration. Do not change it once it is shared.
type Config struct {
	Node     Node
	Server   Server
	Admin    Admin
	Cluster  Cluster
	Cache    Cache
	Derive   Derive
	Events   Events
	Buckets  []Bucket // at least one, in the file's order
	Log      Log
	Tracing  Tracing
	Prices   Prices
	Savings  Savings
	Network  Network
	AuditLog AuditLog
	Reload   Reload
	JWT      JWT
	Sessions Sessions
	Auth     Challenge // for buckets without a challenge of their own

	source *source // nil if Load did not read it
	old    bool    // see IsOld
}

// IsOld reports whether the file is one of Yatagarasu.
func (c *Config) IsOld() bool { return c.old }

// Network bounds the addresses of S3, JWKS and policy servers.
type Network struct {
	AllowLinkLocal bool // link-local addresses, where clouds have their metadata services
}

// Reload says when a node reloads its file by itself.
type Reload struct {
	Watch bool // when the file changes
}

// keys declares the whole file. A section comes after those that its defaults depend on: a bucket
// inherits cache.freshness, and cluster.founder depends on node.name.
func (c *Config) keys() keys {
	return append(c.sections(),
		nested("buckets", list(&c.Buckets, func(b *Bucket) keys { return b.keys(c) }, (*Bucket).check).live()))
}

// sections declares everything but the buckets.
func (c *Config) sections() keys {
	return append(keys{
		nested("node", part(c.Node.keys(), c.Node.check)),
		nested("server", part(c.Server.keys())),
		nested("admin", part(c.Admin.keys())),
		nested("cluster", part(c.Cluster.keys(), func(s *section) { c.Cluster.check(s, &c.Node) })),
		nested("cache", part(c.Cache.keys(&c.Node), c.Cache.warnSmallIndex,
			func(s *section) { c.Server.readMaxRequests(s.doc.sections[0].section("server"), c.Cache.MemoryBytes) })),
		nested("derive", part(c.Derive.keys()).live()),
		nested("events", part(c.Events.keys())),
		nested("network", part(keys{key("allow_link_local", boolean(&c.Network.AllowLinkLocal, false), "true",
			"Allow S3, Redis, JWKS, policy servers and watermark images at 169.254.0.0/16 and fe80::/10, where "+
				"clouds have metadata services")})),
		nested("audit_log", part(c.AuditLog.keys(), c.AuditLog.check)),
		nested("log", part(c.Log.keys())),
		nested("observability",
			part(append(keys{
				nested("tracing",
					part(c.Tracing.keys(), c.Tracing.check).shownIf(func() bool { return c.Tracing.Enabled })),
			}, c.Log.oldKeys()...))),
		nested("reload", part(keys{key("watch", boolean(&c.Reload.Watch, true), "false",
			"Reload the file when it changes")})),
		nested("prices", part(c.Prices.keys()).live()),
		nested("savings", part(c.Savings.keys())),
		nested("jwt", c.JWT.section().live()),
		nested("sessions", c.Sessions.section(&c.JWT).live()),
		nested("auth", c.Auth.section().live()),
	}, c.oldKeys()...)
}

// Effective returns the configuration as YAML with every default. Secrets are masked, and Load
// refuses the mask, so the text starts a node only after the secrets are put back. Then it gives
// an equal Config.
func (c *Config) Effective() []byte {
	text, err := yaml.MarshalWithOptions(c.keys().shown(), yaml.IndentSequence(true))
	if err != nil {
		panic(err) // texts, numbers and lists of them can always be written
	}
	return text
}

// EffectiveTree returns the settings of Effective as maps, slices and scalars. Secrets are masked.
func (c *Config) EffectiveTree() (tree map[string]any, err error) {
	err = yaml.Unmarshal(c.Effective(), &tree)
	return tree, err
}

// readConfig reads the whole file, and checks the rules between sections.
func readConfig(root *section) *Config {
	c := new(Config)
	all := c.keys()
	all.reset()
	root.read(all)
	buckets := root.list("buckets")
	if root.isEmpty("buckets") && !root.off {
		root.doc.fail(root.keyAt("buckets"), "buckets: want at least one")
	}
	server, cluster := root.section("server"), root.section("cluster")
	checkRoutes(buckets, c)
	checkMarkSources(buckets, c)
	checkTransforms(buckets, c)
	checkCertificates(server, buckets, c)
	checkSessions(buckets, c)
	checkSharedSecrets(buckets, c)
	checkTokenUse(buckets, c)
	checkIssuersNamed(root, buckets, c)
	checkOpenFGAUsers(buckets, c)
	checkProxies(server, buckets, c)
	warnHidden(server, buckets, c)
	warnNameInPath(buckets, c)
	warnRedis(root.section("cache"), c)
	if len(root.doc.errors) == 0 { // otherwise buckets may be incomplete
		warnOverlaps(buckets, c)
		warnInheritedIssuers(buckets, c)
		warnNotifications(root.section("events"), buckets, c)
	}
	for i, b := range c.Buckets {
		if b.AuditReads && !c.AuditLog.Enabled {
			buckets[i].fail("audit", "no audit log is kept: say audit_log.enabled: true and where")
		}
	}
	listeners := []listener{{server, "port", c.Server.Listen()}, {root.section("admin"), "port", c.Admin.Listen()}}
	if !c.Cluster.Alone() {
		listeners = append(listeners, listener{cluster, "bind", c.Cluster.Bind},
			listener{cluster, "peer_bind", c.Cluster.PeerBind})
	}
	checkListeners(listeners)
	if root.doc.hasEmptied {
		return c.RevokedBy(c) // which removes the credentials without a secret
	}
	return c
}
