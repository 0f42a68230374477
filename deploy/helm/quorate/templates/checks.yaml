{{- /* The refusals that values.schema.json can't express. */}}
{{- $name := .Release.Name }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) }}
{{- fail (printf "the release's name %s can't name a StatefulSet: use up to 52 small letters, digits and -, with a letter first" $name) }}
{{- end }}
{{- if and .Values.copies.enabled (gt (len $name) 46) }}
{{- fail (printf "the release's name has %d characters; with copies.enabled the limit is 46, because a CronJob's name has at most 52" (len $name)) }}
{{- end }}
{{- if and (.Values.tls).requireClientCertificates (not .Values.tls.secretName) }}
{{- fail "tls.requireClientCertificates needs tls.secretName" }}
{{- end }}
{{- $env := .Values.env | default dict }}
{{- if hasKey $env "POD" }}
{{- fail "env.POD can't be set, because it is the pod's name" }}
{{- end }}
{{- range $variable, $port := dict "QUORATE_HTTP_PORT" "7401" "QUORATE_PEER_PORT" "7501" }}
{{- if ne (include "quorate.text" (get $env $variable | default $port)) $port }}
{{- fail (printf "env.%s must be %s, because the services and the Secret's genesis name that port" $variable $port) }}
{{- end }}
{{- end }}
{{- range concat (.Values.stopped | default list) (list .Values.promote.pod | compact) }}
{{- if not (regexMatch (printf "^%s-[0-9]+$" $name) .) }}
{{- fail (printf "%s is no pod of this release: write it like %s-0" . $name) }}
{{- end }}
{{- end }}
{{- if and .Values.promote.pod (ne (int .Values.replicas) 0) }}
{{- fail "promote.pod needs a stopped node; set replicas to 0" }}
{{- end }}
{{- if and (.Values.restore).copy (ne (int .Values.replicas) 0) }}
{{- fail "restore.copy needs a release without pods; set replicas to 0" }}
{{- end }}
