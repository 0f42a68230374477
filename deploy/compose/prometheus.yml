# For compose.yaml, which has no Alertmanager: alerts show at http://127.0.0.1:9090/alerts.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: quorate
    static_configs:
      - targets: ['node-1:7401', 'node-2:7401', 'node-3:7401']
        labels:
          cluster: main
