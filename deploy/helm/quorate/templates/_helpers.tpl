{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "quorate.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{- toYaml (get . "resources" | default .Values.resources) | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "quorate.pod" -}}
- name: POD
  valueFrom: { fieldRef: { fieldPath: metadata.name } }
- name: QUORATE_DATA_DIR
  value: /var/lib/quorate/$(POD)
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

{{/* Labels of the probe and the jobs, which the services and the disruption budget must not take for nodes. */}}
{{- define "quorate.toolLabels" -}}
app.kubernetes.io/name: quorate-{{ index . 1 }}
app.kubernetes.io/instance: {{ (index . 0).Release.Name }}
{{- end }}

{{/* The variables of a client, whose token has its name in the Secret RELEASE-tokens. */}}
{{- define "quorate.client" -}}
{{- $root := index . 0 -}}
- name: QUORATE_ENDPOINTS
  value: {{ join "," $root.Values.endpoints | default (printf "http://%s:7401" $root.Release.Name) | quote }}
- name: QUORATE_TOKEN
  valueFrom: { secretKeyRef: { name: {{ $root.Release.Name }}-tokens, key: {{ index . 1 }} } }
{{- end }}
