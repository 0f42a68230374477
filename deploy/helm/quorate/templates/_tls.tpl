{{/* The parts that a pod needs for TLS. All are empty without `tls.secretName`. */}}

{{- define "quorate.tlsClientVariables" -}}
{{- if (.Values.tls).secretName -}}
NODE_EXTRA_CA_CERTS: /run/quorate/trusted.pem
{{- if .Values.tls.requireClientCertificates }}
QUORATE_CLIENT_CERT: /etc/quorate/tls/tls.crt
QUORATE_CLIENT_KEY: /etc/quorate/tls/tls.key
{{- end }}
{{- end }}
{{- end }}

{{/* The start of a script. `kubectl create secret tls` makes no ca.crt, and such a certificate may be self-signed. */}}
{{- define "quorate.trust" -}}
{{- if (.Values.tls).secretName -}}
for pem in /etc/quorate/tls/tls.crt /etc/quorate/tls/ca.crt; do [ ! -s $pem ] || ln -sf $pem /run/quorate/trusted.pem; done;{{ " " }}
{{- end }}
{{- end }}

{{- define "quorate.tlsMounts" -}}
{{- if (.Values.tls).secretName -}}
- { name: tls, mountPath: /etc/quorate/tls, readOnly: true }
- { name: trust, mountPath: /run/quorate }
{{- end }}
{{- end }}

{{/* For a node. */}}
{{- define "quorate.tlsVolumes" -}}
{{- with (.Values.tls).secretName -}}
- name: tls
  secret: { secretName: {{ . | quote }}, defaultMode: 288 }
- { name: trust, emptyDir: {} }
{{- end }}
{{- end }}

{{/* For a client, which gets the private key only if it must show a certificate. */}}
{{- define "quorate.tlsClientVolumes" -}}
{{- if (.Values.tls).requireClientCertificates -}}
{{ include "quorate.tlsVolumes" . }}
{{- else if (.Values.tls).secretName -}}
- name: tls
  secret:
    secretName: {{ .Values.tls.secretName | quote }}
    defaultMode: 288
    optional: true
    items: [{ key: ca.crt, path: ca.crt }, { key: tls.crt, path: tls.crt }]
- { name: trust, emptyDir: {} }
{{- end }}
{{- end }}
