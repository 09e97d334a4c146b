# Prometheus for the cluster of `synod up`: prometheus --config.file deploy/monitoring/prometheus.yml
# For another cluster, list the HTTP address of each node. The alerts and the dashboards expect the job `synod`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: synod
    # A secure cluster needs these lines, and a certificate from `synod certs add user prometheus`.
    # scheme: https
    # tls_config:
    #   ca_file: /etc/prometheus/synod/ca.pem
    #   cert_file: /etc/prometheus/synod/users/prometheus.pem
    #   key_file: /etc/prometheus/synod/users/prometheus.key
    static_configs:
      # Give each cluster its own label. Alerts never mix two clusters.
      - labels: { cluster: local }
        targets:
          # consensus
          - 127.0.0.1:3379
          - 127.0.0.1:3389
          - 127.0.0.1:3399
          # storage-shard
          - 127.0.0.1:3500
          - 127.0.0.1:3501
          - 127.0.0.1:3502
          # txn-coordinator
          - 127.0.0.1:3700
          - 127.0.0.1:3701
          # mapreduce-master
          - 127.0.0.1:3800
          - 127.0.0.1:3801
          # mapreduce-worker
          - 127.0.0.1:3900
          - 127.0.0.1:3901
          - 127.0.0.1:3902
