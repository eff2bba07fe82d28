// Package kubernetes tests the Helm chart and the Kustomize manifests in a real cluster, with the commands of
// docs/guide/kubernetes.md. Clients read through the Service and verify each byte. Meanwhile nodes are installed,
// scaled, restarted, upgraded, rolled back and deleted, and secrets change.
//
// `make test-k8s` runs it on the cluster that KUBECONFIG names. S3 runs in the test's process.
//
// No request may fail during a planned change, and with the chart's zones two nodes may never be down at once. Machines
// without a zone get one while the test runs. TESTARGS='-run ^TestKubernetes$/^helm$' selects one tool.
//
// The suite needs kubectl, helm, redis-server, and the previous release in the repository's history. It uses port 18080
// of the cluster's machines, and leaves /var/lib/rookery-daemonset-PID on them.
package kubernetes
