package compose

import (
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"rookery/internal/config"
	"rookery/internal/testkit"
)

// The nodes' containers set the variables that the configuration uses, and allow enough time for a shutdown.
func TestConfigurationFitsTheContainers(t *testing.T) {
	text := testkit.ReadFile(t, "../../../docker-compose.cluster.yml")
	var file struct {
		Node struct {
			Environment map[string]string
			Grace       string `yaml:"stop_grace_period"`
		} `yaml:"x-node"`
	}
	testkit.Must(t, yaml.Unmarshal(text, &file))
	var c *config.Config
	for _, redisURL := range []string{"", "redis://valkey"} {
		var warnings []config.Warning
		var err error
		c, warnings, err = config.Load("../../../deploy/compose/rookery.yaml", func(name string) (string, bool) {
			value, ok := file.Node.Environment[name]
			if name == "REDIS_URL" {
				return redisURL, ok
			}
			_, initial, _ := strings.Cut(value, ":-")
			return strings.TrimSuffix(initial, "}"), ok
		})
		if err != nil || len(warnings) > 0 || (c.Cache.Redis == nil) != (redisURL == "") {
			t.Fatal(redisURL, err, warnings)
		}
	}
	const closing = 10 * time.Second // docs/guide/operations.md, "How long a stop takes"
	if grace, err := time.ParseDuration(file.Node.Grace); err != nil || grace < c.Server.Drain+c.Server.BodyDrain+closing {
		t.Errorf("nodes are killed after %s: %v", grace, err)
	}
}
