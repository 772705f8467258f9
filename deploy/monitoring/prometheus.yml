# A starting point for Prometheus. Replace the targets; `devflow serve` needs only the first job.
global:
  scrape_interval: 15s
  evaluation_interval: 30s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: devflow-frontend
    # A copy of the file that metrics.token_file names.
    authorization: {credentials_file: /etc/prometheus/devflow-token}
    static_configs:
      - targets: ["127.0.0.1:3000"]

  # The --http or --metrics address of each `devflow storage-node`.
  - job_name: devflow-node
    authorization: {credentials_file: /etc/prometheus/devflow-token}
    static_configs:
      - targets: []
