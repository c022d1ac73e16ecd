#!/bin/sh
# test_old_tails.sh: a cluster of each old feature level starts with two of its
# three servers, of which one may have uncommitted entries.  If these entries
# are committed, they keep their old results.  Otherwise they vanish.
#
# check-all: it starts 32 clusters
# seconds: 900 on a busy machine
# no-tls: the recorded servers have Unix sockets
#
# tests/release/replay/record describes the data.  The unit test test_replay
# checks the same logs without servers.
. "$(dirname "$0")/../../common/lib.sh"

floor=$(sed -n 's/^#define FSM_LEVEL_FLOOR \([0-9]*\).*/\1/p' \
    "$top/raftctl/lib/wire/feature_level.h")
mkdir "$T/recorded"
tar -x -I zstd -f "$top/tests/release/replay/levels.tar.zst" -C "$T/recorded"

# The addresses of the servers are relative to the current directory.
start() { # ID...
	for id; do
		raftd -n "$id" -d "$id" -p "unix:$id.peer" --wal-segment 1M \
		    --election 200ms --heartbeat 20ms --unsafe-no-fsync \
		    2>"$id.log" &
		child $!
		pids="$pids $!"
	done
}

stop() {
	# shellcheck disable=SC2086 # a list
	kill $pids && wait $pids
	# shellcheck disable=SC2034 # lib.sh must not kill these numbers again
	children=
	cat ./*.log >>"$KEPT_LOGS/servers.log"
}

# Print the fields of records that every release has.
fields() { # keys|streams <JSON
	case $1 in
	keys) jq -c '[.key, .value, .create_rev, .mod_rev]' ;;
	streams) jq -c '[.offset, .time, .value]' ;;
	esac
}

# Print the records that the uncommitted entries write, or "failed".
read_tail() { # keys|streams
	if [ "$1" = keys ]; then
		raftctl -t 60s -j ls jobs/tail/ >"$T/records"
	else
		# Only these entries delete the topic "plain".
		raftctl -t 60s -g streams -j topic ls >"$T/topics" &&
		    if jq_true -s 'any(.topic == "plain")' "$T/topics" >/dev/null
		    then
			jq 'select(.topic == "tail")' "$T/topics"
		    else
			raftctl -t 60s -g streams -j tail --all tail
		    fi >"$T/records"
	fi || echo failed
	fields "$1" <"$T/records"
}

# Start two servers, and then the third.  Server 1 has the longest logs, so it
# wins the elections if it is one of the two.
check_start() { # FOLDER commits|vanishes FIRST THIRD
	name="${1##*/}: the tail $2" pids=
	cp -R --sparse=always "$1" "$T/run"
	cd "$T/run" || exit 71
	export RAFT_ENDPOINTS="unix:$T/run/2/raftd.sock"
	start "$3" 2
	for recorded in *.tail; do
		kind=${recorded%.tail} group=1
		[ "$kind" = keys ] || group=streams
		if [ "$2" = commits ]; then
			fields "$kind" <"$recorded"
		fi >"$kind.wanted"
		is "$name in the $kind" "$(read_tail "$kind")" \
		    "$(cat "$kind.wanted")"
		ok "$name, and two servers raise the $kind to the floor" \
		    status_shows ".level >= $floor" -g $group
	done
	start "$4"
	for recorded in *.tail; do
		kind=${recorded%.tail} group=1
		[ "$kind" = keys ] || group=streams
		ok "$name, and all replicas have the same $kind" \
		    same_hash -g $group
		is "$name in the $kind of the third server, too" \
		    "$(RAFT_ENDPOINTS=unix:$T/run/$4/raftd.sock read_tail "$kind")" \
		    "$(cat "$kind.wanted")"
	done
	stop
	cd "$T" && rm -r run
}

for level in $(seq 16); do
	check_start "$T/recorded/level-$level" commits 1 3
	check_start "$T/recorded/level-$level" vanishes 3 1
done
end
