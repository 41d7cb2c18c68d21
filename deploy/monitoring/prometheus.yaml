global:
  scrape_interval: 5s

# The HTTP APIs of the servers and node agents. Targets that exist only in the ha profile show as down without it.
scrape_configs:
  - job_name: steppe
    metrics_path: /v1/metrics
    params: { format: [prometheus] }
    static_configs:
      - targets: ["us-server-1:4646", "us-server-2:4646", "us-server-3:4646", "us-client-1:4646", "us-client-2:4646"]
        labels: { region: us }
      - targets: ["eu-server-1:4646", "eu-server-2:4646", "eu-server-3:4646", "eu-client-1:4646", "eu-client-2:4646"]
        labels: { region: eu }
      - targets: ["ap-server-1:4646", "ap-server-2:4646", "ap-server-3:4646", "ap-client-1:4646", "ap-client-2:4646"]
        labels: { region: ap }
