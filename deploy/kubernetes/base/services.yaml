# Made from deploy/helm/rookery: go test ./deploy/helm -update
# For clients.
apiVersion: v1
kind: Service
metadata:
  name: rookery
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  type: ClusterIP
  selector: {app: rookery}
  trafficDistribution: PreferClose # pods in the client's zone first: traffic between zones costs money
  ports:
    - {name: http, port: 80, targetPort: http}
    - {name: http-8080, port: 8080, targetPort: http}
---
# For operators and Prometheus. Do not expose it: metrics contain the names of buckets.
apiVersion: v1
kind: Service
metadata:
  name: rookery-admin
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  selector: {app: rookery}
  ports:
    - {name: admin, port: 9080, targetPort: admin}
---
# Through this one the nodes find each other, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: rookery-nodes
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: rookery}
  ports:
    - {name: gossip, port: 7946}
    - {name: gossip-udp, port: 7946, protocol: UDP}
    - {name: nodes, port: 7947}
