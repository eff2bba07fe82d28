package kubernetes

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const (
	addZones      = upgrade + " --set zoneSource=machine,config.cluster.spread=auto"
	restartByHelm = upgrade + ` --set-string podAnnotations.restarted="$(date +%s)" --timeout 30m`
	allReady      = "kubectl wait --for=condition=Ready pod -l app=rookery --timeout=5m"
)

// TestZonesRollOneByOne installs a StatefulSet for each of three zones, first with the previous release's chart.
func TestZonesRollOneByOne(t *testing.T) {
	ctx := t.Context()
	w := newWorld(ctx, t, "zones")
	w.pods = []string{"rookery-a-0", "rookery-b-0", "rookery-c-0"}
	w.copyOldChart(t)
	// No machine is in these zones, so the test inverts the pods' affinity.
	w.replace(t, oldChart+"/templates/_pods.tpl", `"operator" "In"`, `"operator" "NotIn"`)
	w.replace(t, "deploy/helm/rookery/templates/_pods.tpl", `"operator" "In"`, `"operator" "NotIn"`)
	configure := func(drain int, config string) {
		writeValues(t, w, drain)
		w.replace(t, "my-values.yaml", "config:\n", "zones: [a, b, c]\nconfig:\n"+config)
	}
	w.do(ctx, t, createSecret)
	const oneRing = "  cluster: {spread: cluster}\n"
	configure(5, oneRing)
	w.must(ctx, t, "helm install rookery "+oldChart+" -f my-values.yaml --wait")
	w.do(ctx, t, allReady)
	w.client.find(ctx, t, w)
	objects := w.fill(ctx, t, "first")
	roll := func(name string, replaced int, do func()) {
		pods := w.watchPods(ctx, t)
		w.under(ctx, t, objects, step{name: name, do: do})
		down, started := pods.end()
		t.Logf("%s: %d pods started, and at most %d were down at a time", name, started, down)
		if down > 1 || started != replaced {
			t.Errorf("%s: want %d started pods, and at most one down", name, replaced)
		}
	}

	roll("from-previous", 3, func() { configure(6, oneRing); w.do(ctx, t, upgrade); w.has(ctx, t, "spread: cluster") })
	roll("upgrade", 3, func() {
		configure(7, "  cluster: {spread: auto}\n")
		w.do(ctx, t, upgrade)
		w.has(ctx, t, "spread: auto")
	})
	w.isIn(ctx, t, "rookery-b-0", "b")
	roll("no-change", 0, func() { w.do(ctx, t, upgrade) })
	roll("restart", 3, func() { w.do(ctx, t, restartByHelm) })
	roll("broken-upgrade", 2, func() { // the first pod is replaced, and then put back
		const unchecked = " --set checkUpgrades=false,config.admin.token_file=/missing --timeout 40s"
		if text, err := w.other(ctx, upgrade+unchecked); err == nil {
			t.Errorf("an upgrade whose pods cannot start has succeeded:\n%s", text)
		}
		w.do(ctx, t, rollback)
	})
	roll("rollback", 3, func() { w.must(ctx, t, rollback+" 2"); w.has(ctx, t, "drain: 6s") })
	if left := w.must(ctx, t, "kubectl get jobs,roles -o name"); left != "role.rbac.authorization.k8s.io/rookery-rollout" {
		t.Errorf("after the hooks there are:\n%s", left)
	}
}

// TestPodsGetTheirZone installs one StatefulSet, first with the previous release's chart.
func TestPodsGetTheirZone(t *testing.T) {
	ctx := t.Context()
	w := newWorld(ctx, t, "zone")
	w.copyOldChart(t)
	writeValues(t, w, 0)
	w.replace(t, "my-values.yaml", "config:\n", "replicas: 1\nconfig:\n")
	w.do(ctx, t, createSecret)
	w.must(ctx, t, "helm install rookery "+oldChart+" -f my-values.yaml --set zoneSource=none")
	check := func(spread string, hasRole bool) {
		t.Helper()
		w.do(ctx, t, rollout)
		w.has(ctx, t, "spread: "+spread)
		if role := w.must(ctx, t, "kubectl get clusterrole --ignore-not-found "+w.clusterRole("helm")); (role != "") != hasRole {
			t.Errorf("ClusterRole %q, want one: %v", role, hasRole)
		}
	}

	w.must(ctx, t, upgrade+" --reuse-values") // without the defaults of the new values
	check("cluster", false)
	w.do(ctx, t, addZones)
	check("auto", true)
	w.isIn(ctx, t, "rookery-0", w.zone)
	if !w.hasOwnLabel(ctx, t) { // otherwise the default changes to the pod's label
		pod := w.must(ctx, t, uids)
		w.do(ctx, t, upgrade)
		check("auto", true)
		if now := w.must(ctx, t, uids); now != pod {
			t.Errorf("an upgrade that keeps the present settings has restarted the pod: %s, before %s", now, pod)
		}
	}

	w.must(ctx, t, upgrade+fmt.Sprintf(` --set zoneSource=pod --set-json 'podLabels={%q: %q}'`, zoneLabel, w.zone)) // as from 1.35 on
	check("auto", false)
	w.isIn(ctx, t, "rookery-0", w.zone)
	w.must(ctx, t, upgrade+" --set zoneLabel=missing")
	check("cluster", false)
	if log := w.must(ctx, t, "kubectl logs rookery-0"); !strings.Contains(log, "auto acts as cluster") {
		t.Errorf("a node without a zone does not warn:\n%s", log)
	}
}

// hasOwnLabel reports whether Kubernetes gives pods the zone's label, as it does from 1.35 on.
func (w *world) hasOwnLabel(ctx context.Context, t *testing.T) bool {
	t.Helper()
	return w.must(ctx, t, "kubectl get pods -o name -l "+zoneLabel) != ""
}

// isIn checks that a pod's node is in a zone.
func (w *world) isIn(ctx context.Context, t *testing.T, pod, zone string) {
	t.Helper()
	row := regexp.MustCompile(fmt.Sprintf(`(?m)^%s +ready +%s `, pod, regexp.QuoteMeta(zone)))
	w.until(ctx, t, "kubectl exec "+pod+" -- /rookery status", row.MatchString)
}
