{{- /* Fails for values with which no pod can work. The dict has the root as "root" and the nodes' configuration as "config". */}}
{{- define "rookery.check" -}}
{{- include "rookery.checkRequests" .root }}
{{- include "rookery.checkMemory" . }}
{{- include "rookery.checkDisk" . }}
{{- include "rookery.checkDisks" .root }}
{{- if not .root.IsLocal }}{{ include "rookery.checkClaims" .root }}{{ end }}
{{- include "rookery.checkAutoscaling" .root }}
{{- include "rookery.checkZone" . }}
{{- include "rookery.checkPods" . }}
{{- end }}

{{- /* The beginning of the names of the pods' own values, for messages. */}}
{{- define "rookery.section" -}}
{{ if .IsLocal }}daemonSet.{{ end }}
{{- end }}

{{- /* Refuses keys that work on a machine, but not in these pods. */}}
{{- define "rookery.checkPods" -}}
{{- $isCluster := or .root.IsLocal .root.Values.autoscaling.enabled (gt (int .root.Values.replicas) 1) }}
{{- range $key, $value := dict "node.name" .config.node.name "cluster.advertise" .config.cluster.advertise }}
{{- if and $isCluster $value (not (contains "${" (toString $value))) }}
{{- fail (printf "config.%s would be the same in all pods: leave it to the chart, or use a variable of extraEnv" $key) }}
{{- end }}
{{- end }}
{{- if regexMatch "^(127[.]|localhost$|::1$)" (toString .config.server.address) }}
{{- fail "config.server.address is a loopback address, which neither the Service nor the probes reach: leave it out" }}
{{- end }}
{{- $written := dict "node.data_dir" .config.node.data_dir }}
{{- with .config.audit_log }}
{{- if and .enabled (contains "file" (toString (default "file" .outputs))) }}{{ $_ := set $written "audit_log.file.path" (.file).path }}{{ end }}
{{- end }}
{{- range $key, $path := $written }}
{{- if and $path (include "rookery.security" $.root | fromJson).readOnlyRootFilesystem (not (include "rookery.isMounted" (list $.root $path))) }}
{{- fail (printf "config.%s: no volume is mounted at %s. Use a path in /var/lib/rookery, or extraVolumes and extraVolumeMounts" $key $path) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* "true" if a path may be on a volume. The list has the root and the path. */}}
{{- define "rookery.isMounted" -}}
{{- $path := print (last .) "/" }}
{{- $mounted := or (contains "${" $path) (hasPrefix "/var/lib/rookery/" $path) (hasPrefix "/mnt/disk-" $path | and (first .).Values.disks) (hasPrefix "/dev/" $path) }}
{{- range (first .).Values.extraVolumeMounts }}{{ $mounted = or $mounted (hasPrefix (print (trimSuffix "/" .mountPath) "/") $path) }}{{ end }}
{{- if $mounted }}true{{ end }}
{{- end }}

{{- define "rookery.checkRequests" -}}
{{- range $name, $request := .Values.resources.requests }}
{{- $limit := get $.Values.resources.limits $name }}
{{- if and $request $limit }}
{{- $requested := include "rookery.quantity" (list (print "resources.requests." $name) $request) }}
{{- if gt (float64 $requested) (float64 (include "rookery.quantity" (list (print "resources.limits." $name) $limit))) }}
{{- fail (printf "%sresources.requests.%s (%v) is above resources.limits.%s (%v): Kubernetes refuses such pods. Set both" (include "rookery.section" $) $name $request $name $limit) }}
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
{{- fail (printf "%sresources.limits.memory (%v) is too small: a node needs at least 144Mi" (include "rookery.section" .root) $limit) }}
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
{{- fail (printf "cache.disk (%v) is too small: a node needs at least 512MiB. Raise %svolume.size (%v) to 564Mi or more, and config.cache.disk if you have set it" $disk (include "rookery.section" $.root) $volume) }}
{{- else if and $onVolume (gt (mulf . 1000) (float64 (include "rookery.quantity" (list "volume.size" $volume)))) }}
{{- fail (printf "config.cache.disk (%v) is above volume.size (%v): the volumes would run full. Raise volume.size, or leave cache.disk to the chart" $disk $volume) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rookery.checkDisks" -}}
{{- if and .Values.disks .Values.volume.emptyDir }}
{{- fail "set only one of disks and volume.emptyDir: disks are of no use without the index on the volume" }}
{{- end }}
{{- range .Values.disks }}
{{- if lt (int (include "rookery.mebibytes" (list "disks[].size" .size))) 564 }}
{{- fail (printf "disks[].size (%v) is too small: a disk needs at least 564Mi" .size) }}
{{- end }}
{{- end }}
{{- range (.Values.config.cache).disks }}
{{- $path := toString .path }}
{{- if $.Values.disks }}
{{- fail "set only one of disks and config.cache.disks" }}
{{- else if not (include "rookery.isMounted" (list $ $path)) }}
{{- fail (printf "config.cache.disks: no volume is mounted at %s. Use the value disks, or extraVolumes and extraVolumeMounts" $path) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Kubernetes refuses another size for a StatefulSet's volumes, but by then Helm has changed cache.disk. */}}
{{- define "rookery.checkClaims" -}}
{{- range $zone := default (list "") .Values.zones }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace (include "rookery.set" (dict "root" $ "zone" $zone)) }}
{{- if ne (empty .spec.volumeClaimTemplates) (not (empty $.Values.volume.emptyDir)) }}
{{- fail (printf "volume.emptyDir differs from the StatefulSet %s, whose volumes Kubernetes cannot change. Install a second release" .metadata.name) }}
{{- end }}
{{- if .spec.volumeClaimTemplates }}
{{- $present := (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
{{- if ne (include "rookery.mebibytes" (list "the present volume" $present)) (include "rookery.mebibytes" (list "volume.size" $.Values.volume.size)) }}
{{- fail (printf "volume.size is %v, but the StatefulSet %s has %s, which Kubernetes cannot change. Follow \"Grow the volumes\" in docs/guide/kubernetes.md" $.Values.volume.size .metadata.name $present) }}
{{- end }}
{{- $have := list }}{{ $want := list }}
{{- range rest .spec.volumeClaimTemplates }}{{ $have = append $have (include "rookery.mebibytes" (list "a present disk" .spec.resources.requests.storage)) }}{{ end }}
{{- range $.Values.disks }}{{ $want = append $want (include "rookery.mebibytes" (list "disks[].size" .size)) }}{{ end }}
{{- if ne (toJson $have) (toJson $want) }}
{{- fail (printf "disks differs from the volumes of the StatefulSet %s, which Kubernetes cannot change. Follow \"Grow the volumes\" in docs/guide/kubernetes.md" .metadata.name) }}
{{- end }}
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
