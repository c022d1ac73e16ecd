#!/bin/sh
# test_copy_forward.sh: a quiet topic does not keep the deleted records of a
# busy topic on disk, and all replicas still have its records.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3 -- --election 2s --snapshot-size 256K --wal-segment 64K --cache 64K
raftctl -t 30s group add --on 1,2,3 --streams logs >/dev/null
RAFT_GROUP=logs
export RAFT_GROUP
number=$(raftctl -t 10s status -j | jq .group)
python=$(find_python msgpack)
call() { # METHOD PARAMS
	"$python" "$top/tests/common/rpc.py" "$(client_of 1)" call "$@"
}
write_busy() { # COUNT
	for _ in $(seq 1 "$1"); do
		raftctl -t 60s append busy <"$T/part"
	done
}
has_limit() {
	call stream.configure '["busy", {"retention_bytes": 1}]' |
	    grep -q succeeded
}
seq 1 500 | awk '{printf "%999d\n", $1}' >"$T/part"
seq 1 300 | raftctl -t 20s append quiet
raftctl -t 20s tail --all -j quiet >"$T/before"
write_busy 16
wait_for 20 raftctl -s "$(client_of 3)" tail quiet
raftlab kill 3

ok "a topic keeps only its newest records" wait_for 30 has_limit
write_busy 8
is_small() { # ID
	[ "$(du -sk "$RAFT_LAB/$1/groups/$number" | cut -f1)" -lt 7000 ]
}
ok "server 1 frees the dead log" wait_for 60 is_small 1
ok "server 2 frees the dead log" wait_for 60 is_small 2

is_unchanged() { # ID
	raftctl -t 10s -s "$(client_of "$1")" tail --all -j quiet >"$T/after" &&
	    [ "$(wc -l <"$T/after")" -eq 300 ] && cmp -s "$T/before" "$T/after"
}
ok "the quiet topic has the same offsets, times and values" \
    wait_for 30 is_unchanged 1
raftlab start 3
ok "a replica that missed the copies gets the records" \
    wait_for 60 is_unchanged 3
ok "that replica frees its outdated log" wait_for 60 is_small 3
raftlab kill 1
raftlab start 1
ok "a restarted replica has the records" wait_for 60 is_unchanged 1
like "clients cannot write a copy" "$(call stream.copy '["quiet", 0, []]')" \
    "*no method*"
end
