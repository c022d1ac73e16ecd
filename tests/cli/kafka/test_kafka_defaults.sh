#!/bin/sh
# test_kafka_defaults.sh: topics without a value of their own follow the
# defaults of the cluster.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "defaults" "python3-msgpack is missing"
	end
fi
step() { # STEP [ARGUMENT...]
	"$python" -B "$top/tests/interop/kafka/kafka_admin.py" \
	    "$(raftctl status -j | jq -r .kafka)" "$@" 2>&1
}
retention_of() { # TOPIC
	raftctl -j topic show "$1" | jq -r '.settings["retention.ms"]'
}
keeps_all() { # TOPIC
	RAFT_GROUP=streams "$python" "$top/tests/common/rpc.py" \
	    "$(client_of 1)" call stream.topics "[\"$1\", {}]" |
	    jq_true '.[-1].topics[0].retention_ms == 0'
}
export RAFT_TIMEOUT=30s

rules() { # RULE
	printf 'uid:%s admin\n%s\n' "$(id -u)" "$1" >"$T/access"
}
rules '* write'
lab -n 1 -- --kafka 127.0.0.1:0 --access "$T/access"
ok "a new cluster becomes healthy" raftctl wait healthy
is "new and existing topics get the default, unless they have a value" \
    "$(step defaults)" ok
ok "the stream group gets the default" wait_for 30 keeps_all earlier
raftctl topic set week retention.ms=
is "raftctl resets a setting to the default" "$(retention_of week)" -1

raftsnap save --streams "$T/backup"
raftctl topic rm week
ok "raftsnap restores a topic" raftsnap load --topic week "$T/backup"
is "the topic keeps its retention, whatever the defaults are" \
    "$(step reports week retention.ms -1 1)" ok

raftctl -g streams append audit record >/dev/null
is "a default removes no records from a stream of raftctl" \
    "$(step stream_defaults)" ok

rules '* write week'
kill -s HUP "$(pid_of 1)"
is_refused() {
	[ "$(step refused_default 31)" = ok ]
}
ok "the right to some topics is not enough" wait_for 30 is_refused

# Without the Kafka service, nothing adopts the streams too early.
cd "$T" || exit 71
export RAFT_ENDPOINTS="unix:$T/c"
serve() { # [OPTION...]
	raftd -n 1 -d data -c "unix:$T/c" --bootstrap "1=unix:$T/p" "$@" \
	    2>>log &
	server=$!
	child $server
	raftctl wait healthy >out || exit 71
}
serve
raftctl group add -r 1 --streams logs >out
for topic in adopted stored; do
	raftctl -g logs append $topic record >out
	raftctl topic set --keep 7d $topic >out
done
# Versions 1.14 and 1.15 write this record.
RAFT_WHO=raftd "$python" "$top/tests/common/rpc.py" "unix:$T/c" call put \
    '["raftkit/topics/stored", "604800000 0 1=2"]' >out
kill $server && wait $server
serve --kafka 127.0.0.1:0
step implicit restored >out
like "the groups of a plain topic follow the first '=' of its record" \
    "$(raftctl get raftkit/topics/restored | cut -d = -f 2-)" "[0-9]"
raftsnap save --streams plain
raftctl topic rm restored
is "no default shortens a retention that may be a stream's own" \
    "$(step week_defaults)" ok
is "the stream keeps its records" "$(raftctl -g logs tail stored)" record
raftctl topic set stored retention.ms=
is "after a reset, it follows the default" "$(retention_of stored)" 1
raftsnap load --topic restored plain >out
raftctl topic set restored segment.ms=5 # also applies the defaults
is "a lower default spares a restored topic" \
    "$(retention_of restored)" 604800000
kill $server && wait $server
end
