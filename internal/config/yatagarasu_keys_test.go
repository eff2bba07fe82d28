package config

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

// fate is the outcome of an old key: it works, and another package's test shows the effect, or it
// gives a warning or an error.
type fate struct {
	read            func(*Config) any
	want            any
	shown           string // "package Test"
	warned, refused string
}

func does(read func(*Config) any, want any, shown string) fate {
	return fate{read: read, want: want, shown: shown}
}
func warns(why string) fate   { return fate{warned: why} }
func refuses(why string) fate { return fate{refused: why} }

// oldKeys are all keys of Yatagarasu files, with a value.
var oldKeys = []struct {
	key, value string
	fate       fate
}{
	{"server.address", `127.0.0.1`, does(func(c *Config) any { return c.Server.Address }, "127.0.0.1", "e2e/inprocess TestWhatClientsSee")},
	{"server.port", `8081`, does(func(c *Config) any { return c.Server.Port }, 8081, "cmd/rookery TestServeNamesAPortInUse")},
	{"server.threads", `4`, warns("all processors that the process may use are used")},
	{
		"server.request_timeout", `30`, does(func(c *Config) any { return c.Server.RequestTimeout },
			30*time.Second, "e2e/inprocess TestAnAnswerThatDoesNotBegin"),
	},
	{
		"server.max_concurrent_requests", `77`,
		does(func(c *Config) any { return c.Server.MaxConcurrentRequests }, 77, "e2e/inprocess TestOldBoundOfRequests"),
	},
	{
		"server.rate_limit.enabled", `false`, does(func(c *Config) any { return c.Server.RateLimits },
			RateLimits{}, "e2e/inprocess TestOldKeysForClients"),
	},
	{
		"server.rate_limit.global.requests_per_second", `7`,
		does(func(c *Config) any { return c.Server.RateLimits.Total.Requests }, 7, "e2e/inprocess TestOldKeysForClients"),
	},
	{
		"server.rate_limit.per_ip.requests_per_second", `8`,
		does(func(c *Config) any { return c.Server.RateLimits.PerAddress.Requests }, 8, "e2e/inprocess TestOldKeysForClients"),
	},
	{
		"server.security_limits.max_body_size", `20MB`, does(func(c *Config) any { return c.Server.SecurityLimits.MaxBodyBytes },
			int64(20_000_000), "e2e/inprocess TestOldKeysForClients"),
	},
	{
		"server.security_limits.max_header_size", `32KB`,
		does(func(c *Config) any { return c.Server.SecurityLimits.MaxHeaderBytes }, int64(32_000), "e2e/inprocess TestOldKeysForClients"),
	},
	{
		"server.security_limits.max_uri_length", `4096`,
		does(func(c *Config) any { return c.Server.SecurityLimits.MaxURIBytes }, int64(4096), "e2e/inprocess TestOldKeysForClients"),
	},
	{"server.coalescing.enabled", `false`, refuses("requests for the same bytes always share one fetch")},
	{"server.coalescing.strategy", `wait_for_complete`, warns("readers always stream what has arrived")},
	{"buckets[].name", `b2`, does(func(c *Config) any { return c.Buckets[0].Name }, "b2", "serve TestRoutes")},
	{"buckets[].path_prefix", `/p`, does(func(c *Config) any { return c.Buckets[0].PathPrefix }, "/p", "serve TestRoutes")},
	{"buckets[].s3.bucket", `o2`, does(func(c *Config) any { return c.Buckets[0].S3.Bucket }, "o2", "e2e/inprocess TestOldKeysForS3")},
	{"buckets[].s3.region", `eu-1`, does(func(c *Config) any { return c.Buckets[0].S3.Region }, "eu-1", "e2e/inprocess TestOldKeysForS3")},
	{
		"buckets[].s3.access_key", `A`, does(func(c *Config) any { return string(c.Buckets[0].S3.AccessKey) },
			"A", "e2e/inprocess TestOldKeysForS3"),
	},
	{
		"buckets[].s3.secret_key", `S`, does(func(c *Config) any { return string(c.Buckets[0].S3.SecretKey) },
			"S", "e2e/inprocess TestOldKeysForS3"),
	},
	{
		"buckets[].s3.endpoint", `"http://h:9000"`, does(func(c *Config) any { return c.Buckets[0].S3.Endpoint },
			"http://h:9000", "e2e/inprocess TestOldKeysForS3"),
	},
	{
		"buckets[].s3.timeout", `9`, does(func(c *Config) any { return c.Buckets[0].S3.Timeout },
			9*time.Second, "e2e/inprocess TestOldKeysForS3"),
	},
	{
		"buckets[].s3.connection_pool_size", `20`, does(func(c *Config) any { return c.Buckets[0].S3.MaxConns },
			20, "e2e/inprocess TestOldKeysForS3"),
	},
	{
		"buckets[].s3.circuit_breaker.failure_threshold", `9`,
		does(func(c *Config) any { return c.Buckets[0].S3.Protection.Breaker.FailureThreshold }, 9, "e2e/inprocess TestOldKeysForS3"),
	},
	{
		"buckets[].s3.circuit_breaker.success_threshold", `3`, does(func(c *Config) any {
			return c.Buckets[0].S3.Protection.Breaker.SuccessThreshold
		}, 3, "origin TestTheBreakerOpensAndCloses"),
	},
	{
		"buckets[].s3.circuit_breaker.timeout_seconds", `30`,
		does(func(c *Config) any { return c.Buckets[0].S3.Protection.Breaker.Timeout }, 30*time.Second, "e2e/inprocess TestOldKeysForS3"),
	},
	{
		"buckets[].s3.circuit_breaker.half_open_max_requests", `2`,
		does(func(c *Config) any { return c.Buckets[0].S3.Protection.Breaker.HalfOpenRequests }, 2, "origin TestTrialsAreLimited"),
	},
	{
		"buckets[].s3.rate_limit.requests_per_second", `50`,
		does(func(c *Config) any { return c.Buckets[0].S3.Protection.RequestsPerSecond }, 50, "e2e/inprocess TestOldKeysForS3"),
	},
	{
		"buckets[].s3.retry.max_attempts", `4`,
		does(func(c *Config) any { return c.Buckets[0].S3.Protection.Retry.MaxAttempts }, 4, "e2e/inprocess TestOldKeysForS3"),
	},
	{
		"buckets[].s3.retry.initial_backoff_ms", `50`, does(func(c *Config) any { return c.Buckets[0].S3.Protection.Retry.InitialBackoff },
			50*time.Millisecond, "retry TestRetryWaits"),
	},
	{
		"buckets[].s3.retry.max_backoff_ms", `2000`, does(func(c *Config) any { return c.Buckets[0].S3.Protection.Retry.MaxBackoff },
			2*time.Second, "retry TestRetryWaits"),
	},
	{
		"buckets[].s3.replicas[].name", `r2`,
		does(func(c *Config) any { return c.Buckets[0].S3.Replicas[0].Name }, "r2", "e2e/inprocess TestOldReplicas"),
	},
	{
		"buckets[].s3.replicas[].bucket", `rb2`,
		does(func(c *Config) any { return c.Buckets[0].S3.Replicas[0].Bucket }, "rb2", "e2e/inprocess TestOldReplicas"),
	},
	{
		"buckets[].s3.replicas[].region", `eu-2`,
		does(func(c *Config) any { return c.Buckets[0].S3.Replicas[0].Region }, "eu-2", "e2e/inprocess TestOldReplicas"),
	},
	{
		"buckets[].s3.replicas[].access_key", `A`,
		does(func(c *Config) any { return c.Buckets[0].S3.Replicas[0].AccessKey }, Secret("A"), "e2e/inprocess TestOldReplicas"),
	},
	{
		"buckets[].s3.replicas[].secret_key", `S`,
		does(func(c *Config) any { return c.Buckets[0].S3.Replicas[0].SecretKey }, Secret("S"), "e2e/inprocess TestOldReplicas"),
	},
	{
		"buckets[].s3.replicas[].endpoint", `"http://h:9001"`,
		does(func(c *Config) any { return c.Buckets[0].S3.Replicas[0].Endpoint }, "http://h:9001", "e2e/inprocess TestOldReplicas"),
	},
	{
		"buckets[].s3.replicas[].priority", `3`,
		does(func(c *Config) any { return c.Buckets[0].S3.Replicas[0].Priority }, 3, "e2e/inprocess TestOldReplicas"),
	},
	{
		"buckets[].s3.replicas[].timeout", `5`, does(func(c *Config) any { return c.Buckets[0].S3.Replicas[0].Timeout },
			5*time.Second, "origin TestFailover"),
	},
	{
		"buckets[].auth.enabled", `true`, does(func(c *Config) any { return c.Buckets[0].Auth.Enabled },
			true, "e2e/inprocess TestTokensOpenWhatTheyMay"),
	},
	{"buckets[].cache.enabled", `false`, refuses("every bucket is cached")},
	{
		"buckets[].cache.ttl_seconds", `90`, does(func(c *Config) any { return c.Buckets[0].Freshness.Default },
			90*time.Second, "e2e/inprocess TestOldKeysForClients"),
	},
	{"buckets[].cache.max_item_size_mb", `5`, warns("objects of every size are cached, in chunks")},
	{
		"buckets[].authorization.type", `opa`, does(func(c *Config) any { return c.Buckets[0].OPA != nil },
			true, "e2e/inprocess TestAPolicyServerDecides"),
	},
	{
		"buckets[].authorization.opa_url", `"http://h:8181"`, does(func(c *Config) any { return c.Buckets[0].OPA.URL },
			"http://h:8181", "e2e/inprocess TestAPolicyServerDecides"),
	},
	{
		"buckets[].authorization.opa_policy_path", `a/b`,
		does(func(c *Config) any { return c.Buckets[0].OPA.PolicyPath }, "a/b", "e2e/inprocess TestAPolicyServerDecides"),
	},
	{
		"buckets[].authorization.opa_timeout_ms", `50`, does(func(c *Config) any { return c.Buckets[0].OPA.Timeout },
			50*time.Millisecond, "auth/policy TestOPAIsNotWaitedForLonger"),
	},
	{
		"buckets[].authorization.opa_cache_ttl_seconds", `10`, does(func(c *Config) any { return c.Buckets[0].OPA.CacheTTL },
			10*time.Second, "auth/policy TestDecisionsAreRemembered"),
	},
	{
		"buckets[].authorization.opa_fail_mode", `closed`,
		does(func(c *Config) any { return c.Buckets[0].OPA.FailOpen }, false, "e2e/inprocess TestReadsWithoutADecision"),
	},
	{
		"buckets[].authorization.openfga_endpoint", `"http://h"`,
		refuses("is not a key of Rookery: use buckets[0].authorization.openfga_url"),
	},
	{
		"buckets[].ip_filter.allowlist", `[10.0.0.0/8]`, does(func(c *Config) any { return fmt.Sprint(c.Buckets[0].IPFilter.Allow) },
			"[10.0.0.0/8]", "e2e/inprocess TestOldKeysForClients"),
	},
	{
		"buckets[].ip_filter.blocklist", `[192.0.2.1]`, does(func(c *Config) any { return fmt.Sprint(c.Buckets[0].IPFilter.Block) },
			"[192.0.2.1/32]", "e2e/inprocess TestOldKeysForClients"),
	},
	{"buckets[].watermark", `{text: x}`, refuses("use buckets[].images, which rookery migrate writes")},
	{"jwt.enabled", `true`, does(func(c *Config) any { return c.JWT.Enabled }, true, "e2e/inprocess TestTokensOpenWhatTheyMay")},
	{
		"jwt.secret", `0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef`, does(func(c *Config) any {
			return string(c.JWT.Issuers[0].Keys[0].Secret)
		}, "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", "e2e/inprocess TestAnOldFileServes"),
	},
	{
		"jwt.algorithm", `HS256`, does(func(c *Config) any { return fmt.Sprint(c.JWT.Issuers[0].Algorithms) },
			"[HS256]", "auth/jwt TestEveryAlgorithmVerifies"),
	},
	{
		"jwt.rsa_public_key_path", `/r.pem`, does(func(c *Config) any { return c.JWT.Issuers[0].Keys[0].Path },
			"/r.pem", "auth/jwt TestEveryAlgorithmVerifies"),
	},
	{
		"jwt.ecdsa_public_key_path", `/e.pem`, does(func(c *Config) any { return c.JWT.Issuers[0].Keys[0].Path },
			"/e.pem", "e2e/inprocess TestAReloadReadsKeyFiles"),
	},
	{
		"jwt.token_sources[].type", `query`, does(func(c *Config) any { return c.JWT.Sources[0].Type },
			"query", "e2e/inprocess TestAnOldFileServes"),
	},
	{
		"jwt.token_sources[].name", `tok`, does(func(c *Config) any { return c.JWT.Sources[0].Name },
			"tok", "e2e/inprocess TestAnOldFileServes"),
	},
	{
		"jwt.token_sources[].prefix", `"Token "`, does(func(c *Config) any { return c.JWT.Sources[0].Prefix },
			"Token ", "e2e/inprocess TestAnOldFileServes"),
	},
	{
		"jwt.claims[].claim", `role`, does(func(c *Config) any { return fmt.Sprint(c.JWT.Claims[0].Claim) },
			"[role]", "e2e/inprocess TestAnOldFileServes"),
	},
	{"jwt.claims[].operator", `gte`, does(func(c *Config) any { return c.JWT.Claims[0].Operator }, "gte", "auth TestClaims")},
	{
		"jwt.claims[].value", `5`, does(func(c *Config) any { return fmt.Sprint(c.JWT.Claims[0].Values) },
			"[5]", "e2e/inprocess TestAnOldFileServes"),
	},
	{
		"jwt.admin_claims", `[{claim: role, operator: equals, value: admin}]`,
		does(func(c *Config) any { return fmt.Sprint(c.JWT.AdminClaims[0].Values) }, "[admin]", "e2e/inprocess TestOperatorsTokens"),
	},
	{"jwt.keys[].id", `k1`, does(func(c *Config) any { return c.JWT.Issuers[0].Keys[0].ID }, "k1", "auth/jwt TestEveryAlgorithmVerifies")},
	{
		"jwt.keys[].algorithm", `HS384`, does(func(c *Config) any { return c.JWT.Issuers[0].Keys[0].Algorithm },
			"HS384", "auth/jwt TestEveryAlgorithmVerifies"),
	},
	{
		"jwt.keys[].secret", `0123456789abcdef0123456789abcdef`, does(func(c *Config) any {
			return string(c.JWT.Issuers[0].Keys[0].Secret)
		}, "0123456789abcdef0123456789abcdef", "auth/jwt TestEveryAlgorithmVerifies"),
	},
	{
		"jwt.keys[].path", `/k.pem`, does(func(c *Config) any { return c.JWT.Issuers[0].Keys[0].Path },
			"/k.pem", "auth/jwt TestParsePublicKey"),
	},
	{
		"jwt.jwks_url", `"https://h/k"`, does(func(c *Config) any { return c.JWT.Issuers[0].JWKS.URL },
			"https://h/k", "e2e/inprocess TestAReloadLosesNoPublishedKeys"),
	},
	{
		"jwt.jwks_refresh_interval_secs", `600`, does(func(c *Config) any { return c.JWT.Issuers[0].JWKS.Refresh },
			10*time.Minute, "auth/jwt TestUnknownKeysAreFetchedOnceInAWhile"),
	},
	{"cache.enabled", `false`, refuses("there is no Rookery without its cache")},
	{"cache.cache_layers", `[memory]`, warns("use buckets[].cache.tiers")},
	{"cache.memory.max_item_size_mb", `10`, warns("objects of every size are cached, in chunks")},
	{
		"cache.memory.max_cache_size_mb", `1024`, does(func(c *Config) any { return c.Cache.MemoryBytes },
			int64(1<<30), "e2e/inprocess TestOldSizesOfTheCache"),
	},
	{
		"cache.memory.default_ttl_seconds", `60`, does(func(c *Config) any { return c.Cache.Freshness.Default },
			time.Minute, "e2e/inprocess TestOldKeysForClients"),
	},
	{"cache.disk.enabled", `false`, warns("only buckets[].cache.tiers keeps objects off the disk")},
	{"cache.disk.cache_dir", `/d`, does(func(c *Config) any { return c.Node.DataDir }, "/d", "e2e/inprocess TestOldSizesOfTheCache")},
	{
		"cache.disk.max_disk_cache_size_mb", `1024`, does(func(c *Config) any { return c.Cache.DiskBytes },
			int64(1<<30), "e2e/inprocess TestOldSizesOfTheCache"),
	},
	{"cache.disk.sendfile.enabled", `true`, warns("the node decides how bytes leave")},
	{"cache.disk.sendfile.threshold_bytes", `65536`, warns("the node decides how bytes leave")},
	{"cache.redis", `{enabled: true}`, warns(oldRedis)},
	{"cache.warming.concurrency", `10`, warns("not available in this version")},
	{"cache.warming.rate_limit", `100`, warns("not available in this version")},
	{"image_optimization", `{enabled: true}`, refuses("use buckets[].images, which rookery migrate writes")},
	{"audit_log.enabled", `true`, does(func(c *Config) any { return c.AuditLog.Enabled }, true, "e2e/inprocess TestANodesAuditLog")},
	{
		"audit_log.outputs", `[file, stderr]`, does(func(c *Config) any { return c.AuditLog.Stderr },
			true, "e2e/inprocess TestANodesAuditLog"),
	},
	{
		"audit_log.file.path", `/a.log`, does(func(c *Config) any { return c.AuditLog.File.Path },
			"/a.log", "e2e/inprocess TestANodesAuditLog"),
	},
	{
		"audit_log.file.max_file_size_mb", `7`, does(func(c *Config) any { return c.AuditLog.File.MaxBytes },
			int64(7<<20), "obs/audit TestRotation"),
	},
	{"audit_log.file.max_backup_files", `3`, does(func(c *Config) any { return c.AuditLog.File.Backups }, 3, "obs/audit TestRotation")},
	{"audit_log.file.rotation_policy", `daily`, does(func(c *Config) any { return c.AuditLog.File.Daily }, true, "obs/audit TestRotation")},
	{
		"audit_log.syslog.address", `"h:514"`, does(func(c *Config) any { return c.AuditLog.Syslog },
			AuditSyslog{Address: "h:514", Network: "udp", Facility: 16}, "obs/audit TestSyslog"),
	},
	{"audit_log.syslog.protocol", `tcp`, does(func(c *Config) any { return c.AuditLog.Syslog.Network }, "tcp", "obs/audit TestSyslog")},
	{"audit_log.syslog.facility", `local7`, does(func(c *Config) any { return c.AuditLog.Syslog.Facility }, 23, "obs/audit TestSyslog")},
	{
		"audit_log.s3_export.bucket", `logs`, does(func(c *Config) any { return c.AuditLog.S3.Bucket },
			"logs", "e2e/inprocess TestAuditLogOverTheNetwork"),
	},
	{
		"audit_log.s3_export.region", `eu-1`, does(func(c *Config) any { return c.AuditLog.S3.Region },
			"eu-1", "e2e/inprocess TestAuditLogOverTheNetwork"),
	},
	{
		"audit_log.s3_export.path_prefix", `/logs/`, does(func(c *Config) any { return c.AuditLog.S3.Prefix },
			"logs/", "e2e/inprocess TestAuditLogOverTheNetwork"),
	},
	{
		"audit_log.s3_export.export_interval_seconds", `300`,
		does(func(c *Config) any { return c.AuditLog.S3.Interval }, 5*time.Minute, "obs/audit TestObjects"),
	},
	{
		"observability.tracing.enabled", `true`, does(func(c *Config) any { return c.Tracing.Enabled },
			true, "e2e/inprocess TestATraceAcrossNodes"),
	},
	{
		"observability.tracing.service_name", `images`,
		does(func(c *Config) any { return c.Tracing.Service }, "images", "e2e/inprocess TestATraceAcrossNodes"),
	},
	{
		"observability.tracing.sampling_ratio", `0.5`, does(func(c *Config) any { return c.Tracing.Ratio },
			0.5, "e2e/inprocess TestATraceAcrossNodes"),
	},
	{"observability.tracing.exporter", `jaeger`, refuses("traces are sent as OTLP over HTTP")},
	{"observability.tracing.otlp_endpoint", `"http://h:4317"`, refuses("is not a key of Rookery: use observability.tracing.endpoint")},
	{"observability.tracing.jaeger_endpoint", `"http://h:14268"`, refuses("is not a key of Rookery: use observability.tracing.endpoint")},
	{"observability.tracing.zipkin_endpoint", `"http://h:9411"`, refuses("is not a key of Rookery: use observability.tracing.endpoint")},
	{"observability.tracing.propagate_context", `false`, warns("the traces of clients are always continued")},
	{
		"observability.request_logging", `{enabled: false}`,
		does(func(c *Config) any { return c.Log.Access }, false, "e2e/inprocess TestOldKeysForClients"),
	},
	{
		"observability.slow_query.threshold_ms", `250`, does(func(c *Config) any { return c.Log.Slow },
			250*time.Millisecond, "e2e/inprocess TestOldKeysForClients"),
	},
	{"metrics.enabled", `false`, warns("/metrics is always on the admin port")},
	{
		"metrics.port", `9090`, does(func(c *Config) any { return c.Admin.Port }, 9090,
			"cmd/rookery TestAnExampleConfigurationOfYatagarasuStarts"),
	},
	{
		"logging.format", `json`, does(func(c *Config) any { return c.Log.JSON }, true,
			"cmd/rookery TestAnExampleConfigurationOfYatagarasuStarts"),
	},
	{"logging.level", `warn`, does(func(c *Config) any { return c.Log.Level.String() }, "WARN", "cmd/rookery TestLogLevel")},
	{"server.https", `{port: 443}`, refuses("is not a key of Rookery: use server.tls")},
	{"claims_verification", `[]`, refuses("is not a key of Rookery: use jwt.claims")},
	{
		"buckets[].auth.jwt.secret", jwtSecret, does(func(c *Config) any { return string(c.Buckets[0].Auth.JWT.Issuers[0].Keys[0].Secret) },
			jwtSecret, "e2e/inprocess TestBucketsWithIssuersOfTheirOwn"),
	},
	{
		"buckets[].auth.jwt.algorithm", `HS256`, does(func(c *Config) any {
			return fmt.Sprint(c.Buckets[0].Auth.JWT.Issuers[0].Algorithms)
		}, "[HS256]", "e2e/inprocess TestBucketsWithIssuersOfTheirOwn"),
	},
	{
		"buckets[].auth.jwt.token_sources", `[{type: query, name: t}]`,
		does(func(c *Config) any { return c.Buckets[0].Auth.JWT.Sources[0].Name }, "t", "e2e/inprocess TestBucketsWithIssuersOfTheirOwn"),
	},
	{"buckets[].auth.jwt.claims_verification", `[]`, refuses("is not a key of Rookery: use buckets[0].auth.jwt.claims")},
	{"auth.jwt", `{}`, refuses("is not a key of Rookery: use jwt, and auth.enabled in each bucket")},
}

