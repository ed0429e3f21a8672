{{/* Empty if the members run without access rules. */}}
{{- define "lockd.hasRules" -}}
{{ if ne .Values.access.mode "none" }}true{{ end }}
{{- end }}

{{/* The identity of the certificate in tls.client. Helm can't read it from a Secret. */}}
{{- define "lockd.jobIdentity" -}}
{{- $usual := empty .Values.tls.client.issuerRef | ternary "cert:member/*" (printf "cert:%s-client" .Release.Name) }}
{{- .Values.access.jobIdentity | default $usual }}
{{- end }}

{{/* Takes an issuer, and returns the path of its CA, or nothing. The API server's address implies the cluster's CA. */}}
{{- define "lockd.keysCA" -}}
{{- if get . "keys-ca" }}
  {{- get . "keys-ca" }}
{{- else if and (not .caBundle) (regexMatch `^https://kubernetes(\.default(\.svc(\.[^/:]*)?)?)?(:443)?/` (get . "keys")) }}
  {{- include "lockd.serviceAccountPath" . }}/ca.crt
{{- end }}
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
  {{- with include "lockd.keysCA" . }}
    {{- $_ := set $entry "keys-ca" . }}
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
    {{- $named = concat $named (list (include "lockd.keysCA" .) (get . "keys-bearer-file")) }}
  {{- end }}
{{- end }}
{{- if has (print (include "lockd.serviceAccountPath" .) "/token") $named }}
- serviceAccountToken: {path: token}
{{- end }}
{{- if has (print (include "lockd.serviceAccountPath" .) "/ca.crt") $named }}
- configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
{{- end }}

{{/* The variables with which members fetch keys through a proxy. Connections between members ignore them. */}}
{{- define "lockd.proxyVariables" -}}
{{- if or .url .secretName -}}
- name: HTTPS_PROXY
  {{- if .url }}
  value: {{ quote .url }}
  {{- else }}
  valueFrom: {secretKeyRef: {name: {{ quote .secretName }}, key: url}}
  {{- end }}
- name: NO_PROXY
  value: {{ concat (list "kubernetes" "kubernetes.default" ".svc" ".cluster.local") (.except | default list) | join "," | quote }}
{{- end }}
{{- end }}
