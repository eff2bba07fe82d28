package helm

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const videoBucket = `config.buckets=[{"name": "films", "s3": {"bucket": "films"}, "auth": {"enabled": false}, ` +
	`"cache": {"ttl": "1h"}, "video": {"enabled": true}}]`

var digestA, digestB = "sha256:" + strings.Repeat("a", 64), "sha256:" + strings.Repeat("b", 64)

// matches returns the first group of each match of a pattern.
func matches(pattern, text string) (all []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	return all
}

func chartVersion(t *testing.T) string {
	t.Helper()
	return matches(`\nversion: (\S+)`, string(read(t, "rookery/Chart.yaml")))[0]
}

// withAllParts renders every object that the chart can render without a cluster.
func withAllParts(t *testing.T, values ...string) string {
	t.Helper()
	text, err := render(t, append([]string{
		secret, bucket, daemonSet, `zones=["a", "b"]`, `zoneSource="machine"`, "ingress.enabled=true", "autoscaling.enabled=true",
		`monitoring={"podMonitor": true, "rules": true, "dashboards": true}`, route,
	}, values...)...)
	if err != nil {
		t.Fatalf("%v: %v\n%s", values, err, text)
	}
	return text
}

func TestPodsHaveTheVersionOfTheChart(t *testing.T) {
	got := matches(`\n {8}rookery/chart-version: "(.*)"`, withAllParts(t))
	if want := slices.Repeat([]string{chartVersion(t)}, 3); !slices.Equal(got, want) {
		t.Errorf("the pods of two StatefulSets and the DaemonSet have the versions %v, want %v", got, want)
	}
}

func TestManualHasTheTagOfTheRelease(t *testing.T) {
	want, found := chartVersion(t), 0
	err := filepath.WalkDir("../../docs", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".md" {
			return err
		}
		text := string(read(t, path))
		if strings.Contains(text, "charts/rookery:") {
			t.Errorf("%s has a chart's address with a tag, which Helm 3.16 refuses: want --version", path)
		}
		for _, command := range matches(`(helm (?:install|upgrade(?: --install)?) [^-\s][^\n\x60]*)`, text) {
			found++
			if !strings.Contains(command+" ", " --version "+want+" ") {
				t.Errorf("%s has %q, want it with --version %s", path, command, want)
			}
		}
		for _, got := range matches(`example\.com/rookery(?::|, tag: ")([\w.]+)`, text) {
			if got != want {
				t.Errorf("%s has the tag %s, want %s", path, got, want)
			}
		}
		return nil
	})
	if err != nil || found == 0 {
		t.Errorf("found %d commands of Helm (%v), want at least one", found, err)
	}
}

func TestAllContainersHaveTheImage(t *testing.T) {
	digest, mediaDigest := `image.digest="`+digestA+`"`, `image.mediaDigest="`+digestB+`"`
	for want, values := range map[string][]string{
		"rookery:1":                nil,
		"rookery:7":                {`image.tag="7"`},
		"rookery-media:1":          {videoBucket},
		"rookery@" + digestA:       {digest, mediaDigest},
		"rookery:7@" + digestA:     {digest, `image.tag="7"`},
		"rookery-media@" + digestB: {digest, mediaDigest, videoBucket},
	} {
		if got := slices.Compact(matches(` image: "(.*)"`, withAllParts(t, values...))); !slices.Equal(got, []string{want}) {
			t.Errorf("%v: the images are %v, want %s", values, got, want)
		}
	}
}
