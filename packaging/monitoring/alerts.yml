# Alerts for Prometheus. A "page" wakes somebody, a "ticket" can wait until tomorrow. The section behind each runbook_url
# has the name of the alert and starts with the command to type.
groups:
  - name: tesd
    rules:
      - alert: TesdNoWrites
        expr: group by (job) (up{job=~"tesd.*"}) unless on (job) (tesd_leader == 1 and tesd_ready == 1)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: no leader is ready, so writes fail"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdnowrites

      - alert: TesdNodeNotReady
        expr: up{job=~"tesd.*"} == 0 or tesd_ready == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is down or not ready; if another node fails, writes may stop"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdnodenotready

      # If the nodes are far from each other, a bump may need more time than this.
      - alert: TesdSlowWrites
        expr: histogram_quantile(0.99, sum by (job, le) (rate(tesd_bump_duration_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the p99 latency of bumps is {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdslowwrites

      # This is room for three snapshots and 304 MiB. With 239 MiB less, the node begins to keep old history in memory.
      - alert: TesdDiskNearlyFull
        expr: tesd_disk_free_bytes < 1.5 * tesd_disk_required_bytes + 256 * 2^20
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B of free disk space, and will soon reject writes"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesddisknearlyfull

      # A registry can have 10,000 open reservations. Then nobody can reserve a version in it.
      - alert: TesdOldReservation
        expr: >
          max by (job, registry) (tesd_oldest_open_reservation_age_seconds) > 86400
          or max by (job, registry) (tesd_open_reservations) > 8000
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: releases in {{ $labels.registry }} reserved versions but never finished"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdoldreservation

      # Choose a shorter time if your certificates live for less than some weeks.
      - alert: TesdCertificateExpires
        expr: tesd_certificate_expires_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The {{ $labels.port }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdcertificateexpires

      # Any node may have sent the backup, and a restart resets its gauge to 0.
      - alert: TesdOldBackup
        expr: time() - max by (job) (max_over_time(tesd_last_backup_timestamp_seconds[26h])) > 26 * 3600
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: no backup was taken in the last 26 hours"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdoldbackup

      # The range outlives restarts of the nodes. A cluster that has never had a continuous backup has only zeros.
      - alert: TesdBackupBehind
        expr: time() - (max by (job) (max_over_time(tesd_backup_complete_timestamp_seconds[7d])) > 0) > 300
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the continuous backup is {{ $value | humanizeDuration }} behind"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdbackupbehind

      # tesd-backup-check.service touches this file after each good check, and the node exporter reports its time. The check
      # runs every hour, so one failure raises no alert. The range covers a backup's machine that no longer reports.
      - alert: TesdBackupUnverified
        expr: time() - max_over_time(node_textfile_mtime_seconds{file=~".*tesd-backup.prom"}[7d]) > 150 * 60
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The continuous backup has not passed its check for {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdbackupunverified

      # Only the leader knows the tolerance, and it also counts the members that Prometheus does not scrape.
      - alert: TesdNoSpareVoter
        expr: max by (job) (tesd_failure_tolerance) == 0 and max by (job) (tesd_voters) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: one more failure stops writes"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdnosparevoter

      - alert: TesdCAExpires
        expr: min by (job) (tesd_ca_expires_timestamp_seconds) - time() < 30 * 86400
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the CA expires in {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdcaexpires

      - alert: TesdTokenExpires
        expr: min by (job) (tesd_token_expires_timestamp_seconds) - time() < 7 * 86400
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: a token expires in {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdtokenexpires

      - alert: TesdMixedReleases
        expr: count by (job) (group by (job, version) (tesd_build_info)) > 1
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the nodes have run different releases for a day"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdmixedreleases

      - alert: TesdWrongClock
        expr: abs(tesd_clock_ahead_seconds) > 60 or tesd_state_time_ahead_seconds > 60
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the time of the cluster by {{ $value | humanizeDuration }}"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdwrongclock

      - alert: TesdMemoryNearlyFull
        expr: max by (job) (tesd_state_bytes / (tesd_state_limit_bytes > 0)) >= 0.8
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.job }}: the state takes {{ $value | humanizePercentage }} of its limit"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdmemorynearlyfull

      # The limit of a node without a vote stops no writes.
      - alert: TesdMemoryNearlyFull
        expr: max by (job) (tesd_state_full) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.job }}: the state is full, so new versions are refused"
          runbook_url: https://github.com/tesd/tesd/blob/main/docs/cluster/operations.md#tesdmemorynearlyfull
