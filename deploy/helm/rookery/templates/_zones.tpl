{{- /* The release's ConfigMap as it is before an upgrade, in JSON. It is {} in an install, and without a cluster. */}}
{{- define "rookery.present" -}}
{{- if .Release.IsUpgrade }}{{ lookup "v1" "ConfigMap" .Release.Namespace (include "rookery.name" .) | toJson }}{{ else }}{}{{ end }}
{{- end }}

{{- /*
Where pods get their zone: "zones", "config", or a value of zoneSource. An upgrade chooses "machine" only if the
release has it already, because that needs a ClusterRole.
*/}}
{{- define "rookery.zoneSource" -}}
{{- $node := default dict .Values.config.node }}
{{- if and .Values.zones .Values.zoneLabel }}
{{- fail "set zones or zoneLabel, not both: with zones, each StatefulSet knows its zone" }}
{{- else if and .Values.zoneLabel (has .Values.zoneSource (list "machine" "none")) }}
{{- fail (printf "zoneLabel is for zoneSource: pod, not for %s" .Values.zoneSource) }}
{{- else if .Values.zones }}zones
{{- else if .Values.zoneLabel }}pod
{{- else if or (hasKey $node "zone") (hasKey $node "zone_file") }}config
{{- else if .Values.zoneSource }}{{ .Values.zoneSource }}
{{- else if semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version }}pod
{{- else if not .Release.IsUpgrade }}machine
{{- else if include "rookery.present" . | fromJson | dig "metadata" "annotations" "rookery/zone-source" "" | eq "machine" }}machine
{{- else }}none
{{- end }}
{{- end }}

{{- /* cluster.spread unless config has it: auto in a new install. An upgrade keeps the present setting, which may be none. */}}
{{- define "rookery.spread" -}}
{{- if .Release.IsUpgrade }}
{{- include "rookery.present" . | fromJson | dig "data" "rookery.yaml" "{}" | fromYaml | dig "cluster" "spread" "" }}
{{- else }}auto{{ end }}
{{- end }}
