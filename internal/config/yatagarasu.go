package config

import (
	"time"

	"rookery/internal/config/yatagarasu"
)

// This file declares the keys of Yatagarasu v1.0 that have an equivalent: they work, in their old units. Package
// yatagarasu lists the others.

// obsolete declares the old keys of a section that have no equivalent.
func obsolete(section string) (all keys) {
	for _, k := range yatagarasu.OwnFiles[section] {
		outcome := map[yatagarasu.Outcome]func(string) value{
			yatagarasu.Ignored: ignored, yatagarasu.AlwaysOn: alwaysOn, yatagarasu.MustBeOn: mustBeOn,
			yatagarasu.MustBeOff: mustBeOff, yatagarasu.Instead: instead,
		}[k.Outcome]
		all = append(all, key(k.Name, outcome(k.Text), k.Example, k.Doc))
	}
	return all
}

func (c *Config) oldKeys() keys {
	return append(keys{
		nested("logging", part(keys{
			key("level", moved("log.level", c.Log.level()), "warn", ""),
			key("format", moved("log.format", c.Log.format()), "json", ""),
		})),
		nested("metrics", part(append(obsolete("metrics"),
			key("port", moved("admin.port", integer(&c.Admin.Port, 0, maxPort)), "9090",
				"`/metrics` is on the admin port, "+
					"which only this machine reaches unless `admin.address` says otherwise"),
		))),
	}, obsolete("")...)
}

// oldKeys declares the keys in the section observability.
func (l *Log) oldKeys() keys {
	return keys{
		nested("request_logging", part(keys{
			key("enabled", moved("log.access", boolean(&l.Access, true)), "true", ""),
		})),
		nested("slow_query", part(l.oldSlowKeys())),
	}
}

func oldTracingKeys() keys {
	const onlyOTLP = "traces are sent as OTLP over HTTP: leave it out or say otlp"
	exporter := value{
		outcome: refusedKey, schema: schema{"const": "otlp"}, read: func(s *section, key string) {
			is := "otlp"
			if text(&is, plainText, is).read(s, key); is != "otlp" {
				s.fail(key, "%s", onlyOTLP)
			}
		},
	}
	return append(keys{key("exporter", exporter, "otlp", "")}, obsolete("observability.tracing")...)
}

func (l *Log) oldSlowKeys() keys {
	enabled := moved("", boolean(new(bool), true))
	enabled.read = func(s *section, key string) {
		on := s.isOn(key, s.given)
		s.off = s.off || !on
		if other, _ := s.find("log.slow"); on && !other.has("slow") {
			l.Slow = time.Second
		}
	}
	return keys{
		key("enabled", enabled, "false", "`false` is `log.slow: 0s`"),
		key("threshold_ms", moved("log.slow", units(&l.Slow, time.Millisecond, 1000, 1, 3_600_000)), "1000",
			"In ms. A `slow_query` section without it means 1000"),
	}
}

func (s *Server) oldKeys() keys {
	strategy := ignored("readers always stream what has arrived")
	strategy.read = func(s *section, key string) {
		is := "streaming"
		if choice(&is, is, oneOf("streaming", "wait_for_complete")...).read(s, key); is != "streaming" {
			s.unused(key, "readers always stream what has arrived")
		}
	}
	return append(keys{
		nested("rate_limit", s.RateLimits.old()),
		nested("coalescing", part(append(obsolete("server.coalescing"),
			key("strategy", strategy, "wait_for_complete", "`streaming` gives no warning")))),
	}, obsolete("server")...)
}

// old declares Yatagarasu's section for rate limits. It must say whether it is on.
func (l *RateLimits) old() value {
	on, given := new(bool), new(RateLimits)
	return part(keys{
		key("enabled", moved("", boolean(on, false)), "false",
			"Required in this section. The limits count if it is `true`"),
		nested("global", part(keys{
			key("requests_per_second", moved("", integer(&given.Total.Requests, 0, mostPerSecond)), "500",
				"`server.rate_limits.total.requests_per_second`"),
		})),
		nested("per_ip", part(keys{
			key("requests_per_second", moved("", integer(&given.PerAddress.Requests, 0, mostPerSecond)), "20",
				"`server.rate_limits.per_address.requests_per_second`"),
		})),
	}, func(s *section) {
		switch {
		case !s.given || s.off:
		case !s.has("enabled"):
			s.doc.fail(s.at, "%s: say enabled: true or enabled: false", s.name())
		case *on && *given == (RateLimits{}):
			s.fail("enabled", "limits nothing: give global.requests_per_second or per_ip.requests_per_second")
		case *on:
			for _, name := range []string{"total", "per_address"} {
				if newer, _ := s.find("server.rate_limits." + name); newer.has(name) {
					s.fail("enabled", "%s says the same (line %d): give one of them",
						newer.key(name), newer.keyAt(name).line)
				}
			}
			l.Total.Requests, l.PerAddress.Requests = given.Total.Requests, given.PerAddress.Requests
		}
	})
}

func (c *Cache) oldMemoryKeys() keys {
	return append(keys{
		key("max_cache_size_mb", moved("", units(&c.MemoryBytes, mib, 0, minMemoryBytes/mib, mostUnits)), "1024",
			"`cache.memory`, in MiB"),
		key("default_ttl_seconds", moved("cache.freshness.default",
			units(&c.Freshness.Default, time.Second, 0, 0, int(longest/time.Second))).
			after(func(*section) { useDefault(&c.Freshness) }), "3600", ""),
	}, obsolete("cache.memory")...)
}

func (c *Cache) oldDiskKeys(n *Node) keys {
	return append(keys{
		key("max_disk_cache_size_mb", moved("", units(&c.DiskBytes, mib, 0, minDiskBytes/mib, mostUnits)), "10240",
			"`cache.disk`, in MiB"),
		key("cache_dir", moved("node.data_dir", text(&n.DataDir, filePath, "")), "/var/cache/yatagarasu", ""),
	}, obsolete("cache.disk")...)
}
