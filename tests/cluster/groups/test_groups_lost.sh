#!/bin/sh
# test_groups_lost.sh: a replica that loses its files while its server runs
# joins its group again.  After a second bootstrap, it could vote at once.
. "$(dirname "$0")/../../common/lib.sh"
export RAFT_TIMEOUT=60s

# Replace the directory of the replica on server 2 by DIR, and kill its process.
lose_files() { # DIR
	pid=$(sed -n 's/.*event=group.start group=2 .*pid=//p' \
	    "$RAFT_LAB/2.log" | tail -n 1)
	kill -s STOP "$pid"
	rm -r "${RAFT_LAB:?}/2/groups/2"
	mv "$1" "$RAFT_LAB/2/groups/2"
	kill -s KILL "$pid"
}
has_waited() { # COUNT
	[ "$(grep -c 'event=group.lost group=2 ' "$RAFT_LAB/2.log")" -eq "$1" ]
}
has_key() {
	[ "$(raftctl -t 2s -s "$(client_of 2)" -g jobs get --read stale k)" = v ]
}

# Make the directory of a replica that has not met its group yet.
mkdir "$T/empty"
raftd -n 2 -d "$T/joining" -c "unix:$T/sock" -p "unix:$T/peer" \
    --join "unix:$T/nobody" 2>"$T/joining.log" &
joiner=$!
child $joiner
ok "a server begins to join" wait_for 30 grep -q event=serving "$T/joining.log"
kill $joiner
wait $joiner

lab -n 3
ok "a group is added" raftctl group add jobs
ok "the group stores a key" raftctl -g jobs put k v
ok "server 2 has the key" wait_for 30 has_key
round=0
for dir in empty joining; do
	round=$((round + 1))
	lose_files "$T/$dir"
	ok "$dir: the replica does not bootstrap again" \
	    wait_for 30 has_waited $round
	ok "$dir: the replica gets the key from its group" wait_for 30 has_key
done
ok "the cluster is healthy again" raftctl wait healthy
end
