{{- /*
A Job that Helm runs as a hook, with a service account and a role of its own. The dict has:
  root       the root
  name       the end of the objects' names
  hook       when the Job runs
  rules      of the role
  args       of rookery kubernetes
Its pod lacks the nodes' labels, so that Services and the PodDisruptionBudget do not count it.
*/}}
{{- define "rookery.job" -}}
{{- $name := printf "%s-%s" (include "rookery.name" .root) .name }}
{{- $labels := include "rookery.labelsWith" (list .root (dict "app" $name "app.kubernetes.io/name" (print "rookery-" .name))) | fromYaml }}
{{- $hook := dict "helm.sh/hook" .hook "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $rights := dict "name" $name "labels" $labels }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- toYaml $rights | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $rights | nindent 2 }}
rules: {{- toYaml .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $rights | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .root.Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata: {{- dict "name" $name "labels" $labels "annotations" $hook | toYaml | nindent 2 }}
spec:
  backoffLimit: 0 # the command repeats failed requests itself
  podFailurePolicy: # start again if the Job's own pod is evicted
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  ttlSecondsAfterFinished: 86400 # a failed Job keeps its log for a day
  template:
    metadata:
      labels: {{- toYaml $labels | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      securityContext: {{ include "rookery.podSecurity" .root }}
      {{- with include "rookery.placement" .root }}{{ trim . | nindent 6 }}{{ end }}
      containers:
        - name: {{ .name }}
          image: {{ include "rookery.image" .root }}
          imagePullPolicy: {{ .root.Values.image.pullPolicy }}
          args: {{ prepend .args "kubernetes" | toJson }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 10m, memory: 128Mi}
            limits: {cpu: 500m, memory: 128Mi}
          securityContext: {{ include "rookery.security" .root }}
{{- end }}
