package config

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml/ast"
)

// Redis is the tier behind memory and disk: a Redis or Valkey server, a Redis Cluster, or the master that Sentinel
// names.
type Redis struct {
	URL          Secret // as in the file; see Server
	Username     string
	Password     Secret
	PasswordFile string // the file that Password is from; "" for none
	CAFile       string // CAs for the servers' certificates; "" for the system's
	Cluster      bool
	Addresses    []string // further nodes of the Redis Cluster
	Sentinel     *Sentinel

	Secret     Secret // seals the records; "" for none
	SecretFile string // the file that Secret is from; "" for none
	Unsealed   bool   // the file accepts that there is no Secret
	Prefix     string
	TTL        time.Duration
	MaxSize    int64 // of an object, in bytes
	Timeout    time.Duration
}

// Sentinel says whom to ask for the address of the master.
type Sentinel struct {
	Master       string
	Addresses    []string
	Username     string
	Password     Secret
	PasswordFile string // the file that Password is from; "" for none
}

// redisSection declares cache.redis. A section with other keys, such as those of Yatagarasu, is ignored.
func (c *Cache) redisSection() value {
	v := optional(&c.Redis, (*Redis).keys, (*Redis).check, (*Redis).checkCluster, (*Redis).checkSecret).live()
	var names []string
	for _, k := range v.keys {
		names = append(names, k.name)
	}
	has := func(key string) schema { return schema{"type": "object", "required": []string{key}} }
	v.other = schema{"not": schema{
		"propertyNames": schema{"enum": names}, "anyOf": []schema{has("url"), has("sentinel")},
	}}
	read := v.read
	v.read = func(s *section, key string) {
		if !s.isSection(key) {
			s.unused(key, oldRedis)
			return
		}
		own := s.section(key)
		other := slices.IndexFunc(own.order, func(name string) bool { return !slices.Contains(names, name) })
		switch {
		case !own.has("url") && !own.has("sentinel"):
			s.unused(key, oldRedis)
			own.off = true
		case other >= 0:
			s.unused(key, "to use Redis, remove the unknown key "+strconv.Quote(own.order[other]))
			own.off = true
		case !own.has("sentinel") && own.isBlank("url"):
			own.off = true
		default:
			read(s, key)
		}
	}
	return v
}

const oldRedis = "to use Redis, give its url, and none of Yatagarasu's keys"

// isBlank reports whether a key has an empty text, such as that of an empty variable.
func (s *section) isBlank(key string) bool {
	n, isText := s.node(key).(*ast.StringNode)
	if !isText {
		return false
	}
	text, err := substitute(reveal(n.Value), s.doc.getenv)
	return err == nil && text == ""
}

func (r *Redis) keys() keys {
	return slices.Concat(keys{
		key("url", redisURL(&r.URL), "rediss://cache.internal:6379/0",
			"The server, optionally with user, password and database. `rediss` is TLS. Empty turns Redis off"),
	}, redisUser(&r.Username, &r.Password, &r.PasswordFile, "Redis. It replaces the one in `url`"), keys{
		key("ca_file", text(&r.CAFile, filePath, "").as("", "the system's"), "/etc/rookery/minio-ca.pem",
			"CAs (PEM) that verify Redis"),
		key("cluster", boolean(&r.Cluster, false), "true", "`url` names a node of a Redis Cluster"),
		key("addresses", texts(&r.Addresses, hostPort), `["redis-1:6379", "redis-2:6379"]`,
			"Further Redis Cluster nodes to try at startup"),
		nested("sentinel", optional(&r.Sentinel, (*Sentinel).keys, func(_ *Sentinel, s *section) {
			s.wantOne("addresses")
		})),
	}, orFile(key("secret", secret(&r.Secret, longEnough(32)), "${REDIS_SECRET}",
		"Encrypts and authenticates records. 32 characters or more. Required, unless `without_secret` is set"),
		&r.SecretFile, "/secrets/redis-secret"), keys{
		key("without_secret", boolean(&r.Unsealed, false).shownIf(func() bool { return r.Unsealed }), "true",
			"Accept that anybody who reaches Redis can [forge objects](../features/redis.md#without-a-secret). "+
				"Only open buckets then use Redis"),
		key("prefix", text(&r.Prefix, plainText, "rookery:"), `"shop:"`, "Prefix of Redis keys"),
		key("ttl", duration(&r.TTL, 24*time.Hour, time.Second, longest), "7d",
			"How long Redis keeps a record, fresh or not"),
		key("max_size", size(&r.MaxSize, mib, 1, 16*mib), "4MiB", "Largest object stored in Redis"),
		key("timeout", duration(&r.Timeout, 50*time.Millisecond, time.Millisecond, 30*time.Second), "200ms",
			"How long a read waits for Redis"),
	})
}

