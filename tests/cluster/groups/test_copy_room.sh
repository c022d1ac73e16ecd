#!/bin/sh
# test_copy_room.sh: a copy begins only where it fits, is withdrawn when the
# room runs out, and resumes when the room returns.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"

own_network -m "copies to a small disk"
export RAFT_TIMEOUT=60s
lab -n 3 -- --election 1s --snapshot-size 256K --wal-segment 128K \
    --snapshot-rate 20K
disk=$RAFT_LAB/3/groups
mkdir -p "$disk"
mount -t tmpfs -o size=16m none "$disk"
raftctl wait healthy >/dev/null
raftctl group add --on 1 big >/dev/null
raftctl group add --streams --on 1 logs >/dev/null
raftctl group add --streams --on 3 own >/dev/null
fill big 1
seq -f '%09999.0f' 200 | raftctl -g logs append events >/dev/null

# A copy leaves 1280K of this disk free, and begins with 256K more.
has_room() { # KILOBYTES
	raftctl members -j | jq_true "select(.id == 3) |
	    .room_bytes != null and (.room_bytes / 1024 - $1 | fabs) < 300"
}
leave_free() { # KILOBYTES
	truncate -s 0 "$disk/other"
	fallocate -l "$(($(df -k --output=avail "$disk" | tail -n 1) - $1))K" \
	    "$disk/other"
}
leave_room() { # KILOBYTES
	leave_free $(($1 + 1536))
	wait_for 30 has_room "$1"
}
size_of() { # GROUP
	raftctl -g "$1" members -j | jq -s '.[0].size_bytes / 1024 | floor'
}
is_measured() { [ "$(size_of logs)" -gt 1900 ] && [ "$(size_of big)" -gt 1900 ]; }
advice() { # GROUP
	raftctl -j doctor | jq -r 'select(.what == "replicas") |
	    "\(.ok) \(.detail)"' | grep "group '$1'"
}
wait_for 30 is_measured
like "doctor advises more replicas in a note" "$(advice logs)" \
    "true group 'logs' has one replica*'raftctl group grow logs'"

# ---- a copy that does not fit -----------------------------------------------

leave_room 1000
must_fail "a move is refused" 75 raftctl group move logs 1 3
like "the command says why" "$(cat "$T/err")" \
    "*group 'logs': server 3 has no room for a copy of ?M*"
is "a drain uses the server with room" \
    "$(raftctl group drain -n 1 | jq -cs 'map(.to)')" "[2,2]"
leave_room -100
raftctl group add --on 2 second third >/dev/null
raftctl group add --on 1 fourth >/dev/null
like "a balance warns of a move that does not fit" \
    "$(raftctl group balance -n 2>&1)" \
    "*group '*' stays on server 1: server 3 has no room for a copy*"
for group in second third fourth; do
	raftctl group rm "$group" >/dev/null
done

# ---- a copy that just fits --------------------------------------------------

leave_room $(($(size_of logs) + 700))
while raftctl -g logs append events more >/dev/null; do sleep 0.1; done &
writer=$!
child $writer
ok "a group that is written to moves to a nearly full disk" \
    raftctl group move logs 1 3
kill $writer
is "nothing was stopped or withdrawn" \
    "$(cat "$RAFT_LAB"/[123].log | grep -c 'copy_stopped\|step=withdraw')" 0

# ---- a disk that fills during a copy ----------------------------------------

is_copying() { [ "$(placed)" = "big=1,+3 logs=3 own=3" ]; }
is_waiting() {
	raftctl group changes -j | jq_true '.state == "waiting" and
	    (.error.message // "" | test("server 3 has no room"))'
}
leave_room 9000
ok "group grow is killed" kill_halfway group grow big 3
ok "the copy runs" wait_for 30 is_copying
fallocate -l "$(($(df -k --output=avail "$disk" | tail -n 1) - 1200))K" \
    "$disk/more"
ok "group changes says why it waits" wait_for 30 is_waiting
like "doctor says so, too" "$(advice big)" "true *server 3 has no room*"
is "the learner is removed" "$(placed)" "big=1 logs=3 own=3"
ok "another group on that disk accepts writes" raftctl -g own append events x
is "no group has run out of space" "$(grep -c event=nospace "$RAFT_LAB/3.log")" 0
is "the copy was withdrawn once" \
    "$(cat "$RAFT_LAB"/[123].log | grep -c step=withdraw)" 1
rm "$disk/more"
ok "the copy resumes when there is room" wait_for 30 is_copying

umount -l "$disk"
end
