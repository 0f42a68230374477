{{- with .Values.plan.prometheus }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $.Release.Name }}-plan
  labels: {{- include "quorate.toolLabels" (list $ "plan") | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels: {{- include "quorate.toolLabels" (list $ "plan") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quorate.toolLabels" (list $ "plan") | nindent 8 }}
      annotations: {{- toYaml $.Values.plan.podAnnotations | nindent 8 }}
    spec:
      {{- include "quorate.podSpec" $ | nindent 6 }}
      containers:
        - name: plan
          {{- include "quorate.container" (dict "Values" $.Values "Chart" $.Chart "resources" $.Values.plan.resources) | nindent 10 }}
          command: [sh, -c, 'exec quorate plan --prometheus {{ . }} --listen 0.0.0.0:7602 {{ $.Values.plan.flags }}']
          ports:
            - { name: metrics, containerPort: 7602 }
{{- end }}
