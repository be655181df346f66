# The configuration of Prometheus for one cluster. Each further cluster is another job, whose name also begins with "tesd".
rule_files: [alerts.yml]
scrape_configs:
  - job_name: tesd
    scheme: https
    tls_config: {ca_file: ca.crt}
    authorization: {credentials_file: token} # tesd token create prometheus --allow read > token
    static_configs:
      - targets: [10.0.0.1:8001, 10.0.0.2:8001, 10.0.0.3:8001]
  # The node exporter on the backup's machine, for the alert TesdBackupUnverified. The name must not begin with "tesd", or the
  # alerts would take this job for a cluster without a leader.
  - job_name: backup
    static_configs:
      - targets: [10.0.0.8:9100]
