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
  {{- /* The route states each field that the API server would default, or Argo CD would report a difference. */}}
  parentRefs:
    {{- range .Values.httpRoute.parentRefs }}
    - {{ mergeOverwrite (dict "group" "gateway.networking.k8s.io" "kind" "Gateway") . | toJson }}
    {{- end }}
  {{- with .Values.httpRoute.hostnames }}
  hostnames: {{ toJson . }}
  {{- end }}
  rules:
    - matches: [{path: {type: PathPrefix, value: /}}]
      backendRefs: [{group: "", kind: Service, name: {{ $name }}, weight: 1, port: {{ ternary 80 443 (empty (include "rookery.hasTLS" .)) }}}]
      {{- with .Values.httpRoute.timeouts }}
      timeouts: {{ toJson . }}
      {{- end }}
{{- end }}
