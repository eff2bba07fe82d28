{{- /* The name of all objects: fullnameOverride, or the release's with "rookery" in it. */}}
{{- define "rookery.name" -}}
{{- if .Values.fullnameOverride }}{{ .Values.fullnameOverride }}
{{- else if contains "rookery" .Release.Name }}{{ .Release.Name | trunc 40 | trimSuffix "-" }}
{{- else }}{{ printf "%s-rookery" (.Release.Name | trunc 32 | trimSuffix "-") }}{{ end }}
{{- end }}

{{- /* The name of a zone's StatefulSet. The dict has the root as "root", and the zone, "" if there is one set for all. */}}
{{- define "rookery.set" -}}
{{- $name := include "rookery.name" .root }}
{{- if .zone }}{{ $name = printf "%s-%s" $name (lower .zone) }}{{ end }}
{{- if gt (len $name) 52 }}{{ fail (printf "%s is too long for a StatefulSet: choose a shorter name for the release" $name) }}{{ end }}
{{- $name }}
{{- end }}

{{- define "rookery.firstPod" -}}
{{ include "rookery.set" (dict "root" . "zone" (first (default (list "") .Values.zones))) }}-0
{{- end }}

{{- define "rookery.serviceAccount" -}}
{{- if .Values.serviceAccount.create }}{{ default (include "rookery.name" .) .Values.serviceAccount.name }}
{{- else }}{{ default "default" .Values.serviceAccount.name }}{{ end }}
{{- end }}

{{- /* The image with rookery-vips and ffmpeg if a bucket needs one of them, and otherwise the small one. */}}
{{- define "rookery.image" -}}
{{- $repository := .Values.image.repository }}
{{- $digest := .Values.image.digest }}
{{- range .Values.config.buckets }}
{{- if or (.video).enabled (and (.images).enabled (eq (toString (.images).engine) "vips")) }}
{{- $repository = default (print $.Values.image.repository "-media") $.Values.image.mediaRepository }}
{{- $digest = $.Values.image.mediaDigest }}
{{- end }}
{{- end }}
{{- if $digest }}
{{- printf "%s@%s" (list $repository .Values.image.tag | compact | join ":") $digest | quote }}
{{- else if .Values.image.digest }}
{{- fail (printf "a bucket needs the image %s, which image.digest does not pin: set image.mediaDigest" $repository) }}
{{- else }}
{{- printf "%s:%s" $repository (default .Chart.AppVersion .Values.image.tag) | quote }}
{{- end }}
{{- end }}

{{- /* The pods' label app. The DaemonSet has its own, so that no selector of the StatefulSets' pods matches its pods. */}}
{{- define "rookery.app" -}}
{{ include "rookery.name" . }}{{ if .IsLocal }}-local{{ end }}
{{- end }}

{{- /* The selector of all nodes' pods, with those of the DaemonSet. */}}
{{- define "rookery.allNodes" -}}
{{- $name := include "rookery.name" . }}
{{- if (.Values.daemonSet).enabled -}}
{matchExpressions: [{key: app, operator: In, values: [{{ $name }}, {{ $name }}-local]}]}
{{- else -}}
{matchLabels: {app: {{ $name }}}}
{{- end }}
{{- end }}

{{- define "rookery.labels" -}}
{{ include "rookery.labelsWith" (list .) }}
{{- end }}

{{- /* An object's labels: commonLabels, the chart's own, and the dicts that follow the root in the list. Later ones win. */}}
{{- define "rookery.labelsWith" -}}
{{- $root := first . }}
{{- $own := dict "app" (include "rookery.app" $root) "app.kubernetes.io/name" "rookery" "app.kubernetes.io/instance" $root.Release.Name }}
{{- $labels := dict }}
{{- range concat (list $root.Values.commonLabels $own) (rest .) | compact }}
{{- range $name, $value := . }}{{ $_ := set $labels $name $value }}{{ end }}
{{- end }}
{{- toYaml $labels }}
{{- end }}

{{- /* The Secret's name, or how to make one. */}}
{{- define "rookery.secret" -}}
{{- if not .Values.existingSecret }}
{{- fail (printf `existingSecret is not set. Create the cluster's keys once, and name them:

  kubectl create secret generic rookery --namespace %s \
    --from-literal=gossip_key="$(openssl rand -base64 32)" \
    --from-literal=admin_token="$(openssl rand -hex 32)" \
    --from-literal=aws_access_key_id=… --from-literal=aws_secret_access_key=…

The last line is for buckets with credentials_file: /secrets. Leave it out if the service account has a role for S3.

  helm … --set existingSecret=rookery
` .Release.Namespace) }}
{{- end }}
{{- .Values.existingSecret }}
{{- end }}
