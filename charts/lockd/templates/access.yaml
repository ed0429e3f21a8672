# The members reload these files, so their pods have no checksum of them. The ConfigMap also exists in the mode none:
# until a rollout to that mode has ended, pods that are created again may still need it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-access
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "lockd.labels" . | nindent 4 }}
data: {{- include "lockd.accessFiles" . | nindent 2 }}
