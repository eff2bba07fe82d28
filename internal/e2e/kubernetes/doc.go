// Package kubernetes tests the Helm chart and the Kustomize manifests in a real cluster, with the commands of
// docs/kubernetes.md. Clients read through the Service and verify each byte. Meanwhile nodes are installed,
// scaled, restarted, upgraded, rolled back and deleted, and secrets change.
//
// `make test-k8s` runs it on the cluster that KUBECONFIG names. S3 runs in the test's process.
package kubernetes
