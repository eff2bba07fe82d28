package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/reads"
)

const (
	localRollout = "kubectl rollout status daemonset/rookery-local"
	localPods    = "kubectl get pods -l app=rookery-local"

	daemonSetValues = `
daemonSet:
  enabled: true
  resources: {requests: {cpu: 50m, memory: 400Mi}, limits: {memory: 400Mi}}
  volume: {size: 1Gi, request: true}
`
	// The image has no other HTTP client, so the client pod is a cluster of one node whose S3 is the local Service.
	// It stores nothing, and so passes on each request of the test.
	clientValues = `
fullnameOverride: client
replicas: 1
zoneSource: none
volume: {emptyDir: true}
shutdown: {drain: 0}
config:
  cache: {freshness: {no_store: true}}
  buckets:
    - {name: %[1]s, s3: {bucket: %[1]s, endpoint: "http://rookery-local", anonymous: true}, auth: {enabled: false}}
    - {name: %[2]s, s3: {bucket: %[2]s, endpoint: "http://rookery-local", anonymous: true}, auth: {enabled: false}}
`
	hostPort = 18080
)

// A running release gets a node on each machine, which serves the pods there and changes nothing for the owners.
func TestDaemonSet(t *testing.T) {
	ctx := t.Context()
	w := newWorld(ctx, t, "daemonset")
	w.do(ctx, t, createSecret)
	writeValues(t, w, 1)
	w.do(ctx, t, install, rollout)
	w.client.find(ctx, t, w)
	objects := w.fill(ctx, t, "owned")
	owners := w.owners(ctx, t)
	movesNothing := func(name string, do func()) {
		w.under(ctx, t, objects, step{name: name, moved: func(*reads.Catalogue) int64 { return 0 }, do: do})
		if got := w.owners(ctx, t); got != owners {
			t.Errorf("%s: the owners are\n%s\nwant\n%s", name, got, owners)
		}
	}

	movesNothing("daemonset-added", func() {
		w.replace(t, "my-values.yaml", "\nconfig:", daemonSetValues+"config:")
		w.do(ctx, t, upgrade, localRollout)
	})
	m := w.startClient(ctx, t)
	m.isOutsideTheRing(ctx, t)
	m.read(ctx, t, objects)
	m.hits(ctx, t, objects)
	testkit.Must(t, m.purge(ctx, "local"))
	m.reloads(ctx, t)

	movesNothing("local-pod-deleted", func() { m.replacePod(ctx, t) })
	m.read(ctx, t, objects)
	testkit.Must(t, m.purge(ctx, "replaced"))

	m.useTheHost(ctx, t)
	m.read(ctx, t, objects)
	m.replacePod(ctx, t)
	m.keepsBodies(ctx, t, objects)
	testkit.Must(t, m.purge(ctx, "on-the-host"))
}

// owners describes the StatefulSet's pods, their rings, and the pods that its Services and its disruption budget count.
func (w *world) owners(ctx context.Context, t *testing.T) string {
	t.Helper()
	lines := []string{
		w.must(ctx, t, uids),
		w.must(ctx, t, "kubectl get pdb rookery -o jsonpath='{.status.expectedPods}'"),
		w.must(ctx, t, "kubectl get endpointslices -l 'kubernetes.io/service-name in (rookery, rookery-admin, rookery-nodes)'"+
			` -o jsonpath='{range .items[*].endpoints[*]}{.targetRef.name}{"\n"}{end}' | sort | xargs`),
	}
	for _, pod := range w.pods {
		m := w.metrics(ctx, t, pod)
		lines = append(lines, fmt.Sprintf("%s: digest %v, %v members, %v changes",
			pod, m.sum("rookery_ring_digest"), m.sum("rookery_ring_members"), m.sum("rookery_ring_changes_total")))
	}
	return strings.Join(lines, "\n")
}

// machine is the world as a client pod sees it: its requests go to the DaemonSet's node on the pod's machine.
type machine struct {
	*world
	name string
}

func (w *world) startClient(ctx context.Context, t *testing.T) machine {
	t.Helper()
	w.write(t, "client.yaml", fmt.Sprintf(clientValues, reads.Bucket, purged))
	w.must(ctx, t, "helm install client deploy/helm/rookery -f my-values.yaml -f client.yaml --set daemonSet.enabled=false")
	w.must(ctx, t, "kubectl rollout status statefulset/client")
	inside := *w
	m := machine{&inside, w.must(ctx, t, "kubectl get pod client-0 -o jsonpath='{.spec.nodeName}'")}
	m.connect(ctx, t, w.must(ctx, t, "kubectl get service client -o jsonpath='{.spec.ports[0].nodePort}'"))
	return m
}

// connect sends further requests to a port of the machine, and waits until they reach a node.
func (m machine) connect(ctx context.Context, t *testing.T, port string) {
	t.Helper()
	m.client = newService(m.must(ctx, t, "kubectl get pod client-0 -o jsonpath='{.status.hostIP}'") + ":" + port)
	m.awaitNode(ctx, t)
}

// awaitNode waits until the machine's node has a lease, and the path to it works.
func (m machine) awaitNode(ctx context.Context, t *testing.T) {
	t.Helper()
	probe := reads.NewCatalogue("probe", 1, 0, 1) // one object, so that only the first call makes S3 send bytes
	probe.Put(m.s3)
	m.until(ctx, t, "true", func(string) bool {
		class, _, _ := reads.Check(ctx, m.client, probe.Everything()[0])
		return class == reads.Whole && m.metrics(ctx, t, m.pod(ctx, t)).sum("rookery_council_lease_seconds") > 0
	})
}

