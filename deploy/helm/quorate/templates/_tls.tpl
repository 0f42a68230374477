{{/*
The parts that a pod needs for TLS. Without `tls.secretName`, the release's own Secret decides when a pod starts: with
`scheme`, `authority.pem` and `ca.pem` it has TLS. So no upgrade of the chart changes the scheme of a release.
*/}}

{{/* For `env`, before the variables that use it. */}}
{{- define "quorate.scheme" -}}
- name: SCHEME
{{- if (.Values.tls).secretName }}
  value: https
{{- else }}
  valueFrom: { secretKeyRef: { name: {{ .Release.Name | quote }}, key: scheme, optional: true } }
{{- end }}
{{- end }}

{{/* For `envFrom`. */}}
{{- define "quorate.defaultScheme" -}}
- configMapRef: { name: {{ .Release.Name }}-scheme }
{{- end }}

{{- define "quorate.tlsClientVariables" -}}
NODE_EXTRA_CA_CERTS: /run/quorate/trusted.pem
{{- if (.Values.tls).requireClientCertificates }}
QUORATE_CLIENT_CERT: /etc/quorate/tls/tls.crt
QUORATE_CLIENT_KEY: /etc/quorate/tls/tls.key
{{- end }}
{{- end }}

{{/* The start of a script. `kubectl create secret tls` makes no ca.crt, and such a certificate may be self-signed. */}}
{{- define "quorate.trust" -}}
ln -sf /dev/null /run/quorate/trusted.pem; for pem in /etc/quorate/tls/tls.crt /etc/quorate/tls/ca.crt; do [ ! -s $pem ] || ln -sf $pem /run/quorate/trusted.pem; done;{{ " " }}
{{- end }}

{{- define "quorate.tlsMounts" -}}
- { name: tls, mountPath: /etc/quorate/tls, readOnly: true }
- { name: trust, mountPath: /run/quorate }
{{- end }}

{{/* The Secret of `tls.secretName`, with its private key. */}}
{{- define "quorate.tlsVolumes" -}}
- name: tls
  secret: { secretName: {{ .Values.tls.secretName | quote }}, defaultMode: 288 }
- { name: trust, emptyDir: {} }
{{- end }}

{{/* For a client, which gets a private key only if it must show a certificate. */}}
{{- define "quorate.tlsClientVolumes" -}}
{{- if (.Values.tls).requireClientCertificates -}}
{{ include "quorate.tlsVolumes" . }}
{{- else -}}
- name: tls
  secret:
    defaultMode: 288
    optional: true
    {{- with (.Values.tls).secretName }}
    secretName: {{ . | quote }}
    items: [{ key: ca.crt, path: ca.crt }, { key: tls.crt, path: tls.crt }]
    {{- else }}
    secretName: {{ .Release.Name | quote }}
    items: [{ key: ca.pem, path: ca.crt }]
    {{- end }}
- { name: trust, emptyDir: {} }
{{- end }}
{{- end }}
