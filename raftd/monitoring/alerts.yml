# Alert rules for Prometheus.  raftkit-metrics(7) describes the metrics, and
# how to respond to each alert.
groups:
- name: raftkit
  rules:
  # A server that is down has no metrics.  The next two rules find it by the
  # series raftd_info of the last day, so they work with any name of the job.
  - alert: RaftServerDown
    expr: up == 0 and on (job, instance) last_over_time(raftd_info[1d])
    for: 1m
  # A cluster ID of zeros means that the server is not a member yet.
  - alert: RaftAllServersDown
    expr: |
      count by (cluster) (
        last_over_time(raftd_info{cluster!~"0+", group=~"1|"}[1d]))
      unless count by (cluster) (
        last_over_time(raftd_info[1d]) and on (job, instance) up == 1)
    for: 1m
  - alert: RaftNoMetrics
    expr: absent(raftd_info)
    for: 5m
  # A replica that is down has no other metrics.
  - alert: RaftReplicaDown
    expr: raftd_group_up == 0
    for: 1m
  # This also covers the other groups if Prometheus scrapes only /metrics.
  - alert: RaftUnhealthy
    expr: raftd_healthy == 0
    for: 5m
  - alert: RaftNoLeader
    expr: raftd_has_leader == 0
    for: 10s
  - alert: RaftNotReady
    expr: raftd_ready == 0
    for: 10s
  - alert: RaftMemberBehind
    expr: raftd_peer_in_sync == 0
    for: 1m
  - alert: RaftNoFailureTolerated
    expr: raftd_failures_tolerated == 0 and raftd_failure_domains >= 3
    for: 15m
  - alert: RaftLeaderChanges
    expr: increase(raftd_leader_changes_total[1h]) > 5
  - alert: RaftDisk
    expr: raftd_disk{state="ok"} == 0
    for: 10s
  - alert: RaftDiskSoonFull
    expr: raftd_disk_free_bytes / raftd_disk_size_bytes < 0.1
    for: 5m
  - alert: RaftStoreSoonFull
    expr: raftd_store_max_bytes > 0 and raftd_store_bytes / raftd_store_max_bytes > 0.8
    for: 1m
  - alert: RaftTableSoonFull
    expr: raftd_table_fill_ratio >= 0.8
    for: 1m
  - alert: RaftSnapshotsFail
    expr: increase(raftd_snapshots_failed_total[1h]) > 0
  - alert: RaftOutcomeUnknown
    expr: increase(raftd_requests_total{outcome="UNKNOWN"}[5m]) > 0
  - alert: RaftJointForLong
    expr: raftd_joint == 1
    for: 1m
  - alert: RaftQuarantined
    expr: raftd_quarantined == 1
    for: 1m
  - alert: RaftUnsafe
    expr: raftd_unsafe == 1
  - alert: RaftCertificateEnds
    expr: raftd_certificate_renew_seconds < time()
  - alert: RaftNetworkSlow
    expr: raftd_peer_rtt_seconds > 0.1
    for: 5m
  # The server that reports a reader changes with the leader.
  - alert: RaftReaderBehind
    expr: max without (instance) (raftd_reader_retention_ratio) >= 0.8
    for: 1m
