package inprocess

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run/pools"
	"rookery/internal/testkit/s3test"
)

// TestRefusedReloadChangesNothing checks that an invalid configuration is refused as a whole,
// including its valid changes.
func TestRefusedReloadChangesNothing(t *testing.T) {
	parse := func(text string) file {
		return func(*config.Config) error {
			_, _, err := config.Parse("rookery.yaml", []byte(text), os.LookupEnv)
			return err
		}
	}
	cases := map[string]struct {
		bad  file
		says []string
	}{
		"not YAML":       {parse("buckets: [{"), []string{"rookery.yaml:1:"}},
		"an unknown key": {parse("node: {name: n}\nbukets: []"), []string{"rookery.yaml:2:1: bukets: unknown key", "buckets"}},
		"an unset variable": {
			parse("node: {name: n}\nadmin: {token: \"${ROOKERY_NOT_SET}\"}\nbuckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}}]"),
			[]string{"rookery.yaml:2:16:", "ROOKERY_NOT_SET"},
		},
		"two faults": {parse("server: {port: 0}\nbuckets: []"), []string{"rookery.yaml:1:16:", "rookery.yaml:2:1:"}},
		"two buckets, one path": {
			parse("node: {name: n}\nbuckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}}, {name: c, " +
				"path_prefix: /b, s3: {bucket: c}, auth: {enabled: false}}]"), []string{
				"rookery.yaml:2:", "exactly one bucket",
			},
		},
		"no file": {func(*config.Config) error {
			_, _, err := config.Load(filepath.Join(t.TempDir(), "absent.yaml"), os.LookupEnv)
			return err
		}, []string{"absent.yaml"}},
		"a key that needs a restart": {func(c *config.Config) error {
			c.Server.Port, c.Cache.MemoryBytes, c.Node.Zone = 8081, 1<<30, "eu"
			c.Admin.Token = token // such a file would revoke it
			return nil
		}, []string{"node.zone", "server.port", "cache.memory", "restart"}},
		"two routes, one path": {func(c *config.Config) error {
			return errors.Join(addBucket("c", "c")(c), changeLast(c, func(b *config.Bucket) { b.PathPrefix = "/" + bucket }))
		}, []string{"already selects bucket"}},
		"an invalid origin": {func(c *config.Config) error {
			return errors.Join(addBucket("c", "c")(c), changeLast(c, func(b *config.Bucket) { b.S3.Bucket = "" }))
		}, []string{"bucket c", "no bucket"}},
	}
	c := newReloading(t, 1, nil)
	o := c.put("k", 1000, s3test.Meta{})
	c.read(0, o)
	for name, one := range cases {
		t.Run(name, func(t *testing.T) {
			c := &reloading{testCluster: c.in(t), files: c.files}
			was := c.Nodes[0].Config()
			c.write(0, func(cfg *config.Config) error { // valid changes, and an error
				cfg.Admin.Token, cfg.Buckets[0].PathPrefix = "stolen", "/moved"
				return errors.Join(addBucket("more", bucket)(cfg), one.bad(cfg))
			})
			status, _, text := c.post(0)
			if status != http.StatusUnprocessableEntity || !strings.Contains(text, "configuration_refused") {
				t.Fatalf("%d %s", status, text)
			}
			for _, word := range one.says {
				if !strings.Contains(text, word) {
					t.Errorf("%q is not in %s", word, text)
				}
			}
			if c.Nodes[0].Config() != was {
				t.Error("another configuration is in use")
			}
			if generation, last := c.last(0); generation != 1 || last == nil || !strings.Contains(last.Refused, one.says[0]) {
				t.Errorf("/admin/cluster: generation %d, %+v", generation, last)
			}
			c.read(0, o)
			for _, path := range []string{"/more/k", "/moved/k", "/c/k"} {
				if status, _ := c.status(0, path); status != 404 {
					t.Errorf("%s: %d", path, status)
				}
			}
			if status := c.operators(0, "/admin/cache/stats", nil).Status; status != 200 {
				t.Errorf("the token in use: %d", status)
			}
		})
	}
	if n := len(c.logged(0, "configuration refused, the previous one stays in use", nil)); n != len(cases) {
		t.Errorf("%d refusals in the log, want %d", n, len(cases))
	}
	if text := c.operators(0, "/metrics", nil).Text(); !strings.Contains(text, "\nrookery_config_generation 1\n") {
		t.Error("the generation is not the first")
	}
	c.requests("k", 0, 1) // the object is still cached
}

// TestRefusedReloadIsReported checks that a refused configuration is reported in /health, in a metric, and in the
// log with its position in the file, until a reload succeeds.
func TestRefusedReloadIsReported(t *testing.T) {
	c := newReloading(t, 1, nil)
	shows := func(what string, failed float64, state admin.HealthState, reasons ...string) {
		t.Helper()
		var health admin.Health
		c.operators(0, "/health", &health)
		if health.State != state || !slices.EqualFunc(health.Reasons, reasons, strings.HasPrefix) {
			t.Errorf("%s: /health: %+v, want %q", what, health, reasons)
		}
		if is := c.metrics(0)["rookery_config_reload_failed"]; is != failed {
			t.Errorf("%s: rookery_config_reload_failed %v, want %v", what, is, failed)
		}
	}
	shows("at first", 0, admin.HealthOK)
	const refused = "the new configuration is refused, the previous one stays in use: "
	for reason, bad := range map[string]file{
		"see rookery.yaml:2:1": func(*config.Config) error {
			_, _, err := config.Parse("rookery.yaml", []byte("node: {name: n}\nbukets: []\nbuckets: []"), os.LookupEnv)
			return err
		},
		"server.port: can only be changed by a restart": func(c *config.Config) error { c.Server.Port = 8081; return nil },
		"see the log": changeBucket(func(b *config.Bucket) { b.S3.Bucket = "" }),
	} {
		c.write(0, bad)
		if status, _, text := c.post(0); status != http.StatusUnprocessableEntity {
			t.Fatalf("%d %s", status, text)
		}
		shows(reason, 1, admin.HealthDegraded, refused+reason+". To do: correct the file")
	}
	lines := c.logged(0, "configuration refused, the previous one stays in use", map[string]any{"at": "rookery.yaml:2:1"})
	if len(lines) != 1 {
		t.Errorf("%d lines have the place in the file, want 1", len(lines))
	}
	c.reload(0, func(*config.Config) error { return nil })
	shows("repaired", 0, admin.HealthOK)
}

