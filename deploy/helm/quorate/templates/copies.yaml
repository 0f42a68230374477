{{- define "quorate.rclone" -}}
image: {{ .Values.copies.image | quote }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
env:
  - { name: RCLONE_CONFIG, value: /dev/null }
envFrom:
  - secretRef: { name: {{ .Release.Name }}-rclone }
volumeMounts:
  - { name: scratch, mountPath: /scratch }
{{- end }}

{{- define "quorate.cronJob" -}}
{{- $root := index . 0 -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $root.Release.Name }}-{{ index . 1 }}
  labels: {{- include "quorate.toolLabels" . | nindent 4 }}
spec:
  schedule: {{ index . 2 | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A job that hangs would keep all later ones from starting.
      activeDeadlineSeconds: 3000
      template:
        metadata:
          labels: {{- include "quorate.toolLabels" . | nindent 12 }}
        spec:
          {{- include "quorate.podSpec" $root | nindent 10 }}
          restartPolicy: Never
          volumes:
            - { name: scratch, emptyDir: {} }
            {{- include "quorate.tlsClientVolumes" $root | nindent 12 }}
{{- end }}

{{- if .Values.copies.enabled }}
{{- $remote := required "copies.remote must name a folder of this cell, such as store:quorate/main" .Values.copies.remote }}
{{ include "quorate.cronJob" (list . "copy" .Values.copies.schedule) }}
          initContainers:
            - name: save
              {{- include "quorate.container" . | nindent 14 }}
              command: [sh, -c, '{{ include "quorate.trust" . }}exec quorate snapshot save "/scratch/$(date -u +%Y%m%dT%H%M%SZ).snap" --timeout 30m{{ with .Values.copies.flags }} {{ . }}{{ end }}']
              env: {{- include "quorate.client" (list . "copies") | nindent 16 }}
              envFrom: {{- include "quorate.defaultScheme" . | nindent 16 }}
              volumeMounts:
                - { name: scratch, mountPath: /scratch }
                {{- include "quorate.tlsMounts" . | nindent 16 }}
          containers:
            - name: upload
              {{- include "quorate.rclone" . | nindent 14 }}
              command: [rclone, copy, --immutable, /scratch, {{ $remote | quote }}]
---
{{ include "quorate.cronJob" (list . "drill" .Values.copies.drillSchedule) }}
          initContainers:
            # Without a recent copy, the drill fails.
            - name: download
              {{- include "quorate.rclone" . | nindent 14 }}
              command: [rclone, copy, --max-age, {{ .Values.copies.maxAge | quote }}, {{ $remote | quote }}, /scratch/copies]
          containers:
            - name: drill
              {{- include "quorate.container" . | nindent 14 }}
              command: [sh, -c, '{{ include "quorate.trust" . }}exec quorate dr drill /scratch/copies --dir /scratch']
              env: {{- include "quorate.client" (list . "copies") | nindent 16 }}
              envFrom: {{- include "quorate.defaultScheme" . | nindent 16 }}
              volumeMounts:
                - { name: scratch, mountPath: /scratch }
                {{- include "quorate.tlsMounts" . | nindent 16 }}
{{- end }}
