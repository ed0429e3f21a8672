# Unit tests of the alert rules, for "promtool test rules". A series has one value for each minute.
rule_files: [../../charts/lockd/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a stalled queue alerts once, and not from a member that is cut off
    interval: 1m
    input_series:
      - {series: 'lockd_stalled_queues{job="lockd", instance="a", minutes="60"}', values: 0x1 1x3 0x5}
      - {series: 'lockd_stalled_queues{job="lockd", instance="a", minutes="15"}', values: 9x12}
      - {series: 'lockd_stalled_queues{job="lockd", instance="b", minutes="60"}', values: 0x1 1x10}
      - {series: 'lockd_leader{job="lockd", instance="a"}', values: 1x12}
      - {series: 'lockd_leader{job="lockd", instance="b"}', values: 1x5 0x6}
    alert_rule_test:
      - {alertname: LockdQueueStalled, eval_time: 2m}
      - alertname: LockdQueueStalled
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: lockd, severity: warning}
            exp_annotations:
              summary: "lockd: queues that have not moved for an hour: 1"
              runbook: docs/runbook.md#lockdqueuestalled
      - {alertname: LockdQueueStalled, eval_time: 9m}

  - name: the locks of leader elections are allowed for, in their own cluster only
    interval: 1m
    input_series:
      - {series: 'lockd_stalled_queues{job="lockd", instance="a", minutes="60"}', values: 2x5 3x5}
      - {series: 'lockd_leader{job="lockd", instance="a"}', values: 1x11}
      - {series: 'lockd:election_locks{job="lockd"}', values: 2x11}
      - {series: 'lockd_stalled_queues{job="lockd-b", instance="b", minutes="60"}', values: 1x5 0x5}
      - {series: 'lockd_leader{job="lockd-b", instance="b"}', values: 1x11}
    alert_rule_test:
      - alertname: LockdQueueStalled
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: lockd-b, severity: warning}
            exp_annotations:
              summary: "lockd-b: queues that have not moved for an hour: 1"
              runbook: docs/runbook.md#lockdqueuestalled
      - alertname: LockdQueueStalled
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: lockd, severity: warning}
            exp_annotations:
              summary: "lockd: queues that have not moved for an hour: 3"
              runbook: docs/runbook.md#lockdqueuestalled

  - name: one member goes down, and then all; other jobs are ignored
    interval: 1m
    input_series:
      - {series: 'up{job="lockd", instance="a"}', values: 1 0x20}
      - {series: 'up{job="lockd", instance="b"}', values: 1x9 0x10}
      - {series: 'lockd_leader{job="lockd", instance="b"}', values: 2x9 stale}
      - {series: 'up{job="web", instance="x"}', values: 0x20}
    alert_rule_test:
      - {alertname: LockdMemberDown, eval_time: 5m}
      - alertname: LockdMemberDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a can't be scraped"
              runbook: docs/runbook.md#lockdmemberdown
      - {alertname: LockdClusterDown, eval_time: 10m}
      - alertname: LockdClusterDown
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: lockd, severity: critical}
            exp_annotations:
              summary: "lockd: no member can be scraped"
              runbook: docs/runbook.md#lockdclusterdown
      - {alertname: LockdMemberDown, eval_time: 20m}
      - {alertname: LockdNoLeader, eval_time: 6m}
      - {alertname: LockdNoLeader, eval_time: 20m}
      - {alertname: LockdMemberCutOff, eval_time: 8m}

  - name: there are no targets
    interval: 1m
    input_series:
      - {series: 'up{job="web", instance="x"}', values: 1x5}
    alert_rule_test:
      - alertname: LockdClusterDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "lockd: no member can be scraped"
              runbook: docs/runbook.md#lockdclusterdown

  - name: the targets of one of two clusters vanish, which alerts for an hour
    interval: 1m
    input_series:
      - {series: 'up{job="lockd-a", instance="a"}', values: 1x5 stale}
      - {series: 'up{job="lockd-b", instance="old"}', values: 1x5 stale}
      - {series: 'up{job="lockd-b", instance="new"}', values: _x6 1x70}
    alert_rule_test:
      - {alertname: LockdClusterDown, eval_time: 6m}
      - alertname: LockdClusterDown
        eval_time: 7m
        exp_alerts: &vanished
          - exp_labels: {job: lockd-a, severity: critical}
            exp_annotations:
              summary: "lockd-a: no member can be scraped"
              runbook: docs/runbook.md#lockdclusterdown
      - {alertname: LockdClusterDown, eval_time: 64m, exp_alerts: *vanished}
      - {alertname: LockdClusterDown, eval_time: 66m}

  - name: the targets of the only cluster vanish, which alerts once and for good
    interval: 1m
    input_series:
      - {series: 'up{job="lockd-a", instance="a"}', values: 1x5 stale}
    alert_rule_test:
      - {alertname: LockdClusterDown, eval_time: 7m, exp_alerts: *vanished}
      - alertname: LockdClusterDown
        eval_time: 70m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "lockd: no member can be scraped"
              runbook: docs/runbook.md#lockdclusterdown

  - name: a member that is up for one scrape in four alerts, and three restarts do not
    interval: 1m
    input_series:
      - {series: 'up{job="lockd", instance="a"}', values: 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1x30}
      - {series: 'up{job="lockd", instance="b"}', values: 1 0 1 0 1 0 1x40}
    alert_rule_test:
      - {alertname: LockdMemberFlapping, eval_time: 12m}
      - alertname: LockdMemberFlapping
        eval_time: 13m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a keeps going down and coming back"
              runbook: docs/runbook.md#lockdmemberflapping
      - {alertname: LockdMemberFlapping, eval_time: 40m}

  - name: one member loses the leader, and then all
    interval: 1m
    input_series:
      - {series: 'up{job="lockd", instance="a"}', values: 1x20}
      - {series: 'up{job="lockd", instance="b"}', values: 1x20}
      - {series: 'lockd_leader{job="lockd", instance="a"}', values: 2 0x20}
      - {series: 'lockd_leader{job="lockd", instance="b"}', values: 2x9 0x10}
    alert_rule_test:
      - {alertname: LockdMemberCutOff, eval_time: 5m}
      - alertname: LockdMemberCutOff
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a knows no leader, although the cluster has one"
              runbook: docs/runbook.md#lockdmembercutoff
      - {alertname: LockdNoLeader, eval_time: 10m}
      - alertname: LockdNoLeader
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: lockd, severity: critical}
            exp_annotations:
              summary: "lockd: no member knows a leader, so no lock is granted or renewed"
              runbook: docs/runbook.md#lockdnoleader
      - {alertname: LockdMemberCutOff, eval_time: 20m}

  - name: members that wait for a bootstrap have no leader, whatever another cluster has
    interval: 1m
    input_series:
      - {series: 'up{job="lockd", instance="a"}', values: 1x9}
      - {series: 'up{job="lockd-b", instance="b"}', values: 1x9}
      - {series: 'lockd_leader{job="lockd-b", instance="b"}', values: 1x9}
    alert_rule_test:
      - alertname: LockdNoLeader
        eval_time: 9m
        exp_alerts:
          - exp_labels: {job: lockd, severity: critical}
            exp_annotations:
              summary: "lockd: no member knows a leader, so no lock is granted or renewed"
              runbook: docs/runbook.md#lockdnoleader
      - {alertname: LockdMemberCutOff, eval_time: 9m}

  - name: an unreachable member alerts once
    interval: 1m
    input_series:
      - {series: 'lockd_peer_connected{job="lockd", instance="a", peer="3"}', values: 1 0x9}
      - {series: 'lockd_peer_connected{job="lockd", instance="b", peer="3"}', values: 1 0x9}
      - {series: 'lockd_peer_connected{job="lockd", instance="a", peer="2"}', values: 1x9}
    alert_rule_test:
      - {alertname: LockdMemberUnreachable, eval_time: 5m}
      - alertname: LockdMemberUnreachable
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: lockd, peer: "3", severity: warning}
            exp_annotations:
              summary: "lockd: member 3 can't be reached by 2 of the others"
              runbook: docs/runbook.md#lockdmemberunreachable

  - name: a member stays behind
    interval: 1m
    input_series:
      - {series: 'lockd_behind{job="lockd", instance="a"}', values: 0 5000x9}
      - {series: 'lockd_behind{job="lockd", instance="b"}', values: 4096x9}
    alert_rule_test:
      - {alertname: LockdMemberBehind, eval_time: 5m}
      - alertname: LockdMemberBehind
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a is 5000 entries behind the leader"
              runbook: docs/runbook.md#lockdmemberbehind

  - name: five elections are tolerated, and six are not
    interval: 1m
    input_series:
      - {series: 'lockd_term{job="lockd", instance="a"}', values: 70x10 75 76x15}
      - {series: 'lockd_term{job="lockd", instance="b"}', values: 70x10 75 76x15}
    alert_rule_test:
      - {alertname: LockdFrequentElections, eval_time: 11m}
      - alertname: LockdFrequentElections
        eval_time: 12m
        exp_alerts:
          - exp_labels: {job: lockd, severity: warning}
            exp_annotations:
              summary: "lockd: 6 elections in ten minutes"
              runbook: docs/runbook.md#lockdfrequentelections
      - {alertname: LockdFrequentElections, eval_time: 22m}

  - name: a disk or a link is too slow for elections
    interval: 1m
    input_series:
      - {series: 'lockd_disk_sync_seconds{job="lockd", instance="a"}', values: 0.1 0.2x12}
      - {series: 'lockd_election_time_seconds{job="lockd", instance="a"}', values: 0.3x12}
      - {series: 'lockd_peer_round_trip_seconds{job="lockd", instance="b", peer="1"}', values: 0.1 0.2x12}
      - {series: 'lockd_peer_round_trip_seconds{job="lockd", instance="b", peer="3"}', values: 0.01x12}
      - {series: 'lockd_election_timeout_seconds{job="lockd", instance="b"}', values: 0.3x12}
    alert_rule_test:
      - {alertname: LockdElectionTimeoutTooShort, eval_time: 10m}
      - alertname: LockdElectionTimeoutTooShort
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a: the disk or a link is too slow for the election timeout"
              runbook: docs/runbook.md#lockdelectiontimeouttooshort
          - exp_labels: {job: lockd, instance: b, severity: warning}
            exp_annotations:
              summary: "b: the disk or a link is too slow for the election timeout"
              runbook: docs/runbook.md#lockdelectiontimeouttooshort

  - name: a disk is slow
    interval: 1m
    input_series:
      - {series: 'lockd_disk_sync_seconds{job="lockd", instance="a"}', values: 0.019 0.02x12}
    alert_rule_test:
      - {alertname: LockdDiskSlow, eval_time: 10m}
      - alertname: LockdDiskSlow
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a: a durable write takes 20ms"
              runbook: docs/runbook.md#lockddiskslow

  - name: a disk hangs, and another is full
    interval: 1m
    input_series:
      - {series: 'lockd_disk_stalled{job="lockd", instance="a"}', values: 0 1 0 1 1}
      - {series: 'lockd_disk_full{job="lockd", instance="b"}', values: 0 1 0 1 1}
    alert_rule_test:
      - {alertname: LockdDiskStalled, eval_time: 3m}
      - alertname: LockdDiskStalled
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a: the disk hangs"
              runbook: docs/runbook.md#lockddiskstalled
      - {alertname: LockdDiskFull, eval_time: 3m}
      - alertname: LockdDiskFull
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: lockd, instance: b, severity: critical}
            exp_annotations:
              summary: "b: the disk is full"
              runbook: docs/runbook.md#lockddiskfull

  - name: corruption alerts until the restart, also if it was repaired before the first scrape
    interval: 1m
    input_series:
      - {series: 'lockd_rot_found_total{job="lockd", instance="a"}', values: 0 1x90 0}
      - {series: 'lockd_repaired_entries_total{job="lockd", instance="a"}', values: 0x92}
      - {series: 'lockd_rot_found_total{job="lockd", instance="b"}', values: _ 0x91}
      - {series: 'lockd_repaired_entries_total{job="lockd", instance="b"}', values: _ 7x90 0}
    alert_rule_test:
      - {alertname: LockdDiskCorrupted, eval_time: 0m}
      - alertname: LockdDiskCorrupted
        eval_time: 90m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a has found corrupted data on its disk"
              runbook: docs/runbook.md#lockddiskcorrupted
          - exp_labels: {job: lockd, instance: b, severity: warning}
            exp_annotations:
              summary: "b has found corrupted data on its disk"
              runbook: docs/runbook.md#lockddiskcorrupted
      - {alertname: LockdDiskCorrupted, eval_time: 92m}

  - name: a member runs on an old copy, and abstains
    interval: 1m
    input_series:
      - {series: 'lockd_rolled_back{job="lockd", instance="a"}', values: 0 1x9}
      - {series: 'lockd_in_doubt{job="lockd", instance="a"}', values: 0 1x9}
    alert_rule_test:
      - {alertname: LockdMemberRolledBack, eval_time: 0m}
      - alertname: LockdMemberRolledBack
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a was started on an old copy of its data directory"
              runbook: docs/runbook.md#lockdmemberrolledback
      - {alertname: LockdMemberAbstains, eval_time: 5m}
      - alertname: LockdMemberAbstains
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a does not vote until it has heard from all other voters"
              runbook: docs/runbook.md#lockdmemberabstains

  - name: the state nears its limit, unless there is none
    interval: 1m
    input_series:
      - {series: 'lockd_state_bytes{job="lockd", instance="a"}', values: 90 95x5}
      - {series: 'lockd_state_limit_bytes{job="lockd", instance="a"}', values: 100x5}
      - {series: 'lockd_state_bytes{job="lockd-b", instance="b"}', values: 95x5}
      - {series: 'lockd_state_limit_bytes{job="lockd-b", instance="b"}', values: 0x5}
    alert_rule_test:
      - {alertname: LockdMemoryNearLimit, eval_time: 2m}
      - alertname: LockdMemoryNearLimit
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: lockd, severity: critical}
            exp_annotations:
              summary: "lockd: the state takes 95% of its limit"
              runbook: docs/runbook.md#lockdmemorynearlimit

  - name: sessions alert before grabs are refused, but not those of a member that is cut off
    interval: 1m
    input_series:
      - {series: 'lockd_sessions{job="lockd", instance="a"}', values: 202499 202500x4}
      - {series: 'lockd_leader{job="lockd", instance="a"}', values: 1x5}
      - {series: 'lockd_sessions{job="lockd", instance="b"}', values: 225000x5}
      - {series: 'lockd_leader{job="lockd", instance="b"}', values: 0x5}
    alert_rule_test:
      - {alertname: LockdSessionsNearLimit, eval_time: 2m}
      - alertname: LockdSessionsNearLimit
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: lockd, severity: warning}
            exp_annotations:
              summary: "lockd: 202500 sessions are open, and grabs are refused from 225000 on"
              runbook: docs/runbook.md#lockdsessionsnearlimit

  - name: evictions alert if they go on
    interval: 1m
    input_series:
      - {series: 'lockd_connections_evicted_total{job="lockd", instance="a"}', values: 0+1x12}
      - {series: 'lockd_connections_evicted_total{job="lockd", instance="b"}', values: 0 500x12}
    alert_rule_test:
      - {alertname: LockdConnectionsEvicted, eval_time: 10m}
      - alertname: LockdConnectionsEvicted
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a keeps closing connections to stay within its limits"
              runbook: docs/runbook.md#lockdconnectionsevicted

  - name: a certificate expires in 14 days and 30 seconds
    interval: 1m
    input_series:
      - {series: 'lockd_certificate_expiry_timestamp_seconds{job="lockd", instance="a", setting="peer-cert"}', values: 1209630x12}
    alert_rule_test:
      - {alertname: LockdCertificateExpiring, eval_time: 2m}
      - alertname: LockdCertificateExpiring
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, setting: peer-cert, severity: warning}
            exp_annotations:
              summary: "a: peer-cert is about to expire"
              runbook: docs/runbook.md#lockdcertificateexpiring

  - name: a certificate of one hour is not renewed
    interval: 1m
    input_series:
      - {series: 'lockd_certificate_expiry_timestamp_seconds{job="lockd", instance="a", setting="peer-cert"}', values: 3600x60}
      - {series: 'lockd_certificate_lifetime_seconds{job="lockd", instance="a", setting="peer-cert"}', values: 3600x60}
    alert_rule_test:
      - {alertname: LockdCertificateExpiring, eval_time: 44m}
      - alertname: LockdCertificateExpiring
        eval_time: 48m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, setting: peer-cert, severity: warning}
            exp_annotations:
              summary: "a: peer-cert is about to expire"
              runbook: docs/runbook.md#lockdcertificateexpiring

  - name: one member is missed when the rules change
    interval: 1m
    input_series:
      - {series: 'lockd_access_rules_info{job="lockd", instance="a", digest="old"}', values: 1x19 stale}
      - {series: 'lockd_access_rules_info{job="lockd", instance="a", digest="new"}', values: _x20 1x20}
      - {series: 'lockd_access_rules_info{job="lockd", instance="b", digest="old"}', values: 1x40}
    alert_rule_test:
      - {alertname: LockdAccessRulesDiffer, eval_time: 29m}
      - alertname: LockdAccessRulesDiffer
        eval_time: 30m
        exp_alerts:
          - exp_labels: {job: lockd, severity: warning}
            exp_annotations:
              summary: "lockd: the members have different access rules"
              runbook: docs/runbook.md#lockdaccessrulesdiffer

  - name: the address of an issuer is down
    interval: 1m
    input_series:
      - {series: 'lockd_access_keys_stale{job="lockd", instance="a"}', values: 0 1x20}
    alert_rule_test:
      - {alertname: LockdIssuerKeysStale, eval_time: 15m}
      - alertname: LockdIssuerKeysStale
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a can't keep the keys of an issuer up to date"
              runbook: docs/runbook.md#lockdissuerkeysstale

  - name: one member sees an old client certificate
    interval: 1m
    input_series:
      - {series: 'lockd_identity_certificate_overdue{job="lockd", instance="a"}', values: 0 0 1}
      - {series: 'lockd_identity_certificate_overdue{job="lockd", instance="b"}', values: 0 0 0}
    alert_rule_test:
      - {alertname: LockdClientCertificateExpiring, eval_time: 1m}
      - alertname: LockdClientCertificateExpiring
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: lockd, severity: warning}
            exp_annotations:
              summary: "lockd: an identity uses a certificate that is about to expire"
              runbook: docs/runbook.md#lockdclientcertificateexpiring

  - name: a team comes near its quota
    interval: 1m
    input_series:
      - {series: 'lockd_identity_quota_ratio{job="lockd", instance="a", identity="cert:billing", quota="locks"}', values: 0.79x4 0.8x4}
    alert_rule_test:
      - {alertname: LockdQuotaNearLimit, eval_time: 6m}
      - alertname: LockdQuotaNearLimit
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: lockd, identity: "cert:billing", quota: locks, severity: warning}
            exp_annotations:
              summary: "lockd: cert:billing uses 80% of its locks"
              runbook: docs/runbook.md#lockdquotanearlimit

  - name: a few denials, and then a burst
    interval: 1m
    input_series:
      - {series: 'lockd_access_denials_total{job="lockd", instance="a"}', values: 0+10x10 300}
    alert_rule_test:
      - {alertname: LockdManyDenials, eval_time: 10m}
      - alertname: LockdManyDenials
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: lockd, severity: warning}
            exp_annotations:
              summary: "lockd: more than 100 calls were denied within five minutes"
              runbook: docs/runbook.md#lockdmanydenials

  - name: a rules file is unusable until it is corrected
    interval: 1m
    input_series:
      - {series: 'lockd_access_rules_stale{job="lockd", instance="a"}', values: 0 1x60 0}
    alert_rule_test:
      - {alertname: LockdAccessRulesStale, eval_time: 2m}
      - alertname: LockdAccessRulesStale
        eval_time: 60m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a can't use its rules file, so older access rules are in force"
              runbook: docs/runbook.md#lockdaccessrulesstale
      - {alertname: LockdAccessRulesStale, eval_time: 62m}

  - name: log lines are dropped
    interval: 1m
    input_series:
      - {series: 'lockd_log_lines_dropped_total{job="lockd", instance="a"}', values: 3 3 4x20}
    alert_rule_test:
      - {alertname: LockdLogLinesDropped, eval_time: 1m}
      - alertname: LockdLogLinesDropped
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, severity: warning}
            exp_annotations:
              summary: "a has dropped log lines"
              runbook: docs/runbook.md#lockdloglinesdropped
      - {alertname: LockdLogLinesDropped, eval_time: 13m}

  - name: lost data alerts at once, and a configuration only if nobody corrects it
    interval: 1m
    input_series:
      - {series: 'lockd_self_check_failing{job="lockd", instance="a", check="data"}', values: 1x9}
      - {series: 'lockd_self_check_failing{job="lockd", instance="b", check="configuration"}', values: 1x9}
    alert_rule_test:
      - alertname: LockdDataGone
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: lockd, instance: a, check: data, severity: critical}
            exp_annotations:
              summary: "a has lost its files: don't restart it before you have read the runbook"
              runbook: docs/runbook.md#lockddatagone
      - {alertname: LockdSelfCheckFailing, eval_time: 4m}
      - alertname: LockdSelfCheckFailing
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: lockd, instance: b, check: configuration, severity: warning}
            exp_annotations:
              summary: "b fails the check of its configuration"
              runbook: docs/runbook.md#lockdselfcheckfailing
