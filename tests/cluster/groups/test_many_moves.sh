#!/bin/sh
# test_many_moves.sh: two drains of many groups run at the same time, and
# balance spreads the groups again.
# long: runs 60 replicas
# seconds: 300 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments
export RAFT_TIMEOUT=60s

counts() {
	raftctl group ls -j | jq -sc '[.[].servers[]] as $all |
	    [range(1; 6) as $id | $all | map(select(. == $id)) | length]'
}

lab -n 5 -- --election 3s
raftctl wait healthy >/dev/null
# shellcheck disable=SC2046 # names
raftctl group add --on 1,2,3 $(seq -f g%g 20) >/dev/null
began=$(date +%s)
ok "the first drain is killed" kill_halfway group drain 1
ok "a second drain succeeds meanwhile" raftctl group drain 2
ok "the servers finish both" wait_for 120 has_no_changes
note "40 moves took $(($(date +%s) - began)) s"
is "both servers are empty" "$(counts)" "[0,0,20,20,20]"
ok "group balance succeeds" raftctl group balance
is "each server has the same number of replicas" "$(counts)" "[12,12,12,12,12]"
ok "the cluster is healthy" raftctl wait healthy
end
