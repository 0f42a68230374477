{{- if .Values.probe.enabled }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-probe
  labels: {{- include "quorate.toolLabels" (list . "probe") | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels: {{- include "quorate.toolLabels" (list . "probe") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quorate.toolLabels" (list . "probe") | nindent 8 }}
      annotations: {{- toYaml .Values.probe.podAnnotations | nindent 8 }}
    spec:
      {{- include "quorate.podSpec" . | nindent 6 }}
      # A machine that is lost should not take a node and its witness.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "quorate.labels" . | nindent 20 }}
      containers:
        - name: probe
          {{- include "quorate.container" (dict "Values" .Values "Chart" .Chart "resources" .Values.probe.resources) | nindent 10 }}
          command: [sh, -c, '{{ include "quorate.trust" . }}exec quorate probe --quiet --listen 0.0.0.0:7601 --objective {{ .Values.probe.objective }}']
          env: {{- include "quorate.client" (list . "probe") | nindent 12 }}
          envFrom: {{- include "quorate.defaultScheme" . | nindent 12 }}
          ports:
            - { name: metrics, containerPort: 7601 }
          volumeMounts: {{- include "quorate.tlsMounts" . | nindent 12 }}
      volumes: {{- include "quorate.tlsClientVolumes" . | nindent 8 }}
{{- end }}
