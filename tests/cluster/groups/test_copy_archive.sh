#!/bin/sh
# test_copy_archive.sh: a copy can use a disk that is mounted for its archive.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"

own_network -m "copies to a mounted archive"
export RAFT_TIMEOUT=60s
# One write can have all entries in flight.  By default, they fit into the
# margin of six segments, so keep that relation.
lab -n 2 -- --election 1s --snapshot-size 256K --wal-segment 128K \
    --inflight 256K
disk=$RAFT_LAB/2/groups
mkdir -p "$disk"
mount -t tmpfs -o size=8m none "$disk"
raftctl wait healthy >/dev/null
raftctl group add --streams --on 1 logs >/dev/null
seq -f '%09999.0f' 1400 | raftctl -g logs append events >/dev/null

is_measured() {
	raftctl -g logs members -j | jq_true -s '.[0].size_bytes > 13000000'
}
room_is() { # TYPE
	raftctl members -j |
	    jq_true "select(.id == 2) | .room_bytes | type == \"$1\""
}
wait_for 30 is_measured
wait_for 30 room_is number
must_fail "the group does not fit on the first disk" 75 \
    raftctl group move logs 1 2

mkdir -p "$disk/2/archive"
mount -t tmpfs -o size=200m none "$disk/2/archive"
ok "an empty archive makes the room unknown" wait_for 10 room_is null

# The room is unknown, so only a command makes the servers try again.
is_waiting() {
	raftctl group changes -j | jq_true '.state == "waiting" and
	    (.error.message // "" | test("server 2 has no room"))'
}
raftctl group add --on 1 keys >/dev/null
fill keys 1
fallocate -l 6M "$disk/other"
kill_halfway group grow keys 2
ok "a copy to the first disk is withdrawn" wait_for 30 is_waiting
rm "$disk/other"
ok "a repeated command gets a new attempt" raftctl group grow keys 2
raftctl group rm keys >/dev/null
wait_for 30 test ! -e "$disk/3/wal"

ok "the group moves to that archive" raftctl group move logs 1 2
is "it has its records" "$(raftctl -g logs tail --all events | wc -l)" 1400
ok "the room is known again" wait_for 30 room_is number

umount -l "$disk"
end
