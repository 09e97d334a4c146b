# Tests of the alerts: promtool test rules alerts.test.yml
# Each alert is quiet at first, then fires for the failure, and never for the harmless case beside it.
rule_files:
  - alerts.yml

tests:
  - name: the last ready node of a service dies; another service loses one of two nodes
    interval: 1m
    input_series:
      - { series: 'synod_ready{service="consensus", node="a"}', values: 1 1 stale }
      - { series: 'synod_ready{service="consensus", node="b"}', values: 0x30 }
      - { series: 'synod_ready{service="txn-coordinator", node="c"}', values: 0x30 }
      - { series: 'synod_ready{service="txn-coordinator", node="d"}', values: 1x30 }
    promql_expr_test:
      - expr: &SynodServiceUnavailable sum by (service) (ALERTS{alertname="SynodServiceUnavailable", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: *SynodServiceUnavailable
        eval_time: 4m
        exp_samples: [{ labels: '{service="consensus"}', value: 1 }]

  - name: a shard loses its leader; a shard of another cluster changes its leader
    interval: 1m
    input_series:
      - {
          series: 'synod_group_leader{cluster="a", service="storage-shard", group="shard-1", node="a"}',
          values: 1 1 0x30,
        }
      - {
          series: 'synod_group_leader{cluster="b", service="storage-shard", group="shard-1", node="a"}',
          values: 1 1 0x30,
        }
      - {
          series: 'synod_group_leader{cluster="b", service="storage-shard", group="shard-1", node="b"}',
          values: 0 0 1x30,
        }
    promql_expr_test:
      - expr: &SynodShardsWithoutLeader sum by (cluster) (ALERTS{alertname="SynodShardsWithoutLeader", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: *SynodShardsWithoutLeader
        eval_time: 4m
        exp_samples: [{ labels: '{cluster="a"}', value: 1 }]

  - name: a node stays down; another one restarts
    interval: 1m
    input_series:
      - { series: 'up{job="synod", instance="a"}', values: 1 0x30 }
      - { series: 'up{job="synod", instance="b"}', values: 1 0 1x30 }
      - { series: 'up{job="other", instance="c"}', values: 0x30 }
    promql_expr_test:
      - expr: &SynodNodeDown sum by (instance) (ALERTS{alertname="SynodNodeDown", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: *SynodNodeDown
        eval_time: 4m
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]

  - name: a node stays unready; another one starts slowly
    interval: 1m
    input_series:
      - { series: 'synod_ready{node="a"}', values: 0x30 }
      - { series: 'synod_ready{node="b"}', values: 0 0 0 1x30 }
    promql_expr_test:
      - expr: &SynodNodeNotReady sum by (node) (ALERTS{alertname="SynodNodeNotReady", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *SynodNodeNotReady
        eval_time: 6m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: a link stays broken; another one recovers; a member is down, and has namesakes in another service and another cluster
    interval: 1m
    input_series:
      - {
          series: 'synod_unreachable_node{cluster="a", node="m1", peer_service="consensus", peer="m2"}',
          values: _ 1x30,
        }
      - { series: 'synod_ready{cluster="a", service="consensus", node="m2"}', values: 1 0x30 }
      - {
          series: 'synod_unreachable_node{cluster="a", node="m1", peer_service="storage-shard", peer="s"}',
          values: _ 1 stale,
        }
      - { series: 'synod_ready{cluster="a", service="storage-shard", node="s"}', values: 1x30 }
      - {
          series: 'synod_unreachable_node{cluster="a", node="m1", peer_service="consensus", peer="m3"}',
          values: _ 1x30,
        }
      - { series: 'synod_ready{cluster="a", service="consensus", node="m3"}', values: 1 stale }
      - { series: 'synod_ready{cluster="a", service="storage-shard", node="m3"}', values: 1x30 }
      - { series: 'synod_ready{cluster="b", service="consensus", node="m3"}', values: 1x30 }
    promql_expr_test:
      - expr: &SynodLinkBroken sum by (node, peer) (ALERTS{alertname="SynodLinkBroken", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodLinkBroken
        eval_time: 2m
        exp_samples: [{ labels: '{node="m1", peer="m2"}', value: 1 }]

  - name: a node is sick, so its links are not reported; another one recovers at once
    interval: 1m
    input_series:
      - { series: 'synod_sick_node{service="consensus", node="m1", peer="m2", symptom="stalls"}', values: _ 1x30 }
      - {
          series: 'synod_sick_node{service="storage-shard", node="s1", peer="s2", symptom="stalls"}',
          values: _ 1 stale,
        }
      - { series: 'synod_unreachable_node{node="m1", peer_service="consensus", peer="m2"}', values: _ 1x30 }
      - { series: 'synod_unreachable_node{node="m2", peer_service="consensus", peer="m1"}', values: _ 1x30 }
      - { series: 'synod_ready{service="consensus", node="m1"}', values: 1x30 }
      - { series: 'synod_ready{service="consensus", node="m2"}', values: 1x30 }
    promql_expr_test:
      - expr: &SynodNodeSick sum by (peer) (ALERTS{alertname="SynodNodeSick", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodNodeSick
        eval_time: 2m
        exp_samples: [{ labels: '{peer="m2"}', value: 1 }]
      - expr: *SynodLinkBroken
        eval_time: 3m
        exp_samples: []

  - name: one clock of three jumps by eight hours; another is a few seconds off, and that of Prometheus is wrong
    interval: 1m
    input_series:
      - { series: 'synod_clock_seconds{service="consensus", node="a"}', values: 1000+60x30 }
      - { series: 'synod_clock_seconds{service="consensus", node="b"}', values: 1005+60x30 }
      - { series: 'synod_clock_seconds{service="consensus", node="c"}', values: 1000 29860+60x30 }
      - { series: 'synod_clock_seconds{service="storage-shard", node="s"}', values: 1000 60+60x30 }
    promql_expr_test:
      - expr: &SynodClockWrong sum by (node) (ALERTS{alertname="SynodClockWrong", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: *SynodClockWrong
        eval_time: 3m
        exp_samples: [{ labels: '{node="c"}', value: 1 }, { labels: '{node="s"}', value: 1 }]

  - name: the time of one cluster is a day ahead; that of another a few seconds
    interval: 1m
    input_series:
      - { series: 'synod_oracle_ahead_seconds{cluster="a", node="m1"}', values: 0 86400x30 }
      - { series: 'synod_oracle_ahead_seconds{cluster="a", node="m2"}', values: 0x30 }
      - { series: 'synod_oracle_ahead_seconds{cluster="b", node="m1"}', values: 9x30 }
    promql_expr_test:
      - expr: &SynodClusterTimeAhead sum by (cluster) (ALERTS{alertname="SynodClusterTimeAhead", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodClusterTimeAhead
        eval_time: 2m
        exp_samples: [{ labels: '{cluster="a"}', value: 1 }]

  - name: a node restarts three times; another one once
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="synod", instance="a"}', values: 1 2 3 4x30 }
      - { series: 'process_start_time_seconds{job="synod", instance="b"}', values: 1 2x30 }
    promql_expr_test:
      - expr: &SynodNodeRestarts sum by (instance) (ALERTS{alertname="SynodNodeRestarts", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: *SynodNodeRestarts
        eval_time: 4m
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]

  - name: a group elects every minute; another one twice
    interval: 1m
    input_series:
      - { series: 'synod_group_ballot_round{service="consensus", group="consensus"}', values: 1+1x30 }
      - { series: 'synod_group_ballot_round{service="storage-shard", group="shard-1"}', values: 1 2 3x30 }
    promql_expr_test:
      - expr: &SynodFrequentElections sum by (service) (ALERTS{alertname="SynodFrequentElections", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: *SynodFrequentElections
        eval_time: 7m
        exp_samples: [{ labels: '{service="consensus"}', value: 1 }]

  - name: a tenth of the requests fails; another service only redirects
    interval: 1m
    input_series:
      - { series: 'synod_requests_total{service="storage-shard", result="ok"}', values: 0+90x30 }
      - { series: 'synod_requests_total{service="storage-shard", result="overloaded"}', values: 0+10x30 }
      - { series: 'synod_requests_total{service="consensus", result="not-leader"}', values: 0+99x30 }
      - { series: 'synod_requests_total{service="consensus", result="unavailable"}', values: 0+1x30 }
    promql_expr_test:
      - expr: &SynodRequestsFail sum by (service) (ALERTS{alertname="SynodRequestsFail", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *SynodRequestsFail
        eval_time: 8m
        exp_samples: [{ labels: '{service="storage-shard"}', value: 1 }]

  - name: replicas stay missing; in another cluster they return
    interval: 1m
    input_series:
      - { series: 'synod_shards_under_replicated{cluster="a"}', values: 4x30 }
      - { series: 'synod_shards_under_replicated{cluster="b"}', values: 4 4 0x30 }
    promql_expr_test:
      - expr: &SynodShardsUnderReplicated sum by (cluster) (ALERTS{alertname="SynodShardsUnderReplicated", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *SynodShardsUnderReplicated
        eval_time: 6m
        exp_samples: [{ labels: '{cluster="a"}', value: 1 }]

  - name: a follower stops, and one never begins; a node is cut off, a follower is forgotten, and a saved backup ages
    interval: 1m
    input_series:
      - { series: 'synod_backup_age_seconds{kind="follow", place="/stopped"}', values: 10+60x30 }
      - { series: 'synod_backup_age_seconds{kind="follow", place="/never"}', values: _ _ _ Inf Inf Inf Inf }
      - { series: 'synod_backup_age_seconds{kind="follow", place="/well", node="a"}', values: 75x30 }
      - { series: 'synod_backup_age_seconds{kind="follow", place="/well", node="b"}', values: 10+60x30 }
      - { series: 'synod_backup_age_seconds{kind="follow", place="/forgotten"}', values: 10+60x5 stale }
      - { series: 'synod_backup_age_seconds{kind="save"}', values: 80000+60x30 }
    promql_expr_test:
      - expr: &SynodBackupBehind sum by (place) (ALERTS{alertname="SynodBackupBehind", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *SynodBackupBehind
        eval_time: 6m
        exp_samples: [{ labels: '{place="/stopped"}', value: 1 }, { labels: '{place="/never"}', value: 1 }]

  - name: a nightly backup is missed; other clusters have last night's, a follower, or a follower that begins
    interval: 1m
    input_series:
      - { series: 'synod_backup_age_seconds{cluster="a", kind="save"}', values: 130000+60x30 }
      - { series: 'synod_backup_age_seconds{cluster="b", kind="save"}', values: 90000+60x30 }
      - { series: 'synod_backup_age_seconds{cluster="c", kind="save"}', values: 130000+60x30 }
      - { series: 'synod_backup_age_seconds{cluster="c", kind="follow", place="/c"}', values: 10x30 }
      - { series: 'synod_backup_age_seconds{cluster="d", kind="follow", place="/d"}', values: Inf Inf Inf Inf Inf }
    promql_expr_test:
      - expr: &SynodBackupOld sum by (cluster) (ALERTS{alertname="SynodBackupOld", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *SynodBackupOld
        eval_time: 6m
        exp_samples: [{ labels: '{cluster="a"}', value: 1 }]

  - name: a replica stops applying; another one is a minute behind
    interval: 1m
    input_series:
      - { series: 'synod_group_chosen{group="shard-1", node="c"}', values: 1000+1000x30 }
      - { series: 'synod_group_applied{group="shard-1", node="a"}', values: 1000x30 }
      - { series: 'synod_group_applied{group="shard-1", node="b"}', values: 0+1000x30 }
    promql_expr_test:
      - expr: &SynodReplicaLags sum by (node) (ALERTS{alertname="SynodReplicaLags", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
      - expr: *SynodReplicaLags
        eval_time: 14m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: a transaction stays in doubt; another one is resolved
    interval: 1m
    input_series:
      - { series: 'synod_transactions_overdue{node="a"}', values: 1x30 }
      - { series: 'synod_transactions_overdue{node="b"}', values: 3 0x30 }
    promql_expr_test:
      - expr: &SynodTransactionsStuck sum by (node) (ALERTS{alertname="SynodTransactionsStuck", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodTransactionsStuck
        eval_time: 3m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: a node quarantines its data
    interval: 1m
    input_series:
      - { series: 'synod_harmed_folders{node="a"}', values: 0 0 1x30 }
      - { series: 'synod_harmed_folders{node="b"}', values: 0x30 }
    promql_expr_test:
      - expr: &SynodCorruptionFound sum by (node) (ALERTS{alertname="SynodCorruptionFound", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodCorruptionFound
        eval_time: 3m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: a comparison finds no majority; another one outvotes a replica
    interval: 1m
    input_series:
      - { series: 'synod_digest_checks_total{node="a", result="no-majority"}', values: 0 0 1x30 }
      - { series: 'synod_digest_checks_total{node="b", result="no-majority"}', values: 0x30 }
      - { series: 'synod_digest_checks_total{node="b", result="outvoted"}', values: 0 0 1x30 }
    promql_expr_test:
      - expr: &SynodReplicasDiffer sum by (node) (ALERTS{alertname="SynodReplicasDiffer", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodReplicasDiffer
        eval_time: 3m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: a dispute stays open; in another cluster a majority settles it
    interval: 1m
    input_series:
      - { series: 'synod_shards_disputed{cluster="a"}', values: 2x30 }
      - { series: 'synod_shards_disputed{cluster="b"}', values: 1 0x30 }
    promql_expr_test:
      - expr: &SynodRowsDisputed sum by (cluster) (ALERTS{alertname="SynodRowsDisputed", alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: *SynodRowsDisputed
        eval_time: 2m
        exp_samples: [{ labels: '{cluster="a"}', value: 1 }]

  - name: a comparison outvotes a replica; other comparisons find no difference
    interval: 1m
    input_series:
      - { series: 'synod_digest_checks_total{node="a", result="outvoted"}', values: 0 0 1x30 }
      - { series: 'synod_digest_checks_total{node="b", result="outvoted"}', values: 0x30 }
      - { series: 'synod_digest_checks_total{node="b", result="equal"}', values: 0+1x30 }
    promql_expr_test:
      - expr: &SynodReplicaOutvoted sum by (node) (ALERTS{alertname="SynodReplicaOutvoted", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodReplicaOutvoted
        eval_time: 3m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: an alarm stays; in another cluster it ends by itself
    interval: 1m
    input_series:
      - { series: 'synod_coordination_alarms{cluster="a"}', values: 0 1x30 }
      - { series: 'synod_coordination_alarms{cluster="b"}', values: 0 1 0x30 }
    promql_expr_test:
      - expr: &SynodCoordinationAlarm sum by (cluster) (ALERTS{alertname="SynodCoordinationAlarm", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodCoordinationAlarm
        eval_time: 3m
        exp_samples: [{ labels: '{cluster="a"}', value: 1 }]

  - name: a disk becomes full
    interval: 1m
    input_series:
      - { series: 'synod_disk_full{node="a"}', values: 0 0 1x30 }
      - { series: 'synod_disk_full{node="b"}', values: 0x30 }
    promql_expr_test:
      - expr: &SynodDiskFull sum by (node) (ALERTS{alertname="SynodDiskFull", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodDiskFull
        eval_time: 3m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: a disk has 9 % left; another one 11 %
    interval: 1m
    input_series:
      - { series: 'synod_filesystem_free_bytes{node="a"}', values: 9x30 }
      - { series: 'synod_filesystem_size_bytes{node="a"}', values: 100x30 }
      - { series: 'synod_filesystem_free_bytes{node="b"}', values: 11x30 }
      - { series: 'synod_filesystem_size_bytes{node="b"}', values: 100x30 }
    promql_expr_test:
      - expr: &SynodDiskAlmostFull sum by (node) (ALERTS{alertname="SynodDiskAlmostFull", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *SynodDiskAlmostFull
        eval_time: 6m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: a store uses 81 % of its quota; another one 79 %
    interval: 1m
    input_series:
      - { series: 'synod_store_in_use_bytes{node="a"}', values: 81x30 }
      - { series: 'synod_store_quota_bytes{node="a"}', values: 100x30 }
      - { series: 'synod_store_in_use_bytes{node="b"}', values: 79x30 }
      - { series: 'synod_store_quota_bytes{node="b"}', values: 100x30 }
    promql_expr_test:
      - expr: &SynodCoordinationQuotaAlmostUsed sum by (node) (ALERTS{alertname="SynodCoordinationQuotaAlmostUsed", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *SynodCoordinationQuotaAlmostUsed
        eval_time: 6m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: a namespace uses 81 % of its quota, as two nodes see it; another one 79 %
    interval: 1m
    input_series:
      - { series: 'synod_quota_used_ratio{node="a",quota="photos"}', values: 0.81x30 }
      - { series: 'synod_quota_used_ratio{node="b",quota="photos"}', values: 0.81x30 }
      - { series: 'synod_quota_used_ratio{node="a",quota="shop"}', values: 0.79x30 }
    promql_expr_test:
      - expr: &SynodNamespaceQuotaAlmostUsed sum by (quota) (ALERTS{alertname="SynodNamespaceQuotaAlmostUsed", alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: *SynodNamespaceQuotaAlmostUsed
        eval_time: 2m
        exp_samples: [{ labels: '{quota="photos"}', value: 1 }]

  - name: one sync in ten is slow; on another node one in a thousand
    interval: 1m
    input_series:
      - { series: 'synod_wal_sync_seconds_bucket{node="a", le="0.25"}', values: 0+900x30 }
      - { series: 'synod_wal_sync_seconds_bucket{node="a", le="1"}', values: 0+1000x30 }
      - { series: 'synod_wal_sync_seconds_bucket{node="a", le="+Inf"}', values: 0+1000x30 }
      - { series: 'synod_wal_sync_seconds_bucket{node="b", le="0.25"}', values: 0+999x30 }
      - { series: 'synod_wal_sync_seconds_bucket{node="b", le="1"}', values: 0+1000x30 }
      - { series: 'synod_wal_sync_seconds_bucket{node="b", le="+Inf"}', values: 0+1000x30 }
    promql_expr_test:
      - expr: &SynodSlowSyncs sum by (node) (ALERTS{alertname="SynodSlowSyncs", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: *SynodSlowSyncs
        eval_time: 13m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: a node stays overloaded; another one sheds a burst
    interval: 1m
    input_series:
      - { series: 'synod_overloaded{node="a"}', values: 1x30 }
      - { series: 'synod_overloaded{node="b"}', values: 1 0x30 }
    promql_expr_test:
      - expr: &SynodOverloaded sum by (node) (ALERTS{alertname="SynodOverloaded", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodOverloaded
        eval_time: 3m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: an event loop stays late; another one is late once
    interval: 1m
    input_series:
      - { series: 'nodejs_eventloop_lag_p99_seconds{job="synod", instance="a"}', values: 0.3x30 }
      - { series: 'nodejs_eventloop_lag_p99_seconds{job="synod", instance="b"}', values: 2 0.01x30 }
    promql_expr_test:
      - expr: &SynodEventLoopBlocked sum by (instance) (ALERTS{alertname="SynodEventLoopBlocked", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *SynodEventLoopBlocked
        eval_time: 6m
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]

  - name: a certificate comes within 14 days of its end; another one has 30 days
    interval: 1m
    input_series:
      - { series: 'synod_certificate_expiry_timestamp_seconds{node="a"}', values: 1209720x30 }
      - { series: 'synod_certificate_expiry_timestamp_seconds{node="b"}', values: 2592000x30 }
    promql_expr_test:
      - expr: &SynodCertificateExpires sum by (node) (ALERTS{alertname="SynodCertificateExpires", alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: *SynodCertificateExpires
        eval_time: 3m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]

  - name: half of the spans are lost; other nodes export all, or have none
    interval: 1m
    input_series:
      - { series: 'synod_spans_total{node="a", state="ended"}', values: 0+100x30 }
      - { series: 'synod_spans_total{node="a", state="exported"}', values: 0+50x30 }
      - { series: 'synod_spans_total{node="b", state="ended"}', values: 0+100x30 }
      - { series: 'synod_spans_total{node="b", state="exported"}', values: 0+100x30 }
      - { series: 'synod_spans_total{node="c", state="ended"}', values: 0+0x30 }
      - { series: 'synod_spans_total{node="c", state="exported"}', values: 0+0x30 }
    promql_expr_test:
      - expr: &SynodSpansDropped sum by (node) (ALERTS{alertname="SynodSpansDropped", alertstate="firing"})
        eval_time: 14m
        exp_samples: []
      - expr: *SynodSpansDropped
        eval_time: 18m
        exp_samples: [{ labels: '{node="a"}', value: 1 }]
