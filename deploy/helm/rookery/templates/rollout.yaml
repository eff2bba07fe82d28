{{- /* With zones, a Job replaces outdated pods: Kubernetes would stop a pod of each StatefulSet at the same time. */}}
{{- if .Values.zones }}
{{- $most := ternary .Values.autoscaling.maxReplicas .Values.replicas .Values.autoscaling.enabled }}
{{- $sets := list }}
{{- $pods := list }}
{{- range $index, $zone := .Values.zones }}
{{- $set := include "rookery.set" (dict "root" $ "zone" $zone) }}
{{- $sets = append $sets $set }}
{{- range until (include "rookery.part" (dict "root" $ "pods" $most "index" $index) | int) }}
{{- $pods = append $pods (printf "%s-%d" $set .) }}
{{- end }}
{{- end }}
{{- $patience := printf "%ds" (add (include "rookery.gracePeriod" .) 600) }}
{{- include "rookery.job" (dict "root" . "name" "rollout" "hook" "post-upgrade,post-rollback"
  "args" (concat (list "roll" "--namespace" .Release.Namespace "--selector" (print "app=" (include "rookery.name" .)) "--patience" $patience) $sets)
  "rules" (list
    (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" $sets "verbs" (list "get"))
    (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "list"))
    (dict "apiGroups" (list "") "resources" (list "pods/eviction") "resourceNames" $pods "verbs" (list "create"))))
}}
{{- end }}
