{{- if .Values.monitoring.dashboards }}
# Grafana's sidecar loads ConfigMaps with the label grafana_dashboard.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rookery.name" . }}-dashboards
  labels: {{- include "rookery.labelsWith" (list . (dict "grafana_dashboard" "1")) | nindent 4 }}
data:
  {{- (.Files.Glob "files/grafana/*.json").AsConfig | nindent 2 }}
{{- end }}
