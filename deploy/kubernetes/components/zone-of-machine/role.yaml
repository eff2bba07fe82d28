apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: rookery-zone}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: rookery-zone}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: rookery-zone}
subjects:
  - {kind: ServiceAccount, name: rookery} # Kustomize adds the namespace
