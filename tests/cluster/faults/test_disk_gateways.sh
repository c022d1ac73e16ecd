#!/bin/sh
# test_disk_gateways.sh: a lab with disks serves etcd and Kafka clients, and
# their acknowledged writes survive a power loss.
# long: needs etcdctl
# no-tls: its etcd and Kafka clients have no certificates
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

needs "gateways in a lab with disks" disk
needs_programs "gateways in a lab with disks" etcdctl kcat

lab -n 1 --disk 256M -- --gateway 127.0.0.1:0 --kafka 127.0.0.1:0 \
    --kafka-partitions 1 --wal-segment 1M

run_etcdctl() { # ARGUMENT...
	etcdctl --endpoints "$(gateway_of 1)" --dial-timeout 30s \
	    --command-timeout 30s "$@"
}
run_kcat() { # ARGUMENT...
	timeout 60 kcat -b "$(kafka_of 1)" -t lines "$@"
}

round=0
for fault in "powerloss 1" "torn 1 names"; do
	round=$((round + 1))
	ok "round $round: etcdctl puts a key" run_etcdctl put "key/$round" $round
	seq $((round * 100 - 99)) $((round * 100)) >"$T/lines"
	ok "round $round: kcat writes records" \
	    run_kcat -P -X acks=all -X enable.idempotence=true -l "$T/lines"
	# shellcheck disable=SC2086 # into words
	ok "round $round: faults disk $fault" faults disk $fault
	ok "round $round: the server starts again" faults heal
	ok "round $round: the server is healthy" raftctl -t 60s wait healthy
	is "round $round: etcdctl reads all acknowledged keys" \
	    "$(run_etcdctl get --prefix key/ --print-value-only)" "$(seq $round)"
	is "round $round: kcat reads all acknowledged records" \
	    "$(run_kcat -C -q -o beginning -e | cksum)" \
	    "$(seq $((round * 100)) | cksum)"
done
is "only the server's user can connect to the socket of the gateways" \
    "$(stat -c '%F %a %u' "$RAFT_LAB/1/gateway.sock")" "socket 600 $(id -u)"
end
