{{- $name := include "rookery.name" . }}
{{- $config := include "rookery.config" . | fromYaml }}
{{- include "rookery.check" (dict "root" . "config" $config) }}
{{- range $index, $zone := default (list "") .Values.zones }}
{{- with $ }}
{{- if $index }}
---
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "rookery.set" (dict "root" . "zone" $zone) }}
  labels: {{- include "rookery.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ include "rookery.part" (dict "root" . "pods" .Values.replicas "index" $index) }}
  {{- end }}
  podManagementPolicy: Parallel # a node becomes ready only when the others are running
  {{- /* A pod without its volume is a new member of the council, and needs 10 s to get its vote. */}}
  {{- with max (int .Values.minReadySeconds) (ternary 0 10 (empty .Values.volume.emptyDir)) }}
  minReadySeconds: {{ . }}
  {{- end }}
  {{- if $zone }}
  updateStrategy: {type: OnDelete, rollingUpdate: null} # a Job evicts the outdated pods of all zones one by one
  {{- end }}
  selector: {matchLabels: {app: {{ $name }}{{ with $zone }}, rookery/zone: {{ toYaml . }}{{ end }}}}
  {{- include "rookery.nodePod" (dict "root" . "zone" $zone) }}
  {{- if .Values.volume.emptyDir }}
        - {name: cache, emptyDir: {sizeLimit: {{ toYaml .Values.volume.size }}}}
  {{- else }}
  volumeClaimTemplates:
    - metadata: {name: cache}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.volume.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ toYaml .Values.volume.size }}}}
    {{- range $i, $disk := .Values.disks }}
    - metadata: {name: disk-{{ $i }}}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $disk.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ toYaml $disk.size }}}}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
