# Alerts for Synod. `critical`: clients are affected now. `warning`: act today. `info`: act when convenient.
# The annotation `action` says what to do. Test a change with: promtool test rules alerts.test.yml
groups:
  - name: synod-availability
    rules:
      # A dead node exports nothing, so the rule remembers the services of the last day.
      - alert: SynodServiceUnavailable
        expr: |
          group by (cluster, service) (max_over_time(synod_ready[1d]))
            unless on (cluster, service) (synod_ready == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No {{ $labels.service }} node is ready.'
          action: >-
            Run `synod status`, and read `/readyz` of the nodes for the reason. Start the nodes that are down. If most
            consensus members are lost for good, see "Lost quorum" in docs/operate/repair.md.

      - alert: SynodShardsWithoutLeader
        expr: count by (cluster) (max by (cluster, group) (synod_group_leader{service="storage-shard"}) == 0)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} shards have no leader. Their keys are unavailable.'
          action: >-
            Run `synod shards` to find the replicas of these shards. Start their nodes, or mend the network between
            them. A shard needs a majority of its replicas. If their disks are lost, save the others with
            `synod backup save FOLDER --data-dir DIR`.

      - alert: SynodNodeDown
        expr: up{job="synod"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'Prometheus cannot reach {{ $labels.instance }}.'
          action: >-
            Start the node, and read the end of its log for the cause. If the node runs, check the network and
            Prometheus's certificate.

      - alert: SynodNodeNotReady
        expr: synod_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} runs but is not ready.'
          action: >-
            Read `/readyz` at {{ $labels.instance }}: the answer names the reason.

      # A member also reports members that are down. So the other end must export metrics, whether it is ready or not.
      - alert: SynodLinkBroken
        expr: |
          synod_unreachable_node == 1 and on (cluster, peer_service, peer)
            label_replace(label_replace(synod_ready, "peer", "$1", "node", "(.*)"), "peer_service", "$1", "service", "(.*)")
            unless on (cluster, peer) synod_sick_node
            unless on (cluster, node) label_replace(synod_sick_node, "node", "$1", "peer", "(.*)")
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} cannot reach {{ $labels.peer }}, although both run.'
          action: >-
            Check the firewall, the routes and the name lookup between the two, in both directions. `synod doctor` lists
            all broken links. See "A broken link" in docs/operate/networks.md.

      - alert: SynodNodeSick
        expr: count by (cluster, service, peer) (synod_sick_node) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.peer }} loses packets, stalls, or comes and goes.'
          action: >-
            It leads nothing while others can. `synod doctor` names the machine and the symptom. See "Sick machines" in
            docs/operate/repair.md.

      # The offsets are compared with their median, so that a wrong clock of Prometheus does not matter.
      - alert: SynodClockWrong
        expr: |
          abs(
            (synod_clock_seconds - timestamp(synod_clock_seconds))
              - on (cluster) group_left ()
            quantile by (cluster) (0.5, synod_clock_seconds{service="consensus"} - timestamp(synod_clock_seconds{service="consensus"}))
          ) > 60
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The clock of {{ $labels.node }} differs by {{ $value | humanizeDuration }} from those of the consensus members.'
          action: >-
            Run `synod doctor` to compare all clocks. Correct the wrong one, and run a time daemon on its machine. The
            cluster's time is right while the clocks of most consensus members are.

      - alert: SynodClusterTimeAhead
        expr: max by (cluster) (synod_oracle_ahead_seconds) > 60
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The cluster's time is {{ $value | humanizeDuration }} ahead of the clocks. Near deadlines and due times are refused."
          action: >-
            Check the clocks of the consensus members. If they are right, wait: the time runs at half speed until they
            have caught up. See "Wrong clocks" in docs/operate/repair.md.

      - alert: SynodNodeRestarts
        expr: changes(process_start_time_seconds{job="synod"}[15m]) >= 3
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has restarted {{ $value }} times in 15 minutes.'
          action: >-
            Look for lines that begin with `error:` in its log. If there are none, look for the out-of-memory killer in
            the kernel's log.

      - alert: SynodFrequentElections
        expr: count by (cluster, service) (max by (cluster, service, group) (changes(synod_group_ballot_round[15m])) > 5)
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} groups of {{ $labels.service }} have had more than five elections in 15 minutes.'
          action: >-
            A leader that is silent for a second is replaced. Look for slow syncs and a blocked event loop on the
            dashboards, and for packet loss.

      # A redirect to the leader and a wrong request are no failures of the cluster.
      - alert: SynodRequestsFail
        expr: |
          sum by (cluster, service) (rate(synod_requests_total{result=~"unavailable|overloaded|outcome-unknown|no-space|corrupt"}[5m]))
            / sum by (cluster, service) (rate(synod_requests_total[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} fail.'
          action: >-
            Find the kind of error in the panel "Failed requests". For `overloaded`, reduce the load or add nodes. For
            `no-space`, free disk space. Otherwise run `synod status`.

  - name: synod-data
    rules:
      - alert: SynodShardsUnderReplicated
        expr: max by (cluster) (synod_shards_under_replicated) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} shards have too few running replicas, and tolerate fewer failures.'
          action: >-
            Start the missing storage node, or add one. `synod moves` shows the progress of the repair. See "Lose a
            node" in docs/operate/nodes.md.

      # A storage node that is cut off has an old record, so the youngest age counts.
      - alert: SynodBackupBehind
        expr: min by (cluster, place) (synod_backup_age_seconds{kind="follow"}) > 180
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The backup in {{ $labels.place }} cannot restore the last five minutes.'
          action: >-
            Run `synod status`. Unless the follower is still saving a full backup, read its log, check the place, and
            start it again. If it is retired, run `synod backup forget PLACE`.

      # Allows for a nightly `backup save` that takes hours. Raise the limit for a weekly one.
      - alert: SynodBackupOld
        expr: min by (cluster) (synod_backup_age_seconds) > 36 * 3600 < +Inf
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The newest backup is {{ $value | humanizeDuration }} old.'
          action: >-
            Check the schedule that runs `synod backup save`, or start a follower. If the cluster needs no backup, run
            `synod backup forget PLACE` with the place that `synod status` shows.

      # Nodes are scraped at different moments, so the rule compares with the log of two minutes ago.
      - alert: SynodReplicaLags
        expr: |
          count by (cluster, node) (
            synod_group_applied < on (cluster, group) group_left () max by (cluster, group) (synod_group_chosen offset 2m)
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} replicas on {{ $labels.node }} are more than two minutes behind their groups.'
          action: >-
            Check the disk and the network of the node. A new replica lags until its snapshot has arrived; `synod moves`
            shows the progress.

      - alert: SynodTransactionsStuck
        expr: sum by (cluster, node) (synod_transactions_overdue) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} transactions on {{ $labels.node }} stay in doubt, and keep their keys locked.'
          action: >-
            The shards cannot reach the anchor shards of these transactions. Run `synod shards`, and check the network
            between the storage nodes. The transactions then end by themselves.

      - alert: SynodCorruptionFound
        expr: synod_harmed_folders > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} has found corrupt data, and has put it in quarantine.'
          action: >-
            The node recovers from its peers. Check its disk and its memory. Then delete the folders `harmed-*` in its
            data folder, and restart the node.

      - alert: SynodReplicasDiffer
        expr: sum by (cluster, node) (increase(synod_digest_checks_total{result="no-majority"}[1h])) > 0
        labels: { severity: critical }
        annotations:
          summary: 'The replicas of a shard differ, and no majority agrees.'
          action: >-
            The log of {{ $labels.node }} names the shard. Start any missing replica, and run `synod disputes`.
            See "The disk of a storage node" in docs/operate/repair.md.

      - alert: SynodRowsDisputed
        expr: max by (cluster) (synod_shards_disputed) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} shards do not serve rows in which their replicas differ.'
          action: >-
            Start any missing replica. Look at the rows with `synod disputes`, and name the node with the right copy:
            `synod disputes settle NODE`.

      - alert: SynodReplicaOutvoted
        expr: sum by (cluster, node) (increase(synod_digest_checks_total{result="outvoted"}[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'A replica differed from the majority of its shard, and is rebuilt.'
          action: >-
            The log of {{ $labels.node }} names the replica. Check the disk and the memory of its machine.

      - alert: SynodCoordinationAlarm
        expr: max by (cluster) (synod_coordination_alarms) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The coordination service has raised an alarm, and refuses writes.'
          action: >-
            `etcdctl alarm list` names the member and the alarm. See "Alarms" in docs/operate/repair.md.

  - name: synod-resources
    rules:
      - alert: SynodDiskFull
        expr: synod_disk_full == 1
        labels: { severity: critical }
        annotations:
          summary: 'The disk of {{ $labels.node }} is full. The node counts as absent, or new data is refused.'
          action: >-
            Free space on the disk, or enlarge it. `synod doctor` tells what the cluster still survives. See "A full
            disk" in docs/operate/sizing.md.

      - alert: SynodDiskAlmostFull
        expr: synod_filesystem_free_bytes / synod_filesystem_size_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Only {{ $value | humanizePercentage }} of the disk of {{ $labels.node }} is free.'
          action: >-
            Enlarge the disk or add a node. `synod usage` shows what takes the room. A shorter `synod settings
            --retention` frees old versions of the store sooner.

      - alert: SynodCoordinationQuotaAlmostUsed
        expr: synod_store_in_use_bytes / (synod_store_quota_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} uses {{ $value | humanizePercentage }} of its quota.'
          action: >-
            Delete keys, or raise `--quota-backend-bytes`. See "Space" in docs/operate/repair.md.

      - alert: SynodNamespaceQuotaAlmostUsed
        expr: max by (cluster, quota) (synod_quota_used_ratio) >= 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The namespace {{ $labels.quota }} uses {{ $value | humanizePercentage }} of its quota.'
          action: >-
            From 100%, its writes that add data fail. `synod usage` shows what to delete, and `synod namespace quota`
            raises the quota. See docs/operate/usage.md.

      - alert: SynodSlowSyncs
        expr: histogram_quantile(0.99, sum by (cluster, node, le) (rate(synod_wal_sync_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'One sync in a hundred on {{ $labels.node }} takes {{ $value | humanizeDuration }} or longer.'
          action: >-
            Every write waits for this sync. Move other programs off the disk, or give the node a faster disk.

      - alert: SynodOverloaded
        expr: synod_overloaded == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.node }} has more requests than it can serve, and refuses some.'
          action: >-
            `synod doctor` names the kind of request and the client. Make that client start fewer calls at once, or add nodes.

      - alert: SynodEventLoopBlocked
        expr: nodejs_eventloop_lag_p99_seconds{job="synod"} > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The event loop of {{ $labels.instance }} is late by {{ $value | humanizeDuration }}.'
          action: >-
            The node lacks processor time. Raise its CPU limit, move other programs away, or add nodes.

      - alert: SynodCertificateExpires
        expr: synod_certificate_expiry_timestamp_seconds - time() < 14 * 24 * 3600
        labels: { severity: warning }
        annotations:
          summary: 'A certificate of {{ $labels.node }} expires in {{ $value | humanizeDuration }}.'
          action: >-
            Run `synod certs renew`, and copy the new files to the node. It needs no restart. See "Renewal and lost
            keys" in docs/operate/security.md.

      - alert: SynodSpansDropped
        expr: |
          sum by (cluster, node) (rate(synod_spans_total{state="exported"}[5m]))
            / sum by (cluster, node) (rate(synod_spans_total{state="ended"}[5m])) < 0.9
        for: 15m
        labels: { severity: info }
        annotations:
          summary: 'The collector receives only {{ $value | humanizePercentage }} of the spans of {{ $labels.node }}.'
          action: >-
            If the node's log names an error of the collector, mend the collector. Otherwise let the clients sample
            fewer traces.
