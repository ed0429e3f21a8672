{{/* Empty if the members run without access rules. */}}
{{- define "lockd.hasRules" -}}
{{ if ne .Values.access.mode "none" }}true{{ end }}
{{- end }}

{{/* The identity of the certificate in tls.client. Helm can't read it from a Secret. */}}
{{- define "lockd.jobIdentity" -}}
{{- $usual := empty .Values.tls.client.issuerRef | ternary "cert:member/*" (printf "cert:%s-client" .Release.Name) }}
{{- .Values.access.jobIdentity | default $usual }}
{{- end }}

{{/* The data of a ConfigMap: the rules file, and the key sets and CA certificates that it names. */}}
{{- define "lockd.accessFiles" -}}
{{- $access := .Values.access }}
{{- $files := dict }}
{{- $issuers := list }}
{{- range $index, $issuer := $access.issuers }}
  {{- $entry := omit $issuer "keySet" "caBundle" }}
  {{- with .keySet }}
    {{- $_ := set $entry "keys" (printf "keys-%d.json" $index) }}
    {{- $_ := set $files $entry.keys (kindIs "string" . | ternary . (toJson .)) }}
  {{- end }}
  {{- with .caBundle }}
    {{- $_ := set $entry "keys-ca" (printf "keys-ca-%d.pem" $index) }}
    {{- $_ := set $files (get $entry "keys-ca") . }}
  {{- end }}
  {{- $issuers = append $issuers $entry }}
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

{{- define "lockd.serviceAccountPath" }}/var/run/secrets/kubernetes.io/serviceaccount{{ end }}

{{/* The sources of a projected volume with those files of the service account that an issuer names, or nothing. */}}
{{- define "lockd.serviceAccountSources" -}}
{{- $named := list }}
{{- if include "lockd.hasRules" . }}
  {{- range .Values.access.issuers }}
    {{- $named = concat $named (values (pick . "keys-ca" "keys-bearer-file")) }}
  {{- end }}
{{- end }}
{{- if has (print (include "lockd.serviceAccountPath" .) "/token") $named }}
- serviceAccountToken: {path: token}
{{- end }}
{{- if has (print (include "lockd.serviceAccountPath" .) "/ca.crt") $named }}
- configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
{{- end }}
