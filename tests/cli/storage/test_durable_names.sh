#!/bin/sh
# test_durable_names.sh: a server syncs the parents of its directories, even if
# another program created the directories.
# check-all: needs strace
. "$(dirname "$0")/../../common/lib.sh"

if ! strace -y -o /dev/null true 2>/dev/null; then
	skip "durable directory names" "strace may not trace"
	end
fi

# LeakSanitizer does not work under strace.
traced() { # NUMBER
	ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 strace -f -qq -y \
	    -o "$T/trace.$1" -e trace=mkdir,mkdirat,fsync,execve \
	    raftd -n 1 -d "$T/in/dir" -p "unix:$T/p" -c "unix:$T/s" \
	    --bootstrap "1=unix:$T/p" 2>"$T/log.$1" &
	tracer=$!
	child $tracer
	wait_for 60 raftctl -t 1s status
}
# Stop the server, not strace.
stopped() {
	kill "$(awk '{ print $1; exit }' "$T/trace.$1")" 2>/dev/null
	wait_for 60 gone "$tracer"
}
# Print "synced" if the trace has an fsync of DIRECTORY after the first line
# that matches PATTERN and before the mkdir of a group directory.  The closing
# parenthesis of a call is on a later line if another thread makes a call.
synced() { # NUMBER DIRECTORY PATTERN
	awk -v dir="<$2>" -v behind="$3" '
	$0 ~ behind { seen = 1; next }
	seen && /mkdir.*\/groups\/[0-9]/ { exit }
	seen && /fsync/ && index($0, dir) { print "synced"; exit }' "$T/trace.$1"
}

RAFT_ENDPOINTS=unix:$T/s
export RAFT_ENDPOINTS
mkdir -p "$T/in/dir"
ok "a server starts in an existing directory" traced 1
is "the server syncs the parent of its directory" \
    "$(synced 1 "$T/in" execve)" synced
ok "group add succeeds" raftctl -t 30s group add more
ok "the new group accepts a write" \
    wait_for 60 raftctl -t 1s -g more put key value
is "the server syncs the parent of groups/ before it creates a group" \
    "$(synced 1 "$T/in/dir" 'mkdir.*/groups"')" synced
ok "the server stops on SIGTERM" stopped 1
# A restart must sync again: the server may have died between mkdir and fsync.
ok "the server starts again" traced 2
ok "the group is readable after the restart" \
    wait_for 60 raftctl -t 1s -g more get key
is "the restarted server syncs both parent directories again" \
    "$(synced 2 "$T/in" execve) $(synced 2 "$T/in/dir" \
	'mkdir.*/groups"')" "synced synced"
ok "the restarted server stops on SIGTERM" stopped 2
end
