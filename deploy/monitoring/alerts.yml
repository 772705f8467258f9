# Alerts for one forge. docs/runbook.md explains each, and alerts_test.yml tests it.
#
# Every frontend reports the same value for a gauge of shared state, so rules take its max(), never its sum().
groups:
  - name: devflow-critical
    rules:
      - alert: DevFlowApiDown
        expr: absent(devflow_frontend_connections)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No frontend can be scraped."
          runbook: docs/runbook.md#devflowapidown

      - alert: DevFlowApiFailing
        expr: |
          sum(rate(devflow_frontend_requests_total{status=~"5.."}[5m]))
            / sum(rate(devflow_frontend_requests_total[5m])) > 0.5
          and sum(increase(devflow_frontend_requests_total{status=~"5.."}[5m])) >= 10
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of all requests fail."
          runbook: docs/runbook.md#devflowapifailing

      - alert: DevFlowDatabaseUnavailable
        expr: |
          devflow_database_up == 0
          or sum without (operation) (rate(devflow_database_errors_total[2m]))
            / sum without (operation) (rate(devflow_database_seconds_count[2m])) > 0.1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use the database."
          runbook: docs/runbook.md#devflowdatabaseunavailable

      - alert: DevFlowStorageNearlyFull
        expr: |
          devflow_disk_available_bytes / devflow_disk_size_bytes < 0.05
          or devflow_disk_available_bytes / devflow_disk_size_bytes
            and devflow_disk_available_bytes < 2 * devflow_disk_reserve_bytes
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left."
          runbook: docs/runbook.md#devflowstoragenearlyfull

      - alert: DevFlowStorageFailing
        expr: devflow_chunks_failing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes after a disk error."
          runbook: docs/runbook.md#devflowstoragefailing

      - alert: DevFlowChunksLost
        expr: devflow_scrub_lost > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} corrupt chunks that no other node has."
          runbook: docs/runbook.md#devflowchunkslost

      - alert: DevFlowPasswordGuessing
        expr: sum(increase(devflow_frontend_failed_sign_ins_total[15m])) > 200
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanize }} sign-ins failed in 15 minutes."
          runbook: docs/runbook.md#devflowpasswordguessing

      - alert: DevFlowSecretPushed
        expr: max(devflow_audit_recent_events{action="push_protection.bypass"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "A push with a secret has bypassed push protection."
          runbook: docs/runbook.md#devflowsecretpushed

      - alert: DevFlowBuildsStalled
        expr: max(ci_jobs_queued) > 0 and max(ci_runners_online) == 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} CI jobs are queued and no runner is online."
          runbook: docs/runbook.md#devflowbuildsstalled

      - alert: DevFlowBuildsFailing
        expr: |
          sum(increase(ci_jobs_completed_total{conclusion="failure"}[30m]))
            / sum(increase(ci_jobs_completed_total{conclusion=~"success|failure"}[30m])) > 0.8
          and sum(increase(ci_jobs_completed_total{conclusion="failure"}[30m])) >= 10
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of CI jobs fail."
          runbook: docs/runbook.md#devflowbuildsfailing

  - name: devflow-warning
    rules:
      - alert: DevFlowInstanceDown
        expr: up{job=~".*devflow.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          runbook: docs/runbook.md#devflowinstancedown

      - alert: DevFlowSlowQueries
        expr: histogram_quantile(0.95, sum by (le, operation) (rate(devflow_database_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The 95th percentile of database calls ({{ $labels.operation }}) is {{ $value | humanizeDuration }}."
          runbook: docs/runbook.md#devflowslowqueries

      - alert: DevFlowHighErrorRate
        expr: |
          sum by (area) (rate(devflow_frontend_requests_total{status=~"5.."}[5m]))
            / sum by (area) (rate(devflow_frontend_requests_total[5m])) > 0.05
          and sum by (area) (increase(devflow_frontend_requests_total{status=~"5.."}[5m])) >= 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.area }} fail."
          runbook: docs/runbook.md#devflowhigherrorrate

      - alert: DevFlowDiskSpaceLow
        expr: |
          devflow_disk_available_bytes / devflow_disk_size_bytes < 0.15
          or devflow_disk_available_bytes / devflow_disk_size_bytes < 0.4
            and predict_linear(devflow_disk_available_bytes[6h], 24 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left."
          runbook: docs/runbook.md#devflowdiskspacelow

      - alert: DevFlowTrafficSurge
        expr: |
          sum by (area) (rate(devflow_frontend_requests_total[10m])) > 10
          and sum by (area) (rate(devflow_frontend_requests_total[10m]))
            > 10 * sum by (area) (rate(devflow_frontend_requests_total[1d] offset 1h))
          and count by (area) (devflow_frontend_requests_total offset 1d)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.area }} gets {{ $value | humanize }} requests a second, ten times its daily average."
          runbook: docs/runbook.md#devflowtrafficsurge

      - alert: DevFlowMassDeletion
        expr: max by (action) (devflow_audit_recent_events{action=~"(repository|package).delete"}) >= 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} {{ $labels.action }} events in 15 minutes."
          runbook: docs/runbook.md#devflowmassdeletion

      - alert: DevFlowBuildQueueSlow
        expr: max(ci_queue_oldest_seconds) > 1800
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A CI job has waited {{ $value | humanizeDuration }} for a runner."
          runbook: docs/runbook.md#devflowbuildqueueslow

      - alert: DevFlowDeadJobs
        expr: max(sum by (instance) (jobs_depth{state="dead"})) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} background jobs have used up their attempts."
          runbook: docs/runbook.md#devflowdeadjobs

      - alert: DevFlowJobBacklog
        expr: max(jobs_backlog / (jobs_backlog_limit > 0)) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The job backlog is at {{ $value | humanizePercentage }} of the limit at which changes are held back."
          runbook: docs/runbook.md#devflowjobbacklog

      - alert: DevFlowChunksMissing
        expr: |
          devflow_members_missing_chunks > 0
          or devflow_members_whole_at < devflow_members_map_epoch
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not had all of its chunks for an hour."
          runbook: docs/runbook.md#devflowchunksmissing

      - alert: DevFlowRebuildPending
        expr: devflow_rebuild_pending > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas of {{ $labels.instance }} wait for a rebuild."
          runbook: docs/runbook.md#devflowrebuildpending

      - alert: DevFlowReplicaLagging
        expr: max by (instance) (devflow_replica_lag_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A replica of {{ $labels.instance }} has not caught up for {{ $value | humanizeDuration }}."
          runbook: docs/runbook.md#devflowreplicalagging

      - alert: DevFlowBackupFailed
        expr: max(devflow_backup_failed) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The last scheduled backup had an error."
          runbook: docs/runbook.md#devflowbackupfailed

      - alert: DevFlowBackupOverdue
        expr: max(devflow_backup_overdue) == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Two scheduled times have passed without a backup."
          runbook: docs/runbook.md#devflowbackupoverdue

      - alert: DevFlowNodeSlow
        expr: devflow_health_slow == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is too slow to lead."
          runbook: docs/runbook.md#devflownodeslow

      - alert: DevFlowColdStoreUnreachable
        expr: devflow_cold_reachable == 0 and devflow_cold_configured == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its cold store."
          runbook: docs/runbook.md#devflowcoldstoreunreachable

      - alert: DevFlowCertificateExpiring
        expr: (devflow_frontend_certificate_expires_seconds > 0) - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The HTTPS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook: docs/runbook.md#devflowcertificateexpiring

      - alert: DevFlowIdentityExpiring
        expr: devflow_identity_expires_seconds - time() < 90 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The cluster certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook: docs/runbook.md#devflowidentityexpiring