// beside are the other keys that a key needs, by the longest prefix of its name.
var beside = map[string]string{
	"admin.tls.":                         "admin.tls.cert=/c admin.tls.key=/k",
	"cluster.peer_tls.":                  "cluster.peer_tls.cert=/c cluster.peer_tls.key=/k cluster.peer_tls.ca=/a",
	"buckets[].rate_limits.total.":       "buckets[].rate_limits.total.requests_per_second=1",
	"buckets[].rate_limits.per_address.": "buckets[].rate_limits.per_address.requests_per_second=1",
	"buckets[].rate_limits.per_subject.": "buckets[].rate_limits.per_subject.requests_per_second=1",
	"server.tls.":                        "server.tls.cert=/c server.tls.key=/k",
	"server.tls.acme.": "server.tls.acme.domains=[a.test] server.tls.acme.accept_terms=true " +
		"server.tls.acme.directory=https://127.0.0.1:1/dir",
	"server.rate_limits.total.":          "server.rate_limits.total.requests_per_second=1",
	"server.rate_limits.per_address.":    "server.rate_limits.per_address.requests_per_second=1",
	"server.rate_limits.per_subject.":    "server.rate_limits.per_subject.requests_per_second=1",
	"server.rate_limit.enabled":          "server.rate_limit.global.requests_per_second=1",
	"server.rate_limit.":                 "server.rate_limit.enabled=true",
	"buckets[].s3.access_key":            "buckets[].s3.secret_key=S",
	"buckets[].s3.secret_key":            "buckets[].s3.access_key=A",
	"buckets[].s3.replicas[].access_key": "buckets[].s3.replicas[].secret_key=S",
	"buckets[].s3.replicas[].secret_key": "buckets[].s3.replicas[].access_key=A",
	"buckets[].auth.enabled":             jwtBeside,
	"buckets[].auth.jwt.secret":          "buckets[].auth.jwt.algorithm=HS256",
	"buckets[].auth.jwt.algorithm":       "buckets[].auth.jwt.secret=" + jwtSecret,
	"buckets[].authorization.type":       "buckets[].authorization.opa_url=http://h buckets[].authorization.opa_policy_path=a",
	"buckets[].authorization.opa_url":    "buckets[].authorization.type=opa buckets[].authorization.opa_policy_path=a",
	"buckets[].authorization.opa_policy": "buckets[].authorization.type=opa buckets[].authorization.opa_url=http://h",
	"buckets[].authorization.opa_":       opaBeside,
	"buckets[].authorization.openfga": "buckets[].authorization.type=openfga " +
		"buckets[].authorization.openfga_url=http://h buckets[].authorization.openfga_store=S",
	"jwt.enabled":                           "jwt.algorithm=HS256 jwt.secret=" + jwtSecret,
	"jwt.secret":                            "jwt.enabled=true jwt.algorithm=HS256",
	"jwt.algorithm":                         "jwt.enabled=true jwt.secret=" + jwtSecret,
	"jwt.rsa_public_key_path":               "jwt.enabled=true jwt.algorithm=RS256",
	"jwt.ecdsa_public_key_path":             "jwt.enabled=true jwt.algorithm=ES256",
	"jwt.token_sources[].type":              jwtBeside + " jwt.token_sources[].name=t",
	"jwt.token_sources[].":                  jwtBeside + " jwt.token_sources[].type=header jwt.token_sources[].name=t",
	"jwt.claims[].claim":                    jwtBeside + " jwt.claims[].operator=equals jwt.claims[].value=1",
	"jwt.claims[].":                         jwtBeside + " jwt.claims[].claim=n jwt.claims[].operator=equals jwt.claims[].value=1",
	"jwt.admin_claims":                      jwtBeside,
	"jwt.keys[].path":                       "jwt.enabled=true jwt.keys[].algorithm=RS256",
	"jwt.keys[].secret":                     "jwt.enabled=true jwt.keys[].algorithm=HS256",
	"jwt.keys[].algorithm":                  "jwt.enabled=true jwt.keys[].secret=" + jwtSecret + jwtSecret,
	"jwt.keys[].id":                         "jwt.enabled=true jwt.keys[].algorithm=HS256 jwt.keys[].secret=" + jwtSecret,
	"jwt.jwks_url":                          "jwt.enabled=true jwt.algorithm=RS256",
	"jwt.jwks_refresh_interval_secs":        "jwt.enabled=true jwt.algorithm=RS256 jwt.jwks_url=https://h/k",
	"observability.tracing.enabled":         "observability.tracing.endpoint=http://h",
	"observability.tracing.endpoint":        "observability.tracing.enabled=true",
	"observability.tracing.headers[].name":  tracingBeside + " observability.tracing.headers[].value=v",
	"observability.tracing.headers[].value": tracingBeside + " observability.tracing.headers[].name=n",
	"observability.tracing.":                tracingBeside,
	"audit_log.enabled":                     "audit_log.file.path=/a",
	"audit_log.outputs":                     "audit_log.enabled=true audit_log.file.path=/a",
	"audit_log.file.path":                   "audit_log.enabled=true",
	"audit_log.file.":                       "audit_log.enabled=true audit_log.file.path=/a",
	"audit_log.syslog.":                     "audit_log.enabled=true audit_log.outputs=syslog audit_log.syslog.address=h:1",
	"audit_log.s3_export.":                  "audit_log.enabled=true audit_log.outputs=s3 audit_log.s3_export.bucket=b",
	"audit_log.s3_export.access_key": "audit_log.enabled=true " +
		"audit_log.outputs=s3 audit_log.s3_export.bucket=b audit_log.s3_export.secret_key=S",
	"audit_log.s3_export.secret_key": "audit_log.enabled=true " +
		"audit_log.outputs=s3 audit_log.s3_export.bucket=b audit_log.s3_export.access_key=A",
}

