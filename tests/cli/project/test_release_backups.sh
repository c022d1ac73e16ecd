#!/bin/sh
# test_release_backups.sh: a cluster from a backup of each release starts with a
# bare majority, reaches the floor without a command, and has all its data.
#
# check-all: it starts up to three clusters for each release
# seconds: 800 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
. "$top/tests/cli/project/archives.sh"
small_segments
export RAFT_TIMEOUT=30s
# shellcheck disable=SC2034 # without the third server, no cluster is healthy
restored_goal=leader

# Restore three servers, and start two of them.
restore_majority() { # BACKUP [OPTION]
	cluster=$name-${1%.*}
	ok "$name: $1 can be restored" \
	    restore_cluster "$data/$1" "$cluster" 3 "${2:-}"
	mv "$T/$cluster/3" "$data/third"
	start_restored "$cluster"
	export RAFT_ENDPOINTS="$restored"
}

# Start the third server, compare all replicas, and delete the cluster.
finish_cluster() { # WHAT [ONLY-GROUP]
	raftd -n 3 -d "$data/third" -p "unix:$T/$cluster.3.p" \
	    -c "unix:$T/$cluster.3.c" 2>>"$T/$cluster.3.log" &
	child $!
	restored_pids="$restored_pids $!"
	RAFT_ENDPOINTS=$restored,unix:$T/$cluster.3.c
	check_replicas "$@"
	stop_restored
	rm -r "${T:?}/$cluster" "$data/third"
}

check_snapshot() {
	restore_majority saved.snap --partial
	ok "$name: the restored snapshot reaches the floor" wait_for 60 \
	    grep -qE "event=level group=1 level=$level_floor\>" "$T/$cluster.1.log"
	check_keys "the restored snapshot"
	is "$name: the restored snapshot has the position of a reader" \
	    "$(raftctl tail --reader worker jobs)" three
	# The snapshot names the other groups, but lacks their data.
	finish_cluster "the restored snapshot" 1
}

check_whole_backup() {
	restore_majority whole.backup
	ok "$name: the groups of the restored backup reach the floor" \
	    wait_for 60 logs_floor "$T/$cluster.1.log"
	check_data "the restored backup"
	check_positions "the restored backup"
	raftctl topic rm bulk
	ok "$name: a deleted topic can be loaded from the backup" wait_for 60 \
	    raftsnap load --topic bulk "$data/whole.backup"
	ok "$name: the loaded topic has its records" has_bulk
	finish_cluster "the restored backup"
}

check_grown_backup() {
	restore_majority grown.backup
	is "$name: the backup of a grown cluster has all groups" "$({
		raftctl -g orders get item && echo
		raftctl -g moving get item && echo
		raftctl -g streams tail --all web
	} | xargs)" "new moved one"
	finish_cluster "the grown cluster"
}

check_backups() {
	check_snapshot
	[ ! -e "$data/whole.backup" ] || check_whole_backup
	[ ! -e "$data/grown.backup" ] || check_grown_backup
}

each_release check_backups
end
