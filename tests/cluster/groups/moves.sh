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

# Print what a command changes, but not what an election or a stall does.
state_of_cluster() {
	raftctl members -j | jq -c '[.id, .voter]'
	raftctl group changes -j | jq -c 'select(.asked) | [.group, .from, .to]'
	raftctl group ls -j | jq -c '[.name, (.servers | sort)]'
}
has_begun() {
	[ "$(state_of_cluster)" != "$before" ]
}
# Until a group has reported its members, raftctl takes the steps itself.
has_records() {
	raftctl group ls -j | jq_true -s 'all(.ok and .moves != null)'
}

# Start a command as process $blocked, and wait until it changes the members of
# a group.  It cannot finish, because it prints to a full pipe, descriptor 9.
start_blocked() { # ARGUMENT...
	wait_for 60 has_records
	before=$(state_of_cluster)
	rm -f "$T/full" && mkfifo "$T/full" && exec 9<>"$T/full" || return
	dd if=/dev/zero of="$T/full" bs=4096 count=1024 oflag=nonblock \
	    2>/dev/null
	raftctl -j "$@" >&9 &
	blocked=$!
	child $blocked
	wait_for 60 has_begun
}

# Kill a command when its change has begun.
kill_halfway() { # ARGUMENT...
	start_blocked "$@" || return
	kill -s KILL $blocked
	wait $blocked
	killed=$?
	exec 9>&-
	[ $killed -eq 137 ]
}
