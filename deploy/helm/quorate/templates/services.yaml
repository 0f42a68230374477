# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
  annotations: {{- toYaml (.Values.service.annotations | default dict) | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  # Broadcasts wait at the node that got an agent's last heartbeat.
  sessionAffinity: ClientIP
  selector: {{- include "quorate.labels" . | nindent 4 }}
  ports:
    - { name: http, port: 7401, targetPort: http }
---
# For the nodes, which must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{- include "quorate.labels" . | nindent 4 }}
  {{- with .Values.domain }}
  # ExternalDNS publishes each pod of a headless service as POD.HOSTNAME.
  annotations:
    external-dns.kubernetes.io/hostname: {{ $.Release.Name }}.{{ . }}
    external-dns.kubernetes.io/ttl: '30'
    # The same for ExternalDNS before 0.22.
    external-dns.alpha.kubernetes.io/hostname: {{ $.Release.Name }}.{{ . }}
    external-dns.alpha.kubernetes.io/ttl: '30'
  {{- end }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "quorate.labels" . | nindent 4 }}
    {{- if eq (int .Values.replicas) 0 }}
    # No pod has this label. So the service's name vanishes, and the pods wait for no permit: scripts/stop-node.sh.
    quorate/replicas: '0'
    {{- end }}
  ports:
    - { name: http, port: 7401, targetPort: http }
    - { name: peer, port: 7501, targetPort: peer }
