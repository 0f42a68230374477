# Three nodes, a worker, Prometheus and Grafana on one machine: `docker compose up`. See docs/deploy.md.
name: quorate

x-quorate: &quorate
  image: quorate
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  volumes: ['data:/var/lib/quorate']

x-node: &node
  <<: *quorate
  restart: unless-stopped
  depends_on:
    init: { condition: service_completed_successfully }

# A node that joins has no settings yet. Give a node others in `nodes.env` or `node-N.env`.
x-settings: &settings
  QUORATE_AUTH: token
  QUORATE_PEER_HOST: 0.0.0.0

# A client uses TLS if the cluster has an authority, whose ca.pem then lies beside the token.
x-client: &client
  <<: *quorate
  entrypoint:
    - tini
    - -s
    - --
    - sh
    - -ec
    - &find-cluster |
      ca=$${QUORATE_CA:-$${QUORATE_TOKEN_FILE%/*}/ca.pem} scheme=http
      if [ -e "$$ca" ]; then export QUORATE_CA="$$ca" scheme=https; fi
      export QUORATE_ENDPOINTS="$${QUORATE_ENDPOINTS:-$$scheme://node-1:7401,$$scheme://node-2:7401,$$scheme://node-3:7401}"
      exec "$$0" "$$@"
    - quorate
  healthcheck: { disable: true }

services:
  # Builds the image for all, and founds the cluster, once.
  init:
    <<: *quorate
    build: .
    entrypoint: [sh, -ec]
    command:
      - |
        [ -e cluster/genesis.json ] || [ -e cluster/node-1/started ] || quorate cluster init --nodes 3 --hosts node-1,node-2,node-3 --dir cluster
        # The cluster may have grown, so no later directory of a founder founds it again.
        for node in cluster/node-*; do touch "$$node/await-members" || true; done
    healthcheck: { disable: true }

  node-1:
    <<: *node
    command: [start, --data-dir, cluster/node-1, --metrics-open, 'true']
    environment:
      <<: *settings
      QUORATE_DATA_DIR: /var/lib/quorate/cluster/node-1
      QUORATE_HTTP_HOST: node-1
      QUORATE_ADVERTISE_PEER: node-1:7501
    env_file: [{ path: nodes.env, required: false }, { path: node-1.env, required: false }]
    ports: ['127.0.0.1:7401:7401']
  node-2:
    <<: *node
    command: [start, --data-dir, cluster/node-2, --metrics-open, 'true']
    environment:
      <<: *settings
      QUORATE_DATA_DIR: /var/lib/quorate/cluster/node-2
      QUORATE_HTTP_HOST: node-2
      QUORATE_ADVERTISE_PEER: node-2:7501
    env_file: [{ path: nodes.env, required: false }, { path: node-2.env, required: false }]
    ports: ['127.0.0.1:7402:7401']
  node-3:
    <<: *node
    command: [start, --data-dir, cluster/node-3, --metrics-open, 'true']
    environment:
      <<: *settings
      QUORATE_DATA_DIR: /var/lib/quorate/cluster/node-3
      QUORATE_HTTP_HOST: node-3
      QUORATE_ADVERTISE_PEER: node-3:7501
    env_file: [{ path: nodes.env, required: false }, { path: node-3.env, required: false }]
    ports: ['127.0.0.1:7403:7401']

  # These start only if you name them, and need a join token.
  node-4:
    <<: *node
    profiles: [more]
    command: [start, --data-dir, cluster/node-4, --metrics-open, 'true']
    environment:
      <<: *settings
      QUORATE_DATA_DIR: /var/lib/quorate/cluster/node-4
      QUORATE_HTTP_HOST: node-4
      QUORATE_ADVERTISE_PEER: node-4:7501
    env_file: [{ path: nodes.env, required: false }, { path: node-4.env, required: false }]
    ports: ['127.0.0.1:7404:7401']
  node-5:
    <<: *node
    profiles: [more]
    command: [start, --data-dir, cluster/node-5, --metrics-open, 'true']
    environment:
      <<: *settings
      QUORATE_DATA_DIR: /var/lib/quorate/cluster/node-5
      QUORATE_HTTP_HOST: node-5
      QUORATE_ADVERTISE_PEER: node-5:7501
    env_file: [{ path: nodes.env, required: false }, { path: node-5.env, required: false }]
    ports: ['127.0.0.1:7405:7401']

  # Gives the worker the authority's certificate, and a token of its own: once, and again if that is old,
  # or older than the administrator's.
  token:
    <<: *client
    entrypoint: [sh, -ec, *find-cluster, sh, -ec]
    command:
      - |
        [ ! -e cluster/ca.pem ] || cp cluster/ca.pem /etc/quorate
        [ -z "$$(find /etc/quorate -name worker.token -size +0 -mtime -300 -newer "$$QUORATE_TOKEN_FILE")" ] || exit 0
        quorate status --wait 2m
        quorate token create --can work --agent 'worker-*' --ttl 365d > /etc/quorate/worker.token
    environment:
      QUORATE_TOKEN_FILE: /var/lib/quorate/cluster/admin.token
    volumes: ['data:/var/lib/quorate', 'tokens:/etc/quorate']
    depends_on: [node-1, node-2, node-3]

  worker:
    <<: *client
    command: [agent, run, --id, worker-1, --capabilities, text, --exec, wc -w]
    environment:
      QUORATE_TOKEN_FILE: /etc/quorate/worker.token
    volumes: ['tokens:/etc/quorate:ro']
    restart: unless-stopped
    depends_on:
      token: { condition: service_completed_successfully }

  # For commands as the administrator: `docker compose run --rm cli status`.
  cli:
    <<: *client
    profiles: [cli]
    environment:
      QUORATE_TOKEN_FILE: /var/lib/quorate/cluster/admin.token

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    volumes:
      - ./deploy/compose/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
    ports: ['127.0.0.1:9090:9090']

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: 'true'
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/quorate.json
    volumes:
      - ./deploy/compose/grafana-datasource.yml:/etc/grafana/provisioning/datasources/quorate.yml:ro
      - ./deploy/compose/grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/quorate.yml:ro
      - ./deploy/grafana:/etc/grafana/dashboards:ro
    ports: ['127.0.0.1:3000:3000']

volumes:
  data:
  tokens:
