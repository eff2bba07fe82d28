{{- /*
The sections jwt and sessions for the tokens of service accounts. config is merged over them. If it has a list of
issuers, the cluster's issuer must be among them. The values of an upgrade with --reuse-values may lack the defaults.
*/}}
{{- define "rookery.sessions" -}}
{{- $jwt := default dict .Values.config.jwt }}
{{- range $key := list "secret" "secret_file" "keys" "rsa_public_key_path" "ecdsa_public_key_path" "jwks_url" }}
{{- if hasKey $jwt $key }}
{{- fail (printf "sessions.enabled makes the cluster the issuer of tokens, and config.jwt.%s is of another one: list both in config.jwt.issuers, as docs/features/sessions.md shows" $key) }}
{{- end }}
{{- end -}}
sessions:
  keys: [{id: k1, secret_file: /secrets/session_key}]
jwt:
  enabled: true
  {{- if not $jwt.issuers }}
  issuer: {{ default "https://kubernetes.default.svc.cluster.local" .Values.sessions.issuer | quote }}
  audience: {{ default "rookery" .Values.sessions.audience | quote }}
  algorithm: [RS256, ES256]
  jwks_url: https://kubernetes.default.svc/openid/v1/jwks
  jwks_ca_path: /kubernetes/ca.crt
  jwks_token_file: /kubernetes/token
  {{- end }}
{{- end }}

{{- /*
Writes auth.jwt.enabled in each of the "buckets" that needs credentials and says nothing of tokens. With "optIn", only
buckets with sessions accept them. It prints nothing.
*/}}
{{- define "rookery.stateTokens" -}}
{{- range $bucket := .buckets }}
{{- with $bucket.auth }}
{{- if and .enabled (not .jwt) (ne (toString (.s3).enabled) "true") }}
{{- $_ := set . "jwt" (dict "enabled" (or (not $.optIn) (eq (toString .sessions) "true"))) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The node's own token and the cluster's CA, with which it fetches the API server's keys. "" without sessions. */}}
{{- define "rookery.sessionsVolume" -}}
{{- if (.Values.sessions).enabled -}}
{name: kubernetes, projected: {sources: [{serviceAccountToken: {path: token, expirationSeconds: 3600}}, {configMap: {name: kube-root-ca.crt}}]}}
{{- end }}
{{- end }}

{{- define "rookery.sessionsMount" -}}
{{- if (.Values.sessions).enabled -}}
{name: kubernetes, mountPath: /kubernetes, readOnly: true}
{{- end }}
{{- end }}
