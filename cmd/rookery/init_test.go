package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/testkit"
)

func noVariables(string) (string, bool) { return "", false }

func written(t *testing.T, dir, name string) *config.Config {
	t.Helper()
	cfg, warnings, err := config.Load(filepath.Join(dir, name), noVariables)
	if info, _ := os.Stat(filepath.Join(dir, name)); err != nil || len(warnings) > 0 || info.Mode().Perm() != 0o600 {
		t.Fatalf("%s: %v, %v", name, warnings, err)
	}
	return cfg
}

func TestInitWritesAClustersFiles(t *testing.T) {
	dir := t.TempDir()
	args := []string{"init", "--bucket", "s3://007/", "--region", "cn-north-1", "--nodes", "10.0.0.1,b.example,fd00::3", "--dir", dir}
	if r := rookery(t, nil, args...); r.code != exitDone || !strings.Contains(r.stdout, "node-2.yaml: the configuration of b.example") {
		t.Fatalf("%+v", r)
	}
	first, last := written(t, dir, "node-1.yaml"), written(t, dir, "node-3.yaml")
	if c := last.Cluster; c.Founder != first.Node.Name || c.ElectsFounder || c.Expect != 3 || last.Node.Name != "node-3" ||
		!slices.Equal(c.Join, []string{"10.0.0.1:7946", "b.example:7946", "[fd00::3]:7946"}) ||
		!bytes.Equal(c.GossipKey, first.Cluster.GossipKey) || last.Admin.Token != first.Admin.Token {
		t.Errorf("%+v", c)
	}
	if b := first.Buckets[0]; b.S3.Bucket != "007" || !b.Auth.Enabled {
		t.Errorf("%+v", b)
	}
	policy, err := os.ReadFile(filepath.Join(dir, "iam-policy.json"))
	if err != nil || !json.Valid(policy) || !bytes.Contains(policy, []byte(`"arn:aws-cn:s3:::007/*"`)) {
		t.Errorf("%s, %v", policy, err)
	}
	testkit.Must(t, os.Remove(filepath.Join(dir, "node-1.yaml")))
	r := rookery(t, nil, args...)
	if _, err := os.Stat(filepath.Join(dir, "node-1.yaml")); err == nil || !strings.Contains(r.stderr, "node-2.yaml exists") {
		t.Errorf("a second run left a file with other secrets: %+v", r)
	}
	other := t.TempDir()
	rookery(t, nil, "init", "--bucket", "b", "--dir", other)
	if written(t, other, "rookery.yaml").Admin.Token == first.Admin.Token {
		t.Error("the token is not new")
	}
}

func TestInitAsks(t *testing.T) {
	dir := t.TempDir()
	var out bytes.Buffer
	p := &process{
		stdin: strings.NewReader("\ufeffshop\r\n\r\nhttp://127.0.0.1:9000\r\n\r\n1GiB\r\nY\r\n"), stdout: &out, stderr: &out, getenv: noVariables,
	}
	if code := runCommand(t.Context(), []string{"init", "--dir", dir}, p); code != exitDone {
		t.Fatal(&out)
	}
	cfg := written(t, dir, "rookery.yaml")
	if b := cfg.Buckets[0]; b.Name != "shop" || b.Auth.Enabled || cfg.Cache.DiskBytes != 1<<30 || !cfg.Cluster.Alone() {
		t.Errorf("%+v", b)
	}
}

func TestInitNamesTheWrongFlag(t *testing.T) {
	for args, want := range map[string]string{
		"":                         "give --bucket",
		"--bucket a/b":             "--bucket",
		"--bucket b --disk 1":      "--disk",
		"--bucket b --endpoint x":  "--endpoint",
		"--bucket b --nodes 3":     "--nodes",
		"--bucket b --nodes a,a":   "--nodes",
		"--bucket b --nodes a:1,b": "--nodes",
		"--bucket b --region ${R}": "variable",
	} {
		dir := t.TempDir()
		r := rookery(t, nil, append([]string{"init", "--dir", dir}, strings.Fields(args)...)...)
		if files, _ := os.ReadDir(dir); r.code != exitFailed || !strings.Contains(r.stderr, want) || len(files) > 0 {
			t.Errorf("%s: %+v", args, r)
		}
	}
}

func TestInitKeepsItsBucketClosed(t *testing.T) {
	const tokens = "jwt: {enabled: true, algorithm: HS256, secret: a-secret-of-at-least-thirty-two-bytes}\n"
	for flag, wantDetails := range map[string]bool{"--public": false, "--region=eu-central-1": true} {
		dir := t.TempDir()
		rookery(t, nil, "init", "--bucket", "b", "--dir", dir, flag)
		text, textErr := os.ReadFile(filepath.Join(dir, "rookery.yaml"))
		policy, policyErr := os.ReadFile(filepath.Join(dir, "iam-policy.json"))
		testkit.Must(t, textErr, policyErr, os.WriteFile(filepath.Join(dir, "later.yaml"), append(text, tokens...), 0o600))
		if b := written(t, dir, "later.yaml").Buckets[0]; b.Auth.JWT.Enabled || b.AnonymousVersions {
			t.Errorf("%s: got tokens %t and anonymous versions %t, want neither", flag, b.Auth.JWT.Enabled, b.AnonymousVersions)
		}
		for _, action := range []string{"Tagging", "VersionTagging", "Attributes", "VersionAttributes"} {
			if got := bytes.Contains(policy, []byte(`"s3:GetObject`+action+`"`)); got != wantDetails || !json.Valid(policy) {
				t.Errorf("%s: got %s, want JSON that allows s3:GetObject%s: %t", flag, policy, action, wantDetails)
			}
		}
	}
}
