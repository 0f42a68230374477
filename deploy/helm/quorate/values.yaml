# At least the --nodes of `quorate cluster init -o k8s-secret`. Each further pod needs a join token: docs/deploy.md.
replicas: 3

image:
  # Build the Dockerfile of the repository, and push it to a registry of yours.
  repository: quorate
  # Default: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

storage:
  size: 10Gi
  # Default: the cluster's. Every write waits for this disk.
  className: ''

resources:
  requests: { cpu: 500m, memory: 1Gi }

# Host names of an ingress or a load balancer. The names of the services are allowed already.
allowedHosts: []

# Further variables of the nodes, such as QUORATE_METRICS_OPEN: 'true'. See docs/configuration.md.
env: {}
# For variables that are secret, such as OTEL_EXPORTER_OTLP_HEADERS and QUORATE_NOTIFY_URL: [{ secretRef: { name: … } }]
envFrom: []

service:
  type: ClusterIP

# DoNotSchedule keeps a pod pending rather than put two on one machine while another has none.
whenUnspreadable: ScheduleAnyway

podAnnotations: {}
nodeSelector: {}
tolerations: []
