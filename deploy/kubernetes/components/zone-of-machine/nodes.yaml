apiVersion: apps/v1
kind: StatefulSet
metadata: {name: rookery}
spec:
  template:
    metadata:
      annotations: {kubectl.kubernetes.io/default-container: rookery}
    spec:
      initContainers:
        - name: zone
          image: "rookery:1"
          imagePullPolicy: IfNotPresent
          args: [kubernetes, zone, $(MACHINE), /zone/name]
          env:
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          resources:
            requests: {cpu: 10m, memory: 128Mi}
            limits: {cpu: 500m, memory: 128Mi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: zone, mountPath: /zone}
            - {name: zone-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      containers:
        - name: rookery
          volumeMounts:
            - {name: zone, mountPath: /zone, readOnly: true}
      volumes:
        - {name: zone, emptyDir: {}}
        - name: zone-token # for the init container alone
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt}
