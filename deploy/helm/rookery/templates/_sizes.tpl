{{- /* A quantity of Kubernetes such as 1.5Gi, 55G, 2e9 or 250m, in thousandths. The list has the value's name and the value. */}}
{{- define "rookery.quantity" -}}
{{- $text := toString (last .) }}
{{- $unit := regexFind "[A-Za-z]*$" $text }}
{{- $number := trimSuffix $unit $text }}
{{- $units := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18
  "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 "Ei" 1152921504606846976 }}
{{- if not (and (hasKey $units $unit) (regexMatch "^[+]?([0-9]+[.]?[0-9]*|[.][0-9]+)([eE][-+]?[0-9]{1,2})?$" $number)) }}
{{- fail (printf "%s: %v is not a quantity such as 1536Mi or 55Gi" (first .) (last .)) }}
{{- end }}
{{- mulf $number (get $units $unit) 1000 }}
{{- end }}

{{- /* The same in whole MiB. */}}
{{- define "rookery.mebibytes" -}}
{{- divf (include "rookery.quantity" .) 1048576000 | floor | int64 }}
{{- end }}

{{- /* derive.memory in MiB if a bucket has images, compression, transforms or video, and otherwise 0. */}}
{{- define "rookery.workersMemory" -}}
{{- $size := "0" }}
{{- range .Values.config.buckets }}
{{- if or (.images).enabled (.compress).enabled .transforms (.video).enabled }}{{ $size = default "512MiB" ($.Values.config.derive).memory }}{{ end }}
{{- end }}
{{- with include "rookery.bytes" (dict "size" $size) }}{{ divf . 1048576 | ceil | int64 }}
{{- else }}{{ fail "config.derive.memory cannot come from the environment: the chart subtracts it from the memory limit" }}
{{- end }}
{{- end }}

{{- /* The MiB of the memory limit that the workers leave to the node's own process. */}}
{{- define "rookery.nodeMemory" -}}
{{- sub (include "rookery.mebibytes" (list "resources.limits.memory" .Values.resources.limits.memory)) (include "rookery.workersMemory" .) }}
{{- end }}

{{- /* The sizes of the cache that follow from the memory limit and the volume. The process needs 80 MiB beside cache.memory. */}}
{{- define "rookery.cache" -}}
{{- $limit := include "rookery.nodeMemory" . -}}
memory: {{ max 0 (min (div (mul $limit 2) 3) (sub $limit 80)) }}MiB
disk: {{ div (mul (include "rookery.mebibytes" (list "volume.size" .Values.volume.size)) 10) 11 }}MiB
{{- with .Values.disks }}
disks:
{{- range $i, $disk := . }}
  - {path: /mnt/disk-{{ $i }}, size: {{ div (mul (include "rookery.mebibytes" (list "disks[].size" $disk.size)) 10) 11 }}MiB}
{{- end }}
{{- end }}
{{- end }}

{{- /*
A size of the configuration such as 4GiB, 500GB or 1073741824, in bytes; nothing if it comes from the environment.
The dict has it as "size". If that is a section of Yatagarasu, "old" is its key for MiB, and "default" the MiB without it.
*/}}
{{- define "rookery.bytes" -}}
{{- if kindIs "map" .size }}
{{- $mebibytes := dig .old .default .size }}
{{- if not (kindIs "string" $mebibytes) }}{{ mulf $mebibytes 1048576 }}{{ end }}
{{- else if not (contains "${" (toString .size)) }}
{{- divf (include "rookery.quantity" (list "config.cache" (toString .size | trimSuffix "B" | replace "K" "k" | replace "ki" "Ki"))) 1000 }}
{{- end }}
{{- end }}

{{- /*
The autoscaler's target. A pod that uses 70 % of a small request is almost idle, so the default is 70 % of at least
one core, or of a lower limit. Kubernetes uses the limit as the request if there is none.
*/}}
{{- define "rookery.cpuTarget" -}}
{{- $limit := .Values.resources.limits.cpu }}
{{- $request := include "rookery.quantity" (list "resources.requests.cpu" (or (.Values.resources.requests).cpu $limit 0)) | float64 }}
{{- $least := include "rookery.quantity" (list "resources.limits.cpu" (default 1 $limit)) | float64 | default 1000 | minf 1000 }}
{{- if or .Values.autoscaling.cpuUtilization (ge $request $least) -}}
{type: Utilization, averageUtilization: {{ default 70 .Values.autoscaling.cpuUtilization }}}
{{- else -}}
{type: AverageValue, averageValue: {{ mulf $least 0.7 | ceil }}m}
{{- end }}
{{- end }}

{{- define "rookery.replicas" -}}
{{- if .Values.autoscaling.enabled }}{{ .Values.autoscaling.minReplicas }}{{ else }}{{ .Values.replicas }}{{ end }}
{{- end }}

{{- /* A zone's part of a number of pods: the first zones get one more if it cannot be divided. */}}
{{- define "rookery.part" -}}
{{- $zones := max 1 (len .root.Values.zones) }}
{{- div (add .pods $zones -1 (mul -1 .index)) $zones }}
{{- end }}

{{- define "rookery.gracePeriod" -}}
{{ add .Values.shutdown.drain .Values.shutdown.bodyDrain 10 }}
{{- end }}
