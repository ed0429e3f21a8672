{{/* Empty if the members run without access rules. */}}
{{- define "lockd.hasRules" -}}
{{ if ne .Values.access.mode "none" }}true{{ end }}
{{- end }}

{{/* The identity of the certificate in tls.client. Helm can't read it from a Secret. */}}
{{- define "lockd.jobIdentity" -}}
{{- $usual := empty .Values.tls.client.issuerRef | ternary "cert:member/*" (printf "cert:%s-client" .Release.Name) }}
{{- .Values.access.jobIdentity | default $usual }}
{{- end }}

{{/* The data of a ConfigMap: the rules file, and the key sets that it names. */}}
{{- define "lockd.accessFiles" -}}
{{- $access := .Values.access }}
{{- $files := dict }}
{{- $issuers := list }}
{{- range $index, $issuer := $access.issuers }}
  {{- $name := printf "keys-%d.json" $index }}
  {{- $_ := set $files $name (kindIs "string" .keySet | ternary .keySet (toJson .keySet)) }}
  {{- $issuers = append $issuers (dict "issuer" .issuer "audience" .audience "keys" $name) }}
{{- end }}
{{- $rules := list (dict "identities" (list (include "lockd.jobIdentity" .)) "rights" (list "see" "manage") "prefixes" (list "")) }}
{{- with $access.administrators }}
  {{- $rules = append $rules (dict "identities" . "rights" (list "lock" "see" "revoke" "manage") "prefixes" (list "")) }}
{{- end }}
{{- $file := pick $access "secrets" "quotas" }}
{{- $_ := set $file "report-only" (ne $access.mode "enforced") }}
{{- $_ := set $file "issuers" $issuers }}
{{- $_ := set $file "rules" (concat $rules ($access.rules | default list)) }}
{{- toYaml (set $files "access.yaml" (toYaml $file)) }}
{{- end }}
