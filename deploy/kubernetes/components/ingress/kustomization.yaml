# Replace the host, and the name of the Secret with its certificate, by a patch.
# Anybody who reaches the Ingress can read the buckets that are public: see docs/guide/access.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [ingress.yaml]