func changeLast(c *config.Config, f func(*config.Bucket)) error {
	f(&c.Buckets[len(c.Buckets)-1])
	return nil
}

// An operator's reload after an edit often meets the reload that the edit has started.
func TestAReloadWaitsForARunningOne(t *testing.T) {
	c := newReloading(t, 1, nil)
	begun, goOn := make(chan struct{}, 2), make(chan struct{})
	c.write(0, func(*config.Config) error {
		begun <- struct{}{}
		<-goOn
		return nil
	})
	first := make(chan error)
	go func() { first <- c.Nodes[0].Reload(t.Context()) }()
	<-begun
	time.AfterFunc(200*time.Millisecond, func() { close(goOn) })
	if status, done, text := c.post(0); status != http.StatusOK || done.Generation != 3 || !strings.Contains(text, `"changed": []`) {
		t.Errorf("%d %s", status, text)
	}
	if err := <-first; err != nil {
		t.Error(err)
	}
}

// TestReloadUpdatesGauges checks that the gauges of a bucket's S3 show the current origin, and
// disappear with the bucket.
func TestReloadUpdatesGauges(t *testing.T) {
	c := newReloading(t, 1, nil)
	const used = `rookery_origin_places{bucket="b",replica="primary"} `
	shows := func(what, line string, want bool) {
		t.Helper()
		if text := c.operators(0, "/metrics", nil).Text(); strings.Contains(text, line) != want {
			t.Errorf("%s: %q is there: %t", what, line, !want)
		}
	}
	shows("at first", used+fmt.Sprintln(max(50, pools.Ceiling(c.Nodes[0].Config().Cache.MemoryBytes))), true)
	c.reload(0, changeBucket(func(b *config.Bucket) { b.S3.MaxConns, b.S3.PoolGrows = 7, false }))
	shows("fewer", used+"7\n", true)
	c.write(0, func(cfg *config.Config) error { cfg.Buckets[0].S3.Bucket = ""; return nil })
	if status, _, _ := c.post(0); status != http.StatusUnprocessableEntity {
		t.Errorf("refused: %d", status)
	}
	shows("refused", used+"7\n", true)
	c.reload(0, func(cfg *config.Config) error { cfg.Buckets[0].Name = "c"; return nil })
	shows("gone", used, false)
}

func TestAFileThatNeedsARestartRevokesButGrantsNothing(t *testing.T) {
	withTokens := func(port int, names ...string) file {
		return func(cfg *config.Config) error {
			cfg.Server.Port, cfg.Admin.Tokens = port, nil
			for _, name := range names {
				cfg.Admin.Tokens = append(cfg.Admin.Tokens,
					config.AdminToken{Name: name, Token: config.Secret(name), Actions: []string{"view"}})
			}
			return nil
		}
	}
	c := newReloading(t, 1, nil)
	c.reload(0, withTokens(0, "stays", "leaves"))
	c.write(0, withTokens(8081, "stays", "comes"))
	if status, _, text := c.post(0); status != http.StatusUnprocessableEntity || !strings.Contains(text, "server.port") {
		t.Errorf("got %d %s, want a refusal of server.port", status, text)
	}
	for name, want := range map[string]int{"stays": 200, "leaves": 401, "comes": 401} {
		if got := c.withToken(name, http.MethodGet, "/admin/token", "").Status; got != want {
			t.Errorf("the token %q gets %d, want %d", name, got, want)
		}
	}
}

func TestAFileThatNeedsMoreMemoryAppliesItsOtherChanges(t *testing.T) {
	c := newReloading(t, 1, nil)
	c.put("k", 1000, s3test.Meta{})
	memory := c.Nodes[0].Config().Cache.MemoryBytes
	c.write(0, func(cfg *config.Config) error {
		cfg.Cache.MemoryBytes, cfg.Buckets[0].PathPrefix = 2*memory, "/moved"
		return nil
	})
	status, _, text := c.post(0)
	if status != http.StatusUnprocessableEntity || !strings.Contains(text, "cache.memory") {
		t.Errorf("got %d %s, want a refusal of cache.memory", status, text)
	}
	if status, _ := c.status(0, "/moved/k"); status != http.StatusOK || c.Nodes[0].Config().Cache.MemoryBytes != memory {
		t.Errorf("got %d and %d bytes of memory, want 200 and %d", status, c.Nodes[0].Config().Cache.MemoryBytes, memory)
	}
	var health admin.Health
	c.operators(0, "/health", &health)
	if len(health.Reasons) != 1 || !strings.HasPrefix(health.Reasons[0], "the new configuration needs a restart") {
		t.Errorf("got %+v, want a request for a restart", health)
	}
}
