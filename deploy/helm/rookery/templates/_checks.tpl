{{- /* Fails for values with which no pod can work. The dict has the root as "root" and the nodes' configuration as "config". */}}
{{- define "rookery.check" -}}
{{- include "rookery.checkRequests" .root }}
{{- include "rookery.checkMemory" . }}
{{- include "rookery.checkDisk" . }}
{{- include "rookery.checkClaims" .root }}
{{- include "rookery.checkAutoscaling" .root }}
{{- include "rookery.checkZone" . }}
{{- end }}

{{- define "rookery.checkRequests" -}}
{{- range $name, $request := .Values.resources.requests }}
{{- $limit := get $.Values.resources.limits $name }}
{{- if and $request $limit }}
{{- $requested := include "rookery.quantity" (list (print "resources.requests." $name) $request) }}
{{- if gt (float64 $requested) (float64 (include "rookery.quantity" (list (print "resources.limits." $name) $limit))) }}
{{- fail (printf "resources.requests.%s (%v) is above resources.limits.%s (%v): Kubernetes refuses such pods. Set both" $name $request $name $limit) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rookery.checkMemory" -}}
{{- $limit := .root.Values.resources.limits.memory }}
{{- $room := sub (include "rookery.nodeMemory" .root) 80 }}
{{- $workers := include "rookery.workersMemory" .root | int }}
{{- if $workers }}{{ $limit = printf "%v, less %d MiB for derive.memory" $limit $workers }}{{ end }}
{{- if lt $room 64 }}
{{- fail (printf "resources.limits.memory (%v) is too small: a node needs at least 144Mi" $limit) }}
{{- end }}
{{- with include "rookery.bytes" (dict "size" .config.cache.memory "old" "max_cache_size_mb" "default" 512) }}
{{- if lt (float64 .) (mulf 64 1048576) }}
{{- fail (printf "config.cache.memory (%v) is too small: a node needs at least 64MiB" $.config.cache.memory) }}
{{- else if gt (float64 .) (mulf $room 1048576) }}
{{- fail (printf "config.cache.memory (%v) and 80 MiB for the process are above resources.limits.memory (%v): the pods would be killed. Raise the limit, or leave cache.memory to the chart" $.config.cache.memory $limit) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rookery.checkDisk" -}}
{{- $volume := .root.Values.volume.size }}
{{- $disk := .config.cache.disk }}
{{- $folder := default "/var/lib/rookery" .config.node.data_dir }}
{{- if kindIs "map" $disk }}{{ $folder = default $folder $disk.cache_dir }}{{ end }}
{{- $onVolume := hasPrefix "/var/lib/rookery/" (print $folder "/") }}
{{- with include "rookery.bytes" (dict "size" $disk "old" "max_disk_cache_size_mb" "default" 10240) }}
{{- if lt (float64 .) (mulf 512 1048576) }}
{{- fail (printf "cache.disk (%v) is too small: a node needs at least 512MiB. Raise volume.size (%v) to 564Mi or more, and config.cache.disk if you have set it" $disk $volume) }}
{{- else if and $onVolume (gt (mulf . 1000) (float64 (include "rookery.quantity" (list "volume.size" $volume)))) }}
{{- fail (printf "config.cache.disk (%v) is above volume.size (%v): the volumes would run full. Raise volume.size, or leave cache.disk to the chart" $disk $volume) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Kubernetes refuses another size for a StatefulSet's volumes, but by then Helm has changed cache.disk. */}}
{{- define "rookery.checkClaims" -}}
{{- range $zone := default (list "") .Values.zones }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace (include "rookery.set" (dict "root" $ "zone" $zone)) }}
{{- $present := (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
{{- if ne (include "rookery.mebibytes" (list "the present volume" $present)) (include "rookery.mebibytes" (list "volume.size" $.Values.volume.size)) }}
{{- fail (printf "volume.size is %v, but the StatefulSet %s has %s, which Kubernetes cannot change. Follow \"Grow the volumes\" in docs/kubernetes.md" $.Values.volume.size .metadata.name $present) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rookery.checkAutoscaling" -}}
{{- with .Values.autoscaling }}
{{- if and .enabled (gt (int .minReplicas) (int .maxReplicas)) }}
{{- fail (printf "autoscaling.minReplicas (%v) is above autoscaling.maxReplicas (%v)" .minReplicas .maxReplicas) }}
{{- else if and .enabled (lt (int .minReplicas) (len $.Values.zones)) }}
{{- fail (printf "autoscaling.minReplicas (%v) is below the number of zones: each zone's autoscaler needs a pod" .minReplicas) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rookery.checkZone" -}}
{{- if and .config.node.zone .config.node.zone_file }}
{{- fail "set only one of zones, zoneLabel, config.node.zone and config.node.zone_file" }}
{{- else if and (eq (toString .config.cluster.spread) "zone") (not .config.node.zone) (not .config.node.zone_file) }}
{{- fail "cluster.spread is zone, but the pods have no zone: set zoneSource to pod or machine, or config.cluster.spread to auto" }}
{{- end }}
{{- end }}
