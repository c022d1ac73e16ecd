#!/bin/sh
# test_recovered_server.sh: a recovered server does not found a young group
# again whose replica was moved out of its directory.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71
export RAFT_TIMEOUT=60s

# At this level, group 1 does not learn that a group has had a leader.
lab -n 2 -- --level-max 13
raftctl wait healthy >/dev/null
raftctl group add --on 2 young >/dev/null
ok "the group has data" raftctl -g young put k v
raftctl put after creation
raftlab kill 1 2

dir=$RAFT_LAB/2
raftctl recover plan --all "$dir" >plan.json 2>plan.err
ok "the server is recovered" raftwal recover --all --plan plan.json --write \
    --confirm "$(jq -r .cluster plan.json)" "$dir" || show plan.err
mv "$dir/groups/2" aside
raftlab start 2
ok "it reports the missing replica" \
    wait_for 30 grep -q 'event=group.lost group=2' "$RAFT_LAB/2.log"
ok "it creates no empty one" test ! -e "$dir/groups/2/identity"
end
