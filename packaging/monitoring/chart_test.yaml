# Unit tests of the rules in the chart's PrometheusRule, which .ci/run monitoring renders into chart.yaml: for the
# release "lockd" in the namespace "locks", with two election locks.
rule_files: [chart.yaml]
evaluation_interval: 1m
tests:
  - name: the third stalled queue alerts, and another release does not
    interval: 1m
    input_series:
      - {series: 'lockd_stalled_queues{job="locks/lockd", namespace="locks", instance="a", minutes="60"}', values: 2x5 3x5}
      - {series: 'lockd_leader{job="locks/lockd", namespace="locks", instance="a"}', values: 1x11}
      - {series: 'lockd_stalled_queues{job="lockd/other", namespace="lockd", instance="b", minutes="60"}', values: 9x11}
      - {series: 'lockd_leader{job="lockd/other", namespace="lockd", instance="b"}', values: 1x11}
    alert_rule_test:
      - {alertname: LockdQueueStalled, eval_time: 5m}
      - alertname: LockdQueueStalled
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: locks/lockd, namespace: locks, severity: warning}
            exp_annotations:
              summary: "locks/lockd: queues that have not moved for an hour: 3"
              runbook: docs/runbook.md#lockdqueuestalled

  - name: without pods, the alert has the namespace by which Alertmanager routes it
    interval: 1m
    input_series:
      - {series: 'up{job="locks/lockd", namespace="locks", instance="a"}', values: _x5 1x5 stale}
    alert_rule_test:
      - alertname: LockdClusterDown
        eval_time: 2m
        exp_alerts: &down
          - exp_labels: {job: locks/lockd, namespace: locks, severity: critical}
            exp_annotations:
              summary: "locks/lockd: no member can be scraped"
              runbook: docs/runbook.md#lockdclusterdown
      - {alertname: LockdClusterDown, eval_time: 8m}
      - {alertname: LockdClusterDown, eval_time: 20m, exp_alerts: *down}
      - {alertname: LockdClusterDown, eval_time: 71m, exp_alerts: *down}
      - {alertname: LockdClusterDown, eval_time: 90m, exp_alerts: *down}
