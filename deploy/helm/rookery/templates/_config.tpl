{{- /* The configuration of every node: what the chart knows, and config over it. */}}
{{- define "rookery.config" -}}
{{- if not .Values.config.buckets }}
{{- fail "config.buckets is empty. Name at least one bucket:\n\n  config:\n    buckets:\n      - name: products\n        s3: {bucket: acme-products, region: eu-central-1}\n        auth:\n          enabled: true\n          sigv4: {keys: [{access_key: rookery-client, secret_key_file: /secrets/client_secret}]}\n" }}
{{- end }}
{{- $server := default dict .Values.config.server }}
{{- if or (hasKey $server "drain") (hasKey $server "body_drain") }}
{{- fail "set shutdown.drain and shutdown.bodyDrain instead of config.server.drain and body_drain: the pods' grace period follows from them" }}
{{- end }}
{{- $own := dict
  "node" (dict "name" "${POD_NAME}")
  "server" (dict "port" 8080 "drain" (printf "%vs" .Values.shutdown.drain) "body_drain" (printf "%vs" .Values.shutdown.bodyDrain))
  "admin" (dict "address" "0.0.0.0" "port" 9080 "token_file" "/secrets/admin_token")
  "cluster" (dict
    "join" (list (printf "dns+%s-nodes:%s" (include "rookery.name" .) (include "rookery.gossipPort" .)))
    "gossip_key_file" "/secrets/gossip_key"
    "expect" (min 3 (include "rookery.replicas" .)))
  "cache" (include "rookery.cache" . | fromYaml)
}}
{{- if (.Values.config.cluster).recover_after }}
{{- $_ := set $own.cluster "expect" (max $own.cluster.expect (add1 (div (include "rookery.replicas" .) 2))) }}
{{- end }}
{{- $source := include "rookery.zoneSource" . }}
{{- if has $source (list "zones" "pod") }}{{ $_ := set $own.node "zone" "${ZONE}" }}{{ end }}
{{- if eq $source "machine" }}{{ $_ := set $own.node "zone_file" "/zone/name" }}{{ end }}
{{- with include "rookery.spread" . }}{{ $_ := set $own.cluster "spread" . }}{{ end }}
{{- if or .Values.zones (not (.Values.config.node).name) }}{{ $_ := set $own.cluster "founder" (include "rookery.firstPod" .) }}{{ end }}
{{- if (.Values.config.admin).token }}{{ $_ := unset $own.admin "token_file" }}{{ end }}
{{- if (.Values.config.cluster).gossip_key }}{{ $_ := unset $own.cluster "gossip_key_file" }}{{ end }}
{{- $given := deepCopy .Values.config }}
{{- if (.Values.sessions).enabled }}
{{- $own = merge $own (include "rookery.sessions" . | fromYaml) }}
{{- include "rookery.stateTokens" (dict "buckets" $given.buckets "optIn" (ne (toString .Values.sessions.optIn) "false")) }}
{{- end }}
{{- $all := mergeOverwrite $own $given }}
{{- /* The buckets come last and in brackets, so that a node refuses a file that is cut short. */}}
{{- omit $all "buckets" | toYaml }}
buckets: {{- toPrettyJson $all.buckets | nindent 2 }}
{{- end }}

{{- define "rookery.gossipPort" -}}
{{ regexFind "[0-9]+$" (toString (.Values.config.cluster).bind) | default 7946 }}
{{- end }}

{{- define "rookery.nodesPort" -}}
{{ regexFind "[0-9]+$" (toString (.Values.config.cluster).peer_bind) | default 7947 }}
{{- end }}

{{- /* "true" if the port for clients speaks TLS. */}}
{{- define "rookery.hasTLS" -}}
{{ with (.Values.config.server).tls }}{{ if or .cert .acme }}true{{ end }}{{ end }}
{{- end }}

{{- /* The keys of the configuration that need a restart, a line each. Nodes reload the others by themselves. */}}
{{- define "rookery.restart" -}}
{{- $config := include "rookery.config" . | fromYaml }}
{{- $left := list "cluster.expect" }}
{{- if ne (toString ($config.reload).watch) "false" }}{{ $left = concat $left (.Files.Lines "files/reloadable.txt") }}{{ end }}
{{- include "rookery.keys" (dict "section" $config "path" "" "left" $left) }}
{{- end }}

{{- /* The dict has a "section", its "path" with a dot at the end, and the keys that are "left" out. */}}
{{- define "rookery.keys" -}}
{{- range $name, $value := .section }}
{{- $key := print $.path $name }}
{{- if has $key $.left }}
{{- else if kindIs "map" $value }}{{ include "rookery.keys" (dict "section" $value "path" (print $key ".") "left" $.left) }}
{{- else }}{{ printf "%s: %s\n" $key (toJson $value) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The field ports of a Service for clients. */}}
{{- define "rookery.clientPorts" }}
  ports:
    - {name: http, port: 80, targetPort: http}
    - {name: http-8080, port: 8080, targetPort: http}
    {{- if include "rookery.hasTLS" . }}
    - {name: https, port: 443, targetPort: http}
    {{- end }}
{{- end }}
