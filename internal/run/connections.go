package run

import (
	"log/slog"
	"math"
	"syscall"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/config"
	"rookery/internal/lib/disksize"
	"rookery/internal/run/pools"
)

// connectionBounds returns the limits of a configuration, reduced to the number of files that
// the process may open. A node starts with fewer connections rather than not at all, since
// machines differ.
func connectionBounds(cfg *config.Config, log *slog.Logger) gateway.ConnectionBounds {
	total, files := connectionsOf(cfg), OpenFiles()
	if most := ConnectionsWithin(cfg, files); total > most {
		log.Warn("server.max_connections is reduced: the process may not open enough files (ulimit -n, LimitNOFILE)",
			"max_connections", total, "instead", most, "files", files)
		total = most
	}
	return gateway.ConnectionBounds{
		Total: total, PerAddress: cfg.Server.MaxConnectionsPerAddress,
		Proxies: auth.NewNetworks(cfg.Server.TrustedProxies),
	}
}

// connectionsOf returns the configured number of connections. The default is somewhat more than
// the number of concurrent requests, so there is always an idle connection to close for a new
// one. It is not much more, because an idle connection uses 20 KiB that cache.memory does not
// include.
func connectionsOf(cfg *config.Config) int {
	if cfg.Server.MaxConnections > 0 {
		return cfg.Server.MaxConnections
	}
	busy := cfg.Server.MaxConcurrentRequests
	return busy + max(busy/4, leastConnections)
}

const (
	otherFiles       = 1024 // the index, the logs, the council, gossip, the admin listener
	leastConnections = 64   // the minimum, however few files there are
)

// ConnectionsWithin returns how many connections clients may have if the process may open this many files.
func ConnectionsWithin(cfg *config.Config, files int) int { return divideFiles(cfg, files).clients }

// fileShares is the division of the open files that the store and the pools at their first size leave.
type fileShares struct {
	clients       int
	reads, writes int // connections to S3 by which all pools together may grow
}

// divideFiles gives the growth of pools what it can use, and at most a quarter. In a cluster, half of the rest is left
// for other nodes.
func divideFiles(cfg *config.Config, files int) (s fileShares) {
	grows, writesGrow := false, false
	files -= otherFiles + moreIndexFiles(cfg, files) + segmentFiles(cfg) + maxRunningBodies(cfg.Cache.MemoryBytes)
	for i := range cfg.Buckets {
		s3 := &cfg.Buckets[i].S3
		files -= s3.MaxConns * (1 + len(s3.Replicas))
		if s3.PoolGrows {
			grows, writesGrow = true, writesGrow || cfg.Buckets[i].Writes
		}
	}
	growth, ceiling := max(0, files/4), pools.Ceiling(cfg.Cache.MemoryBytes)
	if grows {
		s.reads, s.writes = min(ceiling, growth/2), ceiling // reads that are passed on count as writes
	}
	if writesGrow {
		s.writes += cfg.Server.Uploads.MaxConcurrent
	}
	s.writes = min(s.writes, growth-s.reads)
	files -= s.reads + s.writes
	if !cfg.Cluster.Alone() {
		files /= 2
	}
	s.clients = max(files, leastConnections)
	return s
}

// s3Uploads returns how many uploads of a bucket S3 may get at once.
func s3Uploads(cfg *config.Config, s *config.S3) int {
	if !s.PoolGrows {
		return s.MaxConns
	}
	return s.MaxConns + divideFiles(cfg, OpenFiles()).writes
}

// segmentFiles returns how many files a full store keeps open for its segments.
func segmentFiles(cfg *config.Config) int {
	capacity := cfg.Cache.TotalDiskBytes()
	return int(capacity / disksize.Segment(capacity))
}

// moreIndexFiles returns how many files a large index keeps open beyond those in otherFiles. They are at most a quarter
// of what the segments leave.
func moreIndexFiles(cfg *config.Config, files int) int {
	wanted := disksize.DivideIndex(disksize.IndexMemory(cfg.Cache.MemoryBytes), cfg.Cache.DiskBytes).Files
	return max(0, min(wanted-disksize.LeastIndexFiles, (files-otherFiles-segmentFiles(cfg))/4))
}

// OpenFiles returns how many files this process may open. The Go runtime has already raised the
// soft limit to the hard one.
func OpenFiles() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil || limit.Cur > math.MaxInt32 {
		return math.MaxInt32
	}
	return int(limit.Cur)
}
