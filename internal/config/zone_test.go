package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// zoneFiles writes a configuration with the node's keys and a spread. DIR in the keys is its folder.
func zoneFiles(t *testing.T, node, spread string, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	files["rookery.yaml"] = fmt.Sprintf("node: {name: n, %s}\ncluster: {spread: %s}\n"+
		"admin: {token_file: DIR/token}"+oneBucket, node, spread)
	files["token"] = "first"
	for name, text := range files {
		writeIn(t, dir, name, strings.ReplaceAll(text, "DIR", dir))
	}
	return dir
}

func writeIn(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func loadIn(dir string) (*Config, []Warning, error) {
	return Load(filepath.Join(dir, "rookery.yaml"), environment("EMPTY", ""))
}

func TestZoneFileAsPeopleSaveIt(t *testing.T) {
	for _, text := range []string{"eu-1a", "eu-1a\n", "eu-1a\r\n", "\ufeffeu-1a\r\n", "\n  eu-1a\t\n\n", inUTF16("eu-1a\r\n")} {
		dir := zoneFiles(t, "zone_file: DIR/zone", "auto", map[string]string{"zone": text})
		c, warnings, err := loadIn(dir)
		if err != nil || len(warnings) > 0 || c.Node.Zone != "eu-1a" || c.Cluster.Spread != "auto" {
			t.Fatalf("%q: %+v, %v, %v", text, c, warnings, err)
		}
		writeIn(t, dir, "rookery.yaml", string(c.Effective()))
		if again, _, err := loadIn(dir); err != nil || again.Node != c.Node {
			t.Errorf("%q: the effective configuration gives %+v, %v", text, again, err)
		}
	}
}

func TestWithoutAZoneAutoActsAsCluster(t *testing.T) {
	for _, node := range []string{
		"data_dir: /d", `zone: ""`, `zone: "${EMPTY}"`, `zone: "${UNSET:-}"`,
		"zone_file: DIR/missing", "zone_file: DIR/empty", "zone_file: DIR/blank",
	} {
		files := map[string]string{"empty": "", "blank": "\ufeff \r\n"}
		c, warnings, err := loadIn(zoneFiles(t, node, "auto", files))
		if err != nil || c.Node.Zone != "" || c.Cluster.Spread != "cluster" ||
			!strings.Contains(fmt.Sprint(warnings), "auto acts as cluster") {
			t.Errorf("%s: %+v, %v, %v", node, c, warnings, err)
		}
		if _, _, err := loadIn(zoneFiles(t, node, "zone", files)); err == nil || !strings.Contains(err.Error(), "zone needs node.zone") {
			t.Errorf("%s, with spread: zone: %v", node, err)
		}
	}
}

func TestZonesThatAreRefused(t *testing.T) {
	for node, want := range map[string]string{
		"zone: a, zone_file: DIR/two": "not both",
		`zone: "${UNSET}"`:            "${UNSET} is not set",
		"zone_file: DIR":              "is a directory",
		"zone_file: DIR/two":          "want one line",
		"zone_file: DIR/key":          "want one line",
		"zone_file: DIR/large":        "is larger than",
	} {
		files := map[string]string{"two": "a\nb\n", "key": "s3cret=", "large": strings.Repeat("a", maxSecretBytes+1)}
		_, _, err := loadIn(zoneFiles(t, node, "auto", files))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v, want %q", node, err, want)
		}
	}
}

// A changed zone needs a restart, and does not keep a running node from using new secrets.
func TestChangedZoneFile(t *testing.T) {
	dir := zoneFiles(t, "zone_file: DIR/zone", "auto", map[string]string{"zone": "a"})
	c, _, err := loadIn(dir)
	if err != nil {
		t.Fatal(err)
	}
	writeIn(t, dir, "zone", "b")
	writeIn(t, dir, "token", "second")
	if renewed, err := c.WithSecrets(c.SecretFiles().Read()); err != nil || renewed.Node.Zone != "a" || renewed.Admin.Token != "second" {
		t.Errorf("with new secrets: %+v, %v", renewed, err)
	}
	next, _, err := loadIn(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, fixed := Compare(c, next); fmt.Sprint(fixed) != "[node.zone]" {
		t.Errorf("a restart is needed for %v", fixed)
	}
}
