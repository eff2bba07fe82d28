# On every version of Kubernetes: an init container reads the zone from the label of the pod's machine.
# Put zone_file: /zone/name into the section node of your rookery.yaml, and set namespace in your
# kustomization.yaml. A second Rookery in the same Kubernetes needs another name for the ClusterRoleBinding.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [role.yaml]
patches:
  - path: nodes.yaml
