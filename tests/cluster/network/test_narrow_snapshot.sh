#!/bin/sh
# test_narrow_snapshot.sh: a snapshot at 1 Mbit/s leaves room for heartbeats.
# The leader depends on them, because the third server is down.
# long: waits for the narrow link
. "$(dirname "$0")/../../common/lib.sh"
own_network "a snapshot over a narrow link"
needs "a snapshot over a narrow link" iptables
small_segments
export RAFT_TIMEOUT=30s

snapshot_of() { # ID FILTER
	raftctl -s "$(client_of "$1")" -j status | jq_true ".snapshots | $2"
}

lab -n 3 --tcp -- --election 1s
ok "the cluster is healthy" raftctl wait healthy
from=$(leader) to=$(follower)
raftlab stop "$to"
head -c 750000 /dev/urandom | base64 -w 100000 |
    awk '{ print "{\"key\": \"" NR "\", \"value\": \"" $0 "\"}" }' |
    raftctl import
RAFT_ENDPOINTS=$(client_of "$from")
export RAFT_ENDPOINTS
ok "the leader truncates its log" raftctl compact
ok "its link carries 1 Mbit/s" faults rate "$from>$to" 1mbit
before=$(term)
raftlab start "$to"
ok "the snapshot begins" wait_for 30 snapshot_of "$from" '.sent_bytes > 0'
raftlab kill $((6 - from - to))
ok "the snapshot arrives" \
    wait_for 40 raftctl -t 1s -s "$(client_of "$to")" get --read stale 10
ok "the cluster accepts a write" raftctl put k v
is "there was no election" "$(term)" "$before"
ok "no part is sent twice" snapshot_of "$from" \
    ".sent_bytes <= $(cat "$RAFT_LAB/$to"/snap/*.snap | wc -c)"
end
