#!/bin/sh
# test_erase_room.sh: several stream groups clean at the same time, while the
# disk of one follower is tight.  They fill no disk, and all of them finish.
# long: the groups take turns of five seconds
. "$(dirname "$0")/../../common/lib.sh"

own_network -m "cleanings on a small disk"
. "$top/tests/common/moved_clock.sh"
export RAFT_TIMEOUT=60s
lab -n 3 -- --snapshot-size 16M --wal-segment 256K --keep-slow-leader
disk=$RAFT_LAB/3/groups
mkdir -p "$disk"
mount -t tmpfs -o size=48m none "$disk"
groups="a b c"
raftctl wait healthy >/dev/null
for group in $groups; do
	raftctl group add --streams "$group" &&
	    seq -f '%09999.0f' 400 | raftctl -g "$group" append kept &&
	    raftctl -g "$group" append gone record-of-carol &&
	    raftctl -g "$group" topic rm gone
done >/dev/null
ok "the groups are healthy" raftctl wait healthy

# The margin of this disk is 3328K, and each group must copy 4000K at once.
leave_room() { # KILOBYTES
	fallocate -l \
	    "$(($(df -k --output=avail "$disk" | tail -n 1) - 3328 - $1))K" \
	    "$disk/other"
}
count_events() { # NAME
	cat "$RAFT_LAB"/[123].log | grep -c "event=$1 "
}
# The third number in the file "erase" is the time when the cleaning began.
have_begun() {
	[ "$(find "$RAFT_LAB"/[123]/groups -name erase \
	    -exec od -An -j16 -N8 -tu8 {} \; | grep -c '[1-9]')" = 9 ]
}
is_erased() {
	! grep -Rq record-of-carol "$RAFT_LAB"/[123]/
}
awaits_silent_server() { # GROUP
	statuses_show 'any(.erasure | .waits == "member" and .server == 3)' -g "$1"
}
signal_replicas() { # SIGNAL ID
	pgrep -P "$(pid_of "$2")" | xargs kill -s "$1"
}
lead_from() { # ID
	for group in $groups; do
		raftctl -g "$group" transfer "$1" || return
	done
}

jump_clock 25h
ok "all replicas begin to clean" wait_for 60 have_begun
leave_room 1500
ok "a server with a large disk leads" lead_from 1
sleep 5 # for the next report of the room

# Group 1 keeps its link, as when the replicas of a server start slowly.
ok "the follower's replicas are suspended" signal_replicas STOP 3
jump_clock 8d
sleep 5 # nothing must happen
is "no group copies while they are silent" "$(count_events copy)" 0
signal_replicas KILL 3
raftlab kill 3
sleep 5 # nothing must happen
is "no group copies while that follower is down" "$(count_events copy)" 0
raftlab stop 1 2
raftlab start 1 2
for group in $groups; do
	ok "after a restart, the leader of $group names the silent server" \
	    wait_for 30 awaits_silent_server "$group"
done
is "no group copies while its room is unknown" "$(count_events copy)" 0
raftlab start 3
sleep 10 # nothing must happen
is "no group copies while a follower lacks room" "$(count_events copy)" 0

# The room suffices for one group at a time.
truncate -s -7000K "$disk/other"
ok "all groups finish" wait_for 180 is_erased ||
    grep 'event=\(copy\|log_base\|erased\) ' "$RAFT_LAB"/[123].log | sed 's/^/# /'
is "no replica has run out of space" "$(count_events nospace)" 0
for group in $groups; do
	is "group $group has its records" \
	    "$(raftctl -g "$group" tail -n 999 kept | wc -l)" 400
done

umount -l "$disk"
end
