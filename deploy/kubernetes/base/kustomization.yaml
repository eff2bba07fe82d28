# Three nodes in front of one bucket. Do not edit this directory: overlays/example shows how to change
# everything from a directory of your own. The other manifests here are made from deploy/helm/rookery.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [statefulset.yaml, services.yaml, disruption.yaml, networkpolicy.yaml, serviceaccount.yaml]
configMapGenerator:
  - {name: rookery, files: [rookery.yaml]}
generatorOptions:
  disableNameSuffixHash: true # running nodes receive changes of the file
