#!/bin/sh
# test_erase_absent.sh: the copies that a server misses fit on its disk when it
# returns.  A server with a large disk does not delay the cleaning.
# long: it waits for the reports of the room, and for copies that must not come
. "$(dirname "$0")/../../common/lib.sh"

own_network -m "cleanings while a server is down"
. "$top/tests/common/moved_clock.sh"
export RAFT_TIMEOUT=60s
lab -n 3 -- --snapshot-size 2M --wal-segment 256K --keep-slow-leader
disk=$RAFT_LAB/3/groups
mkdir -p "$disk"
mount -t tmpfs -o size=64m none "$disk"
raftctl wait healthy >/dev/null
raftctl group add --streams logs >/dev/null
for _ in $(seq 30); do
	seq -f '%09999.0f' 100 | raftctl -g logs append kept
	# A replica frees its old log in steps, from one snapshot to the next.
	for endpoint in $(echo "$RAFT_ENDPOINTS" | tr , ' '); do
		raftctl -s "$endpoint" -g logs snapshot
	done
done >/dev/null

delete_topic() { # RECORD
	raftctl -g logs append gone "$1" && raftctl -g logs topic rm gone &&
	    raftctl wait healthy
}
# Only the second step of a cleaning is due in more than two days.
have_begun() {
	statuses_show 'all(.erasure.due_ms > 172800000)' -g logs
}
copied_kilobytes() {
	sed -n 's/.*event=copy .*bytes=//p' "$RAFT_LAB"/[123].log |
	    awk '{ sum += $1 } END { print int(sum / 1024) }'
}
is_erased() { # RECORD DIRECTORY...
	! grep -Rq "$@"
}

ok "a topic is deleted" delete_topic record-of-carol
jump_clock 25h
ok "all replicas begin to clean" wait_for 60 have_begun
# That suffices for several steps, but not for all 30 MB.
fallocate -l "$(($(df -k --output=avail "$disk" | tail -n 1) - 16000))K" \
    "$disk/other"
sleep 5 # for the next report of the room
raftlab kill 3
jump_clock 8d
for id in 1 2; do
	ok "server $id leads" raftctl -g logs transfer $id
	sleep 8 # for copies
	ok "its copies fit on the missing server" test "$(copied_kilobytes)" -lt 13000
done
raftlab start 3
ok "the cleaning ends after its return" \
    wait_for 180 is_erased record-of-carol "$RAFT_LAB"/[123]/
is "it has never run out of space" "$(grep -c event=nospace "$RAFT_LAB/3.log")" 0

rm "$disk/other"
mount -o remount,size=512m "$disk"
ok "another topic is deleted" delete_topic record-of-dave
jump_clock 25h
ok "all replicas begin to clean again" wait_for 60 have_begun
sleep 5 # for the next report of the room
raftlab kill 3
jump_clock 8d
ok "with enough room, the others finish without it" \
    wait_for 120 is_erased record-of-dave "$RAFT_LAB"/[12]/

umount -l "$disk"
end
