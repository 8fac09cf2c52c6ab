# promtool test rules docs/prometheus/alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: two devices report one missing device, which is one alert
    input_series:
      - series: edgeraft_healthy{instance="a"}
        values: 0x10
      - series: edgeraft_finding{instance="a", code="member_missing", level="look", device="attic"}
        values: 1x10
      - series: edgeraft_finding{instance="b", code="member_missing", level="look", device="attic"}
        values: 1x10
      - series: edgeraft_finding{instance="a", code="two_devices", level="fine", device=""}
        values: 1x10
    alert_rule_test:
      - eval_time: 5m
        alertname: EdgeraftFinding
        exp_alerts:
          - exp_labels: {code: member_missing, device: attic}
            exp_annotations:
              summary: "edgeraft: member_missing (attic)"
              description: "Type on any device: edgeraft why"
      - eval_time: 10m
        alertname: EdgeraftNotHeard
        exp_alerts: []
  - name: no device answers
    input_series: []
    alert_rule_test:
      - eval_time: 6m
        alertname: EdgeraftNotHeard
        exp_alerts:
          - exp_annotations:
              summary: "Prometheus hears no device of edgeraft"
              description: "Type on any device: edgeraft web"
  - name: two services fail on one device, which is two alerts
    input_series:
      - series: edgeraft_finding{instance="a", code="service_failing", level="look", device="attic"}
        values: 1x10
      - series: edgeraft_service_finding{instance="a", code="service_failing", level="look", service="redis"}
        values: 1x10
      - series: edgeraft_service_finding{instance="a", code="service_failing", level="look", service="wiki"}
        values: 1x10
    alert_rule_test:
      - eval_time: 5m
        alertname: EdgeraftFinding
        exp_alerts: []
      - eval_time: 5m
        alertname: EdgeraftService
        exp_alerts:
          - exp_labels: {code: service_failing, service: redis}
            exp_annotations:
              summary: "redis: service_failing"
              description: "Type on any device: edgeraft service status redis"
          - exp_labels: {code: service_failing, service: wiki}
            exp_annotations:
              summary: "wiki: service_failing"
              description: "Type on any device: edgeraft service status wiki"
