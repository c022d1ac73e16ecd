# Tests of raftd/monitoring/alerts.yml.  Run them with "promtool test rules".
rule_files:
- alerts.yml
evaluation_interval: 10s
tests:
- name: a healthy cluster fires no alert
  interval: 10s
  input_series:
  - series: raftd_has_leader{instance="a"}
    values: 1x60
  - series: raftd_ready{instance="a"}
    values: 1x60
  - series: raftd_peer_in_sync{instance="a",peer="2"}
    values: 1x60
  - series: raftd_peer_rtt_seconds{instance="a",peer="2"}
    values: 0.001x60
  - series: raftd_disk{instance="a",state="ok"}
    values: 1x60
  - series: raftd_table_fill_ratio{instance="a",table="leases"}
    values: 0.79x60
  - series: raftd_disk_free_bytes{instance="a"}
    values: 50x60
  - series: raftd_disk_size_bytes{instance="a"}
    values: 100x60
  - series: raftd_store_bytes{instance="a"}
    values: 900x60
  - series: raftd_store_max_bytes{instance="a"}
    values: 0x60
  - series: raftd_certificate_end_seconds{instance="a",for="peers"}
    values: 518400x60
  - series: raftd_certificate_renew_seconds{instance="a",for="peers"}
    values: 388800x60
  alert_rule_test:
  - alertname: RaftNoLeader
    eval_time: 9m
    exp_alerts: []
  - alertname: RaftNotReady
    eval_time: 9m
    exp_alerts: []
  - alertname: RaftMemberBehind
    eval_time: 9m
    exp_alerts: []
  - alertname: RaftLeaderChanges
    eval_time: 9m
    exp_alerts: []
  - alertname: RaftDisk
    eval_time: 9m
    exp_alerts: []
  - alertname: RaftDiskSoonFull
    eval_time: 9m
    exp_alerts: []
  - alertname: RaftStoreSoonFull
    eval_time: 9m
    exp_alerts: []
  - alertname: RaftTableSoonFull
    eval_time: 9m
    exp_alerts: []
  - alertname: RaftCertificateEnds
    eval_time: 9m
    exp_alerts: []
  - alertname: RaftNetworkSlow
    eval_time: 9m
    exp_alerts: []
- name: each problem fires its alert
  interval: 10s
  input_series:
  - series: raftd_has_leader{instance="a"}
    values: 0x60
  - series: raftd_peer_in_sync{instance="a",peer="2"}
    values: 0x60
  - series: raftd_peer_rtt_seconds{instance="a",peer="3"}
    values: 0.4x60
  - series: raftd_leader_changes_total{instance="a"}
    values: 0+1x60
  - series: raftd_disk{instance="a",state="ok"}
    values: 0x60
  - series: raftd_disk{instance="b",group="logs",state="ok"}
    values: 0x60
  - series: raftd_disk_free_bytes{instance="a"}
    values: 5x60
  - series: raftd_disk_size_bytes{instance="a"}
    values: 100x60
  - series: raftd_store_bytes{instance="a"}
    values: 900x60
  - series: raftd_store_max_bytes{instance="a"}
    values: 1000x60
  - series: raftd_table_fill_ratio{instance="a",table="leases"}
    values: 1.01x60
  - series: raftd_table_fill_ratio{instance="b",group="logs",table="readers"}
    values: 0.8x60
  - series: raftd_requests_total{instance="a",kind="write",outcome="UNKNOWN"}
    values: 0+1x60
  - series: raftd_certificate_renew_seconds{instance="a",for="peers"}
    values: 60x60
  alert_rule_test:
  - alertname: RaftNoLeader
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a}
  - alertname: RaftMemberBehind
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a, peer: "2"}
  - alertname: RaftLeaderChanges
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a}
  - alertname: RaftDisk
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a, state: ok}
    - exp_labels: {instance: b, group: logs, state: ok}
  - alertname: RaftDiskSoonFull
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a}
  - alertname: RaftStoreSoonFull
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a}
  - alertname: RaftTableSoonFull
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a, table: leases}
    - exp_labels: {instance: b, group: logs, table: readers}
  - alertname: RaftOutcomeUnknown
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a, kind: write, outcome: UNKNOWN}
  - alertname: RaftCertificateEnds
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a, for: peers}
  - alertname: RaftNetworkSlow
    eval_time: 9m
    exp_alerts:
    - exp_labels: {instance: a, peer: "3"}
