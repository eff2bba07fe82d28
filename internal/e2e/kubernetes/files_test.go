package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/releases"
)

// writeValues writes the chart's values, with the image that make test-k8s builds. drain is server.drain in seconds.
func writeValues(t *testing.T, w *world, drain int) {
	t.Helper()
	config := strings.ReplaceAll(strings.TrimSpace(w.bucketsYAML()), "\n", "\n  ")
	w.write(t, "my-values.yaml", fmt.Sprintf(`
existingSecret: rookery
image: {repository: rookery, tag: test}
service: {type: NodePort}
resources: {requests: {cpu: 50m, memory: 600Mi}, limits: {memory: 600Mi}}
volume: {size: 2Gi}
shutdown: {drain: %d}
config:
  %s
`, drain, config))
}

const (
	mine        = "deploy/kubernetes/overlays/mine"
	copyExample = "cp -r deploy/kubernetes/overlays/example deploy/kubernetes/overlays/mine"
)

// writeOverlay writes a Kustomize overlay, which begins as a copy of the example.
func writeOverlay(t *testing.T, w *world, drain int) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(w.dir, mine)); err != nil {
		w.do(t.Context(), t, copyExample)
	}
	w.replace(t, mine+"/kustomization.yaml", "newName: registry.example.com/rookery, ", "", `"`+chartVersion(t)+`"`, "test",
		"namespace: default", "namespace: "+w.namespace)
	w.replace(t, mine+"/service.yaml", "ClusterIP", "NodePort")
	w.replace(t, mine+"/nodes.yaml", `cpu: "2", memory: 6Gi`, "cpu: 50m, memory: 600Mi", "memory: 6Gi", "memory: 600Mi", "220Gi", "2Gi")
	w.write(t, mine+"/rookery.yaml", fmt.Sprintf(`
node: {name: "${POD_NAME}", zone_file: /zone/name}
server: {drain: %ds}
admin: {address: 0.0.0.0, token_file: /secrets/admin_token}
cluster: {join: ["dns+rookery-nodes:7946"], gossip_key_file: /secrets/gossip_key, expect: 3, spread: auto}
cache: {memory: 400MiB, disk: 1800MiB}
%s`, drain, w.bucketsYAML()))
}

func chartVersion(t *testing.T) string {
	t.Helper()
	text := testkit.ReadFile(t, "../../../deploy/helm/rookery/Chart.yaml")
	_, rest, _ := strings.Cut(string(text), "\nversion: ")
	return strings.Fields(rest)[0]
}

// oldChart is the folder with the chart of the previous release, after copyOldChart.
const oldChart = "old/deploy/helm/rookery"

func (w *world) copyOldChart(t *testing.T) {
	t.Helper()
	root, err := filepath.Abs("../../..")
	testkit.Must(t, err)
	w.must(t.Context(), t, fmt.Sprintf("set -o pipefail; git -C '%s' archive --prefix=old/ %s deploy/helm/rookery | tar -x",
		root, releases.Previous.Commit))
}

// replace replaces texts in a file by others.
func (w *world) replace(t *testing.T, path string, pairs ...string) {
	t.Helper()
	text := testkit.ReadFile(t, filepath.Join(w.dir, path))
	w.write(t, path, strings.NewReplacer(pairs...).Replace(string(text)))
}
