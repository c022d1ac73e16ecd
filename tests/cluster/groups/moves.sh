# moves.sh: functions for the tests of moves.  Source it after lib.sh.
# shellcheck shell=sh

# Print the servers of each group's members; a learner has the prefix "+".
placed() {
	raftctl group ls -j | jq -rs 'map(.name + "=" + (.members |
	    sort_by(.server) |
	    map((if .voter then "" else "+" end) + "\(.server)") |
	    join(","))) | join(" ")'
}

has_no_changes() {
	changes=$(raftctl group changes -j) && [ -z "$changes" ]
}

is_settled() { # PLACEMENT
	has_no_changes && [ "$(placed)" = "$1" ]
}

settles() { # NAME PLACEMENT
	ok "$1" wait_for 60 is_settled "$2" ||
	    note "$(placed; raftctl group changes -j)"
}

# Give a group two megabytes, which a new replica can get only as a snapshot.
fill() { # GROUP SERVER...
	filled=$1
	shift
	for n in 1 2 3 4 5 6 7 8; do
		head -c 250000 /dev/urandom | raftctl -g "$filled" put "blob/$n" -
	done
	for server; do
		raftctl -s "$(client_of "$server")" -g "$filled" get blob/8 &&
		    raftctl -s "$(client_of "$server")" -g "$filled" compact
	done >/dev/null
}

state_of_cluster() {
	raftctl members -j | jq -c '[.id, .voter]'
	raftctl group ls -j | jq -c '[.name, .leader, [.members[].id]]'
}
has_begun() {
	! has_no_changes || [ "$(state_of_cluster)" != "$before" ]
}

# Kill a command when its change has begun.  It cannot have finished by then,
# because its output goes to a full pipe.
kill_halfway() { # ARGUMENT...
	before=$(state_of_cluster)
	rm -f "$T/full" && mkfifo "$T/full" && exec 9<>"$T/full" || return
	dd if=/dev/zero of="$T/full" bs=4096 count=1024 oflag=nonblock \
	    2>/dev/null
	raftctl -j "$@" >&9 &
	killed=$!
	child $killed
	wait_for 60 has_begun
	kill -s KILL $killed
	wait $killed
	killed=$?
	exec 9>&-
	[ $killed -eq 137 ]
}
