# Scrapes one cluster and evaluates its alerts. See docs/observability.md.
global:
  # A rule can't notice anything sooner than these allow, and NoLeader fires after 10 s.
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alerts.yml]

alerting:
  alertmanagers:
    - static_configs:
        - targets: ['127.0.0.1:9093']

scrape_configs:
  # The rules and the dashboard expect this name of the job, and the label cluster.
  - job_name: quorate
    # With `auth = "token"`, give Prometheus a token with the scope read, or set `metrics-open = true` on the nodes.
    # authorization:
    #   credentials_file: /etc/prometheus/quorate.token
    # With TLS, as after `cluster init --hosts`:
    # scheme: https
    # tls_config: { ca_file: /etc/prometheus/quorate-ca.pem }
    static_configs:
      # The client port of every node. These are the nodes of `quorate dev up`.
      - targets: ['127.0.0.1:7401', '127.0.0.1:7402', '127.0.0.1:7403']
        labels:
          cluster: main

  # `quorate probe --listen 7601`, one in each region. Give each cell of a cluster its own value of the label cluster.
  - job_name: quorate-probe
    static_configs:
      - targets: ['127.0.0.1:7601']
        labels:
          cluster: main
          region: a

  # `quorate plan --prometheus http://127.0.0.1:9090 --listen 7602`, one for each cluster.
  - job_name: quorate-plan
    static_configs:
      - targets: ['127.0.0.1:7602']
        labels:
          cluster: main
