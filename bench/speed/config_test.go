//go:build linux

package speed

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"rookery/bench/s3sim"
	"rookery/internal/config"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
)

// setups returns the setups that configurations are written for.
func setups(t *testing.T) map[string]*setup {
	t.Helper()
	plain := setup{dir: t.TempDir(), origin: &origin{&s3sim.Server{Server: &nodes.Server{Address: "127.0.0.1:9999"}}}}
	encrypted := plain
	encrypted.logs = true
	var err error
	if encrypted.keys, err = newKeys(plain.dir); err != nil {
		t.Fatal(err)
	}
	hooked := plain
	hooked.hooks = benchHooks
	strong := plain
	strong.noTTL = true
	return map[string]*setup{
		"plain": &plain, "with hooks": &hooked, "with TLS and access logs": &encrypted, "without a TTL": &strong,
	}
}

func TestRookeryConfig(t *testing.T) {
	for name, s := range setups(t) {
		file := filepath.Join(s.dir, "rookery.yaml")
		if err := os.WriteFile(file, []byte(rookeryConfig(s, s.dir, "127.0.0.1:9998", "127.0.0.1:9997")), 0o600); err != nil {
			t.Fatal(err)
		}
		c, _, err := config.Load(file, os.LookupEnv)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if c.Log.Access != s.logs {
			t.Errorf("%s: access log %t", name, c.Log.Access)
		}
		for _, b := range c.Buckets {
			if got := b.Freshness.IsStronglyConsistent(); got != s.noTTL {
				t.Errorf("%s, bucket %s: got strong consistency %t, want %t", name, b.Name, got, s.noTTL)
			}
		}
	}
}

func TestNginxConfig(t *testing.T) {
	program, err := exec.LookPath("nginx")
	if err != nil {
		t.Skip("no nginx")
	}
	for name, s := range setups(t) {
		address, err := ports.TakeAddress()
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(s.dir, "nginx.conf")
		ownThird, err := ports.TakeAddress()
		if err != nil {
			t.Fatal(err)
		}
		hashing := fmt.Sprintf(hashingConfig, s.dir, s.nginxAccessLog(s.dir), s.origin.Address, s.origin.Address, address, ownThird)
		for _, config := range []string{nginxConfig(s, s.dir, address), hashing} {
			if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
				t.Fatal(err)
			}
			check := exec.CommandContext(t.Context(), program, "-t", "-p", s.dir, "-e", filepath.Join(s.dir, "error.log"), "-c", file)
			if output, err := check.CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", name, err, output)
			}
		}
	}
}
