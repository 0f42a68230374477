{{/*
`helm upgrade --reuse-values` keeps the values of the previous chart, which lack the newer keys. So templates read those
as `(.Values.tls).secretName`, or with a default.
*/}}

{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* A variable's value, or a tag. Helm reads each number of a file as a float, and would print 2.0270104e+07. */}}
{{- define "quorate.text" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end }}

{{- define "quorate.container" -}}
image: "{{ .Values.image.repository }}:{{ include "quorate.text" (.Values.image.tag | default .Chart.AppVersion) }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{- toYaml (get . "resources" | default .Values.resources) | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* The data directory of the pod that the variable POD names. */}}
{{- define "quorate.dataDir" -}}
- name: QUORATE_DATA_DIR
  value: {{ (.Values.env).QUORATE_DATA_DIR | default "/var/lib/quorate/$(POD)" | quote }}
{{- end }}

{{- define "quorate.pod" -}}
- name: POD
  valueFrom: { fieldRef: { fieldPath: metadata.name } }
{{ include "quorate.dataDir" . }}
{{- end }}

{{- define "quorate.podSpec" -}}
automountServiceAccountToken: false
enableServiceLinks: false
# A `command` replaces the image's tini. With this, the pod's pause container is process 1.
shareProcessNamespace: true
imagePullSecrets: {{- toYaml .Values.imagePullSecrets | nindent 2 }}
nodeSelector: {{- toYaml .Values.nodeSelector | nindent 2 }}
tolerations: {{- toYaml .Values.tolerations | nindent 2 }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- end }}

{{- define "quorate.claimSpec" -}}
accessModes: [{{ .Values.storage.accessMode }}]
{{- with .Values.storage.className }}
storageClassName: {{ . | quote }}
{{- end }}
resources:
  requests: { storage: {{ include "quorate.text" .Values.storage.size | quote }} }
{{- end }}

{{/* The domain in which each pod has its name. */}}
{{- define "quorate.peers" -}}
{{ .Release.Name }}{{ with .Values.domain }}.{{ . }}{{ else }}-peers{{ end }}
{{- end }}

{{/* The URL of the service. A certificate names it with its namespace. */}}
{{- define "quorate.url" -}}
{{ if (.Values.tls).secretName }}https://{{ .Release.Name }}.{{ .Release.Namespace }}.svc{{ else }}$(SCHEME)://{{ .Release.Name }}{{ end }}:7401
{{- end }}

{{/* The URL of the pod that the variable POD names. A wildcard in a certificate needs two labels after it. */}}
{{- define "quorate.podUrl" -}}
{{- if (.Values.tls).secretName -}}
https://$(POD).{{ include "quorate.peers" . }}{{ if not .Values.domain }}.{{ .Release.Namespace }}.svc{{ end }}:7401
{{- else -}}
$(SCHEME)://$(POD).{{ include "quorate.peers" . }}:7401
{{- end }}
{{- end }}

{{/* Labels of the probe and the jobs, which the services and the disruption budget must not take for nodes. */}}
{{- define "quorate.toolLabels" -}}
app.kubernetes.io/name: quorate-{{ index . 1 }}
app.kubernetes.io/instance: {{ (index . 0).Release.Name | quote }}
{{- end }}

{{/* A job can't be changed, so each `helm upgrade` makes a new one. Its name becomes a label of at most 63 characters. */}}
{{- define "quorate.jobName" -}}
{{- $release := (index . 0).Release -}}
{{- $end := printf "-%s-%d" (index . 1) $release.Revision -}}
{{ $release.Name | trunc (sub 63 (len $end) | int) }}{{ $end }}
{{- end }}

{{/* The variables with which a client finds the cluster. */}}
{{- define "quorate.endpoints" -}}
{{ include "quorate.scheme" . }}
- name: QUORATE_ENDPOINTS
  value: {{ join "," .Values.endpoints | default (include "quorate.url" .) | quote }}
{{- range $name, $value := include "quorate.tlsClientVariables" . | fromYaml }}
- { name: {{ $name }}, value: {{ $value }} }
{{- end }}
{{- end }}

{{/* The variables of a client, whose token has its name in the Secret RELEASE-tokens. */}}
{{- define "quorate.client" -}}
{{- $root := index . 0 -}}
{{ include "quorate.endpoints" $root }}
- name: QUORATE_TOKEN
  valueFrom: { secretKeyRef: { name: {{ $root.Release.Name }}-tokens, key: {{ index . 1 }} } }
{{- end }}
