global:
  scrape_interval: 5s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # One job is one network, and its name begins with "verbatim".
  - job_name: verbatim
    authorization:
      credentials_file: /run/verbatim/prometheus.token
    static_configs:
      - targets: ["orderer1:8101", "orderer2:8101", "orderer3:8101", "orderer4:8101"]
  # The name of a job for gateways begins with "verbatim-gateways". `init-gateway` writes the file.
  - job_name: verbatim-gateways
    file_sd_configs:
      - files: [/run/verbatim/gateways.json]
