#!/bin/sh
# test_kafka_outdated.sh: raftd-kafka polls raftd, so it can have an outdated
# list of groups.  Clients must not notice this.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
serve() { # OPTION...
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" "$@" \
	    2>>"$T/log" &
	server=$!
	child $server
	raftctl -t 20s wait healthy >/dev/null
}
stop() {
	kill $server
	wait $server
}
raw() { # CASE [ARGUMENT]
	timeout 120 "$python" "$top/tests/interop/kafka/kafka_raw.py" "$1" \
	    "$(raftctl -t 10s status -j | jq -r .kafka)" ${2:+"$2"}
}
# Commit and send a heartbeat as an unknown member.  Print both error codes.
stranger() {
	raw survivor stranger | cut -d ' ' -f 1,2
}
start_early_cluster() { # ID
	raftd -n "$1" -d "$T/early$1" -p "unix:$T/p$1" --kafka 127.0.0.1:0 \
	    --bootstrap "1=unix:$T/p1,2=unix:$T/p2" 2>>"$T/log" &
	child $!
}
start_early_cluster 1
sleep 11 &
waits=$!
child $waits
export RAFT_ENDPOINTS="$T/d/raftd.sock"

# ---- coordinator slots ------------------------------------------------------

serve --kafka 127.0.0.1:0
wait_for 60 raftctl -t 10s -g streams wait healthy
is "the first coordinator of a stream group refuses unknown members" \
    "$(stranger)" "22 25"
raftctl -t 20s group add --streams two >/dev/null
slots=raftkit/kafka/readers
ok "a second stream group gets coordinator slots" \
    wait_for 60 raftctl -t 10s get $slots
# Give half of the slots to a group that the registry does not list yet.
ahead=$(raftctl -t 10s get $slots | tr 3 4)
RAFT_WHO=raftd "$python" "$top/tests/common/rpc.py" "unix:$RAFT_ENDPOINTS" \
    call put "[\"$slots\", \"$ahead\"]" >/dev/null
sleep 2
is "a server does not reassign the slots of a group that it has not seen" \
    "$(raftctl -t 10s get $slots)" "$ahead"
stop

# ---- a server that starts more than 10 s before the others ------------------

wait $waits
start_early_cluster 2
RAFT_ENDPOINTS=$T/early1/raftd.sock
is "the first request waits for the stream groups" "$(raw compacted)" 0
end