const (
	tracingBeside = "observability.tracing.enabled=true observability.tracing.endpoint=http://h"
	opaBeside     = "buckets[].authorization.type=opa buckets[].authorization.opa_url=http://h buckets[].authorization.opa_policy_path=a"
	jwtSecret     = "0123456789abcdef0123456789abcdef"
	jwtBeside     = "jwt.enabled=true jwt.algorithm=HS256 jwt.secret=" + jwtSecret
)

// Every key of Yatagarasu works, or gives a warning or an error.
func TestOldKeys(t *testing.T) {
	for _, row := range oldKeys {
		text := fileOf(t, row.key, row.value)
		c, warnings, err := parse("f", text, docsEnvironment(), thisHost)
		switch f := row.fate; {
		case f.refused != "":
			if err == nil || !strings.Contains(err.Error(), f.refused) || strings.Contains(err.Error(), "unknown key") {
				t.Errorf("%s: %s: %v, want it refused: %s", row.key, row.value, err, f.refused)
			}
		case err != nil:
			t.Errorf("%s: %s: %v\n%s", row.key, row.value, err, text)
		case f.warned != "":
			if got := fmt.Sprint(warnings); !strings.Contains(got, "has no effect: "+f.warned) {
				t.Errorf("%s: %s: warnings %s, want %s", row.key, row.value, got, f.warned)
			}
		default:
			if got := f.read(c); !reflect.DeepEqual(got, f.want) || len(warnings) > 0 {
				t.Errorf("%s: %s: is %v, want %v; warnings %v", row.key, row.value, got, f.want, warnings)
			}
			checkShown(t, row.key, f.shown)
		}
	}
}

