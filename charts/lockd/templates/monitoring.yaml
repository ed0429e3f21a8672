{{- with .Values.monitoring.rules }}
{{- if .enabled }}
{{- $job := .job | default (printf "%s/%s" $.Release.Namespace $.Release.Name) }}
{{- /* Without pods no series has the label namespace, by which an AlertmanagerConfig routes. */}}
{{- $absent := `absent_over_time(up{job=~"lockd.*"}[1h])` }}
{{- $labelled := printf `label_replace(%s, "namespace", %q, "", "")` $absent $.Release.Namespace }}
{{- $text := $.Files.Get "monitoring/alerts.yaml" | replace $absent $labelled }}
{{- /* With the file's own selector, the rules of two releases would both alert for each cluster. */}}
{{- $file := $text | replace `job=~"lockd.*"` (printf "job=%q" $job) | fromYaml }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $.Release.Name | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- merge (include "lockd.labels" $ | fromYaml) (.labels | default dict) | toYaml | nindent 4 }}
spec:
  groups:
    {{- toYaml $file.groups | nindent 4 }}
    - name: lockd-settings
      rules:
        - record: lockd:election_locks
          expr: vector({{ int .electionLocks }})
          labels: {job: {{ quote $job }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
{{- end }}
{{- with .Values.monitoring.dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $.Release.Name }}-dashboard
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- merge (include "lockd.labels" $ | fromYaml) (.labels | default dict) | toYaml | nindent 4 }}
data:
  lockd.json: |
    {{- $.Files.Get "monitoring/dashboard.json" | trim | nindent 4 }}
{{- end }}
{{- end }}
