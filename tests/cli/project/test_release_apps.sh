#!/bin/sh
# test_release_apps.sh: the current programs serve the jobs, users and Kafka
# data of each release, and the formats that later releases have added.
#
# check-all: it starts up to six clusters for each release
# seconds: 800 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/restored.sh"
. "$top/tests/cluster/groups/moves.sh"
. "$top/tests/cli/project/archives.sh"

# Print the value of a key or the error, as an etcd client gets it.
etcd_get() { # USER PASSWORD KEY
	url=http://$(gateway_of 1)/v3
	token=$(curl -sS -m 30 -d "{\"name\": \"$1\", \"password\": \"$2\"}" \
	    "$url/auth/authenticate" | jq -r '.token // ""')
	curl -sS -m 30 -H "Authorization: $token" "$url/kv/range" \
	    -d "{\"key\": \"$(printf %s "$3" | base64)\"}" |
	    jq -r '.error // (.kvs[0].value | @base64d)'
}

# Check the job queue, the etcd users and the Kafka data of release $name.
check_apps() {
	level=$(cat "$data"/apps/1/snap/*.snap | snapshot_level)
	# etcd's authentication is enabled, and the Kafka clients have no names.
	# raftkit-upgrades(7) has this step for such a cluster.
	export RAFT_AUTH_EXEMPT='*'
	lab -d "$data/apps"
	unset RAFT_AUTH_EXEMPT
	ok "$name: a server starts from the archived data of applications" \
	    raftctl -t 60s wait healthy
	ok "$name: it reaches the highest level" \
	    wait_for 60 status_shows ".level == $level_last"
	raftctl -t 20s job add mail third >/dev/null
	is "$name: a job queue has its jobs, and a new job comes last" \
	    "$(raftctl -t 20s -j job ls mail | jq -r '.state, .value' | xargs)" \
	    "waiting first waiting second waiting third failed bad"
	raftctl -t 20s job retry mail >/dev/null
	# shellcheck disable=SC2016 # of the job's shell
	is "$name: a worker runs the archived jobs" \
	    "$(raftctl job run --drain mail -- sh -c 'echo "$RAFT_JOB_VALUE"' |
		sort | xargs)" "bad first second third"
	if is_level_10; then
		is "$name: a job with a delay has not started" \
		    "$(raftctl -t 20s -j job ls later |
			jq -c '[.value, .attempts]')" '["report",0]'
	fi

	is "$name: an etcd user has its password and its role" \
	    "$(etcd_get web w page), $(etcd_get web w secret)" \
	    "text, etcdserver: permission denied"
	is "$name: etcd clients still need a password" \
	    "$(etcd_get web wrong page)" "etcdserver: user name is empty"

	if python=$(find_python confluent_kafka); then
		ok "$name: Kafka clients find their records, offsets and settings" \
		    "$python" "$top/tests/release/kafka_data.py" \
		    "$(kafka_of 1)" check "$level"
	else
		skip "$name: Kafka data" "python3-confluent-kafka is missing"
	fi
	raftlab down
}

# Check the records of replicas, the removed group, and their backup and plan.
check_grown() {
	cp -R "$data/grown/1" "$data/all"
	ok "$name: recover accepts a plan for all groups" \
	    raftwal recover --all --plan "$data/all.json" --write \
	    --confirm "$(jq -r .cluster "$data/all.json")" "$data/all"

	removed=$(basename "$data"/grown/4/groups/[0-9]*)
	# Server 5 is not a member, and needs the setting with which it waits.
	sed -i '/^5	/d' "$data/grown/addresses"
	lab -d "$data/grown"
	settles "$name: the servers finish an archived move" \
	    "streams=1,2,3 moving=4 orders=1,2,3"
	is "$name: the groups want as many replicas as before" \
	    "$(raftctl -t 20s group ls -j | jq .wanted | xargs)" "3 1 3"
	is "$name: the moved group has its data" \
	    "$(raftctl -t 20s -g moving get item)" moved
	is "$name: the successor of a removed group has its data and revision" \
	    "$(raftctl -t 20s -g orders get -j item |
		jq -c '[.value, .mod_rev > 1e12]')" \
	    '["new",true]'
	ok "$name: the replica of the removed group is deleted" \
	    wait_for 60 test ! -e "$data/grown/4/groups/$removed"
	raftlab down

	mv "$data/restored" "$T/g$name"
	start_restored "g$name" --wal-segment 1M
	is "$name: a server that the release has restored has all groups" "$({
		raftctl -t 20s -s "$restored" -g orders get item && echo
		raftctl -t 20s -s "$restored" -g streams tail --all web
	} | xargs)" "new one"
	stop_restored
	ok "$name: the backup of that cluster is valid" \
	    raftsnap verify "$data/grown.backup"
}

# Check the data that version 1.15 has added.
check_newer() {
	# Server 2 was removed.
	sed -i '/^2	/d' "$data/newer/addresses"
	lab -d "$data/newer"
	ok "$name: a server starts from the data of feature level 15" \
	    raftctl -t 60s wait healthy
	if python=$(find_python confluent_kafka,kafka,msgpack); then
		ok "$name: Kafka has its owners, defaults and large batches" \
		    "$python" -B "$top/tests/release/kafka_newer.py" \
		    "$(kafka_of 1)" check
	else
		skip "$name: newer Kafka data" "a Python module is missing"
	fi
	is "$name: the only member has its zone" \
	    "$(raftctl -t 20s members -j | jq -r .zone)" east
	ok "$name: a job has its kept result" \
	    raftctl -t 20s job wait mail "$(cat "$data/job")"
	raftlab down

	mv "$data/skipped" "$T/k$name"
	start_restored "k$name" --wal-segment 1M
	raftctl -t 20s -s "$restored" -g streams append web two >/dev/null
	is "$name: a restored stream skips the offsets of lost records" \
	    "$(raftctl -t 20s -s "$restored" -g streams -j tail --all web |
		jq '.value, .offset > 1000' | xargs)" "one false two true"
	stop_restored

	ok "$name: recover accepts a plan with the record of a group" \
	    raftwal recover --all --plan "$data/unlisted.json" --write \
	    --confirm "$(jq -r .cluster "$data/unlisted.json")" "$data/unlisted"
	like "$name: the recovered log lists that group" \
	    "$(raftsnap cat "$data/unlisted" raftkit/groups/2 2>&1)" "*orders*"
}

# Print the key of the first change after the archived revision, or the status.
resume_watch() { # PREFIX
	if raftctl -t 30s watch -j --once --stall 30s --prefix "$1" \
	    --since "$(cat "$data/since")" >"$T/event" 2>/dev/null; then
		jq -r .key "$T/event"
	else
		echo "status $?"
	fi
}

# Check the data that version 1.16 has added.  The server is not healthy,
# because a table of lock places is full.
check_erased() {
	lab -d "$data/erased"
	is "$name: the blocks continue" \
	    "$(raftctl -t 30s block --list -j | jq -r .client | xargs)" \
	    "cn:early cn:late"
	raftctl -t 30s put app/quiet/new 1
	is "$name: the summary of deletions tells which watch can resume" \
	    "$(resume_watch app/quiet/), $(resume_watch app/deleted/)" \
	    "app/quiet/new, status 75"
	is "$name: the locks keep their places in the reserve" \
	    "$(raftctl -t 30s -g locks -j lock --list |
		jq -r '.name, .waiters' | xargs)" "early 0 late 0 reports 16383"
	for half in early late; do
		is "$name: the $half stored reply lacks the erased value" \
		    "$(raftctl -t 30s -g history -j put --request-id $half key \
			$half | jq -c '[.duplicate, .prev]')" '[true,null]'
	done
	rev=$(raftctl -t 30s -g history -j get key | jq .mod_rev)
	must_fail "$name: the erased history stays erased" 75 \
	    raftctl -t 30s -g history get --rev=$((rev - 1)) key
	is "$name: a copy with zeroed records has the live one" \
	    "$(raftctl -t 30s -g visits -j tail --all web |
		jq -r '.offset, .value' | xargs)" "1 second"
	if python=$(find_python confluent_kafka,kafka,msgpack); then
		ok "$name: consumer groups have their settings" \
		    "$python" -B "$top/tests/release/kafka_intervals.py" \
		    "$(kafka_of 1)" check early late
	else
		skip "$name: consumer groups" "a Python module is missing"
	fi
	raftlab down
}

check_servers() {
	for part in apps grown newer erased; do
		[ ! -d "$data/$part" ] || "check_$part"
	done
}

each_release check_servers
end