// pod returns the name of the DaemonSet's pod on the machine.
func (m machine) pod(ctx context.Context, t *testing.T) string {
	t.Helper()
	return m.must(ctx, t, localPods+" --field-selector spec.nodeName="+m.name+" -o jsonpath='{.items[*].metadata.name}'")
}

func (m machine) replacePod(ctx context.Context, t *testing.T) {
	t.Helper()
	m.must(ctx, t, "kubectl delete pod "+m.pod(ctx, t))
	m.until(ctx, t, "kubectl wait --for=condition=Ready pod -l app=rookery-local", func(string) bool { return true })
	m.awaitNode(ctx, t)
}

// isOutsideTheRing checks that the node has the machine's name and zone, and agrees on the owners without being one.
func (m machine) isOutsideTheRing(ctx context.Context, t *testing.T) {
	t.Helper()
	text := m.must(ctx, t, status+" --json 2>/dev/null")
	var s struct{ Cluster admin.Cluster }
	testkit.Must(t, json.Unmarshal([]byte(text), &s))
	if !slices.ContainsFunc(s.Cluster.Members, func(one admin.Member) bool {
		return one.Name == m.name && one.State == "ready" && one.Zone != "" && one.Weight == 0
	}) {
		t.Errorf("the status is\n%s\nwant %s in it, ready, with a zone and the weight 0", text, m.name)
	}
	local, owner := m.metrics(ctx, t, m.pod(ctx, t)), m.metrics(ctx, t, m.pods[0])
	for _, name := range []string{"rookery_ring_digest", "rookery_ring_members"} {
		if local.sum(name) != owner.sum(name) {
			t.Errorf("%s is %v, want %v as on an owner", name, local.sum(name), owner.sum(name))
		}
	}
}

// read verifies each byte of objects that the owners have, and returns how far the node's counters have risen.
func (m machine) read(ctx context.Context, t *testing.T, objects *reads.Catalogue) (rise func(parts ...string) float64) {
	t.Helper()
	pod := m.pod(ctx, t)
	before := m.metrics(ctx, t, pod)
	m.s3.Forget()
	for _, one := range reads.Sweep(ctx, m.client, objects.Everything()) {
		if one.Failed() {
			t.Fatalf("a read on %s: %v: %v", m.name, one.Class, one.Err)
		}
	}
	if _, sent := m.s3.Bytes(reads.Bucket, ""); sent != 0 {
		t.Errorf("S3 has sent %d bytes again, want none", sent)
	}
	after := m.metrics(ctx, t, pod)
	return func(parts ...string) float64 { return after.sum(parts...) - before.sum(parts...) }
}

// hits checks that the node serves objects without a request to S3 or to another node.
func (m machine) hits(ctx context.Context, t *testing.T, objects *reads.Catalogue) {
	t.Helper()
	rise, want := m.read(ctx, t, objects), float64(len(objects.Everything()))
	hits, peer := rise("rookery_requests_total", `outcome="hit"`), rise("rookery_peer_requests_total", `role="client"`)
	s3 := m.s3.Count("GET", reads.Bucket, "") + m.s3.Count("HEAD", reads.Bucket, "")
	t.Logf("%v reads again: %v hits, %v requests to other nodes, %d to S3", want, hits, peer, s3)
	if hits < want || peer != 0 || s3 != 0 {
		t.Error("want only hits, and no request")
	}
}

// keepsBodies checks that the node gets no bytes of objects from other nodes.
func (m machine) keepsBodies(ctx context.Context, t *testing.T, objects *reads.Catalogue) {
	t.Helper()
	if got := m.read(ctx, t, objects)("rookery_peer_body_bytes_total", `role="client"`); got != 0 {
		t.Errorf("other nodes have sent %v bytes again, want none", got)
	}
}

// reloads checks that a changed configuration reaches the node without a restart.
func (m machine) reloads(ctx context.Context, t *testing.T) {
	t.Helper()
	pod := m.pod(ctx, t)
	m.replace(t, "my-values.yaml", "\nconfig:", "\nconfig:\n  log: {slow: 7s}")
	m.do(ctx, t, upgrade)
	m.must(ctx, t, "kubectl annotate pod "+pod+" rookery/test=now") // the kubelet then updates the files at once
	m.until(ctx, t, "kubectl exec "+pod+" -- /rookery status --json 2>/dev/null", func(text string) bool {
		var s struct{ Cluster admin.Cluster }
		return json.Unmarshal([]byte(text), &s) == nil && s.Cluster.Generation > 1
	})
}

// useTheHost moves the cache to a directory of the machine, and the test's requests to a port of the machine.
func (m machine) useTheHost(ctx context.Context, t *testing.T) {
	t.Helper()
	m.must(ctx, t, "kubectl label namespace "+m.namespace+" --overwrite pod-security.kubernetes.io/enforce=privileged")
	m.replace(t, "my-values.yaml", "volume: {size: 1Gi, request: true}", fmt.Sprintf(`volume: {size: 1Gi, hostPath: /var/lib/%s}
  podSecurityContext: {runAsUser: 0, runAsNonRoot: false}
  hostPort: %d`, m.namespace, hostPort))
	m.do(ctx, t, upgrade, localRollout)
	m.connect(ctx, t, strconv.Itoa(hostPort))
}
