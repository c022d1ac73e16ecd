#!/bin/sh
# test_backup_copies.sh: a backup has the records that the leader has copied
# forward before and during the backup.  The restored group copies them again.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"

small="--election 2s --snapshot-size 256K --wal-segment 64K --cache 64K"
# shellcheck disable=SC2086 # a list
lab -n 1 -- $small
export RAFT_TIMEOUT=60s
raftctl group add --streams logs >/dev/null
RAFT_GROUP=logs "$top/tests/common/rpc.py" "$RAFT_ENDPOINTS" \
    call stream.create '["busy", [0], {"retention_bytes": 1}]' >/dev/null
seq -f '%0999.0f' 500 >"$T/part"
count() { grep -c "event=$1 group=2" "$log"; }
writes_until() { # EVENT COUNT
	raftctl -g logs append busy <"$T/part"
	[ "$(count "$1")" -gt "$2" ]
}
quiet() { raftctl -g logs tail --all -j quiet; }

log=$RAFT_LAB/1.log
seq 300 | raftctl -g logs append quiet
ok "the leader copies the quiet topic" wait_for 60 writes_until copy 0
ok "the server deletes the original entries" wait_for 60 writes_until log_base 0
seq 301 400 | raftctl -g logs append quiet
pause_save "$T/backup"
seq 401 500 | raftctl -g logs append quiet
ok "the leader copies during the backup" \
    wait_for 60 writes_until copy $(($(count copy) + 1))
ok "the backup succeeds" resume_save
quiet >"$T/before"
is "the quiet topic has all records" "$(wc -l <"$T/before")" 500
raftlab down

ok "restore creates two servers" restore_cluster "$T/backup" new 2
# shellcheck disable=SC2086 # a list
start_restored new $small
RAFT_ENDPOINTS=$restored log=$T/new.1.log
is_unchanged() { quiet | cmp - "$T/before"; }
ok "the records have the same offsets, times and values" is_unchanged
ok "the restored group deletes its dead log" wait_for 60 writes_until log_base 0
ok "the restored group copies the quiet topic" \
    wait_for 60 writes_until copy $(($(count copy) + 1))
ok "the group moves to a new replica" raftctl group move logs 1 2
ok "the new replica has the same records" is_unchanged
stop_restored
ok "raftwal accepts the log and the index" raftwal check "$T/new/2/groups/2"
end
