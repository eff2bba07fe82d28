{{- /*
Before an upgrade changes anything, a Job checks the new configuration with the pods' image, variables and files.
There is none if a Secret or ConfigMap that it needs is missing: the same upgrade may be about to create it.
*/}}
{{- if and (ne (toString .Values.checkUpgrades) "false") (include "rookery.present" . | fromJson) }}
{{- $needs := list (list "Secret" (include "rookery.secret" .)) }}
{{- $volumes := list }}
{{- range .Values.extraVolumes }}
{{- range prepend (default list (.projected).sources) . }}
{{- with .secret }}{{ $needs = append $needs (list "Secret" (default .name .secretName)) }}{{ end }}
{{- with .configMap }}{{ $needs = append $needs (list "ConfigMap" .name) }}{{ end }}
{{- end }}
{{- /* A running pod may have a claim for itself. */}}
{{- $volumes = append $volumes (ternary . (dict "name" .name "emptyDir" dict) (empty (or .persistentVolumeClaim .ephemeral))) }}
{{- end }}
{{- range concat (default list .Values.envFrom) (default list .Values.extraEnv) }}
{{- with or .secretRef (.valueFrom).secretKeyRef }}{{ $needs = append $needs (list "Secret" .name) }}{{ end }}
{{- with or .configMapRef (.valueFrom).configMapKeyRef }}{{ $needs = append $needs (list "ConfigMap" .name) }}{{ end }}
{{- end }}
{{- $hasAll := true }}
{{- range $needs }}{{ $hasAll = and $hasAll (lookup "v1" (first .) $.Release.Namespace (last .)) }}{{ end }}
{{- if $hasAll }}
{{- $name := print (include "rookery.name" .) "-check" }}
{{- $labels := include "rookery.labelsWith" (list . (dict "app" $name "app.kubernetes.io/name" "rookery-check")) | fromYaml }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
apiVersion: v1
kind: ConfigMap
metadata: {{- dict "name" $name "labels" $labels "annotations" (merge (dict "helm.sh/hook-weight" "-3") $hook) | toYaml | nindent 2 }}
data:
  rookery.yaml: |
    {{- include "rookery.config" . | nindent 4 }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- dict "name" $name "labels" $labels "annotations" (merge (dict "helm.sh/hook-weight" "-2" "helm.sh/hook-output-log-policy" "hook-failed") $hook) | toYaml | nindent 2 }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400 # a failed Job keeps its log for a day
  template:
    metadata:
      labels: {{- toYaml $labels | nindent 8 }}
      annotations: {sidecar.istio.io/inject: "false", linkerd.io/inject: disabled} # a sidecar would never end
    spec:
      {{- if lookup "v1" "ServiceAccount" .Release.Namespace (include "rookery.serviceAccount" .) }}
      serviceAccountName: {{ include "rookery.serviceAccount" . }}
      {{- end }}
      automountServiceAccountToken: false
      restartPolicy: Never
      securityContext: {{ include "rookery.podSecurity" . }}
      {{- with include "rookery.placement" . }}{{ trim . | nindent 6 }}{{ end }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity: {nodeAffinity: {{ toJson . }}}
      {{- end }}
      containers:
        - name: check
          image: {{ include "rookery.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [check, --config, /etc/rookery/rookery.yaml]
          env:
            - {name: POD_NAME, value: {{ include "rookery.firstPod" . }}}
            - {name: ZONE, value: check}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with .Values.envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 10m, memory: 128Mi}
            limits: {cpu: 500m, memory: 512Mi}
          securityContext: {{ include "rookery.security" . }}
          volumeMounts:
            - {name: config, mountPath: /etc/rookery, readOnly: true}
            - {name: secrets, mountPath: /secrets, readOnly: true}
            - {name: cache, mountPath: /var/lib/rookery}
            {{- if eq (include "rookery.zoneSource" .) "machine" }}
            - {name: zone, mountPath: /zone, readOnly: true}
            {{- end }}
            {{- with include "rookery.sessionsMount" . }}
            - {{ . }}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: secrets, secret: {secretName: {{ include "rookery.secret" . }}, defaultMode: 0440}}
        - {name: cache, emptyDir: {}}
        - {name: zone, downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.namespace}}]}} # any name will do
        {{- with include "rookery.sessionsVolume" . }}
        - {{ . }}
        {{- end }}
        {{- with $volumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
{{- end }}
