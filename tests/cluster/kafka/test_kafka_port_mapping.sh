#!/bin/sh
# test_kafka_port_mapping.sh: one worker next to the servers and one behind a
# port mapping copy a topic, in one consumer group and in transactions, while a
# leader is killed.  Neither worker can reach the addresses of the other one.
# check-all: waits for rebalances and for the timeout of a transaction
# seconds: 400 on a busy machine
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"
small_segments

own_network "a port mapping"
needs "a port mapping" iptables
python=$(find_python confluent_kafka,kafka)
if [ -z "$python" ]; then
	skip "a port mapping" "a Kafka client for Python is missing"
	end
fi
cd "$T" || exit 1

# The outside has a route only to 10.0.0.1, whose ports lead to 172.17.0.2.
unshare -n sleep 600 &
host=$!
child $host
has_namespace() {
	[ "$(readlink /proc/$host/ns/net)" != "$(readlink /proc/$$/ns/net)" ]
}
map_ports() {
	wait_for 20 has_namespace &&
	    ip link add name inner type veth peer name outer netns $host &&
	    ip address add 10.0.0.1/24 dev inner && ip link set inner up &&
	    ip address add 172.17.0.2/32 dev lo &&
	    nsenter -t $host -n ip address add 10.0.0.2/24 dev outer &&
	    nsenter -t $host -n ip link set outer up || return
	for id in 1 2 3; do
		iptables -w 10 -t nat -A PREROUTING -p tcp --dport 1909$id \
		    -j DNAT --to-destination 172.17.0.2:919$id || return
	done
}
ok "the ports are mapped" map_ports || end

serve() { # ID
	raftd -n "$1" -d "$T/$1" --insecure --election 1s \
	    --bootstrap 1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003 \
	    --kafka "127.0.0.1:909$1" \
	    --kafka-listener "host=0.0.0.0:919$1/10.0.0.1:1909$1" 2>>"$1.log" &
	child $!
	echo $! >"$1.pid"
}
serve 1
serve 2
serve 3
export RAFT_ENDPOINTS="$T/1/raftd.sock,$T/2/raftd.sock,$T/3/raftd.sock"
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
ok "each server leads a stream group" \
    "$top/tests/interop/kafka/kafka_balanced.sh"

# These two functions replace the shell, so that $! is the client.
script=$top/tests/interop/kafka/kafka_transactions.py
inside() { # STEP ARGUMENT...
	exec "$python" -B "$script" "$(seq -s , -f 127.0.0.1:909%g 3)" "$@"
}
outside() { # STEP ARGUMENT...
	exec nsenter -t $host -n \
	    "$python" -B "$script" "$(seq -s , -f 10.0.0.1:1909%g 3)" "$@"
}
# Start the workers, unless they are running.  A worker exits after an error.
start_workers() {
	for side in inside outside; do
		[ ! -f $side.pid ] || gone "$(cat $side.pid)" || continue
		$side copy $side >>$side.out 2>>$side.err &
		child $!
		echo $! >$side.pid
	done
}
have_committed() {
	start_workers
	[ "$(wc -l <inside.out)" -ge 3 ] && [ "$(wc -l <outside.out)" -ge 3 ]
}
both_commit() { # WHEN
	: >inside.out
	: >outside.out
	ok "both workers commit transactions $1" wait_for 100 have_committed ||
	    show inside.err outside.err
}
has_copied() { # COUNT
	start_workers
	counted=$(outside count) && [ "${counted%%[!0-9]*}" -ge "$1" ]
}

is "the topics are created from outside" "$(outside prepare 2>&1)" ok
: >feed.out
outside feed records >feed.out 2>feed.err &
feed=$!
child $feed
both_commit "at the same time"
victim=$(raftctl -t 20s -g streams members -j |
    jq -r 'select(.role == "leader").address[-1:]')
kill -s KILL "$(cat "$victim.pid")"
wait "$(cat "$victim.pid")" 2>/dev/null
both_commit "after a leader was killed"
serve "$victim"
ok "the server returns" raftctl -t 60s wait healthy
both_commit "after its return"

touch records
wait $feed
is "the input is written" "$(cat feed.out)" ok ||
    note "$(tail -n 50 feed.err)"
ok "the workers copy all records" wait_for 100 has_copied "$(cat records)"
for side in inside outside; do
	is "a consumer $side finds each record exactly once" \
	    "$($side once "$(cat records)" 2>&1)" ok
done
end