func (t *Sentinel) keys() keys {
	return append(keys{
		key("master", text(&t.Master, plainText, "").must(), "mymaster",
			"The master's name. `url` is then optional, and its host is not contacted"),
		key("addresses", texts(&t.Addresses, hostPort).as("", "required"), `["sentinel-0:26379", "sentinel-1:26379"]`,
			"The sentinels. `url` decides on TLS"),
	}, redisUser(&t.Username, &t.Password, &t.PasswordFile, "the sentinels")...)
}

func redisUser(name *string, password *Secret, file *string, of string) keys {
	return append(keys{
		key("username", text(name, plainText, "").as("", "Redis's default user"), "rookery", "The ACL user at "+of),
	}, orFile(key("password", secret(password, anyText), "${REDIS_PASSWORD}", "The password at "+of),
		file, "/secrets/redis-password")...)
}

func (r *Redis) check(s *section) {
	server, problem := r.server()
	switch {
	case problem != "": // reported when the key was read
	case r.Sentinel == nil && !s.has("url"):
		s.missing("url")
	case r.Sentinel == nil && r.URL != "" && server.Address == "":
		s.fail("url", "has no host")
	case r.CAFile != "" && !server.TLS:
		s.fail("ca_file", "is for TLS: begin url with rediss://")
	case server.Username != "" && server.Password == "" && r.PasswordFile == "":
		s.doc.fail(s.at, "%s: the user %s has no password: give password_file", s.name(), server.Username)
	}
}

func (r *Redis) checkCluster(s *section) {
	switch {
	case r.Cluster && r.Sentinel != nil:
		s.fail("cluster", "a Redis Cluster has no sentinels: give cluster or sentinel, not both")
	case r.Cluster && r.Server().Database != 0:
		s.fail("url", "a Redis Cluster has only the database 0")
	case !r.Cluster && len(r.Addresses) > 0:
		s.fail("addresses", "are further nodes of a Redis Cluster: say cluster: true")
	}
}

func (r *Redis) checkSecret(s *section) {
	if !s.has("secret") && !s.has("secret_file") && !r.Unsealed {
		s.fail("secret_file", "is missing, so whoever reaches Redis could forge objects: add secret_file: FILE "+
			"(openssl rand -hex 32), or accept that with without_secret: true")
	}
}

// RedisOf returns cache.redis if a bucket uses it, and nil otherwise.
func (c *Config) RedisOf(b *Bucket) *Redis {
	if r := c.Cache.Redis; r != nil && !b.Tiers.NoRedis && (r.Secret != "" || c.IsOpen(b)) {
		return r
	}
	return nil
}

// IsOpen reports whether every client may read every object of a bucket as S3 has it.
func (c *Config) IsOpen(b *Bucket) bool {
	return !b.Auth.Enabled && b.OPA == nil && b.OpenFGA == nil &&
		len(b.IPFilter.Allow)+len(b.IPFilter.Block)+len(c.Server.IPFilter.Allow) == 0 &&
		len(b.Images.Watermarks)+len(b.guardingHooks()) == 0
}

// warnRedis gives a warning if max_size cannot be reached, and if Redis has no secret. s is the section cache.
func warnRedis(s *section, c *Config) {
	r := c.Cache.Redis
	if r == nil {
		return
	}
	own := s.section("redis")
	if most := c.Cache.MemoryBytes / 16; r.MaxSize >= most {
		s.doc.warn(own.where("max_size"),
			"cache.redis.max_size: only objects below a sixteenth of cache.memory (%s) are stored", formatSize(most))
	}
	if own.has("secret") || own.has("secret_file") || !r.Unsealed {
		return
	}
	var closed []string
	for i := range c.Buckets {
		if b := &c.Buckets[i]; !c.IsOpen(b) && !b.Tiers.NoRedis {
			closed = append(closed, b.Name)
		}
	}
	others := ""
	if len(closed) > 0 {
		others = ", and buckets with access rules do not use it (" + strings.Join(closed, ", ") + ")"
	}
	s.doc.warn(s.keyAt("redis"),
		"cache.redis: has no secret_file: whoever reaches Redis can read and replace the objects in it%s", others)
}
