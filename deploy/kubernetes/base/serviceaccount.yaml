# Made from deploy/helm/rookery: go test ./deploy/helm -update
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rookery
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
automountServiceAccountToken: false
