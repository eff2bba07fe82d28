package kubernetes

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

const createSecret = `kubectl create secret generic rookery --from-literal=gossip_key="$(openssl rand -base64 32)" ` +
	`--from-literal=admin_token="$(openssl rand -hex 32)" --from-literal=client_secret="$(openssl rand -hex 32)" ` +
	`--from-literal=aws_access_key_id="$ACCESS_KEY" --from-literal=aws_secret_access_key="$SECRET_KEY"`

const (
	newS3Key = `kubectl patch secret rookery -p '{"stringData": {"aws_access_key_id": "'"$ACCESS_KEY"'", ` +
		`"aws_secret_access_key": "'"$SECRET_KEY"'"}}'`
	newToken      = `kubectl patch secret rookery -p '{"stringData": {"admin_token": "'"$(openssl rand -hex 32)"'"}}'`
	newGossipKey  = `old=$(kubectl get secret rookery -o jsonpath='{.data.gossip_key}' | base64 -d); new=$(openssl rand -base64 32)`
	addGossipKey  = `kubectl patch secret rookery -p '{"stringData": {"gossip_key": "'"$old\n$new"'"}}'`
	useGossipKey  = `kubectl patch secret rookery -p '{"stringData": {"gossip_key": "'"$new\n$old"'"}}'`
	dropGossipKey = `kubectl patch secret rookery -p '{"stringData": {"gossip_key": "'"$new"'"}}'`
	filesInUse    = `kubectl logs -l app=rookery --tail=-1 --prefix | grep 'changed files are in use'`
)

// changeSecrets changes all keys of the cluster while its nodes run.
func (w *world) changeSecrets(ctx context.Context, t *testing.T) {
	t.Helper()
	pods := w.must(ctx, t, uids)
	w.do(ctx, t, newGossipKey)
	for i, command := range []string{addGossipKey, useGossipKey, dropGossipKey} {
		w.do(ctx, t, command)
		w.hurry(ctx, t)
		w.until(ctx, t, filesInUse, func(output string) bool {
			for _, pod := range names(3) {
				if strings.Count(output, "[pod/"+pod+"/") <= i {
					return false
				}
			}
			return true
		})
	}
	w.set(t, "ACCESS_KEY", "second")
	w.do(ctx, t, newS3Key, newToken)
	w.hurry(ctx, t)
	token := w.must(ctx, t, "kubectl get secret rookery -o jsonpath='{.data.admin_token}' | base64 -d")
	for _, pod := range names(3) {
		w.until(ctx, t, fmt.Sprintf("kubectl exec %s -- /rookery status --token %s", pod, token), func(output string) bool {
			return strings.Count(output, " ready ") >= 3
		})
	}
	w.signedWith(ctx, t, "second")
	if now := w.must(ctx, t, uids); now != pods {
		t.Errorf("pods were restarted: %s, before %s", now, pods)
	}
}

const uids = "kubectl get pods -l app=rookery -o jsonpath='{.items[*].metadata.uid} {.items[*].status.containerStatuses[0].restartCount}'"

// hurry makes the kubelet update the pods' files now instead of within a minute.
func (w *world) hurry(ctx context.Context, t *testing.T) {
	t.Helper()
	w.must(ctx, t, `kubectl annotate pods -l app=rookery --overwrite "rookery/test=$(date +%s%N)"`)
}

// signedWith waits until S3 gets requests that are signed with a key.
func (w *world) signedWith(ctx context.Context, t *testing.T, key string) {
	t.Helper()
	n := 0
	w.until(ctx, t, "true", func(string) bool {
		n++
		if err := w.purge(ctx, fmt.Sprintf("signed-%d", n)); err != nil {
			t.Log(err)
		}
		all := w.s3.Requests()
		return strings.Contains(all[len(all)-1].Header.Get("Authorization"), "Credential="+key+"/")
	})
}
