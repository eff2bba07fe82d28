# Put your own values into a file of your own: helm install rookery deploy/helm/rookery -f my-values.yaml
# docs/guide/kubernetes.md has the commands.

image:
  repository: rookery # make image builds it
  mediaRepository: "" # in its place if a bucket has video or images.engine: vips. Default: repository with -media; make image-media builds it
  tag: "" # give each release its own, such as its number. Default: the chart's appVersion, which is always "1"
  digest: "" # sha256:…, which pins the image regardless of its tag
  mediaDigest: "" # the digest of the image in mediaRepository
  pullPolicy: IfNotPresent
imagePullSecrets: [] # for a private registry, such as [{name: my-registry}]

# The Secret with the cluster's keys. It must exist: a key made by a template would change with each
# upgrade, and nodes with different keys do not find each other.
existingSecret: ""

# The nodes' configuration: any setting of docs/reference/configuration.md. The chart fills in node, admin, cluster
# and the sizes of the cache. cluster.spread is auto in a new install, and an upgrade keeps the present one.
# At least one bucket is required:
#   buckets:
#     - name: products
#       s3: {bucket: acme-products, region: eu-central-1, credentials_file: /secrets}
#       auth:
#         enabled: true
#         sigv4: {keys: [{access_key: rookery-client, secret_key_file: /secrets/client_secret}]}
#       cache: {ttl: 1h}
# credentials_file reads the keys from the Secret. Leave it out if the service account has a role.
# Clients sign with the Secret's client_secret. With auth: {enabled: false}, everybody who reaches the Service may read.
# The last line lets readers see a change at S3 an hour late. With cache: {profile: strict}, each read is revalidated,
# which saves the transfer but not the request. A bucket that is public or accepts tokens needs such a line: see
# docs/guide/freshness.md.
config:
  buckets: []

# Pods exchange their service account's token for S3 credentials: see docs/features/sessions.md. The chart fills in config.jwt
# and config.sessions. The Secret needs the key session_key, and each bucket auth.sessions: true and a
# cache.ttl or cache.profile.
sessions:
  enabled: false
  issuer: https://kubernetes.default.svc.cluster.local # kubectl get --raw /.well-known/openid-configuration
  audience: rookery # of the tokens that pods mount
  # true: only buckets with auth.sessions or auth.jwt accept the pods' tokens. false: every bucket with auth.enabled does.
  optIn: true

replicas: 3 # in all zones together

# How long a new pod must be ready before a rollout stops the next one. At least 10 with volume.emptyDir. zones ignores it.
minReadySeconds: 0

# Where a pod gets its zone:
#   pod      from its own label, which Kubernetes sets from version 1.35 on
#   machine  from its machine's label. An init container reads it, with a ClusterRole to get nodes
#   none     nowhere. Bytes between zones are then neither avoided nor counted
# Default: pod from 1.35 on. Before that machine in a new install; an upgrade never adds the ClusterRole.
# With helm template, set it and config.cluster.spread: only the cluster has the present settings.
zoneSource: ""
zoneLabel: "" # the pods' label in place of topology.kubernetes.io/zone. It implies zoneSource: pod

# One StatefulSet for each of these zones, for example [eu-central-1a, eu-central-1b, eu-central-1c], in place of
# zoneSource. Most clusters are better off without. Read "One StatefulSet for each zone" in docs/guide/kubernetes.md first.
zones: []

# cache.memory is two thirds of the memory limit. The rest is for the process, and for sockets: see
# docs/guide/capacity.md#memory. If a bucket has images, compress, transforms or video, derive.memory (512MiB by
# default) is subtracted from the limit first.
resources:
  requests: {cpu: 250m, memory: 1536Mi}
  limits: {memory: 1536Mi}

# cache.disk is ten elevenths of the volume. To change the size, see "Grow the volumes" in docs/guide/kubernetes.md.
volume:
  size: 55Gi
  storageClass: "" # default: the cluster's
  emptyDir: false # true: no claims. A pod's cache then ends with it; see "Pods without volumes" in docs/guide/kubernetes.md

# Further volumes for each pod, such as local disks. They become cache.disks, each with ten elevenths of its size.
# Example: [{size: 3500Gi, storageClass: local-nvme}, {size: 3500Gi, storageClass: local-nvme}]
disks: []

