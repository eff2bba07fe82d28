apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rookery.name" . }}
  labels: {{- include "rookery.labels" . | nindent 4 }}
  annotations:
    rookery/zone-source: {{ include "rookery.zoneSource" . }} # for the next upgrade
data:
  rookery.yaml: |
    {{- include "rookery.config" . | nindent 4 }}
