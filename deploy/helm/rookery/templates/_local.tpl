{{- /*
The values with which the other templates render the DaemonSet's nodes, in JSON: the release's, with those of
daemonSet in their place, and hostPort. The values of an upgrade with --reuse-values may lack the defaults of daemonSet.
*/}}
{{- define "rookery.localValues" -}}
{{- $own := .Values.daemonSet }}
{{- $values := omit .Values "zones" "disks" "topologySpreadConstraints" "nodeSelector" "tolerations" "affinity" "priorityClassName" | deepCopy }}
{{- range $key, $value := pick $own "resources" "hostPort" "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- $_ := set $values $key $value }}
{{- end }}
{{- $_ := set $values "zones" list }}
{{- $_ := set $values "volume" (dict "size" (default .Values.volume.size ($own.volume).size)) }}
{{- if ($own.volume).request }}
{{- if $own.volume.hostPath }}
{{- fail "set only one of daemonSet.volume.request and daemonSet.volume.hostPath: a hostPath is not the pod's ephemeral storage" }}
{{- end }}
{{- $_ := set $values "resources" (merge (deepCopy $values.resources) (dict "requests" (dict "ephemeral-storage" $values.volume.size))) }}
{{- end }}
{{- $_ := set $values "podSecurityContext" (mergeOverwrite (include "rookery.podSecurity" . | fromJson) (default dict $own.podSecurityContext)) }}
{{- if and .Values.zones (not .Values.zoneSource) (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) }}
{{- fail "zones does not tell the pods of daemonSet their zone: set zoneSource to machine, which adds a ClusterRole, or to none" }}
{{- end }}

{{- /* The sizes and folders in config are those of the StatefulSets' volumes. A machine's name says nothing about the founder. */}}
{{- $config := $values.config }}
{{- $_ := set $config "cache" (omit (default dict $config.cache) "memory" "disk" "disks") }}
{{- $_ := set $config "node" (set (omit (default dict $config.node) "data_dir") "name" (default "${MACHINE}" $own.nodeName)) }}
{{- $cluster := dict "weight" 0 "voter" false "founder" (default (include "rookery.firstPod" .) ($config.cluster).founder) }}
{{- $_ := set $config "cluster" (mergeOverwrite (default dict $config.cluster) $cluster) }}
{{- toJson $values }}
{{- end }}
