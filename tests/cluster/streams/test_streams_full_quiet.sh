#!/bin/sh
# test_streams_full_quiet.sh: deleting a topic frees the full disks of a stream
# group, although another topic has records at the start of the log.
# long: fills three disks
# alone: lists all loop devices, which keeps those of other tests in use
. "$(dirname "$0")/../lib.sh"

needs "a quiet topic on full disks" disk

lab -n 3 --disk 128M -- --election 2s --wal-segment 4M --snapshot-size 2M
raftctl -t 30s group add --on 1,2,3 --streams logs >/dev/null
RAFT_GROUP=logs
export RAFT_GROUP
seq 1 1000 >"$T/quiet"
raftctl -t 20s append quiet <"$T/quiet"

seq 1 200 | awk '{printf "%999d\n", $1}' >"$T/part"
n=0
while [ $n -lt 1000 ] && raftctl -t 10s append busy <"$T/part" 2>"$T/err"; do
	n=$((n + 1))
done
like "the disks become full" "$(cat "$T/err")" '*full*'

python=$(find_python msgpack)
delete_busy() {
	"$python" "$top/tests/common/rpc.py" "$(client_of 1)" \
	    call stream.delete '["busy"]' | grep -q succeeded
}
ok "the busy topic can be deleted" wait_for 30 delete_busy
has_space() { # ID
	[ "$(du -sm "$RAFT_LAB/$1/groups" | cut -f1)" -lt 40 ]
}
has_records() { # ID
	raftctl -t 10s -s "$(client_of "$1")" tail --all quiet |
	    cmp -s - "$T/quiet"
}
for id in 1 2 3; do
	ok "server $id frees its disk" wait_for 60 has_space $id
	ok "server $id has the quiet topic" wait_for 30 has_records $id
done
ok "append succeeds again" wait_for 60 raftctl -t 5s append busy again
end
