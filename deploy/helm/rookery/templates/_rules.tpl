{{- /* Limits each selector in a rule's expression to the release's scrape job. The list has the root and the expression. */}}
{{- define "rookery.ownJob" -}}
{{- $root := first . }}
{{- $expr := last . }}
{{- $job := $root.Values.monitoring.job }}
{{- if and (not $job) $root.Values.monitoring.podMonitor }}
{{- /* helm template without --namespace says "default", but its output may be applied to any namespace. */}}
{{- $namespace := ternary ".+" (regexQuoteMeta $root.Release.Namespace) (eq $root.Release.Namespace "default") }}
{{- $job = printf "%s/%s" $namespace (regexQuoteMeta (include "rookery.name" $root)) }}
{{- end }}
{{- if and $job (ne $job ".+") }}
{{- /* All targets of this job are Rookery's, whatever its name. */}}
{{- $expr = replace `up{job=~"(.+/)?rookery"}` "up" $expr }}
{{- $expr = regexReplaceAll `\b(up|process_start_time_seconds|rookery[_:][a-z0-9_:]+)([^a-z0-9_:{]|$)` $expr "${1}{}${2}" }}
{{- $expr = replace "{" (printf "{job=~%q," $job) $expr | replace ",}" "}" }}
{{- end }}
{{- $expr }}
{{- end }}
