package redis

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/ports"
)

const (
	// user has the rights in docs/features/redis.md. asUser are its keys in cache.redis.
	user   = "user rookery on >first ~rookery:* +getrange +set +select +role +cluster|slots +asking +info"
	asUser = "username: rookery, password: first"
)

func TestTLSAndACLUsers(t *testing.T) {
	withEachProgram(t, func(t *testing.T, program string) {
		dir, port := t.TempDir(), ports.Port(t)
		tls := certtest.Write(t, dir, 1, time.Now().Add(time.Hour))
		r := startServer(t, program, fmt.Sprint("tls-port ", port), "tls-cert-file "+tls.Cert, "tls-key-file "+tls.Key,
			"tls-auth-clients no", user)
		ca := testkit.ReadFile(t, tls.Cert)
		asSaved := func(name, text string) string {
			return writeFile(t, filepath.Join(dir, name), "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n"))
		}
		caFile, passwordFile := asSaved("ca", string(ca)), asSaved("password", "first\n")
		c := start(t, 1, onlyRedis, fmt.Sprintf(`url: "rediss://rookery@127.0.0.1:%d/2"`, port), "ca_file: "+caFile,
			"password_file: "+passwordFile, "secret_file: "+asSaved("secret", strings.Repeat("s", 32)+"\n"), relaxed)
		o := c.put("o", "1", 5000)
		c.awaitHits(o)
		if !r.says("db2:keys=1,", "INFO", "keyspace") || !r.says("user=rookery", "CLIENT", "LIST") || c.errors() != 0 {
			t.Errorf("%s\n%s", r.do("INFO", "keyspace"), r.do("CLIENT", "LIST"))
		}
		c.check("cache.redis: ok", "cache.redis: warning: Redis does not evict")

		r.do("ACL", "SETUSER", "rookery", "resetpass", ">second")
		r.do("CLIENT", "KILL", "USER", "rookery")
		if c.read(o) != 0 {
			t.Error("a hit with the former password")
		}
		c.check("cache.redis: failed", "check username and password_file")
		asSaved("password", "second\n")
		c.awaitHits(o)

		r.do("ACL", "SETUSER", "rookery", "-set")
		c.check("cache.redis: failed", "allow the user the commands")
		other := testkit.ReadFile(t, certtest.Write(t, t.TempDir(), 2, time.Now().Add(time.Hour)).Cert)
		asSaved("ca", string(other))
		c.check("cache.redis: failed", "give the CA of Redis's certificate")
		asSaved("ca", "no certificate")
		c.check("cache.redis: ca_file", "holds no certificate")
	})
}

// check runs rookery check --connect with a node's file, and expects texts in its output.
func (c *cluster) check(want ...string) {
	c.t.Helper()
	output, _ := c.rookery("check", "--connect", "--config", c.nodes[0].ConfigFile())
	for _, text := range want {
		if !strings.Contains(output, text) {
			c.t.Errorf("want %q in:\n%s", text, output)
		}
	}
}
