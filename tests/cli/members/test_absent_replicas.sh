#!/bin/sh
# test_absent_replicas.sh: tools tell a server that rightly has no replica of a
# group from one that has lost it, or that is down.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s

lab -n 3
raftctl wait healthy >/dev/null
for group in solo moved gone; do
	raftctl group add --on 3 $group >/dev/null
	raftctl -g $group put key value
done
raftctl group move moved 3 2 >/dev/null
raftctl group rm gone >/dev/null
raftctl wait healthy >/dev/null
for id in 1 2 3; do
	ok "raftwal check accepts server $id" raftwal check "$RAFT_LAB/$id"
done
raftctl -s "$(client_of 3)" compact >/dev/null
raftlab stop 3
ok "raftwal repair accepts a server that has given up replicas" \
    raftwal repair "$RAFT_LAB/3"

says() { # PATTERN RAFTCTL-ARGUMENT...
	pattern=$1
	shift
	raftctl "$@" >"$T/said" 2>&1
	[ $? -eq 1 ] && grep -q "$pattern" "$T/said" &&
	    ! grep -q 'no replica on this server' "$T/said"
}
names_cause() { # CAUSE
	for command in health 'hash --all'; do
		# shellcheck disable=SC2086 # several arguments
		ok "$command says that server 3 $1" wait_for 30 says \
		    "solo.*only replica is down; server 3 $1" $command ||
		    show "$T/said"
	done
}
names_cause 'does not respond'

rm -r "$RAFT_LAB/3/groups/2"
must_fail "raftwal check finds a lost replica by the snapshot of group 1" 4 \
    raftwal check "$RAFT_LAB/3"
is "it reports only that replica" "$(jq -r '.file // empty' "$T/out")" groups/2
raftlab start 3
names_cause 'does not run it'
end
