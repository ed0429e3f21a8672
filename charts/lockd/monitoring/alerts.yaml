# Prometheus alert rules for lockd. They expect one scrape job for each cluster, with a name that begins with "lockd".
# docs/operate/monitoring.md says how to install them, and docs/runbook.md has an entry for each alert.
groups:
  - name: lockd
    rules:
      - alert: LockdQueueStalled
        # Standby instances of a leader election wait for ever. Record their number of locks as lockd:election_locks.
        # A member without a leader is left out, because it still shows the queues of the moment when it was cut off.
        expr: |
          max by (namespace, job) (
            (lockd_stalled_queues{job=~"lockd.*", minutes="60"} > 0 and on (job, instance) lockd_leader{job=~"lockd.*"} > 0)
            unless lockd_stalled_queues{job=~"lockd.*", minutes="60"} <= on (job) group_left lockd:election_locks{job=~"lockd.*"}
          )
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: queues that have not moved for an hour: {{ $value }}"
          runbook: docs/runbook.md#lockdqueuestalled

      - alert: LockdClusterDown
        # A job whose targets have vanished is remembered for an hour. The last line is for when no job is left.
        expr: |
          max by (namespace, job) (max_over_time(up{job=~"lockd.*"}[1h]))
          unless max by (namespace, job) (up{job=~"lockd.*"}) == 1
          or absent_over_time(up{job=~"lockd.*"}[1h])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ or $labels.job "lockd" }}: no member can be scraped'
          runbook: docs/runbook.md#lockdclusterdown

      - alert: LockdNoLeader
        # A member that waits for its bootstrap has no lockd_leader at all.
        expr: |
          max by (namespace, job) (up{job=~"lockd.*"}) == 1
          unless max by (namespace, job) (lockd_leader{job=~"lockd.*"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: no member knows a leader, so no lock is granted or renewed"
          runbook: docs/runbook.md#lockdnoleader

      - alert: LockdMemberDown
        expr: up{job=~"lockd.*"} == 0 and on (job) up{job=~"lockd.*"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't be scraped"
          runbook: docs/runbook.md#lockdmemberdown

      - alert: LockdMemberFlapping
        # Each return resets the time of LockdMemberDown. Three restarts make six changes.
        expr: changes(up{job=~"lockd.*"}[30m]) > 6
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps going down and coming back"
          runbook: docs/runbook.md#lockdmemberflapping

      - alert: LockdMemberUnreachable
        expr: count by (namespace, job, peer) (lockd_peer_connected{job=~"lockd.*"} == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: member {{ $labels.peer }} can't be reached by {{ $value }} of the others"
          runbook: docs/runbook.md#lockdmemberunreachable

      - alert: LockdMemberCutOff
        expr: |
          (up{job=~"lockd.*"} == 1 unless on (job, instance) lockd_leader{job=~"lockd.*"} > 0)
          and on (job) lockd_leader{job=~"lockd.*"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows no leader, although the cluster has one"
          runbook: docs/runbook.md#lockdmembercutoff

      - alert: LockdMemberBehind
        # From this lag on, a member no longer serves watches.
        expr: lockd_behind{job=~"lockd.*"} > 4096
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind the leader"
          runbook: docs/runbook.md#lockdmemberbehind

      - alert: LockdFrequentElections
        # Unlike lockd_terms_total, the term itself does not start again with a process. A rolling restart of five
        # members can take five elections.
        expr: |
          max by (namespace, job) (lockd_term{job=~"lockd.*"})
          - max by (namespace, job) (lockd_term{job=~"lockd.*"} offset 10m) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} elections in ten minutes"
          runbook: docs/runbook.md#lockdfrequentelections

      - alert: LockdElectionTimeoutTooShort
        expr: |
          2 * lockd_disk_sync_seconds{job=~"lockd.*"} > lockd_election_time_seconds{job=~"lockd.*"}
          or 2 * max without (peer) (lockd_peer_round_trip_seconds{job=~"lockd.*"}) > lockd_election_timeout_seconds{job=~"lockd.*"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the disk or a link is too slow for the election timeout"
          runbook: docs/runbook.md#lockdelectiontimeouttooshort

      - alert: LockdDiskSlow
        expr: lockd_disk_sync_seconds{job=~"lockd.*"} >= 0.02
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a durable write takes {{ $value | humanizeDuration }}"
          runbook: docs/runbook.md#lockddiskslow

      - alert: LockdDiskStalled
        expr: lockd_disk_stalled{job=~"lockd.*"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the disk hangs"
          runbook: docs/runbook.md#lockddiskstalled

      - alert: LockdDiskFull
        # It is critical because the members write the same data, so that equal disks fill up together.
        expr: lockd_disk_full{job=~"lockd.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the disk is full"
          runbook: docs/runbook.md#lockddiskfull

      - alert: LockdDiskCorrupted
        # Damage that is found at the start may be repaired before the first scrape, so increase() would miss it.
        expr: lockd_rot_found_total{job=~"lockd.*"} + lockd_repaired_entries_total{job=~"lockd.*"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found corrupted data on its disk"
          runbook: docs/runbook.md#lockddiskcorrupted

      - alert: LockdMemberAbstains
        expr: lockd_in_doubt{job=~"lockd.*"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not vote until it has heard from all other voters"
          runbook: docs/runbook.md#lockdmemberabstains

      - alert: LockdMemberRolledBack
        expr: lockd_rolled_back{job=~"lockd.*"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} was started on an old copy of its data directory"
          runbook: docs/runbook.md#lockdmemberrolledback

      - alert: LockdMemoryNearLimit
        # A limit of 0 means that there is none.
        expr: |
          max by (namespace, job) (lockd_state_bytes{job=~"lockd.*"} / (lockd_state_limit_bytes{job=~"lockd.*"} > 0)) > 0.9
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the state takes {{ $value | humanizePercentage }} of its limit"
          runbook: docs/runbook.md#lockdmemorynearlimit

      - alert: LockdSessionsNearLimit
        # A member without a leader is left out, because it still shows the sessions of the moment when it was cut off.
        expr: |
          max by (namespace, job) (lockd_sessions{job=~"lockd.*"} and on (job, instance) lockd_leader{job=~"lockd.*"} > 0) >= 202500
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} sessions are open, and grabs are refused from 225000 on"
          runbook: docs/runbook.md#lockdsessionsnearlimit

      - alert: LockdConnectionsEvicted
        expr: increase(lockd_connections_evicted_total{job=~"lockd.*"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps closing connections to stay within its limits"
          runbook: docs/runbook.md#lockdconnectionsevicted

      - alert: LockdCertificateExpiring
        # In its last two weeks, and in the last quarter of its lifetime, because some certificates last only an hour.
        expr: |
          lockd_certificate_expiry_timestamp_seconds{job=~"lockd.*"} - time() < 14 * 86400
          unless lockd_certificate_expiry_timestamp_seconds{job=~"lockd.*"} - time() > lockd_certificate_lifetime_seconds{job=~"lockd.*"} / 4
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.setting }} is about to expire"
          runbook: docs/runbook.md#lockdcertificateexpiring

      - alert: LockdDataGone
        expr: lockd_self_check_failing{job=~"lockd.*", check="data"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has lost its files: don't restart it before you have read the runbook"
          runbook: docs/runbook.md#lockddatagone

      - alert: LockdSelfCheckFailing
        # The other checks have alerts of their own.
        expr: lockd_self_check_failing{job=~"lockd.*", check!~"data|certificates"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails the check of its {{ $labels.check }}"
          runbook: docs/runbook.md#lockdselfcheckfailing

      - alert: LockdAccessRulesStale
        expr: lockd_access_rules_stale{job=~"lockd.*"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't use its rules file, so older access rules are in force"
          runbook: docs/runbook.md#lockdaccessrulesstale

      - alert: LockdAccessRulesDiffer
        expr: count by (namespace, job) (count by (namespace, job, digest) (lockd_access_rules_info{job=~"lockd.*"})) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the members have different access rules"
          runbook: docs/runbook.md#lockdaccessrulesdiffer

      - alert: LockdIssuerKeysStale
        expr: lockd_access_keys_stale{job=~"lockd.*"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't keep the keys of an issuer up to date"
          runbook: docs/runbook.md#lockdissuerkeysstale

      - alert: LockdClientCertificateExpiring
        expr: max by (namespace, job, identity) (lockd_identity_certificate_overdue{job=~"lockd.*"}) == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ or $labels.identity `an identity` }} uses a certificate that is about to expire"
          runbook: docs/runbook.md#lockdclientcertificateexpiring

      - alert: LockdQuotaNearLimit
        expr: max by (namespace, job, identity, quota) (lockd_identity_quota_ratio{job=~"lockd.*"}) >= 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ or $labels.identity `an identity` }} uses {{ $value | humanizePercentage }} of its {{ $labels.quota }}"
          runbook: docs/runbook.md#lockdquotanearlimit

      - alert: LockdManyDenials
        # A client repeats a denied call for two seconds, so one mistake counts several times.
        expr: sum by (namespace, job) (increase(lockd_access_denials_total{job=~"lockd.*"}[5m])) > 100
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: more than 100 calls were denied within five minutes"
          runbook: docs/runbook.md#lockdmanydenials

      - alert: LockdLogLinesDropped
        expr: increase(lockd_log_lines_dropped_total{job=~"lockd.*"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has dropped log lines"
          runbook: docs/runbook.md#lockdloglinesdropped
