# Alerts of edgeraft for Prometheus. Name the file under rule_files in prometheus.yml.
groups:
  - name: edgeraft
    rules:
      # One alert for each finding, however many devices report it.
      - alert: EdgeraftFinding
        expr: max by (code, device) (edgeraft_finding{level=~"look|down"}) == 1 unless on (code) edgeraft_service_finding
        for: 1m
        annotations:
          summary: "edgeraft: {{ $labels.code }}{{ with $labels.device }} ({{ . }}){{ end }}"
          description: "Type on any device: edgeraft why"
      # One alert for each service that fails, runs nowhere, or has no ready standby.
      - alert: EdgeraftService
        expr: max by (service, code) (edgeraft_service_finding{level=~"look|down"}) == 1
        for: 1m
        annotations:
          summary: "{{ $labels.service }}: {{ $labels.code }}"
          description: "Type on any device: edgeraft service status {{ $labels.service }}"
      - alert: EdgeraftStillPinned
        expr: max by (service) (edgeraft_service_pinned) == 1
        for: 1d
        annotations:
          summary: "{{ $labels.service }} has been pinned for a day, and does not fail over"
          description: "Type on any device: sudo edgeraft service unpin {{ $labels.service }}"
      - alert: EdgeraftStillDrained
        expr: max by (member, name) (edgeraft_member_drained) == 1
        for: 1d
        annotations:
          summary: "{{ $labels.name }} has been drained for a day"
          description: "Type on any device: sudo edgeraft undrain {{ $labels.member }}"
      - alert: EdgeraftNotHeard
        expr: absent(edgeraft_healthy)
        for: 5m
        annotations:
          summary: "Prometheus hears no device of edgeraft"
          description: "Type on any device: edgeraft web"
      - alert: EdgeraftCardWearsOut
        expr: edgeraft_card_forecast_years < 1
        for: 1h
        annotations:
          summary: "The card of {{ $labels.instance }} lasts less than a year"
          description: "Type on that device: edgeraft status --verbose"