- name: one cluster loses a server, and another loses all servers
  interval: 1m
  input_series:
  - series: up{job="j",instance="a1"}
    values: 1x20
  - series: raftd_info{job="j",instance="a1",cluster="aa"}
    values: 1x20
  - series: up{job="j",instance="a2"}
    values: 1x4 0x15
  - series: raftd_info{job="j",instance="a2",cluster="aa"}
    values: 1x4 stale
  - series: up{job="j",instance="b1"}
    values: 1x4 0x15
  - series: raftd_info{job="j",instance="b1",cluster="bb"}
    values: 1x4 stale
  # Service discovery has dropped this server.
  - series: up{job="j",instance="b2"}
    values: 1x4 stale
  - series: raftd_info{job="j",instance="b2",cluster="bb"}
    values: 1x4 stale
  - series: up{job="other",instance="c"}
    values: 0x20
  alert_rule_test:
  - alertname: RaftAllServersDown
    eval_time: 4m
    exp_alerts: []
  - alertname: RaftAllServersDown
    eval_time: 7m
    exp_alerts:
    - exp_labels: {cluster: bb}
  - alertname: RaftServerDown
    eval_time: 7m
    exp_alerts:
    - exp_labels: {job: j, instance: a2}
    - exp_labels: {job: j, instance: b1}
  - alertname: RaftNoMetrics
    eval_time: 19m
    exp_alerts: []
- name: a server that gets a new cluster ID is not down
  interval: 1m
  input_series:
  - series: up{job="j",instance="a"}
    values: 1x20
  - series: raftd_info{job="j",instance="a",cluster="aa"}
    values: 1x4 stale
  - series: raftd_info{job="j",instance="a",cluster="bb"}
    values: _x5 1x15
  alert_rule_test:
  - alertname: RaftAllServersDown
    eval_time: 19m
    exp_alerts: []
- name: no server has ever responded
  interval: 1m
  input_series:
  - series: up{job="j",instance="a"}
    values: 0x20
  alert_rule_test:
  - alertname: RaftNoMetrics
    eval_time: 6m
    exp_alerts:
    - exp_labels: {}
- name: a group needs a spare zone only if the cluster has three
  interval: 1m
  input_series:
  - series: raftd_failures_tolerated{instance="a",kind="server"}
    values: 1x20
  - series: raftd_failure_domains{instance="a",kind="server"}
    values: 5x20
  - series: raftd_failures_tolerated{instance="a",kind="zone"}
    values: 0x20
  - series: raftd_failure_domains{instance="a",kind="zone"}
    values: 3x20
  - series: raftd_failures_tolerated{instance="b",kind="zone"}
    values: 0x20
  - series: raftd_failure_domains{instance="b",kind="zone"}
    values: 2x20
  alert_rule_test:
  - alertname: RaftNoFailureTolerated
    eval_time: 16m
    exp_alerts:
    - exp_labels: {instance: a, kind: zone}
- name: another group of a running server is down
  interval: 1m
  input_series:
  - series: raftd_group_up{instance="a",group="1"}
    values: 1x20
  - series: raftd_group_up{instance="a",group="orders"}
    values: 1x4 0x15
  - series: raftd_healthy{instance="a"}
    values: 1x4 0x15
  alert_rule_test:
  - alertname: RaftReplicaDown
    eval_time: 7m
    exp_alerts:
    - exp_labels: {instance: a, group: orders}
  - alertname: RaftUnhealthy
    eval_time: 7m
    exp_alerts: []
  - alertname: RaftUnhealthy
    eval_time: 11m
    exp_alerts:
    - exp_labels: {instance: a}
- name: retention threatens one reader, whose group changes its leader
  interval: 1m
  input_series:
  - series: raftd_reader_retention_ratio{instance="a",topic="t",reader="slow"}
    values: 0.5 0.8 stale
  - series: raftd_reader_retention_ratio{instance="b",topic="t",reader="slow"}
    values: _ _ 0.9 1
  - series: raftd_reader_retention_ratio{instance="a",topic="t",reader="fast"}
    values: 0.79x3
  alert_rule_test:
  - alertname: RaftReaderBehind
    eval_time: 2m
    exp_alerts:
    - exp_labels: {topic: t, reader: slow}