# A further node on each machine, which owns no objects and keeps what the machine's pods read. They reach it through
# the Service NAME-local. The other values apply to these nodes too, except for those that this section has again.
# Read "A DaemonSet for local caches" in docs/guide/kubernetes.md first.
daemonSet:
  enabled: false
  nodeSelector: {} # default: all machines
  tolerations: []
  affinity: {}
  priorityClassName: ""
  resources: # cache.memory follows from the limit, as above
    requests: {cpu: 250m, memory: 1536Mi}
    limits: {memory: 1536Mi}
  volume:
    size: 55Gi # cache.disk is ten elevenths of it
    request: false # true: request the size as ephemeral-storage, unless resources has such a request. Not with hostPath
    # A directory of the machine, which keeps the cache when the pod is replaced. It must exist and belong to the
    # pods' user, unless that is root. Default: an emptyDir.
    hostPath: ""
  podSecurityContext: {} # merged over podSecurityContext below, for example {runAsUser: 0, runAsNonRoot: false}
  hostPort: 0 # a port of the machine for clients, beside the Service. 0: none
  nodeName: ${MACHINE} # node.name. Use ${POD_NAME} if a machine's name has more than 63 characters
  updateStrategy: {} # default: one machine at a time. For example {rollingUpdate: {maxUnavailable: 10%}} or {type: OnDelete}

# How a pod stops, in seconds. Its grace period is the sum of both and 10 s to close.
shutdown:
  drain: 5 # until balancers send no more requests. Before you remove nodes with large disks, allow time to hand over their objects
  bodyDrain: 30 # for responses under way

# For clients: ports 80 and 8080, and 443 with config.server.tls.
service:
  type: ClusterIP # or LoadBalancer, NodePort, with which clients outside Kubernetes can read every bucket without access rules
  annotations: {}
  loadBalancerSourceRanges: []
  loadBalancerClass: ""
  externalTrafficPolicy: "" # Local keeps the clients' addresses
  trafficDistribution: PreferClose # pods in the client's zone first. "": all alike

ingress:
  enabled: false
  className: ""
  annotations: {}
  host: ""
  tlsSecret: "" # a Secret of type kubernetes.io/tls with the host's certificate

# An HTTPRoute of the Gateway API, for the Service's port 80. With config.server.tls it is for port 443, and the
# gateway needs a BackendTLSPolicy.
httpRoute:
  enabled: false
  parentRefs: [] # the gateways, for example [{name: public, namespace: gateways}]
  hostnames: []
  annotations: {}
  timeouts: {request: 0s} # none, because some gateways cut a download after 15 s. null: the gateway's own, as GKE requires

# Who reaches which port, if the cluster's network enforces policies.
networkPolicy:
  enabled: true
  # Who may connect to the admin port, beside kubectl port-forward.
  admin:
    - namespaceSelector: {}
      podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}

serviceAccount:
  create: true
  name: "" # default: the release's name
  # For the S3 credentials of the cloud, for example eks.amazonaws.com/role-arn: arn:aws:iam::…:role/…
  annotations: {}

# These need the Prometheus Operator, and Grafana's sidecar for dashboards.
monitoring:
  podMonitor: false
  rules: false
  disabledAlerts: [] # alerts to leave out of the rules, for example [RookeryNodeGone]
  # The scrape jobs that the rules watch, as a regular expression. Default: that of the PodMonitor, and without it all (".+").
  # In the namespace "default", which helm template assumes, the PodMonitor's job matches in every namespace.
  job: ""
  runbookBaseURL: "" # where your copy of Rookery's repository is shown. Each alert then has a runbook_url
  dashboards: false
  labels: {} # with which the operator selects monitors and rules, for example release: prometheus
  # The PodMonitor's, with config.admin.tls. Default: the certificate is not verified. admin.tls.client_ca needs cert and keySecret.
  tlsConfig: {}

# Before an upgrade, a Job runs "rookery check" on the new configuration with the new image. If it fails, nothing changes.
checkUpgrades: true

# Read "Autoscaling" in docs/guide/kubernetes.md first.
autoscaling:
  enabled: false
  minReplicas: 3
  maxReplicas: 6
  # The target, in percent of resources.requests.cpu. Default: 70 % of the request or of one core, whichever is more,
  # but at most 70 % of the CPU limit.
  cpuUtilization: null

fullnameOverride: "" # the name of all objects. Default: the release's, with "rookery" in it

commonLabels: {} # for all objects and pods, but not for selectors and claims
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: [] # default: over zones and machines, where that is possible
priorityClassName: ""
extraEnv: [] # variables for ${NAME} in the configuration
envFrom: [] # the same from Secrets and ConfigMaps, such as [{secretRef: {name: aws}}]
extraVolumes: [] # such as certificates
extraVolumeMounts: []

# On OpenShift, which assigns users itself, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch # a full cache has many files
  seccompProfile: {type: RuntimeDefault}
securityContext: # of each container
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
