global:
  scrape_interval: 5s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # One job is one network, and its name begins with "verbatim".
  - job_name: verbatim
    authorization:
      credentials_file: /run/verbatim/prometheus.token
    # `init` writes the file.
    file_sd_configs:
      - files: [/run/verbatim/orderers.json]
  # The name of a job for gateways begins with "verbatim-gateways". `init-gateway` writes the file.
  - job_name: verbatim-gateways
    file_sd_configs:
      - files: [/run/verbatim/gateways.json]
