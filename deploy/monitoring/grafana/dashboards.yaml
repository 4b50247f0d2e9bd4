# Where Grafana finds the dashboard in the `monitoring` profile of compose.yaml.
apiVersion: 1
providers:
  - name: queen-ts
    options:
      path: /etc/grafana/dashboards
