# Made from deploy/helm/rookery: go test ./deploy/helm -update
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: rookery
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  tls:
    - hosts: ["s3.example.com"]
      secretName: rookery-tls
  rules:
    - host: "s3.example.com"
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: rookery, port: {name: http}}}
