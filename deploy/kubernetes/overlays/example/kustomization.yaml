# Your cluster. Copy this directory to overlays/NAME, which git ignores, and change the copy:
#
#   cp -r deploy/kubernetes/overlays/example deploy/kubernetes/overlays/mine
#   kubectl apply -k deploy/kubernetes/overlays/mine
#
# The Secret "rookery" must exist: docs/guide/kubernetes.md has the command.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: default # that of the Secret
resources: [../../base]
components: # also ../../components/monitoring, ../../components/ingress, ../../components/autoscaling
  - ../../components/zone-of-machine # from Kubernetes 1.35 on, zone-of-pod does without a ClusterRole
images:
  - {name: rookery, newName: registry.example.com/rookery, newTag: "0.11.0"} # each release needs its own tag
replicas:
  - {name: rookery, count: 3}
configMapGenerator:
  - {name: rookery, behavior: replace, files: [rookery.yaml]}
generatorOptions:
  disableNameSuffixHash: true # running nodes receive changes of the file
patches:
  - path: nodes.yaml
  - path: service.yaml
