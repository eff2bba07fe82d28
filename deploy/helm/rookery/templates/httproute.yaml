{{- if (.Values.httpRoute).enabled }}
{{- $name := include "rookery.name" . }}
{{- if not .Values.httpRoute.parentRefs }}
{{- fail "httpRoute.parentRefs is empty. Name the gateway, for example [{name: public, namespace: gateways}]" }}
{{- end }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $name }}
  labels: {{- include "rookery.labels" . | nindent 4 }}
  {{- with .Values.httpRoute.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  parentRefs: {{ toJson .Values.httpRoute.parentRefs }}
  {{- with .Values.httpRoute.hostnames }}
  hostnames: {{ toJson . }}
  {{- end }}
  rules:
    - backendRefs: [{name: {{ $name }}, port: {{ ternary 80 443 (empty (include "rookery.hasTLS" .)) }}}]
      {{- with .Values.httpRoute.timeouts }}
      timeouts: {{ toJson . }}
      {{- end }}
{{- end }}
