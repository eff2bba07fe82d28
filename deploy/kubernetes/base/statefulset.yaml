# Made from deploy/helm/rookery: go test ./deploy/helm -update
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rookery
  labels:
    app: rookery
    app.kubernetes.io/instance: rookery
    app.kubernetes.io/name: rookery
spec:
  serviceName: rookery-nodes
  replicas: 3
  podManagementPolicy: Parallel # a node becomes ready only when the others are running
  selector: {matchLabels: {app: rookery}}
  template:
    metadata:
      labels:
        app: rookery
        app.kubernetes.io/instance: rookery
        app.kubernetes.io/name: rookery
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9080"
        rookery/chart-version: "0.11.0" # a new release restarts the pods
    spec:
      serviceAccountName: rookery
      automountServiceAccountToken: false # nodes do not use Kubernetes' API
      terminationGracePeriodSeconds: 45 # server.drain, server.body_drain, and 10 s to close
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      # Volumes stay in their zone, so a strict rule could leave pods pending for ever.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: rookery}}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: rookery}}
      containers:
        - name: rookery
          image: "rookery:1"
          imagePullPolicy: IfNotPresent
          args: [serve, --config, /etc/rookery/rookery.yaml]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ROOKERY_TOKEN_FILE, value: /secrets/admin_token} # for commands such as rookery status
          ports:
            - {name: http, containerPort: 8080}
            - {name: admin, containerPort: 9080}
            - {name: gossip, containerPort: 7946}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            - {name: nodes, containerPort: 7947}
          # After a crash, a node first waits up to 30 s for the disk, and then reads its index.
          startupProbe:
            httpGet: {"path":"/health","port":"http","scheme":"HTTP"}
            periodSeconds: 1
            failureThreshold: 300
          readinessProbe:
            httpGet: {"path":"/ready","port":"http","scheme":"HTTP"}
            periodSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: {"path":"/health","port":"http","scheme":"HTTP"}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6 # a restart loses what is in memory
          resources:
            limits:
              memory: 1536Mi
            requests:
              cpu: 250m
              memory: 1536Mi
          securityContext: {"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]},"readOnlyRootFilesystem":true}
          volumeMounts:
            - {name: config, mountPath: /etc/rookery, readOnly: true}
            - {name: secrets, mountPath: /secrets, readOnly: true} # the whole directory: single files would not follow changes
            - {name: cache, mountPath: /var/lib/rookery}
      volumes:
        - {name: config, configMap: {name: rookery}}
        - {name: secrets, secret: {secretName: rookery, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: cache}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 55Gi}}
