apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../../kubernetes/base]
components:
  - ../../../kubernetes/components/monitoring
  - ../../../kubernetes/components/ingress
  - ../../../kubernetes/components/autoscaling
  - ../../../kubernetes/components/zone-of-pod
