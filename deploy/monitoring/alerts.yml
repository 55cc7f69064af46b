# Alert rules for Prometheus. Those that read `up` expect the scrape job graindb; if yours has another name, change it there.
# The comment above a rule is also its row in the manual's table of alerts.
groups:
  - name: graindb
    rules:
      # Prometheus cannot scrape a node. Clients notice nothing yet, but a second failure can be an outage.
      - alert: GrainDbNodeDown
        expr: up{job="graindb"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          description: See docs/operations/troubleshooting.md#a-node-is-down

      # Half of the nodes take a node for down. This also works when service discovery has dropped its target.
      - alert: GrainDbNodeMissing
        # A node that is cut off takes all others for down, so half of the nodes must agree.
        expr: avg by (job, peer) (graindb_node_down) >= 0.5
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Node {{ $labels.peer }} is down, or the other nodes do not reach it"
          description: See docs/operations/troubleshooting.md#a-node-is-down

      # Ranges still have a majority, but lack a replica. During a rolling restart that is normal for some minutes.
      - alert: GrainDbRangeDegraded
        expr: max by (job) (graindb_range_degraded) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} ranges lack a replica, and may stop with the next node that fails"
          description: See docs/operations/troubleshooting.md#a-node-is-down

      # A node was declared dead and has joined again more than twice in 15 minutes. It hangs, or is cut off.
      - alert: GrainDbNodeKeepsDying
        expr: increase(graindb_node_comebacks_total[15m]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is declared dead again and again"
          description: See docs/operations/membership.md#a-node-that-was-declared-dead

      # Prometheus has no target in the job `graindb`.
      - alert: GrainDbNotScraped
        expr: absent(up{job="graindb"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus has no target in the job graindb"
          description: See docs/operations/monitoring.md

      # Ranges have no majority of their replicas on running nodes, so they do not serve.
      - alert: GrainDbRangeWithoutQuorum
        expr: max by (job) (graindb_range_without_quorum) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} ranges have no majority of replicas on live nodes"
          description: See docs/operations/troubleshooting.md#a-range-without-a-majority

      # Ranges on a node have no leader, or one that no majority follows.
      - alert: GrainDbRangeWithoutLeader
        expr: max by (job, instance) (graindb_range_without_leader) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} ranges on {{ $labels.instance }} have no leader"
          description: See docs/operations/troubleshooting.md#a-range-without-a-majority

      # Replicas on a node are broken or take no writes.
      - alert: GrainDbReplicaUnavailable
        expr: sum by (job, instance) (graindb_range_unavailable) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are broken or take no writes"
          description: See docs/operations/disks.md#a-slow-broken-or-lost-disk

      # A replica lacks more than 10 000 records of its leader's log.
      - alert: GrainDbReplicaLagging
        expr: max by (job, instance) (graindb_replica_lag) > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A follower of {{ $labels.instance }} lacks {{ $value }} records"
          description: See docs/operations/disks.md#a-slow-broken-or-lost-disk

      # More than 1 % of a node's requests fail for a reason that lies with the database or the network.
      - alert: GrainDbRequestsFailing
        expr: |
          sum by (job, instance) (rate(graindb_operation_duration_seconds_count{code=~"unavailable|outcome_unknown|overloaded|range_moved|corruption|internal"}[5m]))
            / sum by (job, instance) (rate(graindb_operation_duration_seconds_count[5m])) > 0.01
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests at {{ $labels.instance }} fail"
          description: See docs/operations/troubleshooting.md

      # A node has more than 3 000 HTTP connections, and nears its limit.
      - alert: GrainDbManyConnections
        # The limit is 4096, or the limit of open files less 384 if that is lower.
        expr: max by (job, instance) (kestrel_active_connections) > 3000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} HTTP connections; an application may be leaking them"
          description: See docs/operations/monitoring.md#too-many-connections

      # A node's disk is full, so it refuses writes. Stop no other node meanwhile.
      - alert: GrainDbDiskFull
        expr: max by (job, instance) (graindb_disk_full) > 0
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, so it refuses writes"
          description: Stop no other node and drain no machine meanwhile, or writes stop. See docs/operations/disks.md#a-full-disk

      # A node's disk has less than 2 GiB free.
      - alert: GrainDbDiskLow
        expr: min by (job, instance) (graindb_disk_free_bytes) < 2 * 1024^3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} has only {{ $value | humanize1024 }}B free"
          description: See docs/operations/disks.md#a-full-disk

      # At the rate of the last hour, a node's disk is full within six hours.
      - alert: GrainDbDiskFilling
        expr: min by (job, instance) (predict_linear(graindb_disk_free_bytes[1h], 6 * 3600)) < 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "At this rate the disk of {{ $labels.instance }} is full within six hours"
          description: See docs/operations/disks.md#a-full-disk

      # A damaged data file has not been repaired.
      - alert: GrainDbRunDamaged
        expr: max by (job, instance) (graindb_runs_damaged) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A damaged file of {{ $labels.instance }} has not been repaired"
          description: See docs/operations/disks.md#a-data-file-is-damaged

      # A node's memory is full, so it refuses writes. Stop no other node meanwhile.
      - alert: GrainDbMemoryFull
        expr: max by (job, instance) (graindb_memory_full) > 0
        labels: { severity: critical }
        annotations:
          summary: "The memory of {{ $labels.instance }} is full, so it refuses writes"
          description: Stop no other node and drain no machine meanwhile, or writes stop. See docs/operations/memory.md#full-memory

      # A node's data takes more than 85 % of its memory budget.
      - alert: GrainDbMemoryLow
        expr: |
          sum by (job, instance) (graindb_memory_used_bytes) / sum by (job, instance) (graindb_memory_budget_bytes) > 0.85
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The data of {{ $labels.instance }} takes {{ $value | humanizePercentage }} of its memory budget"
          description: See docs/operations/memory.md#full-memory

      # A node's clock is off by more than 100 ms. Beyond 250 ms that node stops serving.
      - alert: GrainDbClockOffset
        expr: max by (job, peer) (abs(graindb_clock_offset_seconds)) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.peer }} is off by {{ $value | humanizeDuration }}; beyond 250 ms the node stops serving"
          description: See docs/operations/clocks.md

      # A saga can neither go on nor be undone until a person decides.
      - alert: GrainDbSagaStuck
        expr: sum by (job) (graindb_saga_stuck) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} sagas need a person"
          description: See docs/operations/troubleshooting.md#sagas

      # Some node reaches no node of a region. If that region is lost, fail it over.
      - alert: GrainDbRegionUnreachable
        # A label `region` of the targets would hide that of the series. Nodes of 0.5.0 have no `peer_region`.
        expr: >-
          min by (job, peer_region) (
            graindb_region_reachable{peer_region!=""}
            or label_replace(graindb_region_reachable{peer_region=""}, "peer_region", "$1", "region", "(.*)")
          ) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Some node reaches no node of region {{ $labels.peer_region }}"
          description: See docs/operations/failover.md

      # Read replicas are more than a minute behind their home. If that region were lost now, a failover would lose the
      # writes of that time.
      - alert: GrainDbReaderLagging
        expr: max by (job, instance, home) (graindb_reader_lag_seconds) > 60
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Readers on {{ $labels.instance }} are more than a minute behind region {{ $labels.home }}"
          description: See docs/operations/failover.md

      # A certificate expires within 14 days. Nothing renews that of `--tls-cert`. If the label `use` is `node` or
      # `authority`, it is one of the cluster's own.
      - alert: GrainDbCertificateExpiring
        expr: min by (job, instance, use) (graindb_certificate_expiry_seconds) - time() < 14 * 86400
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} has expired, or will within 14 days"
          description: See docs/operations/security.md#https for https, else docs/operations/cluster.md#certificates

      # A node should renew its certificate every month, and fails to. Log 9107 says why.
      - alert: GrainDbCertificateNotRenewed
        # A node renews its own certificate when 335 days are left.
        expr: min by (job, instance) (graindb_certificate_expiry_seconds{use="node"}) - time() < 330 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has failed for days to renew its certificate"
          description: See docs/operations/cluster.md#certificates

      # No backup has succeeded for three intervals of the schedule. If a full backup takes longer than this rule
      # allows, raise its `for`.
      - alert: GrainDbBackupLate
        expr: >-
          time() - max by (job) (graindb_backup_last_success_seconds)
          > 3 * (max by (job) (graindb_backup_interval_seconds) > 0)
        for: 15m
        labels: { severity: warning }
        annotations:
          # Before the first success the time is zero, and the age counts from 1970.
          summary: >-
            {{ if gt $value 1e9 }}No backup has succeeded yet
            {{- else }}The newest backup is {{ $value | humanizeDuration }} old{{ end }}
          description: See docs/operations/scheduled-backups.md#watch-it

      # A cluster without a schedule has had no backup for 26 hours. The rule assumes that you take one every day.
      # Change it for another rhythm, and remove it where `--backups` is only for restores.
      - alert: GrainDbBackupOld
        expr: >-
          time() - max by (job) (graindb_backup_last_success_seconds) > 26 * 3600
          unless max by (job) (graindb_backup_interval_seconds) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "No backup has succeeded in the last 26 hours"
          description: See docs/operations/backup.md

      # The last backup has failed.
      - alert: GrainDbBackupFailed
        expr: >-
          max by (job, cause) (graindb_backup_last_failure)
          * on (job) group_left max by (job) (graindb_backup_failures) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} backups have failed since the last success; the last cause: {{ $labels.cause }}"
          description: See docs/operations/backup.md#when-a-job-fails

      # Backups have vanished from their store, or may be deleted or confused. `graindb status` has the details. A
      # shorter `BackupKeep` begins to delete after a day, so somebody must see this before then.
      - alert: GrainDbBackupsAtRisk
        expr: max by (job, reason) (graindb_backup_at_risk) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Backups are lost or in danger: {{ $labels.reason }}. graindb status has the details"
          description: See docs/operations/scheduled-backups.md#watch-it

      # The background task in the label `loop` keeps failing, and keeps trying. It may just be waiting for a node that
      # is down. The log has each kind of exception every 30 s, but a task that works through a list of jobs logs each
      # reason only once.
      - alert: GrainDbLoopFailing
        # Single rounds fail during elections.
        expr: sum by (job, instance, loop) (increase(graindb_loop_failures_total[3m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.loop }} keeps failing on {{ $labels.instance }}"
          description: See docs/operations/monitoring.md#alerts

      # An index is more than five seconds behind the data, or no node keeps it, so its queries wait, and then scan or
      # fail. `graindb index list` says why.
      - alert: GrainDbIndexBehind
        # The series moves to another node with the leader of the index.
        expr: >-
          max by (job, keyspace, index) (graindb_index_defined)
          unless min by (job, keyspace, index) (graindb_index_lag_seconds) <= 5
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Index {{ $labels.index }} of {{ $labels.keyspace }} is behind, or has no indexer"
          description: See docs/reference/queries.md#what-an-index-costs
