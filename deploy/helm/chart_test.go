package helm

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"rookery/internal/config"
)

const secret = `existingSecret="rookery"`

// The chart explains what is missing, and refuses values that it does not know.
func TestChartRefuses(t *testing.T) {
	for _, c := range []struct {
		values []string
		want   string
	}{
		{[]string{bucket}, "kubectl create secret generic rookery"},
		{[]string{secret}, "config.buckets is empty"},
		{[]string{secret, bucket, `config.server={"prot": 80}`}, "prot"},
		{[]string{secret, bucket, "httpRoute.enabled=true"}, "httpRoute.parentRefs is empty"},
		{[]string{secret, bucket, `replica=5`}, "replica"},
		{[]string{secret, bucket, `zones=["a"]`, `zoneLabel="topology.kubernetes.io/zone"`}, "not both"},
		{[]string{secret, bucket, `zones=["a", "a"]`}, "zones"},
		{[]string{secret, bucket, `zoneSource="node"`}, "zoneSource"},
		{[]string{secret, bucket, `zoneSource="none"`, `zoneLabel="zone"`}, "zoneLabel is for zoneSource: pod"},
		{[]string{secret, bucket, `zoneSource="none"`, `config.cluster.spread="zone"`}, "the pods have no zone"},
		{[]string{secret, bucket, `zones=["a"]`, `config.node.zone_file="/z"`}, "only one of"},
		{[]string{secret, bucket, `volume.size="much"`}, "volume"},
		{[]string{secret, bucket, `config.server={"drain": "9s"}`}, "shutdown.drain"},
		{[]string{secret, bucket, `config.node.name="one"`}, "node.name would be the same"},
		{[]string{secret, bucket, `config.cluster.advertise="a:1"`}, "advertise would be the same"},
		{[]string{secret, bucket, `config.server.address="127.0.0.1"`}, "loopback"},
		{[]string{secret, bucket, `config.node.data_dir="/data"`}, "no volume is mounted at /data"},
		{[]string{secret, bucket, `config.audit_log={"enabled": true, "file": {"path": "/var/log/a"}}`}, "no volume is mounted"},
		{[]string{secret, bucket, `volume.emptyDir=true`, `disks=[{"size": "1Ti"}]`}, "volume.emptyDir"},
		{[]string{secret, bucket, `image.digest="0.6.0"`}, "digest"},
		{[]string{secret, videoBucket, `image.digest="` + digestA + `"`}, "set image.mediaDigest"},
		{[]string{secret, bucket, `commonLabels={"cost-centre": 7}`}, "commonLabels"},
		{[]string{secret, bucket, `monitoring={"rules": true, "disabledAlerts": ["NodeGone"]}`}, `no alert "NodeGone"`},
		{[]string{secret, bucket, daemonSet, `daemonSet.volume={"request": true, "hostPath": "/a"}`}, "only one of"},
		{[]string{secret, bucket, daemonSet, diskRequest, `daemonSet.resources.limits.ephemeral-storage="1Gi"`}, "is above"},
	} {
		if text, err := render(t, c.values...); err == nil || !strings.Contains(text, c.want) {
			t.Errorf("%v: %v, want an error with %q\n%s", c.values, err, c.want, text)
		}
	}
}

