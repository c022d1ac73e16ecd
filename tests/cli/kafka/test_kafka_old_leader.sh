#!/bin/sh
# test_kafka_old_leader.sh: during a rolling upgrade, a leader of version 1.16
# can keep a stream group below the floor.  That only delays requests.
# long: builds an earlier release
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python confluent_kafka,kafka,msgpack)
if [ -z "$python" ]; then
	skip "old leader" "python3-kafka or python3-confluent-kafka is missing"
	end
fi
old=$("$top/tests/release/build" 65202c618) || exit 1
cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/2/raftd.sock" RAFT_TIMEOUT=60s
start() { # PROGRAM ID OPTION...
	program=$1 id=$2
	shift 2
	"$program" -n "$id" -d "$T/$id" -p "unix:$T/p$id" "$@" \
	    --bootstrap "1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3" 2>>"$id.log" &
	child $!
	echo $! >"$id.pid"
}
stop() { # ID...
	for each; do
		kill "$(cat "$each.pid")"
		wait "$(cat "$each.pid")"
	done
}
leader_shows() { # FILTER
	raftctl -s "unix:$T/1/raftd.sock" -g logs status -j | jq_true "$1"
}
use_kafka() { # VALUE
	timeout 200 "$python" -B "$top/tests/interop/kafka/kafka_upgrade.py" \
	    "$(raftctl status -j | jq -r .kafka)" "$1"
}
records() { # TOPIC
	raftctl -g logs tail --all "$1" | xargs
}

# Version 1.16 holds the stream groups of a cluster that had level 14.
for level in 14 16; do
	for id in 1 2 3; do
		start "$old/raftd" $id --level-max $level --election 3s
	done
	wait_for 60 status_shows ".level == $level"
	# Server 1 can win the next election only with the longest log.
	"$old/raftctl" transfer 1
	stop 3 2 1
done
# Only the new server accepts Kafka clients, and it begins no election.
# The long timeout of server 1 keeps it the leader if its disk stalls.
start "$old/raftd" 1 --election 3s
start raftd 2 --level-max 16 --election 10m --kafka 127.0.0.1:0
raftctl group add --streams --on 1,2,3 logs >out
ok "a new group has the first level while a founder is absent" \
    wait_for 60 leader_shows '.role == "leader" and .level == 1'
use_kafka first >first 2>&1 &
client=$!
child $client
ok "a Kafka client creates its topic meanwhile" \
    wait_for 60 raftctl get raftkit/topics/upgrade
must_fail "raftctl cannot pass settings to that group yet" 75 \
    raftctl -t 5s topic set upgrade retention.ms=-1
ok "the Kafka client keeps waiting" kill -0 $client
start "$old/raftd" 3 --election 10m
ok "the client finishes when the level has risen" wait $client || show first
ok "the group is held" wait_for 60 leader_shows '.level_in_effect == 14'
ok "Kafka clients use a held group" use_kafka second
ok "raftctl changes a topic in a held group" \
    raftctl topic set upgrade retention.bytes=900000000
raftsnap save --streams backup
ok "raftctl deletes a topic in a held group" raftctl topic rm upgrade

must_fail "raftsnap load cannot append to a held group" 75 \
    raftsnap -t 5s load --topic upgrade backup || show 1.log
like "the error names the level" "$(cat "$T/err")" '*needs feature level 15*'
must_fail "the incomplete topic stays hidden" 1 \
    raftctl get raftkit/topics/upgrade
for id in 3 1; do
	stop $id
	start raftd $id --level-max 16
done
ok "the same command succeeds after the upgrade" \
    raftsnap -t 60s load --topic upgrade backup
is "the topic has its committed records" "$(records upgrade)" "first second"
end
