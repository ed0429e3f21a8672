{{- /* The rules for values that the schema can't state, or can't explain. This file renders nothing. */ -}}

{{- if not .Values.image.repository }}
{{- fail "image.repository is required: set it to the repository to which you have pushed the image" }}
{{- end }}

{{- if regexMatch "@|:[^/]*$" .Values.image.repository }}
{{- fail "image.repository has a tag or a digest: put that into image.tag, as in 1.2.3 or 1.2.3@sha256:..." }}
{{- end }}

{{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" .Release.Name) }}
{{- fail "the release's name becomes part of host names: use at most 40 letters, digits and hyphens, and begin with a letter" }}
{{- end }}

{{- if not (or .Values.tls.member.secretName .Values.tls.member.issuerRef) }}
{{- fail "the members need a certificate: set tls.member.secretName or tls.member.issuerRef" }}
{{- end }}

{{- range $role, $source := pick .Values.tls "member" "client" }}
{{- if and $source.secretName $source.issuerRef }}
{{- fail (printf "tls.%s has both secretName and issuerRef: set only one" $role) }}
{{- end }}
{{- end }}

{{- $sources := list }}
{{- range list .Values.tls.member .Values.tls.client }}
{{- $sources = append $sources (list .secretName (merge dict .issuerRef (dict "kind" "Issuer" "group" "cert-manager.io"))) }}
{{- end }}
{{- if deepEqual (first $sources) (last $sources) }}
{{- fail "tls.member and tls.client are the same: clients need a CA of their own, or they could act as members" }}
{{- end }}

{{- if and .Values.above (not .Values.bootstrap) }}
{{- fail "above has no effect without bootstrap=true: the tokens of a running cluster can't be raised" }}
{{- end }}

{{- /* lockd serve would refuse these too, but only after a rollout has stopped a member. */}}
{{- range $name, $value := .Values.settings }}
{{- if and (has ($name | lower | replace "_" "-") (list "election-timeout" "heartbeat")) (ge (float64 $value) 60.0) }}
{{- fail (printf "settings.%s: a number without a unit means seconds: did you mean %vms?" $name $value) }}
{{- end }}
{{- end }}

{{- /* The rest looks at the cluster, which helm template, helm rollback and Argo CD don't. */ -}}

{{- /* Helm keeps these Jobs. A failed one never runs again, and a pending one could win against its successor. */}}
{{- range include "lockd.initJobs" . | fromJsonArray }}
  {{- if and (not .succeeded) (or .failed (ne .name (include "lockd.initJob" $))) }}
    {{- fail (printf "an earlier attempt to bootstrap has not succeeded. First run: kubectl delete --namespace %s job %s" $.Release.Namespace .name) }}
  {{- end }}
{{- end }}

{{- $wanted := int .Values.replicas }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
  {{- $installed := int (dig "metadata" "annotations" "lockd/replicas" $wanted .) }}
  {{- if and $.Values.skipUpgradeCheck (lt $wanted $installed) }}
    {{- fail "replicas can't be lowered with skipUpgradeCheck: the deleted members would remain voters" }}
  {{- end }}
  {{- /* The API server would refuse this only after the check's Job has removed members. */}}
  {{- $storage := dig "metadata" "annotations" "lockd/storage" "" . }}
  {{- if and $storage (ne $storage (toJson $.Values.storage)) }}
    {{- fail (printf "storage can't be changed after the install: it is %s. Resize the claims themselves" $storage) }}
  {{- end }}
  {{- with include "lockd.existingClaims" (list $.Release (add1 $installed) $wanted) }}
    {{- fail (printf "the volumes of removed members can't be used again. First run: kubectl delete --namespace %s pvc%s" $.Release.Namespace .) }}
  {{- end }}
{{- else }}
  {{- $earlier := include "lockd.earlierInit" . }}
  {{- if and $earlier (not (include "lockd.existingClaims" (list .Release 1 7))) }}
    {{- fail (printf "an earlier release has bootstrapped a cluster here, and a new one would grant its locks again. When their leases are over, set above to a token of the cluster that was lost last or, if its tokens were below 2^53, run: kubectl delete --namespace %s job %s" .Release.Namespace $earlier) }}
  {{- end }}
  {{- with include "lockd.existingClaims" (list .Release (add1 $wanted) 7) }}
    {{- fail (printf "an earlier release had more members, which may still be voters: set replicas to their number or, if they were removed, delete the claims%s" .) }}
  {{- end }}
{{- end }}
