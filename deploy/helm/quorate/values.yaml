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

# With more pods than founders, a founder with an empty volume waits for the others, and logs an entry for this map,
# such as { quorate-0: v0123456789ab }. That entry lets it found a new cluster. It is valid for that one volume.
found: {}

# Pods that run no node from their next start on, so that you can work on their files with `kubectl exec`.
stopped: []

# A pod that is to stop first waits up to so long for the permit to restart.
permitSeconds: 600

# The nodes issue their own certificates with the authority in the Secret of `cluster init`, unless you bring one here.
tls:
  # A Secret with tls.crt and tls.key, and with ca.crt if a private authority has signed them: docs/deploy.md, "TLS".
  secretName: ''
  # Clients need a certificate that ca.crt has signed. Nodes, probe and jobs then show tls.crt as theirs.
  requireClientCertificates: false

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
# The end of the services' full names.
clusterDomain: cluster.local

# Variables of the nodes, such as QUORATE_METRICS_OPEN: 'true', or NAME: { valueFrom: … }. They replace the chart's own.
# See docs/configuration.md.
env: {}
# For variables that are secret, such as OTEL_EXPORTER_OTLP_HEADERS and QUORATE_NOTIFY_URL: [{ secretRef: { name: … } }]
envFrom: []
# Further volumes of the nodes, such as a Secret for notify-secret-file.
extraVolumes: []
extraVolumeMounts: []

service:
  type: ClusterIP
  annotations: {}

# DoNotSchedule keeps a pod pending rather than put two on one machine while another has none.
whenUnspreadable: ScheduleAnyway

podAnnotations: {}
nodeSelector: {}
tolerations: []

# A pod for commands as the administrator: `kubectl exec deploy/RELEASE-cli -- quorate doctor`.
cli:
  enabled: false
  # The Secret whose admin.token it uses. Default: that of `cluster init`.
  tokenSecret: ''
  resources:
    requests: { cpu: 10m, memory: 64Mi }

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
  # Further flags of `quorate snapshot save`. A cluster with cells needs --cell.
  flags: ''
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

# The job for `quorate snapshot restore`, in a new release: docs/recovery.md, "Restore in Kubernetes". It fills the volume
# of the first pod from `copies.remote`.
restore:
  # newest, or the name of a copy such as 20270104T091700Z.snap. Needs `replicas: 0`.
  copy: ''
  # The ids of the new cluster's recovery keys.
  recoveryKeys: []
  # Promotions and restores that the copy doesn't know of: docs/recovery.md, "A second recovery".
  earlierRecoveries: 0
