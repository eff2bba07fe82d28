# Made from deploy/helm/rookery: go test ./deploy/helm -update
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rookery
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  maxUnavailable: 1 # two of three are a quorum
  unhealthyPodEvictionPolicy: AlwaysAllow # a pod that does not become ready must not stop a machine's drain
  selector: {matchLabels: {app: rookery}}
