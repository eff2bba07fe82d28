# Made from deploy/helm/rookery: go test ./deploy/helm -update
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rookery
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  podSelector: {matchLabels: {app: rookery}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: http}] # clients
    - from: [{podSelector: {matchLabels: {app: rookery}}}] # the nodes themselves
      ports: [{port: gossip}, {port: gossip-udp, protocol: UDP}, {port: nodes}, {port: admin}]
    - from:
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              app.kubernetes.io/name: prometheus
      ports: [{port: admin}]
