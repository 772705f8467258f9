# Run with `promtool test rules alerts_test.yml`. Each alert is quiet at the first time and fires at the second.
rule_files: [alerts.yml]
tests:
  - name: DevFlowApiDown
    interval: 1m
    input_series:
      - {series: 'devflow_frontend_connections{instance="f1"}', values: 1x4 stale}
      - {series: 'devflow_frontend_connections{instance="f2"}', values: 1x14 stale}
    alert_rule_test:
      - {alertname: DevFlowApiDown, eval_time: 14m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowApiDown", alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - {labels: '{severity="critical"}', value: 1}

  - name: DevFlowApiFailing
    interval: 1m
    input_series:
      - {series: 'devflow_frontend_requests_total{status="200"}', values: 0+6x40}
      - {series: 'devflow_frontend_requests_total{status="503"}', values: 0+4x20 140+60x19}
    alert_rule_test:
      - {alertname: DevFlowApiFailing, eval_time: 20m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowApiFailing", alertstate="firing"})
        eval_time: 32m
        exp_samples:
          - {labels: '{severity="critical"}', value: 1}

  - name: DevFlowDatabaseUnavailable
    interval: 1m
    input_series:
      - {series: 'devflow_database_up{instance="f1"}', values: 1x3 0 1x10 0x10}
      - {series: 'devflow_database_up{instance="f2"}', values: 1x30}
      - {series: 'devflow_database_seconds_count{instance="f2",operation="execute"}', values: 0+100x30}
      - {series: 'devflow_database_errors_total{instance="f2",operation="execute"}', values: 0+1x15 65+50x14}
    alert_rule_test:
      - {alertname: DevFlowDatabaseUnavailable, eval_time: 15m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowDatabaseUnavailable", alertstate="firing"})
        eval_time: 24m
        exp_samples:
          - {labels: '{instance="f1",severity="critical"}', value: 1}
          - {labels: '{instance="f2",severity="critical"}', value: 1}

  - name: DevFlowStorageNearlyFull
    interval: 1m
    input_series:
      - {series: 'devflow_disk_size_bytes{instance="n1"}', values: 1000x20}
      - {series: 'devflow_disk_available_bytes{instance="n1"}', values: 60x10 40x9}
      - {series: 'devflow_disk_size_bytes{instance="n2"}', values: 100x20}
      - {series: 'devflow_disk_reserve_bytes{instance="n2"}', values: 10x20}
      - {series: 'devflow_disk_available_bytes{instance="n2"}', values: 21x10 19x9}
    alert_rule_test:
      - {alertname: DevFlowStorageNearlyFull, eval_time: 10m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowStorageNearlyFull", alertstate="firing"})
        eval_time: 17m
        exp_samples:
          - {labels: '{instance="n1",severity="critical"}', value: 1}
          - {labels: '{instance="n2",severity="critical"}', value: 1}

  - name: DevFlowStorageFailing
    interval: 1m
    input_series:
      - {series: 'devflow_chunks_failing{instance="n1"}', values: 0x5 1x5}
    alert_rule_test:
      - {alertname: DevFlowStorageFailing, eval_time: 5m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowStorageFailing", alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{instance="n1",severity="critical"}', value: 1}

  - name: DevFlowChunksLost
    interval: 1m
    input_series:
      - {series: 'devflow_scrub_lost{instance="n1"}', values: 0x5 2x10}
    alert_rule_test:
      - {alertname: DevFlowChunksLost, eval_time: 5m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowChunksLost", alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{instance="n1",severity="critical"}', value: 1}

  - name: DevFlowPasswordGuessing
    interval: 1m
    input_series:
      - {series: 'devflow_frontend_failed_sign_ins_total{instance="f1"}', values: 0+2x20 50+10x19}
      - {series: 'devflow_frontend_failed_sign_ins_total{instance="f2"}', values: 0+2x20 50+10x19}
    alert_rule_test:
      - {alertname: DevFlowPasswordGuessing, eval_time: 20m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowPasswordGuessing", alertstate="firing"})
        eval_time: 36m
        exp_samples:
          - {labels: '{severity="critical"}', value: 1}

  - name: DevFlowSecretPushed
    interval: 1m
    input_series:
      - {series: 'devflow_audit_recent_events{instance="f1",action="push_protection.bypass"}', values: 0x5 1x5}
      - {series: 'devflow_audit_recent_events{instance="f2",action="push_protection.bypass"}', values: 0x5 1x5}
      - {series: 'devflow_audit_recent_events{action="token.create"}', values: 3x10}
    alert_rule_test:
      - {alertname: DevFlowSecretPushed, eval_time: 5m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowSecretPushed", alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{severity="critical"}', value: 1}

  - name: DevFlowBuildsStalled
    interval: 1m
    input_series:
      - {series: 'ci_jobs_queued{instance="f1"}', values: 3x50}
      - {series: 'ci_jobs_queued{instance="f2"}', values: 3x50}
      - {series: 'ci_runners_online{instance="f1"}', values: 0x10 2x15 0x23}
      - {series: 'ci_runners_online{instance="f2"}', values: 0x10 2x15 0x23}
    alert_rule_test:
      - {alertname: DevFlowBuildsStalled, eval_time: 26m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowBuildsStalled", alertstate="firing"})
        eval_time: 43m
        exp_samples:
          - {labels: '{severity="critical"}', value: 1}

  - name: DevFlowBuildsFailing
    interval: 1m
    input_series:
      - {series: 'ci_jobs_completed_total{conclusion="success"}', values: 0x90}
      - {series: 'ci_jobs_completed_total{conclusion="failure"}', values: 0x5 3x40 5+2x43}
    alert_rule_test:
      - {alertname: DevFlowBuildsFailing, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowBuildsFailing", alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{severity="critical"}', value: 1}

  - name: DevFlowInstanceDown
    interval: 1m
    input_series:
      - {series: 'up{job="devflow-node",instance="n1"}', values: 1x3 0 0 1x4 0x10}
      - {series: 'up{job="other"}', values: 0x20}
    alert_rule_test:
      - {alertname: DevFlowInstanceDown, eval_time: 10m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowInstanceDown", alertstate="firing"})
        eval_time: 17m
        exp_samples:
          - {labels: '{job="devflow-node",instance="n1",severity="warning"}', value: 1}

  - name: DevFlowSlowQueries
    interval: 1m
    input_series:
      - {series: 'devflow_database_seconds_bucket{operation="query",le="0.128"}', values: 0+99x20 2030+50x19}
      - {series: 'devflow_database_seconds_bucket{operation="query",le="1.024"}', values: 0+100x40}
      - {series: 'devflow_database_seconds_bucket{operation="query",le="+Inf"}', values: 0+100x40}
    alert_rule_test:
      - {alertname: DevFlowSlowQueries, eval_time: 20m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowSlowQueries", alertstate="firing"})
        eval_time: 36m
        exp_samples:
          - {labels: '{operation="query",severity="warning"}', value: 1}

  - name: DevFlowHighErrorRate
    interval: 1m
    input_series:
      - {series: 'devflow_frontend_requests_total{area="git",status="200"}', values: 0+100x40}
      - {series: 'devflow_frontend_requests_total{area="git",status="404"}', values: 0+50x40}
      - {series: 'devflow_frontend_requests_total{area="git",status="500"}', values: 0+2x20 60+20x19}
      - {series: 'devflow_frontend_requests_total{area="lfs",status="500"}', values: 0+0.5x40}
    alert_rule_test:
      - {alertname: DevFlowHighErrorRate, eval_time: 20m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowHighErrorRate", alertstate="firing"})
        eval_time: 36m
        exp_samples:
          - {labels: '{area="git",severity="warning"}', value: 1}

  - name: DevFlowDiskSpaceLow
    interval: 1m
    input_series:
      - {series: 'devflow_disk_size_bytes{instance="n1"}', values: 100000x120}
      - {series: 'devflow_disk_available_bytes{instance="n1"}', values: 15010x60 14990x59}
      - {series: 'devflow_disk_size_bytes{instance="n2"}', values: 100000x120}
      - {series: 'devflow_disk_available_bytes{instance="n2"}', values: 46000-100x120}
    alert_rule_test:
      - {alertname: DevFlowDiskSpaceLow, eval_time: 60m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowDiskSpaceLow", alertstate="firing"})
        eval_time: 95m
        exp_samples:
          - {labels: '{instance="n1",severity="warning"}', value: 1}
          - {labels: '{instance="n2",severity="warning"}', value: 1}

  - name: DevFlowTrafficSurge
    interval: 1m
    input_series:
      - {series: 'devflow_frontend_requests_total{area="git"}', values: 0+1200x1560 1896000+24000x39}
      - {series: 'devflow_frontend_requests_total{area="api"}', values: 0+1x1560 1620+60x39}
      - {series: 'devflow_frontend_requests_total{area="oci"}', values: _x1440 0+1200x160}
    alert_rule_test:
      - {alertname: DevFlowTrafficSurge, eval_time: 26h, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowTrafficSurge", alertstate="firing"})
        eval_time: 26h35m
        exp_samples:
          - {labels: '{area="git",severity="warning"}', value: 1}

  - name: DevFlowMassDeletion
    interval: 1m
    input_series:
      - {series: 'devflow_audit_recent_events{instance="f1",action="repository.delete"}', values: 15x5 20x5}
      - {series: 'devflow_audit_recent_events{instance="f2",action="repository.delete"}', values: 15x5 20x5}
    alert_rule_test:
      - {alertname: DevFlowMassDeletion, eval_time: 5m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowMassDeletion", alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{action="repository.delete",severity="warning"}', value: 1}

  - name: DevFlowBuildQueueSlow
    interval: 1m
    input_series:
      - {series: 'ci_queue_oldest_seconds{instance="f1"}', values: 0+60x40}
      - {series: 'ci_queue_oldest_seconds{instance="f2"}', values: 0+60x40}
    alert_rule_test:
      - {alertname: DevFlowBuildQueueSlow, eval_time: 30m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowBuildQueueSlow", alertstate="firing"})
        eval_time: 37m
        exp_samples:
          - {labels: '{severity="warning"}', value: 1}

  - name: DevFlowDeadJobs
    interval: 1m
    input_series:
      - {series: 'jobs_depth{instance="f1",state="queued"}', values: 9x20}
      - {series: 'jobs_depth{instance="f1",state="dead"}', values: _x10 1x10}
      - {series: 'jobs_depth{instance="f2",state="dead"}', values: _x10 1x10}
    alert_rule_test:
      - {alertname: DevFlowDeadJobs, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowDeadJobs", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{severity="warning"}', value: 1}

  - name: DevFlowJobBacklog
    interval: 1m
    input_series:
      - {series: 'jobs_backlog{instance="f1"}', values: 40x9 60x10}
      - {series: 'jobs_backlog_limit{instance="f1"}', values: 100x20}
      - {series: 'jobs_backlog{instance="f2"}', values: 0x20}
      - {series: 'jobs_backlog_limit{instance="f2"}', values: 0x20}
    alert_rule_test:
      - {alertname: DevFlowJobBacklog, eval_time: 9m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowJobBacklog", alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{severity="warning"}', value: 1}

  - name: DevFlowChunksMissing
    interval: 1m
    input_series:
      - {series: 'devflow_members_missing_chunks{instance="n1"}', values: 5x30 0x30 5x70}
      - {series: 'devflow_members_map_epoch{instance="n2"}', values: 1x61 2x70}
      - {series: 'devflow_members_whole_at{instance="n2"}', values: 1x132}
    alert_rule_test:
      - {alertname: DevFlowChunksMissing, eval_time: 61m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowChunksMissing", alertstate="firing"})
        eval_time: 125m
        exp_samples:
          - {labels: '{instance="n1",severity="warning"}', value: 1}
          - {labels: '{instance="n2",severity="warning"}', value: 1}

  - name: DevFlowRebuildPending
    interval: 1m
    input_series:
      - {series: 'devflow_rebuild_pending{instance="n1"}', values: 1x20 0x10 1x40}
    alert_rule_test:
      - {alertname: DevFlowRebuildPending, eval_time: 31m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowRebuildPending", alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{instance="n1",severity="warning"}', value: 1}

  - name: DevFlowReplicaLagging
    interval: 1m
    input_series:
      - {series: 'devflow_replica_lag_seconds{instance="n1", group="2"}', values: 0x9 60+60x9}
    alert_rule_test:
      - {alertname: DevFlowReplicaLagging, eval_time: 11m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowReplicaLagging", alertstate="firing"})
        eval_time: 14m
        exp_samples:
          - {labels: '{instance="n1", severity="warning"}', value: 1}

  - name: DevFlowBackupFailed
    interval: 1m
    input_series:
      - {series: 'devflow_backup_failed{instance="f1"}', values: 1x9 0x4 1x20}
    alert_rule_test:
      - {alertname: DevFlowBackupFailed, eval_time: 20m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowBackupFailed", alertstate="firing"})
        eval_time: 33m
        exp_samples:
          - {labels: '{severity="warning"}', value: 1}

  - name: DevFlowBackupOverdue
    interval: 1m
    input_series:
      - {series: 'devflow_backup_overdue{instance="f1"}', values: 1x9 0x4 1x20}
    alert_rule_test:
      - {alertname: DevFlowBackupOverdue, eval_time: 20m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowBackupOverdue", alertstate="firing"})
        eval_time: 33m
        exp_samples:
          - {labels: '{severity="critical"}', value: 1}

  - name: DevFlowNodeSlow
    interval: 1m
    input_series:
      - {series: 'devflow_health_slow{instance="n1"}', values: 1x10 0x5 1x20}
    alert_rule_test:
      - {alertname: DevFlowNodeSlow, eval_time: 16m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowNodeSlow", alertstate="firing"})
        eval_time: 34m
        exp_samples:
          - {labels: '{instance="n1",severity="warning"}', value: 1}

  - name: DevFlowColdStoreUnreachable
    interval: 1m
    input_series:
      - {series: 'devflow_cold_reachable{instance="n1"}', values: 1x15 0x15}
      - {series: 'devflow_cold_configured{instance="n1"}', values: 1x30}
      - {series: 'devflow_cold_reachable{instance="n2"}', values: 0x30}
      - {series: 'devflow_cold_configured{instance="n2"}', values: 0x30}
    alert_rule_test:
      - {alertname: DevFlowColdStoreUnreachable, eval_time: 15m, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowColdStoreUnreachable", alertstate="firing"})
        eval_time: 28m
        exp_samples:
          - {labels: '{instance="n1",severity="warning"}', value: 1}

  - name: DevFlowCertificateExpiring
    interval: 1m
    input_series:
      - {series: 'devflow_frontend_certificate_expires_seconds{instance="f1"}', values: 1216800x200}
      - {series: 'devflow_frontend_certificate_expires_seconds{instance="f2"}', values: 0x200}
    alert_rule_test:
      - {alertname: DevFlowCertificateExpiring, eval_time: 2h, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowCertificateExpiring", alertstate="firing"})
        eval_time: 190m
        exp_samples:
          - {labels: '{instance="f1",severity="warning"}', value: 1}

  - name: DevFlowIdentityExpiring
    interval: 1m
    input_series:
      - {series: 'devflow_identity_expires_seconds{instance="n1"}', values: 7783200x200}
    alert_rule_test:
      - {alertname: DevFlowIdentityExpiring, eval_time: 2h, exp_alerts: []}
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="DevFlowIdentityExpiring", alertstate="firing"})
        eval_time: 190m
        exp_samples:
          - {labels: '{instance="n1",severity="warning"}', value: 1}
