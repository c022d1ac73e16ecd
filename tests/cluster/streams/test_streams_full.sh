#!/bin/sh
# test_streams_full.sh: a stream group on a full disk refuses new records
# instead of deleting old ones, until its size limit is reduced.
# long: fills a disk
# alone: lists all loop devices, which keeps those of other tests in use
. "$(dirname "$0")/../lib.sh"

needs "a stream group on a full disk" disk

lab -n 1 --disk 128M -- --wal-segment 4M --snapshot-size 2M
ok "group add --streams creates a group" raftctl -t 30s group add --streams logs
RAFT_GROUP=logs
export RAFT_GROUP

# Append a thousand records of a hundred bytes at a time until an append fails.
: >"$T/taken"
n=0
status=0
while [ $status -eq 0 ] && [ $n -lt 2000 ]; do
	n=$((n + 1))
	seq $((n * 1000)) $((n * 1000 + 999)) |
	    awk '{printf "%-99s\n", $1}' >"$T/part"
	raftctl -t 20s append web <"$T/part" 2>"$T/err"
	status=$?
	[ $status -ne 0 ] || cat "$T/part" >>"$T/taken"
done
is "append to a full disk exits with 75" "$status" 75
like "the error message of append names the full disk" \
    "$(cat "$T/err")" '*full*'
note "$n times until then"
is "status reports the full disk" \
    "$(raftctl -t 5s status -j | jq -r .disk)" full
ok "the full disk still has all accepted records" sh -c \
    'raftctl -t 60s tail --all web | head -n "$(wc -l <"$1")" | cmp - "$1"' \
    - "$T/taken"

ok "group keep reduces the size limit on a full disk" \
    wait_for 30 raftctl -t 5s group keep --keep-size 8M logs
is_taken() {
	raftctl -t 5s append web again 2>/dev/null
}
ok "append succeeds after the size limit was reduced" wait_for 60 is_taken
is "tail prints the new record" "$(raftctl -t 10s tail -n 1 web)" again
kept=$(raftctl -t 20s tail --all web | wc -l)
ok "the group keeps at least 50000 records ($kept)" test "$kept" -gt 50000
raftlab stop 1
raftlab start 1
is "the group has the same records after a restart" \
    "$(raftctl -t 30s tail --all web | wc -l)" "$kept"
end
