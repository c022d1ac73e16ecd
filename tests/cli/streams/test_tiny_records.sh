#!/bin/sh
# test_tiny_records.sh: a reply or a copy can have more records than a message
# can have objects.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1 -- --wal-segment 256K --snapshot-size 256K --cache 64K
raftctl -t 30s group add --streams logs >/dev/null
RAFT_GROUP=logs
export RAFT_GROUP
dir=$RAFT_LAB/1/groups/$(raftctl -t 30s status -j | jq .group)
python=$(find_python msgpack)
has_topic() {
	"$python" "$top/tests/common/rpc.py" "$(client_of 1)" call \
	    stream.create '["busy", [0], {"retention_bytes": 1}]' |
	    grep -q succeeded
}
ok "a topic keeps only its newest records" wait_for 30 has_topic

seq 1 200000 | cut -c 1 >"$T/tiny"
raftctl -t 60s append tiny <"$T/tiny"
reads_all() {
	raftctl -t 60s tail --all tiny | cmp - "$T/tiny"
}
ok "tail prints 200000 records of one byte" reads_all

seq 1 1000 | awk '{printf "%1000d\n", $1}' >"$T/busy"
shows_copy() {
	raftctl -t 60s append busy <"$T/busy"
	raftwal -j dump --from 1 "$dir" 2>/dev/null | grep '"stream.copy"' |
	    jq_true -s 'any(.len > 400000)'
}
ok "raftwal dump decodes a large copy of these records" wait_for 60 shows_copy
ok "tail prints the copied records" reads_all

end
