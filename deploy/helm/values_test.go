package helm

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

const (
	diskRequest = "daemonSet.volume.request=true"
	route       = `httpRoute={"enabled": true, "parentRefs": [{"name": "public"}], "hostnames": ["*.example.com"]}`
)

func TestHTTPRouteLeadsToTheService(t *testing.T) {
	const tls = `config.server.tls={"cert": "/secrets/cert", "key": "/secrets/key"}`
	const begin = `spec: parentRefs: - {"group":"gateway.networking.k8s.io","kind":"Gateway","name":"public"} ` +
		`hostnames: ["*.example.com"] rules: - matches: [{path: {type: PathPrefix, value: /}}] ` +
		`backendRefs: [{group: "", kind: Service, name: rookery, weight: 1, port: `
	for value, want := range map[string]string{
		"replicas=3":              `80}] timeouts: {"request":"0s"}`,
		tls:                       `443}] timeouts: {"request":"0s"}`,
		"httpRoute.timeouts=null": `80}]`,
	} {
		if got := strings.Join(strings.Fields(rendered(t, route, value)["httproute"][0]), " "); !strings.HasSuffix(got, begin+want) {
			t.Errorf("%s: got %s, want it to end with %s", value, got, begin+want)
		}
	}
}

// A mesh attaches a route to a Service, whose group is empty.
func TestHTTPRouteKeepsTheKindOfItsParent(t *testing.T) {
	const parent = `{"group":"","kind":"Service","name":"s3"}`
	if got := rendered(t, route, "httpRoute.parentRefs=["+parent+"]")["httproute"][0]; !strings.Contains(got, parent) {
		t.Errorf("got %s, want the parent %s", got, parent)
	}
}

func TestMinReadySeconds(t *testing.T) {
	for values, want := range map[string]string{
		"replicas=3": "", "minReadySeconds=null": "", "minReadySeconds=3": "3", "volume.emptyDir=true": "10",
		"volume.emptyDir=true minReadySeconds=3": "10", "volume.emptyDir=true minReadySeconds=60": "60",
	} {
		_, rest, _ := strings.Cut(rendered(t, strings.Fields(values)...)["statefulset"][0], "  minReadySeconds: ")
		if got, _, _ := strings.Cut(rest, "\n"); got != want {
			t.Errorf("%s: got minReadySeconds %q, want %q", values, got, want)
		}
	}
}

// Each object and pod gets the common labels. Nothing else changes, so selectors and claims stay the same.
func TestCommonLabels(t *testing.T) {
	type metadata struct{ Labels map[string]any }
	text := withAllParts(t, `commonLabels={"team": "7", "app": "other", "app.kubernetes.io/name": "other"}`)
	for _, part := range strings.Split(text, "---\n")[1:] {
		var o struct {
			Metadata metadata
			Spec     struct{ Template *struct{ Metadata metadata } }
		}
		if err := yaml.Unmarshal([]byte(part), &o); err != nil {
			t.Fatal(err)
		}
		labelled := []metadata{o.Metadata}
		if o.Spec.Template != nil {
			labelled = append(labelled, o.Spec.Template.Metadata)
		}
		lacksLabel := slices.ContainsFunc(labelled, func(m metadata) bool { return m.Labels["team"] != "7" })
		if lacksLabel || strings.Count(part, "team: ") != len(labelled) {
			t.Errorf("got\n%.2000s\nwant the label team on the object and its pods, and nowhere else", part)
		}
	}
	if regexp.MustCompile(` +team: "7"\n`).ReplaceAllString(text, "") != withAllParts(t) {
		t.Error("commonLabels changes other lines, want only the new label")
	}
}

func TestSpecificLabelsReplaceCommonOnes(t *testing.T) {
	all := rendered(t, `commonLabels={"team": "common"}`, `podLabels={"team": "pod"}`,
		`monitoring={"podMonitor": true, "labels": {"team": "monitor"}}`)
	for name, want := range map[string][]string{"statefulset": {"common", "pod"}, "monitoring": {"monitor"}} {
		if got := matches(`team: (\w+)`, all[name][0]); !slices.Equal(got, want) {
			t.Errorf("%s has the teams %v, want %v", name, got, want)
		}
	}
}

func TestDaemonSetRequestsItsDisk(t *testing.T) {
	for want, values := range map[string][]string{
		"":     nil,
		"9Gi":  {diskRequest, `daemonSet.volume.size="9Gi"`},
		"60Gi": {diskRequest, `daemonSet.resources.requests.ephemeral-storage="60Gi"`},
	} {
		all := rendered(t, append(values, daemonSet, `zoneSource="none"`)...)
		if got := strings.Join(matches(`ephemeral-storage: (\S+)`, all["daemonset"][2]), " "); got != want {
			t.Errorf("%v: the DaemonSet requests %q, want %q", values, got, want)
		}
		if got := all["statefulset"][0]; strings.Contains(got, "ephemeral-storage") {
			t.Errorf("%v: the StatefulSet is\n%s\nwant no request for a disk", values, got)
		}
	}
}

// Any alert can be turned off, and all other rules stay.
func TestDisabledAlerts(t *testing.T) {
	const rule = `(?m)^[ -]+(?:alert|record): (\S+)`
	full := rendered(t, "monitoring.rules=true")["monitoring"][0]
	alerts := matches(`- alert: (\S+)`, full)
	for _, off := range [][]string{{"RookeryNodeGone", "RookeryErrors"}, alerts} {
		list, err := json.Marshal(off)
		if err != nil {
			t.Fatal(err)
		}
		got := matches(rule, rendered(t, "monitoring.rules=true", "monitoring.disabledAlerts="+string(list))["monitoring"][0])
		want := slices.DeleteFunc(matches(rule, full), func(name string) bool { return slices.Contains(off, name) })
		if len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("without %v the rules are %v, want %v", off, got, want)
		}
	}
}

func TestTargetOfTheAutoscaler(t *testing.T) {
	for value, want := range map[string]string{
		"replicas=3":                    "AverageValue, averageValue: 700m",
		"resources.requests=null":       "AverageValue, averageValue: 700m",
		"resources.limits.cpu=4":        "AverageValue, averageValue: 700m",
		"resources.limits.cpu=0.5":      "AverageValue, averageValue: 350m",
		`resources.limits.cpu="250m"`:   "Utilization, averageUtilization: 70",
		`resources.requests.cpu="24"`:   "Utilization, averageUtilization: 70",
		"autoscaling.cpuUtilization=50": "Utilization, averageUtilization: 50",
	} {
		got := matches(`target: \{type: (.*?)\}`, rendered(t, "autoscaling.enabled=true", value)["autoscaling"][0])
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%s: the target is %v, want %s", value, got, want)
		}
	}
}
