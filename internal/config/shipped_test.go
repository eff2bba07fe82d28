package config_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rookery/internal/cli/setup"
	"rookery/internal/config"
	"rookery/internal/testkit"
	"rookery/internal/testkit/cuts"
)

func hasPublicBucket(c *config.Config) bool {
	return slices.ContainsFunc(c.Buckets, func(b config.Bucket) bool { return cuts.IsPublic(&b) })
}

func glob(t *testing.T, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("%s: got no file (%v)", pattern, err)
	}
	return paths
}

// Only the files for a first look are public.
func TestNoCutOpensAShippedFile(t *testing.T) {
	for pattern, wantPublic := range map[string]bool{
		"packages/rookery.yaml": false, "kubernetes/base/rookery.yaml": false, "kubernetes/overlays/example/rookery.yaml": false,
		"kubernetes/overlays/demo/rookery.yaml": true, "compose/rookery.yaml": true, "single.yaml": true, "three-nodes/*.yaml": true,
	} {
		for _, path := range glob(t, "../../deploy/"+pattern) {
			text := strings.Replace(string(testkit.ReadFile(t, path)), "bucket:  ", "bucket: acme ", 1) // the package's first edit
			if got := hasPublicBucket(cuts.Check(t, path, text)); got != wantPublic {
				t.Errorf("%s: got a public bucket %t, want %t", path, got, wantPublic)
			}
		}
	}
}

func TestNoCutOpensAFileOfInit(t *testing.T) {
	for flags := range 8 {
		s := setup.Settings{
			Buckets: []string{"one", "two"}, Region: "eu-central-1", Memory: "512MiB", Disk: "10GiB", DataDir: "/data",
			Public: flags&1 != 0, Writes: flags&2 != 0,
		}
		if flags&4 != 0 {
			s.Hosts, s.Endpoint, s.TTL = []string{"a.test", "b.test", "c.test"}, "https://s3.test", "1h"
		}
		files, err := setup.Files(s)
		testkit.Must(t, err)
		files = slices.DeleteFunc(files, func(f setup.File) bool { return !strings.HasSuffix(f.Name, ".yaml") })
		if len(files) == 0 {
			t.Fatalf("%+v: got no configuration", s)
		}
		for _, f := range files {
			if got := hasPublicBucket(cuts.Check(t, f.Name, f.Text)); got != s.Public {
				t.Errorf("%+v: got a public bucket %t, want %t", s, got, s.Public)
			}
		}
	}
}

func TestNoCutOpensAFileOfMigrate(t *testing.T) {
	for _, path := range slices.Concat(glob(t, "testdata/old/*.yaml"), glob(t, "../e2e/yatagarasu/testdata/*.yaml")) {
		text, err := config.Migrate(path, os.LookupEnv)
		testkit.Must(t, err)
		cuts.Check(t, path, string(text))
	}
}
