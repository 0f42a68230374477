# At least the --nodes of `quorate cluster init -o k8s-secret`. Each further pod needs a join token: docs/deploy.md.
# With regions: this region's voters and spares.
replicas: 3

# The region of the pods that join later. The genesis has that of the founders.
region: ''
# The --domain of `cluster init`. Pods are then known as POD.RELEASE.DOMAIN, which ExternalDNS publishes. It is needed if
# the regions are different clusters of Kubernetes, and their pods must reach each other's addresses.
domain: ''

join:
  # A member that new pods ask. Default: this release's service.
  url: ''
  # voter, spare or learner.
  role: voter

# A pod that is to stop first waits so long for the permit to restart. One of one or two voters never gets it: set 0.
permitSeconds: 600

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
  # Two processes with one key vote twice. Use ReadWriteOnce only if the driver lacks this mode. It can't be changed later.
  accessMode: ReadWriteOncePod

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
  annotations: {}

# DoNotSchedule keeps a pod pending rather than put two on one machine while another has none.
whenUnspreadable: ScheduleAnyway

podAnnotations: {}
nodeSelector: {}
tolerations: []

# The probe and the jobs. Each takes the token with its name from the Secret RELEASE-tokens.
# Their URLs of the cluster. Default: this release's service.
endpoints: []

probe:
  enabled: false
  objective: 99.99%
  resources:
    requests: { cpu: 20m, memory: 128Mi }
  podAnnotations: {}

plan:
  # The URL of a Prometheus that has this cell's nodes. It turns the plan on, for the alert CapacityEnds.
  prometheus: ''
  flags: --growth 10%/month
  resources:
    requests: { cpu: 20m, memory: 256Mi }
  podAnnotations: {}

# Snapshots to object storage, and a drill that restores the newest. Turn them on in one region of each cell.
copies:
  enabled: false
  # A folder of rclone. The Secret RELEASE-rclone has the variables of its remote, such as RCLONE_CONFIG_STORE_TYPE.
  remote: ''
  image: rclone/rclone:1
  schedule: 17 * * * *
  drillSchedule: 47 9 * * 2
  # The drill downloads the copies of this time, and fails if there is none.
  maxAge: 2h

# The job for `quorate dr promote`, after a majority is lost: docs/recovery.md, "In Kubernetes".
promote:
  # The pod whose volume is to be promoted. Needs `replicas: 0`.
  pod: ''
  # look, request, signed or accept-lost-work.
  step: look
  force: false
  # Promotions and restores that this pod's log doesn't know of: docs/recovery.md, "A second recovery".
  earlierRecoveries: 0
