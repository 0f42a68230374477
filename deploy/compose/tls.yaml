# Gives the nodes of compose.yaml your own certificate: the files tls.crt, tls.key and ca.crt of the folder ./tls.
# See docs/deploy.md.
x-files: &files ['./tls:/etc/tls:ro']

x-node: &node
  QUORATE_HTTP_TLS_CERT: /etc/tls/tls.crt
  QUORATE_HTTP_TLS_KEY: /etc/tls/tls.key
  NODE_EXTRA_CA_CERTS: /etc/tls/ca.crt

x-client: &client
  volumes: ['./tls/ca.crt:/etc/tls/ca.crt:ro']
  environment:
    QUORATE_CA: /etc/tls/ca.crt

services:
  node-1:
    volumes: *files
    environment: { <<: *node, QUORATE_ADVERTISE_HTTP: 'https://node-1:7401' }
  node-2:
    volumes: *files
    environment: { <<: *node, QUORATE_ADVERTISE_HTTP: 'https://node-2:7401' }
  node-3:
    volumes: *files
    environment: { <<: *node, QUORATE_ADVERTISE_HTTP: 'https://node-3:7401' }
  node-4:
    volumes: *files
    environment: { <<: *node, QUORATE_ADVERTISE_HTTP: 'https://node-4:7401' }
  node-5:
    volumes: *files
    environment: { <<: *node, QUORATE_ADVERTISE_HTTP: 'https://node-5:7401' }
  token: *client
  worker: *client
  cli: *client
