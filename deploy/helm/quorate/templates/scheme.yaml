# The scheme of a release whose Secret names none. Kubernetes has no other way to give a variable a default.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-scheme
  labels: {{- include "quorate.labels" . | nindent 4 }}
data:
  SCHEME: http