// configured returns the configuration of the nodes that the chart installs, and the StatefulSet's text.
func configured(t *testing.T, values ...string) (c *config.Config, statefulSet string) {
	t.Helper()
	text, err := render(t, append([]string{secret, bucket}, values...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	all := templates(text)
	var file struct{ Data map[string]string }
	if err := yaml.Unmarshal([]byte(all["configmap"][0]), &file); err != nil {
		t.Fatal(err)
	}
	c, warnings, err := config.Parse("rookery.yaml", []byte(file.Data["rookery.yaml"]),
		func(string) (string, bool) { return "rookery-0", true })
	if err != nil || len(warnings) > 0 {
		t.Fatalf("%v %v\n%s", err, warnings, file.Data["rookery.yaml"])
	}
	return c, all["statefulset"][0]
}

// The sizes of the cache and the time to stop follow from the pods' values.
func TestChartDerivesTheConfiguration(t *testing.T) {
	c, pods := configured(t, `resources.limits.memory="6Gi"`, `volume.size="220Gi"`,
		"shutdown.drain=60", "replicas=5", `config.log={"level": "debug"}`)
	const gib = 1 << 30
	if c.Cache.MemoryBytes != 4*gib || c.Cache.DiskBytes != 200*gib || c.Cluster.Expect != 3 || c.Log.Level.String() != "DEBUG" {
		t.Errorf("%+v, %+v, %v", c.Cache, c.Cluster, c.Log.Level)
	}
	for _, want := range []string{"terminationGracePeriodSeconds: 100", "replicas: 5"} {
		if !strings.Contains(pods, want) {
			t.Errorf("no %q in\n%s", want, pods)
		}
	}
}

// Each zone has a StatefulSet whose pods run there and know it. All nodes have the same founder, which is one of
// them.
func TestChartWithZones(t *testing.T) {
	text, err := render(t, secret, bucket, `zones=["eu-1a", "eu-1b", "eu-1c"]`,
		"replicas=5", "autoscaling.enabled=false", `config.cluster={"spread": "auto"}`)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	sets := templates(text)["statefulset"]
	if len(sets) != 3 {
		t.Fatalf("%d StatefulSets", len(sets))
	}
	for i, zone := range []string{"eu-1a", "eu-1b", "eu-1c"} {
		for _, want := range []string{
			"name: rookery-" + zone + "\n", "replicas: " + []string{"2", "2", "1"}[i] + "\n", "{name: ZONE, value: " + zone + "}",
			`{"key":"topology.kubernetes.io/zone","operator":"In","values":["` + zone + `"]}`,
			"selector: {matchLabels: {app: rookery, rookery/zone: " + zone + "}}",
			"serviceName: rookery-nodes",
		} {
			if !strings.Contains(sets[i], want) {
				t.Errorf("%s: no %q in\n%s", zone, want, sets[i])
			}
		}
	}
	for _, want := range []string{"founder: rookery-eu-1a-0", "zone: ${ZONE}", "expect: 3"} {
		if !strings.Contains(templates(text)["configmap"][0], want) {
			t.Errorf("the configuration has no %q", want)
		}
	}
}

func TestRecoveryExpectsMoreThanHalfOfThePods(t *testing.T) {
	for replicas, want := range map[string]string{"3": "expect: 3\n", "6": "expect: 4\n", "9": "expect: 5\n"} {
		text, err := render(t, secret, bucket, "replicas="+replicas, `config.cluster={"recover_after": "5m"}`)
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		if got := templates(text)["configmap"][0]; !strings.Contains(got, want) {
			t.Errorf("with %s replicas the configuration is\n%s\nwant %q in it", replicas, got, want)
		}
	}
}

// Pods restart for a change that a running node may not apply, and for no other.
func TestChartRestartsPodsOnlyIfNeeded(t *testing.T) {
	pods := func(values ...string) string {
		_, text := configured(t, values...)
		return text
	}
	before := pods()
	for value, restarts := range map[string]bool{
		`config.buckets=[{"name": "other", "s3": {"bucket": "other"}, "auth": {"enabled": false}, "cache": {"ttl": "1h"}}]`: false,
		`config.log={"level": "debug", "access_filter": {"statuses": ["5xx"]}}`:                                             false,
		`config.server={"rate_limits": {"total": {"requests_per_second": 5}}}`:                                              false,
		`config.cache={"freshness": {"default": "2h"}}`:                                                                     false,
		`config.log={"format": "json"}`:                                                                                     true,
		`config.cluster={"lease": "6s"}`:                                                                                    true,
		`config.cache={"finish_abandoned": 0}`:                                                                              true,
		`config.observability={"tracing": {"enabled": true, "endpoint": "http://traces:4318"}}`:                             true,
	} {
		if got := pods(value) != before; got != restarts {
			t.Errorf("%s: restarts %v, want %v", value, got, restarts)
		}
	}
}

func TestChartIsClean(t *testing.T) {
	helm, err := exec.LookPath("helm")
	if err != nil {
		t.Skip("helm is missing")
	}
	text, err := exec.CommandContext(t.Context(), helm, "lint", "--strict", "rookery",
		"--set-json", secret, "--set-json", bucket).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, text)
	}
}

// The example and all components of Kustomize render, and none has a Service that is open to the outside.
func TestKustomizeRenders(t *testing.T) {
	kubectl, err := exec.LookPath("kubectl")
	if err != nil {
		t.Skip("kubectl is missing")
	}
	for folder, want := range map[string][]string{
		"overlays/example": {
			"kind: StatefulSet", "kind: NetworkPolicy", "storage: 220Gi",
			"kind: ClusterRoleBinding", "name: zone-token", "image: registry.example.com/rookery:" + chartVersion(t),
		},
		"overlays/demo": {"kind: Secret", "image: rookery:latest", "- demo"},
		"../helm/testdata/all": {
			"kind: PodMonitor", "topology.kubernetes.io/zone']", "mountPath: /zone", "kind: PrometheusRule",
			"rookery-savings.json", "kind: Ingress", "kind: HorizontalPodAutoscaler",
		},
	} {
		text, err := exec.CommandContext(t.Context(), kubectl, "kustomize", "../kubernetes/"+folder).CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v\n%s", folder, err, text)
		}
		if got := regexp.MustCompile("type: (LoadBalancer|NodePort)").Find(text); got != nil {
			t.Errorf("%s has a Service with %s, want only ClusterIP", folder, got)
		}
		for _, part := range want {
			if !strings.Contains(string(text), part) {
				t.Errorf("%s has no %q", folder, part)
			}
		}
	}
}

func TestProbesSpeakTLSOnlyIfTheNodeDoes(t *testing.T) {
	for tls, want := range map[string]string{`{"cert": "c", "key": "k"}`: `"scheme":"HTTPS"`, `{"client_ca": "ca"}`: `"scheme":"HTTP"`} {
		out, err := render(t, secret, bucket, "config.server.tls="+tls)
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: no %q: %v", tls, want, err)
		}
	}
}
