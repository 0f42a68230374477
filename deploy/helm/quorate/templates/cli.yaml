{{- if (.Values.cli).enabled }}
# A pod that knows the nodes' names, trusts their certificate, and has the executable of the release's image.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-cli
  labels: {{- include "quorate.toolLabels" (list . "cli") | nindent 4 }}
spec:
  replicas: 1
  # `kubectl exec` must not find the pod with the previous image.
  strategy: { type: Recreate }
  selector:
    matchLabels: {{- include "quorate.toolLabels" (list . "cli") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quorate.toolLabels" (list . "cli") | nindent 8 }}
    spec:
      {{- include "quorate.podSpec" . | nindent 6 }}
      containers:
        - name: cli
          {{- include "quorate.container" (dict "Values" .Values "Chart" .Chart "resources" (.Values.cli.resources | default (dict "requests" dict))) | nindent 10 }}
          command: [sh, -c, '{{ include "quorate.trust" . }}exec sleep infinity']
          env:
            {{- include "quorate.endpoints" . | nindent 12 }}
            - { name: QUORATE_TOKEN_FILE, value: /etc/quorate/admin/admin.token }
          envFrom: {{- include "quorate.defaultScheme" . | nindent 12 }}
          volumeMounts:
            - { name: admin, mountPath: /etc/quorate/admin, readOnly: true }
            - { name: scratch, mountPath: /tmp }
            {{- include "quorate.tlsMounts" . | nindent 12 }}
      volumes:
        - name: admin
          secret:
            secretName: {{ .Values.cli.tokenSecret | default .Release.Name | quote }}
            defaultMode: 288
            items: [{ key: admin.token, path: admin.token }]
        - { name: scratch, emptyDir: {} }
        {{- include "quorate.tlsClientVolumes" . | nindent 8 }}
{{- end }}
