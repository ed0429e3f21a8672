{{- /* A rollback runs the hooks of the revision to which it returns, so skipUpgradeCheck must not remove that one. */}}
{{- $hooks := empty .Values.skipUpgradeCheck | ternary "pre-upgrade,pre-rollback" "pre-rollback" }}
{{- if include "lockd.hasRules" . }}
# The Job tries the new rules before the members get them. These would keep their old rules, but could not start again.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-upgrade-check
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "lockd.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hooks }}
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data: {{- include "lockd.accessFiles" . | nindent 2 }}
---
{{- end }}
# A rollout stops the pod with the highest ordinal even while another pod is down, and ignores the disruption budget.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-upgrade-check
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "lockd.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hooks }}
    # A Job that has failed is kept for a day, because its log says why.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  # A pod that could not start in time must not remove members long after Helm has given up.
  activeDeadlineSeconds: {{ add .Values.upgradeCheckSeconds 180 }}
  template:
    {{- include "lockd.jobMetadata" . | nindent 4 }}
    spec:
      {{- include "lockd.jobPod" . | nindent 6 }}
        {{- if include "lockd.hasRules" . }}
        - name: access
          configMap: {name: {{ .Release.Name }}-upgrade-check}
        {{- end }}
      initContainers:
        {{- if include "lockd.hasRules" . }}
        - name: try-rules
          {{- include "lockd.jobContainer" . | nindent 10 }}
            - {name: access, mountPath: /etc/lockd/access, readOnly: true}
          args: [access, test, {{ include "lockd.jobIdentity" . | quote }}, manage, --access-rules=/etc/lockd/access/access.yaml]
        {{- end }}
        - name: await-spare
          {{- include "lockd.jobContainer" . | nindent 10 }}
          args: [status, --await-spare={{ int .Values.upgradeCheckSeconds }}s]
      containers:
        - name: remove-surplus
          {{- include "lockd.jobContainer" . | nindent 10 }}
          args: [member, remove, "{{ add1 .Values.replicas }}", --and-higher, --timeout=1m]
