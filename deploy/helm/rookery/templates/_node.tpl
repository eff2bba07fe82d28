{{- /*
The field template of a StatefulSet or of the DaemonSet. It ends in the list of volumes, to which the caller adds
the volume cache. The dict has the root as "root", and the zone of a zone's StatefulSet as "zone".
*/}}
{{- define "rookery.nodePod" }}
{{- $zone := .zone }}
{{- with .root }}
{{- $name := include "rookery.app" . }}
{{- $config := include "rookery.config" . | fromYaml }}
{{- $secret := include "rookery.secret" . }}
{{- $source := include "rookery.zoneSource" . }}
{{- $probe := include "rookery.probe" (dict "root" . "config" $config) | fromJson }}
{{- $probes := $probe.path }}
  template:
    metadata:
      labels:
        {{- include "rookery.labelsWith" (list . (and $zone (dict "rookery/zone" $zone)) .Values.podLabels) | nindent 8 }}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: {{ $config.admin.port | quote }}
        {{- if ($config.admin.tls).cert }}
        prometheus.io/scheme: https
        {{- end }}
        {{- if eq $source "machine" }}
        kubectl.kubernetes.io/default-container: rookery
        {{- end }}
        rookery/chart-version: {{ quote .Chart.Version }} # a new release restarts the pods
        # Changes with the parts of the configuration that need a restart. Nodes reload the others.
        rookery/restart: {{ include "rookery.restart" . | sha256sum | trunc 16 | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ include "rookery.serviceAccount" . }}
      automountServiceAccountToken: false # nodes do not use Kubernetes' API
      terminationGracePeriodSeconds: {{ include "rookery.gracePeriod" . }} # server.drain, server.body_drain, and 10 s to close
      securityContext: {{- include "rookery.podSecurity" . | fromJson | toYaml | nindent 8 }}
      {{- with include "rookery.affinity" (dict "root" . "zone" $zone) | fromJson }}
      affinity: {{ toJson . }}
      {{- end }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson .Values.topologySpreadConstraints }}
      {{- else if not .IsLocal }}
      # Volumes stay in their zone, so a strict rule could leave pods pending for ever.
      topologySpreadConstraints:
        {{- if not $zone }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: {{ $name }}}}
      {{- end }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: {{ $name }}}}
      {{- end }}
      {{- with include "rookery.placement" . }}{{ trim . | nindent 6 }}{{ end }}
      {{- if eq $source "machine" }}
      initContainers:
        - name: zone
          image: {{ include "rookery.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [kubernetes, zone, $(MACHINE), /zone/name]
          env:
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{ include "rookery.security" . }}
          volumeMounts:
            - {name: zone, mountPath: /zone}
            - {name: zone-token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      {{- end }}
      containers:
        - name: rookery
          image: {{ include "rookery.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve, --config, /etc/rookery/rookery.yaml]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- if .IsLocal }}
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- end }}
            {{- with $zone }}
            - {name: ZONE, value: {{ toYaml . }}}
            {{- end }}
            {{- if eq $source "pod" }}
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ default "topology.kubernetes.io/zone" .Values.zoneLabel }}']"}}}
            {{- end }}
            {{- with $config.admin.token_file }}
            - {name: ROOKERY_TOKEN_FILE, value: {{ toYaml . }}} # for commands such as rookery status
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - {name: http, containerPort: {{ $config.server.port }}{{ with .Values.hostPort }}, hostPort: {{ . }}{{ end }}}
            - {name: admin, containerPort: {{ $config.admin.port }}}
            - {name: gossip, containerPort: {{ include "rookery.gossipPort" . }}}
            - {name: gossip-udp, containerPort: {{ include "rookery.gossipPort" . }}, protocol: UDP}
            - {name: nodes, containerPort: {{ include "rookery.nodesPort" . }}}
          # After a crash, a node first waits up to 30 s for the disk, and then reads its index.
          startupProbe:
            httpGet: {{ set (deepCopy $probe) "path" (printf "%shealth" $probes) | toJson }}
            periodSeconds: 1
            failureThreshold: 300
          readinessProbe:
            httpGet: {{ set (deepCopy $probe) "path" (printf "%sready" $probes) | toJson }}
            periodSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: {{ set (deepCopy $probe) "path" (printf "%shealth" $probes) | toJson }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6 # a restart loses what is in memory
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{ include "rookery.security" . }}
          volumeMounts:
            - {name: config, mountPath: /etc/rookery, readOnly: true}
            - {name: secrets, mountPath: /secrets, readOnly: true} # the whole directory: single files would not follow changes
            - {name: cache, mountPath: /var/lib/rookery}
            {{- range $i, $_ := .Values.disks }}
            - {name: disk-{{ $i }}, mountPath: /mnt/disk-{{ $i }}}
            {{- end }}
            {{- if eq $source "machine" }}
            - {name: zone, mountPath: /zone, readOnly: true}
            {{- end }}
            {{- with include "rookery.sessionsMount" . }}
            - {{ . }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: secrets, secret: {secretName: {{ $secret }}, defaultMode: 0440}}
        {{- if eq $source "machine" }}
        - {name: zone, emptyDir: {}}
        - name: zone-token # for the init container alone
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt}
        {{- end }}
        {{- with include "rookery.sessionsVolume" . }}
        - {{ . }}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
{{- end }}
