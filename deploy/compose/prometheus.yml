# For compose.yaml, which has no Alertmanager: alerts show at http://127.0.0.1:9090/alerts.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: quorate
    scheme: https
    # Prometheus sends no token here. It can't read the authority's certificate, which lies among the cluster's keys.
    tls_config: { insecure_skip_verify: true }
    static_configs:
      - targets: ['node-1:7401', 'node-2:7401', 'node-3:7401']
        labels:
          cluster: main
