{{- if .Values.autoscaling.enabled }}
{{- range $index, $zone := default (list "") .Values.zones }}
{{- with $ }}
{{- $name := include "rookery.set" (dict "root" . "zone" $zone) }}
{{- if $index }}
---
{{- end }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  labels: {{- include "rookery.labels" . | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: {{ $name }}}
  minReplicas: {{ include "rookery.part" (dict "root" . "pods" .Values.autoscaling.minReplicas "index" $index) }}
  maxReplicas: {{ include "rookery.part" (dict "root" . "pods" .Values.autoscaling.maxReplicas "index" $index) }}
  metrics:
    - type: Resource
      resource: {name: cpu, target: {{ include "rookery.cpuTarget" . }}}
  behavior:
    scaleUp:
      policies: [{type: Pods, value: 1, periodSeconds: 120}] # a new node first takes over its objects
    scaleDown:
      stabilizationWindowSeconds: 1800
      policies: [{type: Pods, value: 1, periodSeconds: 600}] # one after the other, so that each can hand over its objects
{{- end }}
{{- end }}
{{- end }}
