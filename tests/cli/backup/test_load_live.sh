#!/bin/sh
# test_load_live.sh: raftsnap load keeps the records and the offsets that the
# cluster has, and reports only the records that it has restored.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "load" "python3-msgpack is missing"
	end
fi
cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/d/raftd.sock" RAFT_TIMEOUT=30s
raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" 2>log &
child $!
raftctl wait healthy >/dev/null

call() { # GROUP METHOD PARAMS
	RAFT_GROUP=$1 "$python" "$top/tests/common/rpc.py" "$RAFT_ENDPOINTS" \
	    call "$2" "$3" >reply
}
load() {
	raftsnap -t 30s load "$@"
}
listed() { # TOPIC FIELD
	raftctl -j topic show "$1" | jq -r ".$2"
}
limit() { # SIZE
	raftctl group keep --keep-size "$1" logs 2>/dev/null
}
has_level() { # GROUP
	raftctl -g "$1" status -j | jq_true '.level >= 13'
}
add_group() { # NAME
	raftctl group add --streams "$1" >/dev/null
	ok "group '$1' is ready" wait_for 60 has_level "$1"
}
append_bytes() { # TOPIC COUNT
	head -c "$2" /dev/zero | raftctl -g logs append "$1" -
}
# Start a load, and hold the first request with TEXT until the FIFO gate closes.
hold_load() { # TEXT OPTION...
	rm -f gate proxy
	mkfifo gate
	"$python" "$top/tests/common/gate_proxy.py" "$1" gate proxy \
	    d/raftd.sock &
	child $!
	shift
	wait_for 60 test -S proxy || return
	load -s "unix:$T/proxy" "$@" >out 2>err &
	loader=$!
	child $loader
}

# ---- the size limit of a group ----------------------------------------------

add_group logs
raftctl -g logs append old first
# Each of these entries grows when it is restored.
"$python" - d/raftd.sock <<'END'
import msgpack, socket, sys
link = socket.socket(socket.AF_UNIX)
link.connect(sys.argv[1])
replies = msgpack.Unpacker(link.makefile("rb", 0))
for method, params, count in (("hello", [{"group": "logs"}], 1),
                              ("append", ["small", [b"12345678"]], 600)):
    link.sendall(msgpack.packb([0, 1, method, params]) * count)
    for _ in range(count):
        assert next(replies)[2] is None
END
raftsnap -t 30s save --streams backup
raftctl topic rm small
load --topic small backup >/dev/null
needed=$(($(listed old bytes) + $(listed small bytes)))
raftctl topic rm small

limit $((needed - 1))
must_fail "load counts the bytes that it adds to each entry" 73 \
    raftsnap -t 30s load --topic small backup
like "the error has the exact size" "$(cat "$T/err")" "*needs $needed bytes*"
must_fail "the refused command has created nothing" 1 raftctl topic show small
is "the other topic has its record" "$(listed old records)" 1
limit $needed
ok "load uses the last byte" load --topic small backup
call logs stream.topics '["none", {"hidden": 1}]'
is "the group reports its size, so that load need not list all topics" \
    "$(jq '.. | .bytes? // empty' reply)" $needed
raftctl topic rm small

# The first window fits in addition to the new record, but not the rest.
ok "a load has begun" hold_load partition --topic small backup
{ append_bytes new 20000; } 3>gate
wait "$loader"
is "load stops if a producer has used the room" \
    "$? $(listed small state) $(listed old records)" "73 restoring 1"
limit $((needed + $(listed new bytes)))
is "load continues with a higher limit, and counts only the rest" \
    "$(load --topic small backup | jq -c '[.records, .ok]')" "[600,true]"
is "the other topics have their records" \
    "$(listed old records) $(listed new records)" "1 1"

# The record of the producer comes between the check and the only append.
limit $((needed + $(listed new bytes) + 1000))
ok "a load has one window" hold_load partition --topic old --as last backup
{ append_bytes new 900; } 3>gate
wait "$loader"
is "load fails if the group has reached its limit in the last window" $? 73
is "the group has refused that append" "$(listed last bytes)" 0
limit all

