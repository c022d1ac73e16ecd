#!/bin/sh
# test_recover_judged.sh: recover plan judges each replica as its server would,
# and a recovery lists the groups again whose creation group 1 has lost.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71
export RAFT_TIMEOUT=30s RAFT_ELECTION=1s

plan() { # DIR...
	raftctl recover plan --all "$@" >plan.json
}
row() { # NAME FILTER
	jq -r --arg name "$1" ".groups[] | select(.name == \$name) | $2" plan.json
}
has_stored() { # DIR VALUE
	raftwal export "$1" | jq_true -s "any(.op.value == \"$2\" and .committed)"
}
has_place() {
	raftctl group ls -j |
	    jq_true 'select(.name == "moved") | [.members[].server] == [1]'
}
knows_more_than() { # DIR: server 1 remembers a later entry of server 2
	raftwal stat "$RAFT_LAB/1" | jq_true --argjson last \
	    "$(raftwal stat "$1" | jq '.groups[0].last')" \
	    'any(.peers[]; .id == 2 and .last > $last)'
}
is_exposed() { # DIR
	raftctl -j recover plan "$(client_of 1)" "$1" |
	    jq_true '[.survivors[].quarantined] == [false, true]'
}
keeps_majority() { # DIR
	raftctl recover plan "$(client_of 1)" "$1" 2>&1 |
	    grep 'no recovery is needed'
}
has_no_vote() { # DIR
	raftwal stat "$1" | jq_true .identity.quarantined
}
fresh() { # ID...
	for id; do rm -rf "$id" && cp -r "saved/$id" "$id"; done
}

lab -n 3
make_groups() { # with the numbers 2 to 5
	raftctl wait healthy && raftctl group add twice &&
	    raftctl group add --on 3 moved && raftctl -g moved put k old &&
	    raftctl put before the-lost-entries && raftctl group rm twice &&
	    raftctl group add --on 2,3 twice && raftctl -g twice put k v &&
	    raftctl group add --streams logs && raftctl -g logs append web line &&
	    raftctl wait healthy && raftctl transfer 1
}
ok "the cluster has groups" make_groups
cp -r "$RAFT_LAB/3/groups/3" former
ok "a lone replica moves" raftctl group move moved 3 1
wait_for 30 has_place
raftlab pause 2
cp -r "$RAFT_LAB/2" paused
raftlab resume 2
raftctl transfer 1 >/dev/null
raftctl put k last
for id in 1 2 3; do
	wait_for 30 has_stored "$RAFT_LAB/$id" last
done
wait_for 30 test ! -e "$RAFT_LAB/3/groups/3/identity"
raftlab kill 2
ok "the leader remembers what server 2 had" wait_for 30 knows_more_than paused
raftlab kill 1 3
mkdir saved
cp -r "$RAFT_LAB/1" "$RAFT_LAB/2" "$RAFT_LAB/3" saved

# ---- a copy of a paused server ----------------------------------------------

fresh 1 2 3
ok "the plan succeeds for servers that have only crashed" plan 1 2 3
is "no group needs a recovery" \
    "$(jq -r '.groups[].state' plan.json | grep -v removed | sort -u)" majority
must_fail "two of them are a majority" 1 raftctl recover plan 1 2
ok "a copy of a paused server does not count" raftctl -j recover plan 1 paused
is "the plan marks the copy" \
    "$(jq -c '[.survivors[].quarantined]' "$T/tap.out")" '[false,true]'
raftlab start 1
ok "a running server exposes the copy, too" wait_for 30 is_exposed paused
ok "it does not blame the proper directory" keeps_majority 2
raftlab kill 1

# The status of a running server has fewer keys than raftwal prints.  Omit them,
# and pretend that server 2 has got a new disk since server 1 last met it.
mkdir brief
cp "$(command -v raftctl)" brief
cat >brief/raftwal <<'EOF'
#!/bin/sh
raftwal "$@" | jq -c 'del(.identity.life_boot, .identity.nonces, .peers[].nonce) |
    if .identity.id == 2 then .identity += {life: 999, uuid: ("0" * 32)}
    else . end'
EOF
chmod +x brief/raftwal
like "an outdated record does not count without these keys" \
    "$(brief/raftctl recover plan 1 2 2>&1)" "*no recovery is needed"

# ---- a directory without a vote ---------------------------------------------

raftd -n 9 -d "$T/new" -p "unix:$T/p9" -c "unix:$T/c9" --join "unix:$T/p0" \
    2>new.log &
child $!
ok "stat reports a server that no leader has checked" wait_for 30 has_no_vote new

# ---- a replica that was moved away ------------------------------------------

rm -r 3/groups/3
cp -r former 3/groups/3
must_fail "the plan fails if only a former replica is left" 1 plan 2 3
like "it names that replica" "$(row moved '.state, .problems[]')" \
    "recover*'3/groups/3' may be an old copy*newer members*"

# ---- groups whose creation is lost ------------------------------------------

dir=$RAFT_LAB/3
wal=$(grep -l the-lost-entries "$dir"/wal/*.wal | head -n 1)
at=$(grep -abo the-lost-entries "$wal" | head -n 1 | cut -d: -f1)
printf XXXXX | dd of="$wal" bs=1 seek="$at" conv=notrunc 2>/dev/null
must_fail "the plan fails if group 1 has lost creations" 1 plan "$dir"
like "it lists a group again" "$(row logs '.problems[]')" "*lists it again*"
like "it does not list a name twice" "$(row twice '.problems[]')" \
    "*cannot list it again*"
ok "the server is recovered" raftwal recover --all --plan plan.json --write \
    --confirm "$(jq -r .cluster plan.json)" "$dir"
raftlab start 3
RAFT_ENDPOINTS=$(client_of 3)
export RAFT_ENDPOINTS
is "the group has its records" "$(raftctl -g logs tail --all web)" line
is "the list has the group, and keeps the older namesake of the other" \
    "$(raftctl -t 2s group ls -j 2>/dev/null | jq -r '"\(.group)=\(.name)"' |
	grep '=[tl]' | xargs)" "2=twice 5=logs"
like "it remains a stream group, with three first members" \
    "$(raftctl get raftkit/groups/5)" "logs * streams 1=*,2=*,3=*"
is "its number is not assigned again" "$(raftctl get raftkit/groups)" 5
like "the unlisted group is a problem of the server" \
    "$(raftctl status -j | jq -r '.problems[]')" "*lacks a group of this server*"
end
