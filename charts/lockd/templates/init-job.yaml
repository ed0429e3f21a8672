{{- define "lockd.initPod" -}}
{{ include "lockd.jobPod" . }}
containers:
  - name: init
    {{- include "lockd.jobContainer" . | nindent 4 }}
    args:
      - init
      - --timeout=5m
      {{- with .Values.above }}
      - --above={{ . }}
      {{- end }}
{{- end }}

{{/* A Job's pod can't be changed, so another pod needs another name. */}}
{{- define "lockd.initJob" -}}
{{ .Release.Name }}-init-{{ print (include "lockd.jobMetadata" .) (include "lockd.initPod" .) | sha256sum | trunc 8 }}
{{- end }}

{{/* The Jobs of this release that run lockd init, also those of earlier revisions, as a JSON list. */}}
{{- define "lockd.initJobs" -}}
{{- $jobs := list }}
{{- if .Values.bootstrap }}
  {{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
    {{- $labels := .metadata.labels | default dict }}
    {{- if and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (hasKey $labels "lockd/above") }}
      {{- $job := dict "name" .metadata.name "above" (get $labels "lockd/above") "succeeded" (dig "status" "succeeded" 0 .) }}
      {{- $jobs = append $jobs (set $job "failed" (contains `"type":"Failed"` (toJson .status))) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- toJson $jobs }}
{{- end }}

{{/* The name of a Job that a bootstrap with this value of above would repeat, if there is one. */}}
{{- define "lockd.earlierInit" -}}
{{- $above := .Values.above | default "0" }}
{{- range include "lockd.initJobs" . | fromJsonArray }}
  {{- if and .succeeded (has $above (list "0" .above)) }}
    {{- .name }}
    {{- break }}
  {{- end }}
{{- end }}
{{- end }}

{{- if and .Values.bootstrap (not (include "lockd.earlierInit" .)) }}
# This is no hook: helm install --wait runs a post-install hook only when the members are ready, which they are only
# after this Job. Nor does it depend on .Release.IsInstall, which is true in every sync of Argo CD.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "lockd.initJob" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "lockd.labels" . | nindent 4 }}
    lockd/above: {{ .Values.above | default "0" | quote }}
  annotations:
    # The finished Job is the record of the bootstrap, so it is kept and has no TTL. Otherwise a rollback, or an upgrade
    # that inherits bootstrap=true, would bootstrap emptied members again, which would then grant held locks.
    helm.sh/resource-policy: keep
spec:
  backoffLimit: 3
  # A pod that could not start in time must not bootstrap a cluster days later.
  activeDeadlineSeconds: 1200
  # The copy below must have the same selector, which a generated one would not allow.
  {{- $labels := dict "job-name" (include "lockd.initJob" .) }}
  manualSelector: true
  selector: {matchLabels: {{ toJson $labels }}}
  template:
    {{- include "lockd.jobMetadata" . | fromYaml | merge (dict "metadata" (dict "labels" $labels)) | toYaml | nindent 4 }}
    spec:
      {{- include "lockd.initPod" . | nindent 6 }}
{{- end }}

{{- if and .Release.IsUpgrade (hasPrefix "v3." .Capabilities.HelmVersion.Version) }}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- $labels := .metadata.labels | default dict }}
{{- $isInit := and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (hasKey $labels "lockd/above") }}
{{- if and $isInit .spec.manualSelector (dig "status" "succeeded" 0 .) }}
---
# Helm 3 can't roll back to a revision with a kept Job from one without it, so later revisions have a copy. It is
# suspended, so that it bootstraps nothing if a rollback creates it again.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .metadata.name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{ toJson $labels }}
  annotations: {helm.sh/resource-policy: keep}
spec: {{ set .spec "suspend" true | toJson }}
{{- end }}
{{- end }}
{{- end }}
