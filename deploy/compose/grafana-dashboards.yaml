apiVersion: 1
providers:
  - name: verbatim
    type: file
    options: {path: /etc/grafana/dashboards}