# ---- records that are missing -----------------------------------------------

call logs stream.trim '["small", 0, 100]'
load --topic small backup >out 2>err
is "a second load fails if records were deleted, and counts the others" \
    "$? $(jq -c '[.records, .ok]' out)" "1 [500,false]"
like "it names the missing records" "$(cat err)" "*lacks 100 of the 600*"

# The first segment is deleted once the second one has the size of the limit.
append_bytes bounded 530000
call logs append '["bounded", ["x"]]'
raftctl topic set --keep-size 80 bounded
raftsnap -t 30s save --streams limited
load --reuse-offsets --topic bounded --as shorter limited >out 2>err
is "load fails if the topic's own limit deletes records" \
    "$? $(jq -c '[.records, .ok]' out)" "1 [1,false]"
like "it names that limit" "$(cat err)" "*lacks 1 of the 2 records*own limits*"
like "it has warned before the load" "$(head -n 1 err)" \
    "*limit of topic 'shorter' may delete*the limit is 80"
raftctl topic set --keep-size 1M bounded
raftsnap -t 30s save --streams roomy
is "it does not warn if the records fit" \
    "$(load --topic bounded --as whole roomy 2>&1 >out)" ""

# ---- offsets in the topics of other groups ----------------------------------

create() { # TOPIC: a Kafka topic with three partitions in the group logs
	call logs stream.create "[\"$1\", [0, 1, 2]]"
	id=$(raftctl -g logs status -j | jq .group)
	call 1 txn '[{"then": [{"put": {"key": "raftkit/topics/'"$1"'",
	    "value": "0 0 3='"$id"'"}}]}]'
}
commit() { # GROUP READER TOPIC PARTITION OFFSET [OPTIONS]
	call "$1" stream.commit "[\"$2\", [[\"$3\", $4, $5, \"\"]], ${6:-{\}}]"
}
offsets() { # READER: without raftd-kafka, the first group is the coordinator
	call logs stream.positions "[\"$1\"]"
	grep -oE '"[a-z]+", [0-9]+, [0-9]+' reply | tr -d ',' | xargs
}
forget() { # READER
	call logs stream.forget "[\"$1\"]"
}

add_group lost
for topic in orders deleted replaced reloaded; do
	create $topic
	commit lost billing $topic 0 7
done
commit lost billing orders 1 7
commit logs dropped orders 0 7
raftsnap -t 30s save --streams offsets
forget dropped
add_group copy
load -g lost --into copy offsets
is "the copy of an existing group restores no offsets" "$(offsets billing)" ""

for topic in deleted replaced reloaded; do
	raftctl topic rm $topic
done
create replaced
load --topic reloaded offsets >/dev/null
forget billing
raftctl group rm --force lost
add_group lost
commit logs billing orders 1 3
ok "load restores a group that had only offsets" load -g lost offsets
is "missing offsets come back, but only for the saved topics" \
    "$(offsets billing)" "orders 0 7 orders 1 3 reloaded 0 7"
is "offsets that another group has deleted stay deleted" "$(offsets dropped)" ""
raftctl topic rm reloaded

for request in stream.commit stream.end; do
	forget billing
	ok "a load reaches $request" hold_load $request -g lost offsets
	{ commit logs billing orders 0 9; } 3>gate
	wait "$loader"
	is "an offset that is committed before $request stays" \
	    "$? $(offsets billing)" "0 orders 0 9 orders 1 7"
done

forget billing
commit logs billing orders 0 9 \
    '{"owner": "app", "transaction": 1, "timeout_ms": 600000}'
ok "a load meets an open transaction" hold_load stream.end -g lost offsets
: >gate
has_tried() {
	call logs stream.positions '["billing", {"pending": 1}]'
	! grep -q '"orders", 1, 7' reply || gone "$loader"
}
ok "it ends its first attempt" wait_for 30 has_tried
call logs stream.end '["app", 1, {"commit": 1}]'
wait "$loader"
is "the offset of that transaction stays" "$? $(offsets billing)" \
    "0 orders 0 9 orders 1 7"

end
