#!/bin/sh
# test_kafka_replicas.sh: tools can change the replication factor and assign
# replicas, but get no promise of copies that do not exist.
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python json)
if [ -z "$python" ]; then
	skip "replicas" "python3 is missing"
	end
fi
step() { # STEP [ARGUMENT...]
	"$python" -B "$top/tests/interop/kafka/kafka_admin.py" "$(kafka_of 1)" \
	    "$@" 2>&1
}

# A short stall must not change a leader.
lab -n 3 -- --kafka 127.0.0.1:0 --election 2s
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
is "each leader is the first replica of its partition" "$(step leaders)" ok
is "a reassignment changes the replication factor" "$(step factors)" ok
is "a move that would have no effect is refused" "$(step moves)" ok
is "a reassignment can be repeated and rolled back" "$(step repeats)" ok
is "a rollback can name the directory of a partition" "$(step directories)" ok
is "a new partition can have an assignment" "$(step assignments)" ok
shrink() {
	for group in streams streams-2 streams-3; do
		raftctl -t 60s -g $group demote 3 || return
	done
	raftctl -t 60s -g streams demote 2
}
ok "the groups lose voters" shrink
is "missing copies are not promised" "$(step small_groups)" ok
raftlab kill 2
is "ElectLeaders reports the partitions without a leader" "$(step no_leader)" ok
end