// fileOf returns a file with a key and the other keys that it needs.
func fileOf(t *testing.T, key, value string) []byte {
	t.Helper()
	keys, values := []string{}, []string{}
	longest := ""
	for prefix := range beside {
		if strings.HasPrefix(key, prefix) && len(prefix) > len(longest) {
			longest = prefix
		}
	}
	for pair := range strings.FieldsSeq(beside[longest]) {
		other, is, _ := strings.Cut(pair, "=")
		if other != key {
			keys, values = append(keys, other), append(values, is)
		}
	}
	return fileWith(t, append(keys, key), append(values, value))
}

// checkShown checks that a test exists.
func checkShown(t *testing.T, key, shown string) {
	t.Helper()
	pkg, test, _ := strings.Cut(shown, " ")
	inside, _ := filepath.Glob("../" + pkg + "/*_test.go")
	outside, _ := filepath.Glob("../../" + pkg + "/*_test.go")
	for _, path := range append(inside, outside...) {
		text, err := os.ReadFile(path)
		if err == nil && strings.Contains(string(text), "\nfunc "+test+"(") {
			return
		}
	}
	t.Errorf("%s: %s has no %s", key, pkg, test)
}

// testdata/yatagarasu.keys is from Yatagarasu's source.
func TestOldKeysAreComplete(t *testing.T) {
	listed := map[string]bool{}
	for key := range strings.FieldsSeq(readText(t, "testdata/yatagarasu.keys")) {
		listed[key] = true
	}
	for _, row := range oldKeys {
		if !listed[row.key] {
			t.Errorf("%s is not listed, or is there twice", row.key)
		}
		delete(listed, row.key)
	}
	for key := range listed {
		t.Errorf("%s has no row", key)
	}
}

// A file of Yatagarasu with every section starts, and gives warnings only for keys without effect.
func TestWholeOldFileStarts(t *testing.T) {
	getenv := environment("S3_ACCESS_KEY", "A", "S3_SECRET_KEY", "S", "JWT_SECRET", jwtSecret)
	c, warnings, err := parse("y", []byte(readText(t, "testdata/yatagarasu.yaml")), getenv, thisHost)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range warnings {
		if !strings.Contains(w.Message, "has no effect: ") {
			t.Errorf("%s", w)
		}
	}
	if len(c.Buckets) != 2 || !c.Buckets[0].Auth.Enabled || c.Buckets[1].Auth.Enabled || c.Server.RateLimits.PerAddress.Requests != 50 ||
		!c.AuditLog.Enabled || c.Log.Slow != time.Second || len(c.Buckets[0].S3.Replicas) != 1 {
		t.Errorf("%s", c.Effective())
	}
}
