# A unit test of the dashboard's panel "Members down", whose query .ci/run monitoring records as members_down.
rule_files: [dashboard.yaml]
evaluation_interval: 1m
tests:
  - name: a member is down, then its target is gone, then it is back, and then all are down
    interval: 1m
    input_series:
      - {series: 'up{job="$job", instance="a"}', values: 1 1 1 1 0}
      - {series: 'up{job="$job", instance="b"}', values: 1 1 1 1 0}
      - {series: 'up{job="$job", instance="c"}', values: 1 0 stale 1 0}
      - {series: 'lockd_peer_connected{job="$job", instance="a", peer="2"}', values: 1 1 1 1 stale}
      - {series: 'lockd_peer_connected{job="$job", instance="a", peer="3"}', values: 1 0 0 1 stale}
      - {series: 'lockd_peer_connected{job="$job", instance="b", peer="1"}', values: 1 1 1 1 stale}
      - {series: 'lockd_peer_connected{job="$job", instance="b", peer="3"}', values: 1 0 0 1 stale}
    promql_expr_test:
      - {expr: members_down, eval_time: 0m, exp_samples: [{labels: members_down, value: 0}]}
      - {expr: members_down, eval_time: 1m, exp_samples: [{labels: members_down, value: 1}]}
      - {expr: members_down, eval_time: 2m, exp_samples: [{labels: members_down, value: 1}]}
      - {expr: members_down, eval_time: 3m, exp_samples: [{labels: members_down, value: 0}]}
      - {expr: members_down, eval_time: 4m, exp_samples: [{labels: members_down, value: 3}]}
