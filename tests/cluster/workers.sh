#!/bin/sh
# workers.sh: background workers for the tests torture and upgrade, which source
# this file.
#
# Each worker runs until the file $T/stop exists.  It appends a JSON object to
# $T/did for each action, with its name in "what" and its exit status in
# "status".  Most failures are expected under faults.  Workers write real errors
# to $T/wrong.
# shellcheck disable=SC2154 # T is of the library of tests

did() { # WHAT STATUS
	printf '{"what":"%s","status":%s}\n' "$1" "$2" >>"$T/did"
}

working() {
	[ ! -e "$T/stop" ]
}

try() { # WHAT COMMAND...
	try_what=$1
	shift
	timeout 30 "$@" >/dev/null 2>"$T/try.err.$try_what"
	try_status=$?
	did "$try_what" $try_status
	return $try_status
}

# draw BELOW: set drawn to the next pseudo-random number below BELOW.  The same
# seed gives the same numbers.
draw() {
	drawn_seed=$(((drawn_seed * 1103515245 + 12345) % 2147483648))
	drawn=$((drawn_seed / 65536 % $1))
}

# guest ID HOST: start a server with a new id outside of the lab.  It joins,
# gets a vote, and is removed again.
guest() {
	dir=$T/guest
	rm -rf "$dir"
	raftd -n "$1" -d "$dir" -p "$2:$((20000 + $1))" -c "unix:$T/guest.sock" \
	    --join "$(raftlab ps -j | jq -r .peer | paste -sd,)" \
	    </dev/null >>"$T/guest.log" 2>&1 &
	guest_pid=$!
	tries=0
	while working && [ $tries -lt 5 ]; do
		tries=$((tries + 1))
		try add raftctl -t 5s add "$1=$2:$((20000 + $1))" && break
		sleep 0.3
	done
	working && try vote raftctl -t 10s wait member "$1" voter
	sleep 0.5
	tries=0
	# Retry the removal, or the next guest would exceed the member limit.
	while [ $tries -lt 100 ]; do
		tries=$((tries + 1))
		try remove raftctl -t 5s remove "$1" && break
		raftctl -t 5s members -j >"$T/guests" 2>/dev/null &&
		    ! jq_true "select(.id == $1)" "$T/guests" >/dev/null && break
		sleep 0.3
	done
	kill -s KILL $guest_pid 2>/dev/null
	wait $guest_pid 2>/dev/null
}

work_members() { # SEED SERVERS HOST: HOST is the address of the guests
	drawn_seed=$1 guests=0
	while working; do
		draw 8
		turn=$drawn
		draw "$2"
		id=$((drawn + 1))
		case $turn in
		[01]) try transfer raftctl -t 5s transfer ;;
		[23])
			try demote raftctl -t 5s demote $id
			sleep 0.3
			try promote raftctl -t 5s promote $id
			;;
		4) try transfer-to raftctl -t 5s transfer $id ;;
		5) try promote raftctl -t 5s promote $id ;;
		*)
			guests=$((guests + 1))
			guest $(($1 % 1000 * 100 + guests + 100)) "$3"
			;;
		esac
		sleep 0.7
	done
}

work_snapshots() { # SEED SERVERS
	drawn_seed=$1
	while working; do
		draw "$2"
		try snapshot raftctl -s "$(client_of $((drawn + 1)))" -t 5s \
		    snapshot
		sleep 1
		if try save raftsnap save -d "$RAFT_LAB/$((drawn + 1))" \
		    "$T/saved"; then
			try verify raftsnap verify "$T/saved" ||
			    echo "a snapshot that was saved is bad" \
				>>"$T/wrong"
		fi
		rm -f "$T/saved"
		sleep 1
	done
}

# Take the lock repeatedly, and report an error if another worker holds it at
# the same time.  Several of these workers compete for the lock.
work_lock() { # NAME
	while working; do
		# shellcheck disable=SC2016 # for the shell inside
		try lock raftctl -t 10s lock -w 5s --ttl 3s "$1" -- sh -c '
			flock -n "$1" sleep 0.05 || {
				echo "two hold a lock" >>"$2"
				exit 9
			}' _ "$T/locked" "$T/wrong"
		sleep 0.05
	done
}

has_locks() {
	raftctl --help | grep -q '^  lock '
}

# Watch all keys of a round and append the changes to a file.  A server that got
# a snapshot lacks earlier changes.  The worker then continues with the next
# server from the same revision.  It uses no cursor file, because a sync for
# each revision is too slow for this load.
work_watch() { # PREFIX FILE ENDPOINTS REV
	ends=$3
	while working; do
		since=$(grep -v '"type":"compacted"' "$2" | tail -n 1 |
		    jq -r '.rev // empty')
		raftctl -s "$ends" watch -j --prefix --since "${since:-$4}" \
		    "$1" >>"$2" 2>"$2.err" &
		echo $! >"$2.pid"
		wait $! 2>/dev/null # hide the shell's kill message
		did watch $?
		ends=${ends#*,},${ends%%,*}
		sleep 0.1
	done
}
