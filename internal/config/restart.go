package config

import (
	"slices"
	"strings"

	"rookery/internal/lib/disksize"
)

// UntilRestart returns waiting, a valid configuration that needs a restart, with c's values for the keys that a reload
// cannot change. It returns nil if the other changes may rely on one of these keys. RevokedBy is for that case.
func (c *Config) UntilRestart(waiting *Config) *Config {
	next, running := *waiting, *c
	running.source = nil // so that successive edits do not form a chain
	next.keepStatic(&running)
	var reserved int64
	for i := range next.Buckets {
		reserved += sumOfReserves(next.Buckets[i].Reserves)
	}
	changed, fixed := Compare(c, &next)
	if len(fixed) > 0 || reserved > disksize.MostReserved(c.Cache.TotalDiskBytes()) {
		return nil
	}
	if waiting.AuditLog.Enabled && !c.AuditLog.Enabled && waiting.reliesOnAuditLog(changed) {
		return nil
	}
	if waiting.source != nil {
		next.source = new(*waiting.source)
		next.source.adjust = func(renewed *Config) { renewed.keepStatic(&running) }
	}
	return &next
}

// reliesOnAuditLog reports whether c, with these changed keys, may grant a right whose use an audit log would record.
func (c *Config) reliesOnAuditLog(changed []string) bool {
	isOfAdmins := func(key string) bool {
		return strings.HasPrefix(key, "admin.") || strings.HasPrefix(key, "jwt.admin_claims")
	}
	return slices.ContainsFunc(changed, isOfAdmins) ||
		slices.ContainsFunc(c.Buckets, func(b Bucket) bool { return b.AuditReads || b.Writes })
}

// keepStatic copies the keys that need a restart and on which no access rule can rely. It leaves out the addresses,
// TLS settings and secrets of all listeners, and the addresses that the node may connect to.
func (c *Config) keepStatic(running *Config) {
	c.Node, c.Tracing, c.Savings, c.Reload = running.Node, running.Tracing, running.Savings, running.Reload
	c.Log.JSON, c.AuditLog = running.Log.JSON, running.AuditLog

	server := &running.Server
	c.Server.Timeouts, c.Server.MinRate = server.Timeouts, server.MinRate
	c.Server.SecurityLimits = server.SecurityLimits
	if c.Cache.MemoryBytes > running.Cache.MemoryBytes { // the memory bounds the requests
		c.Server.MaxConcurrentRequests = min(c.Server.MaxConcurrentRequests, server.MaxConcurrentRequests)
	}

	cache := running.Cache
	cache.Freshness, cache.Redis = c.Cache.Freshness, c.Cache.Redis
	c.Cache = cache

	cluster, peers := running.Cluster, &c.Cluster
	cluster.Bind, cluster.PeerBind, cluster.Label = peers.Bind, peers.PeerBind, peers.Label
	cluster.GossipKey, cluster.GossipKeyFile = peers.GossipKey, peers.GossipKeyFile
	cluster.PeerTLS, cluster.PeerEncryption = peers.PeerTLS, peers.PeerEncryption
	c.Cluster = cluster
}
