# Made from deploy/helm/rookery: go test ./deploy/helm -update
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: rookery
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: rookery}
  minReplicas: 3
  maxReplicas: 6
  metrics:
    - type: Resource
      resource: {name: cpu, target: {type: Utilization, averageUtilization: 70}}
  behavior:
    scaleUp:
      policies: [{type: Pods, value: 1, periodSeconds: 120}] # a new node first takes over its objects
    scaleDown:
      stabilizationWindowSeconds: 1800
      policies: [{type: Pods, value: 1, periodSeconds: 600}] # one after the other, so that each can hand over its objects
