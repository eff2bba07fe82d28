package kubernetes

import (
	"strings"
	"testing"
)

// A running release warns of its open buckets, restarts for a new version of the chart, and accepts common labels.
func TestNewChartAndLabels(t *testing.T) {
	ctx := t.Context()
	w := newWorld(ctx, t, "release")
	writeValues(t, w, 0)
	w.replace(t, "my-values.yaml", "config:\n", "replicas: 1\nconfig:\n")
	w.do(ctx, t, createSecret)
	if notes := w.must(ctx, t, install); !strings.Contains(notes, "are public: still, purged") {
		t.Errorf("helm install printed\n%s\nwant a warning of buckets without auth", notes)
	}
	w.do(ctx, t, rollout)

	before := w.must(ctx, t, uids)
	w.replace(t, "deploy/helm/rookery/Chart.yaml", "version: "+chartVersion(t), "version: 99.0.0")
	w.do(ctx, t, upgrade, rollout)
	if got := w.must(ctx, t, uids); got == before {
		t.Errorf("with a new version of the chart the pod is still %s, want a new one", got)
	}

	w.must(ctx, t, upgrade+" --set commonLabels.team=storage")
	w.do(ctx, t, rollout)
	const want = "statefulset.apps/rookery\npod/rookery-0"
	if got := w.must(ctx, t, "kubectl get statefulsets,pods -l app=rookery,team=storage -o name"); got != want {
		t.Errorf("the objects with the label are %q, want %q", got, want)
	}
	if hooks := w.must(ctx, t, "helm get hooks rookery"); strings.Count(hooks, "team: storage") != 3 {
		t.Errorf("the hooks are\n%s\nwant the label on the check's ConfigMap, Job and pod", hooks)
	}
}
