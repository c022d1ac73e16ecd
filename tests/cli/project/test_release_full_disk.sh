#!/bin/sh
# test_release_full_disk.sh: the cluster of each release reaches the floor on a
# nearly full disk, and has all its data.
#
# check-all: it starts a cluster for each release
# seconds: 800 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
own_network -m "old data on a nearly full disk"
. "$top/tests/cli/project/archives.sh"
export RAFT_TIMEOUT=30s
disk=$T/disk
mkdir "$disk"

check_full_disk() {
	mount -t tmpfs -o size=128m none "$disk" || exit 71
	for id in 1 2; do
		mv "$data/lab/$id" "$disk" && ln -s "$disk/$id" "$data/lab/$id"
	done
	# Leave less room than a segment or a snapshot with the largest value needs.
	room_kb=$(df -k --output=avail "$disk" | tail -n 1)
	fallocate -l $((room_kb - 128))K "$disk/other"

	start_majority
	ok "$name: a bare majority reaches the floor on a nearly full disk" \
	    wait_for 60 logs_floor "$RAFT_LAB/1.log" || show "$RAFT_LAB/1.log"
	check_data "the nearly full disk"

	# A stream group accepts no write on such a disk.
	rm "$disk/other"
	ok "$name: the other servers start" raftlab start 3 4
	RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of 3),$(client_of 4)
	check_replicas "the cluster"
	check_positions "the cluster"
	raftlab down
	umount -l "$disk"
}

each_release check_full_disk
end
