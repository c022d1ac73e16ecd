#!/bin/sh
# test_quiet_watch.sh: a watch resumes from a discarded revision if its keys
# have not changed, after a restart and after the installation of a snapshot.
. "$(dirname "$0")/../../common/lib.sh"

cd "$T" || exit 71
export RAFT_TIMEOUT=30s
# Print the first event's key, or the exit status.
resume() { # SERVER ARGUMENT...
	server=$1
	shift
	if raftctl -s "$(client_of "$server")" watch -j --once --stall 30s \
	    --since "$since" "$@" >event 2>/dev/null; then
		jq -r .key event
	else
		echo "status $?"
	fi
}
# A server keeps the log since its older snapshot, so take several.
discard_history() { # SERVER...
	for _ in 1 2 3; do
		raftctl put other 1 || return
		for server; do
			raftctl -s "$(client_of "$server")" compact \
			    >/dev/null || return
		done
	done
}
check_server() { # SERVER WHEN
	is "$2: a quiet prefix gets its next change" \
	    "$(resume "$1" --prefix app/config/)" app/config/new
	is "$2: so does an empty prefix" \
	    "$(resume "$1" --prefix app/empty/)" app/empty/new
	is "$2: so does an absent key" "$(resume "$1" app/leader)" app/leader
	is "$2: a discarded put ends the watch" \
	    "$(resume "$1" --prefix app/changed/)" "status 75"
	is "$2: a discarded deletion ends the watch" \
	    "$(resume "$1" --prefix app/deleted/)" "status 75"
}
small_segments

lab -n 3
ok "the cluster reaches level 16" wait_for 60 status_shows '.level >= 16'
printf 'put app/%s 1\n' config/a changed/a deleted/a deleted/b | raftctl shell
since=$(raftctl get -j app/deleted/b | jq .mod_rev)
raftlab stop 3
raftctl put app/changed/a 2
raftctl del app/deleted/b >/dev/null
seq 100 | sed 's|.*|put app/locks/& 1\ndel app/locks/&|' |
    raftctl shell >/dev/null
ok "two servers take snapshots" discard_history 1 2
raftlab stop 1
raftlab start 1
raftlab start 3
ok "the third server catches up" \
    raftctl -s "$(client_of 3)" get other
printf 'put app/%s 1\n' config/new empty/new leader changed/a deleted/a |
    raftctl shell
check_server 1 "after a restart"
check_server 3 "after an installation"

raftctl put other 2
raftctl compact "$(raftctl get -j other | jq .mod_rev)" >/dev/null
raftctl -s "$(client_of 1)" get other >/dev/null
is "a compaction by a client ends even a quiet watch" \
    "$(resume 1 --prefix app/never/)" "status 75"
end
