# Only clients inside Kubernetes reach this Service.
# Read "Clients outside Kubernetes" in docs/guide/kubernetes.md before you change the type.
apiVersion: v1
kind: Service
metadata: {name: rookery}
spec: {type: ClusterIP}
