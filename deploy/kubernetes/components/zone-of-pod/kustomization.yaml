# From Kubernetes 1.35 on: each pod gets its zone from its own label. Put zone_file: /zone/name into
# the section node of your rookery.yaml.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: nodes.yaml
