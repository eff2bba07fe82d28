# Read "Autoscaling" in docs/guide/kubernetes.md first. The HorizontalPodAutoscaler sets the number of
# nodes, so remove "replicas" from your kustomization.yaml. Its target is 70 % of the pods' CPU
# request, so request at least one core.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [autoscaling.yaml]
patches:
  - target: {kind: StatefulSet, name: rookery}
    patch: |-
      - {op: remove, path: /spec/replicas}
