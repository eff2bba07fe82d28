{{- $name := include "rookery.name" . }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{- include "rookery.labelsWith" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  selector: {{ include "rookery.allNodes" . }}
  podMetricsEndpoints:
    - port: admin
      {{- if (.Values.daemonSet).enabled }}
      relabelings: # RookeryNodeGone does not count these targets
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_label_app], regex: {{ $name }}-local, targetLabel: weight, replacement: "0"}
      {{- end }}
      {{- if ((.Values.config.admin).tls).cert }}
      scheme: https
      tlsConfig: {{ default (dict "insecureSkipVerify" true) .Values.monitoring.tlsConfig | toJson }}
      {{- end }}
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- include "rookery.labelsWith" (list . .Values.monitoring.labels) | nindent 4 }}
spec:
  groups:
    {{- $disabled := default list .Values.monitoring.disabledAlerts }}
    {{- $unknown := $disabled }}
    {{- range $path, $_ := .Files.Glob "files/rules/*.yaml" }}
    {{- range $group := ($.Files.Get $path | fromYaml).groups }}
    {{- $kept := list }}
    {{- range $group.rules }}
    {{- if has .alert $disabled }}{{ $unknown = without $unknown .alert }}{{ else }}
    {{- $_ := set . "expr" (include "rookery.ownJob" (list $ .expr)) }}
    {{- if and .alert $.Values.monitoring.runbookBaseURL }}
    {{- $_ := set .annotations "runbook_url" (printf "%s/%s" (trimSuffix "/" $.Values.monitoring.runbookBaseURL) .annotations.runbook) }}
    {{- end }}
    {{- $kept = append $kept . }}
    {{- end }}
    {{- end }}
    {{- if $kept }}{{ list (set $group "rules" $kept) | toYaml | nindent 4 }}{{ end }}
    {{- end }}
    {{- end }}
    {{- range $unknown }}{{ fail (printf "monitoring.disabledAlerts: the chart has no alert %q" .) }}{{ end }}
{{- end }}
