#!/bin/sh
# test_recovered_server.sh: a server does not found a young group again whose
# replica was moved out of its directory, before or after a recovery.
# no-tls: starts raftd by hand
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71
export RAFT_TIMEOUT=60s

is_lost() { # COUNT
	[ "$(grep -c 'event=group.lost group=2' "$RAFT_LAB/2.log")" -eq "$1" ]
}
has_level() {
	raftctl -s "unix:$T/c" status -j | jq_true '.level >= 14'
}
serve() { # at the highest level
	raftd -n 2 -d "$dir" -p "$peer" -c "unix:$T/c" 2>>"$RAFT_LAB/2.log" &
	pid=$!
	child $pid
}

# At this level, group 1 does not learn that a group has had a leader.
lab -n 2 -- --level-max 13
dir=$RAFT_LAB/2
raftctl wait healthy >/dev/null
peer=$(raftctl members -j | jq -r 'select(.id == 2).address')
raftctl group add --on 2 young >/dev/null
ok "the group has data" raftctl -g young put k v
raftlab kill 2
mv "$dir/groups/2" aside
raftlab start 2
ok "the server reports the missing replica" wait_for 30 is_lost 1
ok "it creates no empty one" test ! -e "$dir/groups/2/identity"
raftctl put after creation
raftlab kill 1 2

raftctl recover plan --all "$dir" >plan.json 2>plan.err
ok "the server is recovered" raftwal recover --all --plan plan.json --write \
    --confirm "$(jq -r .cluster plan.json)" "$dir" || show plan.err
serve
ok "the feature level rises" wait_for 30 has_level
wait_for 30 is_lost 2
kill "$pid"
wait "$pid"
serve
ok "the recovered server reports the missing replica" wait_for 30 is_lost 3
ok "it creates no empty one either" test ! -e "$dir/groups/2/identity"
end
