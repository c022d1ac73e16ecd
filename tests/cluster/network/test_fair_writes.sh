#!/bin/sh
# test_fair_writes.sh: a program at a gateway writes far faster than the links
# between the servers allow.  It only waits, and its small neighbour does not.
# long: sends 330 MB over narrow links
# no-tls: the clients use plain HTTP
. "$(dirname "$0")/../../common/lib.sh"
own_network "a bulk writer at a gateway"
export RAFT_TIMEOUT=60s

lab -n 3 --tcp -- --gateway 127.0.0.1:0 --election 3s
ok "the cluster is healthy" raftctl wait healthy
# Limit only the packets between servers.  The writer is at 127.0.0.2.
narrow_links() {
	add='filter add dev lo parent 1: protocol ip'
	tc -batch - <<-END
		qdisc add dev lo root handle 1: htb
		class add dev lo parent 1: classid 1:1 htb rate 200mbit
		$add prio 1 u32 match ip src 127.0.0.2 flowid 1:0
		$add prio 1 u32 match ip dst 127.0.0.2 flowid 1:0
		$add prio 2 u32 match u32 0 0 flowid 1:1
	END
}
ok "the links are narrow" narrow_links
before=$(term)
raftctl lock nightly -- sh -c ": >'$T/held'; exec sleep 600" 2>"$T/lock" &
holder=$!
child $holder
ok "another client holds a lock" wait_for 60 test -e "$T/held"
is "all writes succeed, and the small one passes the large ones" \
    "$("$(find_python json)" "$top/tests/cli/etcd/fair_gateway.py" writes \
	"$(gateway_of "$(follower)")" 2>&1)" "200 204 True True"
ok "the lock is still held" kill -0 $holder || show "$T/lock"
is "there was no election" "$(term)" "$before"
kill $holder
end
