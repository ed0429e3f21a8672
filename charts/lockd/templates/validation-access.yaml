{{- /* Like validation.yaml, for the values under access. lockd itself checks the rules, in the Job before an upgrade. */ -}}

{{- $mode := .Values.access.mode }}

{{- /* Since this value has no default, no release gets rules unnoticed, not even where lookup finds nothing. */}}
{{- if and (include "lockd.hasRules" .) (not .Values.access.administrators) }}
{{- fail "access rules need an administrator: set access.administrators, as in [cert:admin]. If the cluster has clients already, also set access.mode=report-only, or they are locked out. For a cluster without rules, set access.mode=none" }}
{{- end }}

{{- if and (eq $mode "enforced") (not (include "lockd.clientSecret" .)) }}
{{- fail "under access rules the chart's Jobs need a certificate: set tls.client.secretName or tls.client.issuerRef. For a cluster without rules, set access.mode=none" }}
{{- end }}

{{- range $name, $_ := .Values.settings }}
{{- if eq ($name | lower | replace "_" "-") "access-rules" }}
{{- fail "settings can't name a file of access rules: put the rules under access" }}
{{- end }}
{{- end }}

{{- range .Values.access.issuers }}
{{- if eq (empty .keys) (empty .keySet) }}
{{- fail (printf "the issuer %s needs either keys, the address of its key set, or keySet" .issuer) }}
{{- end }}
{{- if and .caBundle (get . "keys-ca") }}
{{- fail (printf "the issuer %s has both keys-ca and caBundle: set only one" .issuer) }}
{{- end }}
{{- end }}

{{- if and (include "lockd.hasRules" .) (not .Values.image.hasCACertificates) }}
  {{- range .Values.access.issuers }}
    {{- if and .keys (not .caBundle) (not (include "lockd.keysCA" .)) }}
      {{- /* An address that the release has already is accepted: its image may be one with CA certificates. */}}
      {{- $files := lookup "v1" "ConfigMap" $.Release.Namespace (print $.Release.Name "-access") }}
      {{- $accepted := list }}
      {{- range (dig "data" "access.yaml" "" $files | fromYaml).issuers }}
        {{- if not (get . "keys-ca") }}{{ $accepted = append $accepted .keys }}{{ end }}
      {{- end }}
      {{- if not (has .keys $accepted) }}
        {{- fail (printf "the image has no CA certificates, so it can't fetch the keys of the issuer %s: give that issuer a caBundle with the root certificates of its address. If your own image has them, set image.hasCACertificates=true" .issuer) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if and (.Values.proxy).url (.Values.proxy).secretName }}
{{- fail "proxy has both url and secretName: set only one" }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
  {{- $installed := dig "metadata" "annotations" "lockd/access" "none" . }}
  {{- if and (eq $installed "none") (eq $mode "enforced") }}
    {{- fail "this release has no access rules, and enforcing them at once could lock its clients out. First upgrade with access.mode=report-only, and give rights to the clients that the members log" }}
  {{- end }}
  {{- if and (eq $installed "enforced") (eq $mode "none") }}
    {{- fail (printf "this cluster requires access rules, so members without them would serve nobody. First upgrade with access.mode=report-only, and run: kubectl exec --namespace %s %s-1 -- lockd access disable" $.Release.Namespace $.Release.Name) }}
  {{- end }}
{{- end }}
