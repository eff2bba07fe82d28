package helm

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// object has the parts of a manifest that the tests read.
type object struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Rules []struct {
		Resources, Verbs []string
		Names            []string `yaml:"resourceNames"`
	}
	Spec struct {
		Strategy struct{ Type string } `yaml:"updateStrategy"`
		Template struct {
			Metadata struct{ Labels map[string]any }
			Spec     struct {
				Automount  bool        `yaml:"automountServiceAccountToken"`
				Init       []container `yaml:"initContainers"`
				Containers []container
			}
		}
	}
}

type container struct {
	Args   []string
	Mounts []struct{ Name string } `yaml:"volumeMounts"`
}

func (c container) hasToken() bool {
	return slices.Contains(c.Mounts, struct{ Name string }{"zone-token"})
}

// objects returns the chart's manifests by their kind, and their text.
func objects(t *testing.T, values ...string) (map[string][]object, string) {
	t.Helper()
	text, err := render(t, append([]string{secret, bucket}, values...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	all := map[string][]object{}
	for _, part := range strings.Split(text, "---\n")[1:] {
		var o object
		if err := yaml.Unmarshal([]byte(part), &o); err != nil {
			t.Fatalf("%v\n%s", err, part)
		}
		all[o.Kind] = append(all[o.Kind], o)
	}
	return all, text
}

// Without a cluster, an upgrade finds no present settings.
func TestWherePodsGetTheirZone(t *testing.T) {
	const old, current, upgrade = "--kube-version=1.34.9-eks-1", "--kube-version=1.35.0-gke.1", "--is-upgrade"
	const label, file = "metadata.labels['topology.kubernetes.io/zone']", "zone_file: /zone/name"
	for _, c := range []struct {
		values []string
		from   string // "" for nowhere
		auto   bool
	}{
		{[]string{old}, file, true},
		{[]string{current}, label, true},
		{[]string{old, upgrade}, "", false},
		{[]string{current, upgrade}, label, false},
		{[]string{old, upgrade, `zoneSource="machine"`, `config.cluster.spread="auto"`}, file, true},
		{[]string{old, `zoneSource="none"`, `config.cluster.spread="cluster"`}, "", false},
		{[]string{old, `zoneSource="pod"`}, label, true},
		{[]string{old, `zoneLabel="rack"`}, "metadata.labels['rack']", true},
		{[]string{old, `config.node.zone="paris"`}, "zone: paris", true},
	} {
		t.Run(strings.Join(c.values, " "), func(t *testing.T) {
			t.Parallel()
			all, text := objects(t, c.values...)
			for _, from := range []string{label, file, "metadata.labels['rack']", "zone: paris"} {
				if strings.Contains(text, from) != (from == c.from) {
					t.Errorf("%q is there: %v", from, from != c.from)
				}
			}
			if strings.Contains(text, "spread: auto") != c.auto {
				t.Errorf("spread is auto: %v", !c.auto)
			}
			pod := all["StatefulSet"][0].Spec.Template.Spec
			if want := c.from == file; (len(all["ClusterRole"]) == 1) != want || slices.ContainsFunc(pod.Init, container.hasToken) != want {
				t.Errorf("ClusterRoles %+v, init containers %+v", all["ClusterRole"], pod.Init)
			}
			if pod.Automount || pod.Containers[0].hasToken() || len(all["StatefulSet"]) != 1 || len(all["Job"]) > 0 {
				t.Errorf("want one StatefulSet whose nodes have no token, and no Job:\n%s", text)
			}
		})
	}
}

func TestZonesAreRolledByAJob(t *testing.T) {
	all, _ := objects(t, "--kube-version=1.30.0", `zones=["a", "2"]`, `autoscaling={"enabled": true, "maxReplicas": 3}`)
	for _, set := range all["StatefulSet"] {
		if _, isText := set.Spec.Template.Metadata.Labels["rookery/zone"].(string); set.Spec.Strategy.Type != "OnDelete" || !isText {
			t.Errorf("%+v", set)
		}
	}
	if len(all["Job"]) != 1 || len(all["Role"]) != 1 || len(all["ClusterRole"]) > 0 {
		t.Fatalf("%+v", all)
	}
	job := all["Job"][0]
	if job.Metadata.Annotations["helm.sh/hook"] != "post-upgrade,post-rollback" || job.Spec.Template.Metadata.Labels["app"] == "rookery" {
		t.Errorf("%+v", job)
	}
	args := strings.Join(job.Spec.Template.Spec.Containers[0].Args, " ")
	if !strings.HasSuffix(args, "--selector app=rookery --patience 645s rookery-a rookery-2") {
		t.Errorf("the Job runs %s", args)
	}
	const rights = "[{[statefulsets] [get] [rookery-a rookery-2]} {[pods] [list] " +
		"[]} {[pods/eviction] [create] [rookery-a-0 rookery-a-1 rookery-2-0]}]"
	if got := fmt.Sprint(all["Role"][0].Rules); got != rights {
		t.Errorf("the Job may %s", got)
	}
}

// A parent chart can switch the chart on and off, pass global values, and use it twice.
func TestChartAsASubchart(t *testing.T) {
	parent := t.TempDir()
	if err := os.CopyFS(filepath.Join(parent, "charts/rookery"), os.DirFS("rookery")); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"Chart.yaml": `
apiVersion: v2
name: shop
version: 1.0.0
dependencies:
  - {name: rookery, version: "*", alias: images, condition: images.enabled}
  - {name: rookery, version: "*", alias: tables, condition: tables.enabled}
  - {name: rookery, version: "*", alias: unused, condition: unused.enabled}
`,
		"values.yaml": `
global: {team: shop}
images: {enabled: true, existingSecret: s, config: &config {buckets: [{name: b, s3: {bucket: b},
  auth: {enabled: false}, cache: {ttl: 1h}}]},
  monitoring: {rules: true, dashboards: true}}
tables: {enabled: true, existingSecret: s, config: *config, fullnameOverride: tables, zones: [a]}
unused: {enabled: false}
`,
	} {
		if err := os.WriteFile(filepath.Join(parent, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	text, err := renderChart(t, parent)
	if err != nil || strings.Count(text, "kind: StatefulSet\n") != 2 {
		t.Fatalf("%v\n%.2000s", err, text)
	}
	for _, want := range []string{
		"dns+rookery-nodes:7946", "dns+tables-nodes:7946", "name: tables-rollout", "rookery-savings.json", "alert: ", `image: "rookery:1"`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q", want)
		}
	}
}
