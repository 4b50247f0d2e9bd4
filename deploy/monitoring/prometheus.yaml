# Prometheus for the `monitoring` profile of compose.yaml.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: queen
    metrics_path: /metrics/prometheus
    # The nodes write it at their first start.
    authorization: { credentials_file: /shared/metrics-token }
    # With tls.yaml, add `scheme: https` and a `tls_config` that trusts the CA.
    static_configs:
      - targets: ['queen-1:6632', 'queen-2:6632', 'queen-3:6632']
