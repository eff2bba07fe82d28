package kubernetes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// The API server accepts all parts of the chart and of the Kustomize manifests that TestKubernetes does not
// install. Monitoring is left out, because its kinds exist only with the Prometheus Operator.
func TestTheServerAcceptsAllParts(t *testing.T) {
	w := newWorld(t.Context(), t, "accepted")
	writeValues(t, w, 5)
	testkit.Must(t, os.Mkdir(filepath.Join(w.dir, "all"), 0o700))
	w.write(t, "all/kustomization.yaml", `
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../deploy/kubernetes/base]
components: [../deploy/kubernetes/components/ingress, ../deploy/kubernetes/components/autoscaling]
`)
	const apply = " | kubectl apply --dry-run=server --validate=strict -f -"
	for tool, command := range map[string]string{
		"helm": "helm template rookery deploy/helm/rookery -f my-values.yaml --set autoscaling.enabled=true,ingress.enabled=true" +
			",ingress.host=s3.example.com,ingress.tlsSecret=rookery-tls",
		"kustomize": "kubectl kustomize all",
	} {
		accepted := w.must(t.Context(), t, "set -o pipefail; "+command+apply)
		for _, kind := range []string{
			"networkpolicy.networking.k8s.io", "ingress.networking.k8s.io", "horizontalpodautoscaler.autoscaling", "statefulset.apps",
		} {
			if !strings.Contains(accepted, kind+"/rookery") {
				t.Errorf("%s: no %s in\n%s", tool, kind, accepted)
			}
		}
		if strings.Contains(accepted, "Warning") {
			t.Errorf("%s: the server warns:\n%s", tool, accepted)
		}
	}
}
