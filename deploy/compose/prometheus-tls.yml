# prometheus.yml for nodes with TLS.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: quorate
    scheme: https
    tls_config: { ca_file: /etc/tls/ca.crt }
    static_configs:
      - targets: ['node-1:7401', 'node-2:7401', 'node-3:7401']
        labels:
          cluster: main
