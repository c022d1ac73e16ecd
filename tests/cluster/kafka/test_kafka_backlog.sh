#!/bin/sh
# test_kafka_backlog.sh: old records reach the gateway through shared memory,
# and stay right whatever happens to the files and the buffers.
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"
small_segments

lab -n 1 -- --kafka 127.0.0.1:0 --cache 64K --value-max 2M
ok "the server becomes healthy" raftctl -t 20s wait healthy
python=$(find_python msgpack)
script=$top/tests/interop/kafka/kafka_backlog.py
broker=$(kafka_of 1)
export python script broker
backlog() { # CASE [ARGUMENT...]
	name=$1
	shift
	timeout 100 "$python" -B "$script" "$name" "$broker" "$@" 2>"$T/err" ||
	    show "$T/err"
}
started() { # PATTERN
	sed -n "s/.*event=$1.* pid=\([0-9]*\).*/\1/p" "$RAFT_LAB/1.log" | tail -n 1
}
first_segment() { # SERVER
	find "$RAFT_LAB/$1/groups/2" -name '*01.wal'
}
logs() { # EVENT
	raftlab logs | grep -q "event=$1 group=2"
}
uses_memory() {
	[ "$(backlog route "$group")" = "(300, 'memory')" ]
}

is "a producer writes a backlog" "$(backlog write)" 300
group=$(started 'group.start group=2')
ok "a consumer gets it through memory" uses_memory
is "the limit of a response cuts off a batch" "$(backlog cut)" "[1, 0]"
is "only the server's gateway gets places" \
    "$(backlog places "$RAFT_LAB/1.sock" "$group")" "[False, False, True]"
is "a consumer gets the backlog without free buffers" "$(backlog read)" 300
ok "raftd takes back unclaimed buffers" wait_for 20 uses_memory
is "the gateway serves others while a read hangs, and then fails" \
    "$(backlog hang "$(first_segment 1)")" True

# Some buffers stay in use by the output of the gateway.
# shellcheck disable=SC2016
is "slow consumers leave buffers for another one" "$(backlog hold \
    '"$python" -B "$script" route "$broker" '"$group | grep -q memory")" 40

for name in long longer; do
	head -c 1500000 /dev/zero | tr '\0' x
	echo " $name"
	seq 1000
done >"$T/lines"
ok "raftctl appends values, two of which exceed a buffer" \
    raftctl -t 20s -g 2 append values <"$T/lines"
ok "further writes push them out of the cache" \
    raftctl -t 20s -g 2 append other <"$T/lines"
timeout 60 kcat -b "$broker" -C -t values -e -q >"$T/got"
ok "a consumer gets the values" cmp "$T/got" "$T/lines"

is "unsent responses survive the truncation and deletion of their records" \
    "$(backlog hold "truncate -s 5000 '$(first_segment 1)' &&
    raftctl -t 20s topic rm backlog && raftctl -t 20s -g 2 compact" |
    tail -n 1)" 40
raftlab down

lab -n 3 -- --kafka 127.0.0.1:0 --cache 64K
ok "three servers become healthy" raftctl -t 20s wait healthy
broker=$(kafka_of 1)
is "a producer writes a backlog to them" "$(backlog write)" 300
ok "all servers have it" wait_for 20 same_hash -g 2
is "a consumer gets right bytes, although each server has damage" \
    "$(backlog damage "$(first_segment 1)" "$(first_segment 2)" \
	"$(first_segment 3)")" 300
ok "the leader reports its damage" logs log_read
ok "the leader repairs it" wait_for 30 logs mended
end
