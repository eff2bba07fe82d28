{{- /* The configuration of every node: what the chart knows, and config over it. */}}
{{- define "rookery.config" -}}
{{- if not .Values.config.buckets }}
{{- fail "config.buckets is empty. Name at least one bucket:\n\n  config:\n    buckets:\n      - name: products\n        s3: {bucket: acme-products, region: eu-central-1}\n" }}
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
    "join" (list (printf "dns+%s-nodes:7946" (include "rookery.name" .)))
    "gossip_key_file" "/secrets/gossip_key"
    "expect" (min 3 (include "rookery.replicas" .)))
  "cache" (include "rookery.cache" . | fromYaml)
}}
{{- $source := include "rookery.zoneSource" . }}
{{- if has $source (list "zones" "pod") }}{{ $_ := set $own.node "zone" "${ZONE}" }}{{ end }}
{{- if eq $source "machine" }}{{ $_ := set $own.node "zone_file" "/zone/name" }}{{ end }}
{{- with include "rookery.spread" . }}{{ $_ := set $own.cluster "spread" . }}{{ end }}
{{- with .Values.zones }}
{{- $_ := set $own.cluster "founder" (printf "%s-0" (include "rookery.set" (dict "root" $ "zone" (first .)))) }}
{{- end }}
{{- mergeOverwrite $own (deepCopy .Values.config) | toYaml }}
{{- end }}

{{- /* The parts of the configuration that may need a restart. Nodes reload the others by themselves. */}}
{{- define "rookery.restart" -}}
{{- $config := include "rookery.config" . | fromYaml }}
{{- $_ := unset $config.cluster "expect" }}
{{- omit $config "buckets" "jwt" "prices" | toYaml }}
{{- end }}
