package kubernetes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/reads"
)

// tool is a way to install Rookery: a function that writes its files, and its commands from the manual.
type tool struct {
	name      string
	configure func(t *testing.T, w *world, drain int) // writes the files
	install   []string
	keep      []string // runs before the files change
	change    []string // applies the changed files
	back      []string // rolls the change back
	up, down  []string // scale to five nodes, and back to three
}

// Commands of the manual for Helm.
const (
	install  = `helm install rookery "$CHART" -f my-values.yaml`
	upgrade  = `helm upgrade rookery "$CHART" -f my-values.yaml`
	rollback = "helm rollback rookery"
)

// Commands of the manual that are the same for both tools.
const (
	rollout  = "kubectl rollout status statefulset/rookery"
	status   = "kubectl exec rookery-0 -- /rookery status"
	restart  = "kubectl rollout restart statefulset/rookery"
	drain    = `kubectl drain "$NODE" --ignore-daemonsets --delete-emptydir-data`
	uncordon = `kubectl uncordon "$NODE"`
)

func tools() []tool {
	const apply = "kubectl apply -k deploy/kubernetes/overlays/mine"
	return []tool{
		{
			name: "helm", configure: writeValues,
			install: []string{install, rollout},
			change:  []string{upgrade, rollout},
			back:    []string{rollback, rollout},
			up:      []string{upgrade + " --set replicas=5", rollout},
			down:    []string{upgrade, rollout},
		},
		{
			name: "kustomize", configure: writeOverlay,
			install: []string{apply, rollout},
			keep:    []string{"cp -r deploy/kubernetes/overlays/mine deploy/kubernetes/overlays/before"},
			change:  []string{apply, restart, rollout},
			back:    []string{"kubectl apply -k deploy/kubernetes/overlays/before", restart, rollout},
			up:      []string{"kubectl scale statefulset/rookery --replicas=5", rollout},
			down:    []string{apply, rollout},
		},
	}
}

// TestKubernetes installs a cluster with each tool and changes it in every way that the manual describes.
func TestKubernetes(t *testing.T) {
	for _, tool := range tools() {
		t.Run(tool.name, func(t *testing.T) { run(t.Context(), t, newWorld(t.Context(), t, tool.name), tool) })
	}
}

func run(ctx context.Context, t *testing.T, w *world, tool tool) {
	w.do(ctx, t, createSecret)
	tool.configure(t, w, 5)
	w.do(ctx, t, tool.install...)
	w.do(ctx, t, status)
	w.isIn(ctx, t, "rookery-0", w.zone)
	w.has(ctx, t, "spread: auto")
	w.client.find(ctx, t, w)
	objects := w.fill(ctx, t, "first")

	three, five := names(3), names(5)
	scaled := func(c *reads.Catalogue) int64 { return c.Moved(three, five) }
	everything := func(c *reads.Catalogue) int64 { return c.Distinct() }
	of := func(pod string) func(*reads.Catalogue) int64 {
		return func(c *reads.Catalogue) int64 { return c.Owned(three, pod) }
	}
	w.under(ctx, t, objects, step{name: "scale-up", moved: scaled, do: func() { w.do(ctx, t, tool.up...) }})
	more := w.fill(ctx, t, "second") // what five nodes have stored
	w.under(ctx, t, more, step{name: "scale-down", moved: scaled, do: func() {
		w.do(ctx, t, tool.down...)
		w.must(ctx, t, "kubectl wait --for=delete pod/rookery-3 pod/rookery-4 --timeout=2m")
	}})
	w.under(ctx, t, more, step{name: "restart", moved: everything, do: func() { w.do(ctx, t, restart, rollout) }})
	w.under(ctx, t, more, step{name: "upgrade", moved: everything, do: func() {
		w.do(ctx, t, tool.keep...)
		tool.configure(t, w, 6)
		w.do(ctx, t, tool.change...)
		w.has(ctx, t, "drain: 6s")
	}})
	w.under(ctx, t, more, step{name: "rollback", moved: everything, do: func() {
		w.do(ctx, t, tool.back...)
		w.has(ctx, t, "drain: 5s")
	}})
	w.under(ctx, t, more, step{name: "machine-drained", moved: of("rookery-1"), do: func() { w.drainMachine(ctx, t, "rookery-1") }})
	w.under(ctx, t, more, step{
		name: "pod-deleted", moved: of("rookery-0"), do: func() { w.must(ctx, t, "kubectl delete pod rookery-0"); w.do(ctx, t, rollout) },
	})
	w.under(ctx, t, more, step{name: "secrets", moved: everything, do: func() { w.changeSecrets(ctx, t) }})
	w.under(ctx, t, more, step{name: "pod-lost", moved: of("rookery-2"), forced: true, do: func() {
		w.must(ctx, t, "kubectl delete pod rookery-2 --force --grace-period=0")
		w.do(ctx, t, rollout)
	}})
}

// names returns the names of the first nodes.
func names(count int) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprintf("rookery-%d", i))
	}
	return all
}

// fill puts new objects into S3 and reads each once.
func (w *world) fill(ctx context.Context, t *testing.T, name string) *reads.Catalogue {
	t.Helper()
	objects := reads.NewCatalogue(name, smallObjects, largeObjects, 1)
	objects.Put(w.s3)
	w.s3.Forget()
	for _, one := range reads.Sweep(ctx, w.client, objects.Everything()) {
		if one.Failed() {
			t.Fatalf("the first read of an object: %v: %v", one.Class, one.Err)
		}
	}
	if _, sent := w.s3.Bytes(reads.Bucket, ""); sent != objects.Distinct() {
		t.Errorf("S3 sent %d bytes of objects with %d", sent, objects.Distinct())
	}
	return objects
}

// has checks that the configuration in use has a line.
func (w *world) has(ctx context.Context, t *testing.T, line string) {
	t.Helper()
	text := w.must(ctx, t, "kubectl exec "+w.pods[0]+" -- /rookery check --config /etc/rookery/rookery.yaml")
	if !strings.Contains(text, line) {
		t.Errorf("the configuration lacks %q:\n%s", line, text)
	}
}

// drainMachine drains the machine of a pod, but evicts only this pod: a small cluster has no other machine.
func (w *world) drainMachine(ctx context.Context, t *testing.T, pod string) {
	t.Helper()
	machine := w.must(ctx, t, "kubectl get pod "+pod+" -o jsonpath='{.spec.nodeName}'")
	w.set(t, "NODE", machine)
	defer w.must(context.WithoutCancel(ctx), t, "kubectl uncordon "+machine)
	w.must(ctx, t, drain+" --pod-selector=statefulset.kubernetes.io/pod-name="+pod)
	w.do(ctx, t, uncordon, rollout)
}

// bucketsYAML are the buckets of the test's configuration.
func (w *world) bucketsYAML() string {
	list := "buckets:\n"
	for _, name := range []string{reads.Bucket, purged} {
		list += fmt.Sprintf("  - {name: %[1]s, s3: {bucket: %[1]s, endpoint: %[2]q, credentials_file: /secrets}, "+
			"auth: {enabled: false}, cache: {ttl: 1h}}\n", name, w.s3.URL)
	}
	return list
}

func (w *world) write(t *testing.T, path, text string) {
	t.Helper()
	testkit.Must(t, os.WriteFile(filepath.Join(w.dir, path), []byte(text), 0o600))
}
