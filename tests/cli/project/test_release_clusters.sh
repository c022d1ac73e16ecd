#!/bin/sh
# test_release_clusters.sh: the cluster of each release starts with a bare
# majority, reaches the floor without a command, and has all its data.
#
# check-all: it starts two clusters for each release
# seconds: 800 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/project/archives.sh"
export RAFT_TIMEOUT=30s

has_three_members() {
	raftctl -t 10s members -j | jq -se 'length == 3'
}

check_cluster() {
	start_majority
	for id in 1 2; do
		ok "$name: voter $id reaches the floor without the third" \
		    wait_for 60 logs_floor "$RAFT_LAB/$id.log"
	done
	check_data "a bare majority"
	check_positions "a bare majority"
	is "$name: a retry with an archived request id is a duplicate" \
	    "$(raftctl -j put --request-id once-only once 1 | jq .duplicate)" true
	is "$name: tail --cursor resumes at the archived position" \
	    "$(raftctl tail --cursor "$data/cursor" --count 1 jobs)" two
	ok "$name: a higher level waits for the absent members" \
	    status_shows ".level == $level_floor"

	ok "$name: the other servers start" raftlab start 3 4
	RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of 3),$(client_of 4)
	check_replicas "the cluster"
	is "$name: the cluster has its three voters and its learner" \
	    "$(raftctl members -j | jq -sc 'map([.id, .voter])')" \
	    '[[1,true],[2,true],[3,true],[4,false]]'
	ok "$name: all groups can be saved" \
	    raftsnap -t 30s save --streams "$data/upgraded.backup"
	raftlab down
}

check_joint() {
	# Remove the long election timeout, needed only to create the data.
	sed -i '/^--election$/,+1d' "$data/joint/args"
	lab -d "$data/joint"
	ok "$name: a cluster completes an archived change of voters" \
	    wait_for 60 raftctl -t 10s wait healthy
	# A cluster can be healthy before the change is complete.
	wait_for 30 has_three_members
	is "$name: the new voters are members after the change" \
	    "$(raftctl -t 10s members -j | jq -sc '[
	    length, (map(select(.voter).id) | contains([4, 5]))]')" '[3,true]'
	is "$name: a key survives the change of voters" \
	    "$(raftctl -t 10s get k)" v
	raftlab down
}

check_clusters() {
	check_cluster
	check_joint
}

each_release check_clusters
end
