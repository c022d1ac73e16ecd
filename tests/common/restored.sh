#!/bin/sh
# restored.sh: run a cluster from a backup.  Source it after lib.sh.
#
#	restore_cluster FILE NAME COUNT [OPTION]
#						create COUNT servers in $T/NAME
#	start_restored NAME [OPTION...]		start them; set $restored to
#						their client addresses
#	stop_restored				stop them and wait

# The condition for which start_restored waits.
restored_goal=healthy

restore_cluster() { # FILE NAME COUNT [OPTION]
	# shellcheck disable=SC2046 # one word for each member
	raftsnap restore ${4:+"$4"} "$1" "$T/$2" \
	    $(seq "$3" | sed "s|.*|--member=&=unix:$T/$2.&.p|")
}

start_restored() { # NAME [OPTION...]
	restored_name=$1 restored='' restored_pids=
	shift
	for restored_dir in "$T/$restored_name"/*; do
		restored_id=${restored_dir##*/}
		restored_at=$T/$restored_name.$restored_id
		raftd -n "$restored_id" -d "$restored_dir" -p "unix:$restored_at.p" \
		    -c "unix:$restored_at.c" "$@" 2>>"$restored_at.log" &
		child $!
		restored_pids="$restored_pids $!"
		restored=${restored:+$restored,}unix:$restored_at.c
	done
	ok "the restored cluster '$restored_name' becomes $restored_goal" \
	    raftctl -s "$restored" -t 60s wait "$restored_goal" ||
	    show "$T/$restored_name".*.log
}

stop_restored() {
	# shellcheck disable=SC2086 # a list
	kill $restored_pids && wait $restored_pids
	is "the restored servers log no damage and no failed check" \
	    "$(grep -hE 'damaged|Sanitizer|runtime error:|Assertion' \
	    "$T/$restored_name".*.log)" ""
}

# Print the feature level in the header of a snapshot, see raftsnap(5).
snapshot_level() { # <SNAPSHOT
	od -An -j 104 -N 1 -t u1 | tr -d ' '
}

# Print the Kafka addresses of the restored servers.
restored_brokers() {
	for restored_at in $(echo "$restored" | tr , ' '); do
		raftctl -t 20s -s "$restored_at" status -j | jq -r .kafka
	done | paste -sd , -
}

# Start `raftsnap save --streams FILE`, and return when it has taken the
# snapshot of group 1.  It cannot write this snapshot until resume_save.
pause_save() { # FILE [OPTION...]
	paused_file=$1
	shift
	head -c 300000 /dev/urandom | raftctl -t 20s put larger-than-a-pipe -
	rm -f "$T/paused" && mkfifo "$T/paused"
	raftsnap -t 30s "$@" save --streams - >"$T/paused" 2>"$T/paused.err" &
	paused_pid=$!
	child $!
	exec 8<"$T/paused"
	dd bs=1 count=1 <&8 >"$paused_file" 2>/dev/null
}

# Let the save finish, and return its exit status.
resume_save() {
	cat <&8 >>"$paused_file"
	exec 8<&-
	cat "$T/paused.err" >&2 # complete, because the pipe has closed
	wait "$paused_pid"
}
