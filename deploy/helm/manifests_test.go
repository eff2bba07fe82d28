package helm

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// manifests are the folders of deploy/kubernetes, and the chart's templates and values they are made from.
var manifests = []struct {
	folder    string
	templates []string
	values    []string
}{
	{"base", []string{"statefulset", "services", "disruption", "networkpolicy", "serviceaccount"}, []string{"zoneSource=none"}},
	// The PodMonitor's job has the namespace in its name, which an overlay chooses.
	{"components/monitoring", []string{"monitoring"}, []string{"monitoring.podMonitor=true", "monitoring.rules=true", "monitoring.job=.+"}},
	{
		"components/ingress",
		[]string{"ingress"},
		[]string{"ingress.enabled=true", "ingress.host=s3.example.com", "ingress.tlsSecret=rookery-tls"},
	},
	// With a whole core the target is a percentage, which follows an overlay's own request.
	{"components/autoscaling", []string{"autoscaling"}, []string{"autoscaling.enabled=true", "resources.requests.cpu=1"}},
}

// bucket is the least that the chart needs beside a Secret.
const bucket = `config.buckets=[{"name": "products", "s3": {"bucket": "acme-products", "region": "eu-central-1"}, ` +
	`"auth": {"enabled": false}, "cache": {"profile": "strict"}}]`

// render returns the chart's manifests, or the error's text.
func render(t *testing.T, values ...string) (string, error) {
	t.Helper()
	return renderChart(t, "rookery", values...)
}

// renderChart renders the chart in a folder. A value that starts with -- is a flag of helm template.
func renderChart(t *testing.T, folder string, values ...string) (string, error) {
	t.Helper()
	helm, err := exec.LookPath("helm")
	if err != nil {
		t.Skip("helm is missing")
	}
	args := []string{"template", "rookery", folder}
	for _, value := range values {
		if !strings.HasPrefix(value, "--") {
			args = append(args, "--set-json")
		}
		args = append(args, value)
	}
	text, err := exec.CommandContext(t.Context(), helm, args...).CombinedOutput()
	return string(text), err
}

// templates returns the output of each template.
func templates(text string) map[string][]string {
	all := map[string][]string{}
	for _, part := range strings.Split(text, "---\n")[1:] {
		source, body, _ := strings.Cut(part, "\n")
		name := strings.TrimSuffix(filepath.Base(source), ".yaml")
		all[name] = append(all[name], strings.TrimSpace(body)+"\n")
	}
	return all
}

// Kustomize and the chart install the same: the manifests of one are made from the other.
func TestManifestsAreThoseOfTheChart(t *testing.T) {
	for _, m := range manifests {
		values := []string{`existingSecret="rookery"`, bucket}
		for _, value := range m.values {
			key, word, _ := strings.Cut(value, "=")
			if word != "true" {
				word = `"` + word + `"`
			}
			values = append(values, key+"="+word)
		}
		text, err := render(t, values...)
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		all := templates(text)
		for _, name := range m.templates {
			if len(all[name]) == 0 {
				t.Fatalf("%s renders nothing", name)
			}
			body := "# Made from deploy/helm/rookery: go test ./deploy/helm -update\n" + strings.Join(all[name], "---\n")
			generated(t, filepath.Join("../kubernetes", m.folder, name+".yaml"), []byte(withoutDerived(body)))
		}
	}
}

// withoutDerived removes what Kustomize cannot compute from an overlay's sizes and configuration. The
// nodes derive their memory limit from cache.memory.
func withoutDerived(text string) string {
	lines := slices.DeleteFunc(strings.SplitAfter(text, "\n"), func(line string) bool {
		return strings.Contains(line, "rookery/restart") ||
			strings.Contains(line, "# Changes with the parts")
	})
	return strings.Join(lines, "")
}
