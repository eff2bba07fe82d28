package yatagarasu

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
)

// testbed has the local addresses and directories that replace those in a configuration file.
type testbed struct {
	s3, policies, dir string // policies is the policy server, which replaces every server except S3
	port, admin       int
	redis             int // a port on which nothing listens
	// keepsBuckets leaves the names of a file's buckets at S3 as they are, instead of replacing them with bucket.
	keepsBuckets bool
}

// bucket is the bucket at S3 that all buckets of a file show.
const bucket = "b"

func newTestbed(t *testing.T, s3, policies string) testbed {
	t.Helper()
	return testbed{s3: s3, policies: policies, dir: t.TempDir(), port: ports.Port(t), admin: ports.Port(t), redis: ports.Port(t)}
}

// file writes a copy of an old file that refers only to this machine. It returns the copy's path, and values for
// the variables that the file uses.
func (p *testbed) file(t *testing.T, path string) (copied string, environment []string) {
	t.Helper()
	text := testkit.ReadFile(t, path)
	for _, name := range regexp.MustCompile(`\$\{(\w+)\}`).FindAllStringSubmatch(string(text), -1) {
		environment = append(environment, name[1]+"="+secret)
	}
	var all map[string]any
	if err := yaml.Unmarshal(text, &all); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	p.move(all)
	all["server"].(map[string]any)["address"], all["server"].(map[string]any)["port"] = "127.0.0.1", p.port
	all["metrics"] = map[string]any{"enabled": true, "address": "127.0.0.1", "port": p.admin}
	if cache, _ := all["cache"].(map[string]any); cache["disk"] == nil {
		all["node"] = map[string]any{"data_dir": filepath.Join(p.dir, "data")}
	}
	text, err := yaml.Marshal(all)
	testkit.Must(t, err)
	copied = filepath.Join(p.dir, "config.yaml")
	testkit.Must(t, os.WriteFile(copied, text, 0o600))
	return copied, environment
}

// move replaces addresses and directories in a value.
func (p *testbed) move(value any) {
	switch value := value.(type) {
	case []any:
		for _, one := range value {
			p.move(one)
		}
	case map[string]any:
		if value["region"] != nil { // it is the location of an S3 bucket
			value["endpoint"] = p.s3
			if !p.keepsBuckets {
				value["bucket"] = bucket
			}
		}
		for key, one := range value {
			switch text, _ := one.(string); {
			case text == p.s3:
			case key == "redis_url":
				value[key] = fmt.Sprint("redis://127.0.0.1:", p.redis)
			case key == "source" && strings.HasPrefix(text, "https://"): // of a watermark
				value[key] = "s3://" + bucket + "/o.png"
			case strings.Contains(text, "://"), key == "url", strings.HasSuffix(key, "_url"), strings.HasSuffix(key, "_endpoint"):
				value[key] = p.policies
			case strings.HasPrefix(text, "/var/"):
				value[key] = filepath.Join(p.dir, filepath.Base(text))
			}
			p.move(one)
		}
	}
}
