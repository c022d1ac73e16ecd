#!/bin/sh
# test_kafka_large.sh: a batch of almost 16 MiB is replicated, read, compacted
# and restored, although --value-max has its default.
# no-tls: its Kafka clients in Python have no certificate
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python json)
if [ -z "$python" ] || ! command -v kcat >/dev/null; then
	skip "large batches" "kcat or python3 is missing"
	end
fi
step() { # STEP [ARGUMENT...]
	"$python" -B "$top/tests/interop/kafka/kafka_admin.py" "$(kafka_of 1)" \
	    "$@" 2>&1
}
write() { # TOPIC KEY FILE
	timeout 60 kcat -b "$(kafka_of 1)" -P -t "$1" -k "$2" \
	    -X message.max.bytes=20000000 "$3"
}
is_refused() { # TOPIC FILE
	write "$1" key "$2" 2>&1 | grep -q 'Broker: Message size too large'
}
contains() { # TOPIC FILE
	timeout 60 kcat -b "$(kafka_of 1)" -C -t "$1" -e -q -f %s |
	    cmp -s - "$2"
}
cd "$T" || exit 71
export RAFT_TIMEOUT=60s
head -c 16777000 /dev/urandom >large
head -c 16777217 /dev/zero >excess
head -c 1100000 /dev/zero >medium

lab -n 3 -- --kafka 127.0.0.1:0 --election 2s
ok "the cluster becomes healthy" raftctl wait healthy
step make plain >/dev/null
step make scans max.message.bytes=50000000 cleanup.policy=compact >/dev/null
is "the default is Kafka's" \
    "$(step reports plain max.message.bytes 1048588 4)" ok
ok "it applies" is_refused plain medium
is "a topic reports the limit of the server" \
    "$(step reports scans max.message.bytes 16777216 1)" ok
ok "it applies, too" is_refused scans excess
group=$(raftctl -j topic show scans | jq -r '.groups[0]')
must_fail "raftctl's values still have the limit --value-max" 64 \
    raftctl -g "$group" append other @medium

write scans key medium
ok "a large batch is accepted" write scans key large
ok "compaction keeps it" wait_for 60 contains scans large
is "raftctl reads it" "$(raftctl -g "$group" tail --all scans | wc -c)" 16777001
raftsnap save --streams backup
raftctl topic rm scans
ok "raftsnap restores it" raftsnap load --topic scans backup
ok "the restored record is the same" contains scans large
ok "all replicas agree" wait_for 60 same_hash -g "$group"
end
