package kubernetes

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// tokenPod mounts the token of a service account as docs/features/sessions.md does. The image has no shell, so the pod sends the
// token to an address of the test, as a command of Rookery sends an operator's token.
const tokenPod = `
apiVersion: v1
kind: Pod
metadata: {name: %[1]s}
spec:
  serviceAccountName: %[1]s
  restartPolicy: Never
  terminationGracePeriodSeconds: 0
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: client
      image: rookery:test
      args: [status, --admin, %[2]q]
      env: [{name: ROOKERY_TOKEN_FILE, value: /var/run/secrets/rookery/token}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: rookery, mountPath: /var/run/secrets/rookery, readOnly: true}]
  volumes:
    - name: rookery
      projected:
        sources: [{serviceAccountToken: {audience: %[3]s, path: token}}]
`

// Nodes verify the tokens that the kubelet gives to pods, with the keys that they fetch from the API server.
func TestSessionsOfPods(t *testing.T) {
	ctx := t.Context()
	w := newWorld(ctx, t, "sessions")
	w.s3.Put(pattern.Object{Bucket: "ml", Key: "model", Version: "1", Size: 7}, s3test.Meta{Text: "weights"})
	w.do(ctx, t, createSecret)
	w.must(ctx, t, `kubectl patch secret rookery -p '{"stringData": {"session_key": "'"$(openssl rand -hex 32)"'"}}'`)
	issuer := w.must(ctx, t, `kubectl get --raw /.well-known/openid-configuration | sed 's/.*"issuer":"\([^"]*\)".*/\1/'`)
	writeValues(t, w, 1)
	w.write(t, "sessions.yaml", fmt.Sprintf(`
sessions: {enabled: true, issuer: %q}
config:
  buckets:
    - name: ml
      s3: {bucket: ml, endpoint: %q, credentials_file: /secrets}
      cache: {profile: strict}
      auth:
        enabled: true
        sessions: true
        jwt: {claims: [{claim: sub, operator: equals, value: "system:serviceaccount:%s:trainer"}]}
`, issuer, w.s3.URL, w.namespace))
	w.must(ctx, t, install+" -f sessions.yaml")
	trainer, other, foreign := w.podToken(t, "trainer", "rookery"), w.podToken(t, "other", "rookery"), w.podToken(t, "foreign", "vault")
	w.do(ctx, t, rollout)
	w.client.find(ctx, t, w)

	address := strings.TrimPrefix(w.client.url, "http://")
	w.until(ctx, t, "true", func(string) bool { // the Service gets its endpoints after the pods are ready
		_, err := sigtest.Session(ctx, address, trainer)
		return err == nil
	})
	if _, err := sigtest.Session(ctx, address, foreign); err == nil || !strings.Contains(err.Error(), "another audience") {
		t.Errorf("the token for another service: %v", err)
	}
	for token, want := range map[string]string{trainer: "weights", other: "AccessDenied"} {
		session, err := sigtest.Session(ctx, address, token)
		testkit.Must(t, err)
		for range 12 { // each on a new connection, which the Service gives to any node
			if got := w.readWith(t, session, "/ml/model"); !strings.Contains(got, want) {
				t.Fatalf("%s, want %s", got, want)
			}
		}
		t.Logf("a session token of %d bytes gets %s", len(session.Token), want)
	}
	w.must(ctx, t, upgrade+" -f sessions.yaml --set config.sessions.lifetime=2h") // the Job that checks it needs the files too
}

// podToken starts a pod with a new service account, and returns the token that the kubelet has mounted in it.
func (w *world) podToken(t *testing.T, account, audience string) string {
	t.Helper()
	w.s3.Forget()
	w.write(t, "pod.yaml", fmt.Sprintf(tokenPod, account, w.s3.URL, audience))
	w.must(t.Context(), t, "kubectl create serviceaccount "+account+" && kubectl apply -f pod.yaml")
	w.until(t.Context(), t, "kubectl get pod "+account+" -o jsonpath='{.status.phase}'", func(phase string) bool {
		return phase == "Failed" // S3 is no node, so the command fails
	})
	for _, r := range w.s3.Requests() {
		if token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
			return token
		}
	}
	t.Fatalf("the pod has sent no token: %s", w.must(t.Context(), t, "kubectl logs "+account))
	return ""
}

func (w *world) readWith(t *testing.T, session sigtest.Signer, path string) string {
	t.Helper()
	return web.Do(t, w.client.fresh.Do, http.MethodGet, w.client.url+path, session.Sign).Text()
}
