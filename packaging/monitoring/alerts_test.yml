# Run with: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster
    interval: 1m
    input_series:
      - {series: 'up{job="tesd", instance="n1"}', values: '1x60'}
      - {series: 'up{job="tesd", instance="n2"}', values: '1x60'}
      - {series: 'tesd_ready{job="tesd", instance="n1"}', values: '1x60'}
      - {series: 'tesd_ready{job="tesd", instance="n2"}', values: '1x3 0x2 1x60'} # a restart
      - {series: 'tesd_leader{job="tesd", instance="n1"}', values: '1x60'}
      - {series: 'tesd_leader{job="tesd", instance="n2"}', values: '0x60'}
      - {series: 'tesd_bump_duration_seconds_bucket{job="tesd", instance="n1", le="0.1"}', values: '0+60x60'}
      - {series: 'tesd_bump_duration_seconds_bucket{job="tesd", instance="n1", le="+Inf"}', values: '0+60x60'}
      - {series: 'tesd_disk_free_bytes{job="tesd", instance="n1"}', values: '1e9x60'}
      - {series: 'tesd_disk_required_bytes{job="tesd", instance="n1"}', values: '33554432x60'}
      - {series: 'tesd_open_reservations{job="tesd", instance="n1", registry="r"}', values: '3x60'}
      - {series: 'tesd_oldest_open_reservation_age_seconds{job="tesd", instance="n1", registry="r"}', values: '0+60x60'}
      - {series: 'tesd_certificate_expires_timestamp_seconds{job="tesd", instance="n1", port="http"}', values: '1814400x60'} # in three weeks
      - {series: 'tesd_voters{job="tesd", instance="n1"}', values: '3x60'}
      - {series: 'tesd_failure_tolerance{job="tesd", instance="n1"}', values: '1x2 0x10 1x60'}
      - {series: 'tesd_voters{job="tesd-single", instance="s1"}', values: '1x60'}
      - {series: 'tesd_failure_tolerance{job="tesd-single", instance="s1"}', values: '0x60'}
      - {series: 'tesd_ca_expires_timestamp_seconds{job="tesd", instance="n1"}', values: '2700000x60'}
      - {series: 'tesd_token_expires_timestamp_seconds{job="tesd", instance="n1"}', values: '700000x60'}
      - {series: 'tesd_clock_ahead_seconds{job="tesd", instance="n1"}', values: '-2x60'}
      - {series: 'tesd_state_time_ahead_seconds{job="tesd", instance="n1"}', values: '0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 59m}

  - name: each fault
    interval: 1m
    input_series:
      - {series: 'up{job="tesd", instance="n1"}', values: '1x60'}
      - {series: 'up{job="tesd", instance="n2"}', values: '0x60'}
      - {series: 'tesd_ready{job="tesd", instance="n1"}', values: '0x60'}
      - {series: 'tesd_leader{job="tesd", instance="n1"}', values: '1x60'}
      - {series: 'up{job="tesd-other", instance="o1"}', values: '1x60'} # another cluster, which works
      - {series: 'tesd_ready{job="tesd-other", instance="o1"}', values: '1x60'}
      - {series: 'tesd_leader{job="tesd-other", instance="o1"}', values: '1x60'}
      - {series: 'tesd_bump_duration_seconds_bucket{job="tesd", instance="n1", le="0.25"}', values: '0+58x60'}
      - {series: 'tesd_bump_duration_seconds_bucket{job="tesd", instance="n1", le="0.5"}', values: '0+60x60'}
      - {series: 'tesd_bump_duration_seconds_bucket{job="tesd", instance="n1", le="+Inf"}', values: '0+60x60'}
      - {series: 'tesd_disk_free_bytes{job="tesd", instance="n1"}', values: '3e8x60'}
      - {series: 'tesd_disk_required_bytes{job="tesd", instance="n1"}', values: '33554432x60'}
      - {series: 'tesd_open_reservations{job="tesd", instance="n1", registry="many"}', values: '8001x60'}
      - {series: 'tesd_open_reservations{job="tesd", instance="n1", registry="old"}', values: '1x60'}
      - {series: 'tesd_oldest_open_reservation_age_seconds{job="tesd", instance="n1", registry="old"}', values: '86401+60x60'}
      - {series: 'tesd_certificate_expires_timestamp_seconds{job="tesd", instance="n1", port="raft"}', values: '1200000x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 0m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 59m
        exp_samples:
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdNoWrites", severity="page", job="tesd"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdNodeNotReady", severity="ticket", job="tesd", instance="n1"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdNodeNotReady", severity="ticket", job="tesd", instance="n2"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdSlowWrites", severity="ticket", job="tesd"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdDiskNearlyFull", severity="ticket", job="tesd", instance="n1"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdOldReservation", severity="ticket", job="tesd", registry="many"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdOldReservation", severity="ticket", job="tesd", registry="old"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdCertificateExpires", severity="ticket", job="tesd", instance="n1", port="raft"}'}

  - name: backups
    interval: 1h
    input_series:
      - {series: 'tesd_last_backup_timestamp_seconds{job="tesd", instance="n1"}', values: '0x9 36000 0x30'} # a backup at 10h, then a restart
      - {series: 'tesd_last_backup_timestamp_seconds{job="tesd", instance="n2"}', values: '0x40'}
      - {series: 'tesd_last_backup_timestamp_seconds{job="tesd-new", instance="o1"}', values: '0x35 129600x4'} # none until 36h
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 35h
        exp_samples:
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdOldBackup", severity="ticket", job="tesd-new"}'}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 37h
        exp_samples:
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdOldBackup", severity="ticket", job="tesd"}'}

  - name: continuous backups
    interval: 1m
    input_series:
      - {series: 'tesd_backup_complete_timestamp_seconds{job="tesd-daily", instance="n1"}', values: '0x60'}
      # The follower moves to n2 at 10m, stops at 20m, and returns at 50m. Both nodes restart at 30m.
      - {series: 'tesd_backup_complete_timestamp_seconds{job="tesd", instance="n1"}', values: '0+60x10 600x18 0x30'}
      - {series: 'tesd_backup_complete_timestamp_seconds{job="tesd", instance="n2"}', values: '0x9 600+60x10 1200x8 0x19 3000+60x10'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 25m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 27m
        exp_samples: &behind
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdBackupBehind", severity="ticket", job="tesd"}'}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 49m, exp_samples: *behind}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 51m}

  - name: checks of continuous backups
    interval: 5m
    input_series:
      - {series: 'node_textfile_mtime_seconds{instance="good", file="tesd-backup.prom"}', values: '0x23 7200x24'} # one check has failed
      - {series: 'node_textfile_mtime_seconds{instance="damaged", file="/dir/tesd-backup.prom"}', values: '0x35 10800x12'} # repaired at 3h
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2h30m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2h40m
        exp_samples:
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdBackupUnverified", severity="ticket", instance="damaged", file="/dir/tesd-backup.prom"}'}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 3h5m}

  - name: dangers to a cluster that works
    interval: 5m
    input_series:
      - {series: 'tesd_voters{job="tesd", instance="n1"}', values: '3x300'}
      - {series: 'tesd_failure_tolerance{job="tesd", instance="n1"}', values: '0x300'}
      - {series: 'tesd_ca_expires_timestamp_seconds{job="tesd", instance="n1"}', values: '2500000x300'}
      - {series: 'tesd_token_expires_timestamp_seconds{job="tesd", instance="n1"}', values: '600000x300'}
      - {series: 'tesd_clock_ahead_seconds{job="tesd", instance="n1"}', values: '-61x300'}
      - {series: 'tesd_state_time_ahead_seconds{job="tesd", instance="n2"}', values: '61x300'}
      - {series: 'tesd_build_info{job="tesd", instance="n1", version="0.6.0"}', values: '1x300'}
      - {series: 'tesd_build_info{job="tesd", instance="n2", version="0.5.0"}', values: '1x300'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing", alertname="TesdMixedReleases"}', eval_time: 23h}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 24h30m
        exp_samples:
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdNoSpareVoter", severity="ticket", job="tesd"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdCAExpires", severity="ticket", job="tesd"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdTokenExpires", severity="ticket", job="tesd"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdMixedReleases", severity="ticket", job="tesd"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdWrongClock", severity="ticket", job="tesd", instance="n1"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdWrongClock", severity="ticket", job="tesd", instance="n2"}'}

  - name: memory
    interval: 1m
    input_series:
      - {series: 'tesd_state_bytes{job="tesd-room"}', values: '79x10'}
      - {series: 'tesd_state_limit_bytes{job="tesd-room"}', values: '100x10'}
      - {series: 'tesd_state_bytes{job="tesd-unlimited"}', values: '79x10'}
      - {series: 'tesd_state_limit_bytes{job="tesd-unlimited"}', values: '0x10'}
      - {series: 'tesd_state_bytes{job="tesd-close"}', values: '80x10'}
      - {series: 'tesd_state_limit_bytes{job="tesd-close"}', values: '100x10'}
      - {series: 'tesd_state_bytes{job="tesd-full"}', values: '100x10'}
      - {series: 'tesd_state_limit_bytes{job="tesd-full"}', values: '100x10'}
      - {series: 'tesd_state_full{job="tesd-full"}', values: '1x10'}
      - {series: 'tesd_state_bytes{job="tesd-close", instance="nonvoter"}', values: '80x10'}
      - {series: 'tesd_state_limit_bytes{job="tesd-close", instance="nonvoter"}', values: '10x10'}
      - {series: 'tesd_state_full{job="tesd-close", instance="nonvoter"}', values: '0x10'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
        exp_samples:
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdMemoryNearlyFull", severity="ticket", job="tesd-close"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdMemoryNearlyFull", severity="ticket", job="tesd-full"}'}
          - {value: 1, labels: 'ALERTS{alertstate="firing", alertname="TesdMemoryNearlyFull", severity="page", job="tesd-full"}'}
