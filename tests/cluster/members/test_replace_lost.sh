#!/bin/sh
# test_replace_lost.sh: one command replaces a lost server in all groups, at the
# same address or a new one, and continues after an interruption.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=60s RAFTKIT_TLS=1 RAFT_ACCESS="$T/access"

echo 'cn:admin admin' >"$RAFT_ACCESS"
lab -n 3
peer1=$(server_field 1 peer) peer2=$(server_field 2 peer)
peer3=$(server_field 3 peer)

# Start a new server with the addresses and certificates of a lost one.
reinstall() { # OLD NEW
	tls=$RAFT_LAB/tls/$1
	raftd -n "$2" -d "$T/$2" -p "$(server_field "$1" peer)" \
	    -c "$(client_of "$1")" --join "$peer1,$peer2,$peer3" \
	    --peer-tls-ca "$tls/peer-ca.pem" --peer-tls-cert "$tls/peer.pem" \
	    --peer-tls-key "$tls/peer.pem" \
	    --client-tls-ca "$tls/client-ca.pem" \
	    --client-tls-cert "$tls/server.pem" \
	    --client-tls-key "$tls/server.pem" 2>"$KEPT_LOGS/$2.log" &
	child $!
}
# Print the members of group 1, and the servers of each other group.
servers() {
	{ raftctl members -j && raftctl group ls -j; } | jq -rs '
	    def ids: map(if .voter then .id else "learner" end) | sort;
	    [(map(select(.role)) | ids),
	    (.[].members // empty | map(.id = .server) | ids)] |
	    map(tojson) | join(" ")'
}
has_servers() { # LIST
	[ "$(servers)" = "$1" ]
}
is_placed() { # NAME LIST
	ok "$1" wait_for 30 has_servers "$2" || note "$(servers)"
}
is_advised() { # ARGUMENT...
	raftctl "$@" 2>&1 | grep -F "'raftctl replace 2 12=$peer2'"
}
is_missed() { # ID
	raftctl members -j | jq_true "select(.id == $1).link_error"
}

raftctl wait healthy >/dev/null
raftctl tune --zone south --priority 1 2
raftctl group add orders >/dev/null
raftctl group add --streams logs >/dev/null
raftctl -g orders put k v
echo record | raftctl -g logs append t >/dev/null
like "a table shows the kind of each group" "$(raftctl -o text group ls)" \
    '*KIND*orders*kv*logs*streams*'

# ---- the same address -------------------------------------------------------

must_fail "a running server keeps its address" 1 raftctl replace 2 12="$peer2"
raftctl group add --on 1,2 pair >/dev/null
raftlab kill 2
wait_for 30 is_missed 2
must_fail "replace fails without the new server" 69 \
    raftctl -t 1s replace --keep-replicas 2 12="$peer2"
reinstall 2 12
ok "add names the command" wait_for 30 is_advised add 12="$peer2"
must_fail "replace refuses another server at the address" 1 \
    raftctl replace 2 13="$peer2"
must_fail "replace refuses if a group has no majority" 69 \
    raftctl -t 2s replace 2 12="$peer2"
raftctl -t 5s group rm pair 2>/dev/null
ok "remove names the command" wait_for 30 is_advised remove 2
ok "group drain names the command" wait_for 30 is_advised group drain 2
is "a dry run prints the groups and the future voters" \
    "$(raftctl replace -n 2 12="$peer2" |
    jq -c '.group // .plan.after.voters' | xargs)" "orders logs [1,3,12]"
is_placed "nothing has changed so far" '[1,2,3] [1,2,3] [1,2,3]'

ok "replace gives the address to the new server" raftctl replace 2 12="$peer2"
is "it has waited for the replicas, which are new members" "$(for group in orders logs; do
	raftctl -g $group members -j; done |
    jq -c --arg at "$peer2" 'select(.address == $at) |
	[.id % 1000, .link_error, .quarantined]' | xargs)" \
    '[12,null,false] [12,null,false]'
is "the new server has the zone and the priority of the old one" \
    "$(raftctl members -j | jq -c 'select(.id == 12) | [.zone, .priority]')" \
    '["south",1]'
is_placed "the new server votes in all groups" '[1,3,12] [1,3,12] [1,3,12]'
ok "the cluster is healthy" raftctl wait healthy
ok "a repetition succeeds" raftctl replace 2 12="$peer2"
must_fail "a server that never was a member cannot be replaced" 1 \
    raftctl replace 9 12="$peer2"

raftlab kill 3
reinstall 3 13
must_fail "a removed ID is refused before any change" 1 \
    raftctl replace 3 2="$peer3"
raftctl remove -w --keep-replicas 3 2>/dev/null
like "replace adds no voter for a server that was removed earlier" \
    "$(raftctl replace 3 13="$peer3" 2>&1; echo " $?")" \
    "*'raftctl add 13=$peer3'* 1"
raftctl add 13="$peer3"
ok "replace continues after that command" raftctl replace 3 13="$peer3"
is_placed "both new servers vote" '[1,12,13] [1,12,13] [1,12,13]'

# ---- a new address ----------------------------------------------------------

ok "a server with a new address joins" raftlab add -- --learner --wait
RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of 4)
peer4=$(server_field 4 peer)
must_fail "an outdated command promotes no learner" 1 \
    raftctl replace 2 4="$peer4"
raftctl group add --on 1,4,12 shared >/dev/null
like "replace takes no voter from a group" \
    "$(raftctl replace -n 1 4="$peer4" 2>&1; echo " $?")" \
    "*'raftctl -g shared remove 1'* 1"
raftctl group rm shared
ok "remove names group drain if a server is free" wait_for 30 sh -c \
    "raftctl remove 1 2>&1 | grep -F \"'raftctl group drain 1'\""
ok "a move stops after its first step" \
    wait_for 30 raftctl -g orders add --learner 9004="$peer4"
raftlab kill 1
ok "replace moves the replicas" raftctl replace 1 4="$peer4"
is_placed "only new servers are left" '[4,12,13] [4,12,13] [4,12,13]'
ok "a repetition succeeds" raftctl replace 1 4="$peer4"

raftlab add -- -n >/dev/null
raftlab kill 4
raftctl remove -w --keep-replicas 4 2>/dev/null
peer5=$(server_field 5 peer)
raftctl add 5="$peer5"
ok "replace finds the replicas of a removed server" raftctl replace 4 5="$peer5"
is_placed "it has moved them" '[5,12,13] [5,12,13] [5,12,13]'
ok "the cluster is healthy at the end" raftctl wait healthy
is "all data is there" \
    "$(raftctl -g orders get k) $(raftctl -g logs tail -n 1 t)" "v record"

# Server 12 still runs and leads, so group 1 cannot reach these groups.
raftlab add -- --wait >/dev/null
for group in orders logs; do
	raftctl -g $group transfer "$(raftctl -g $group members -j |
	    jq 'select(.id % 1000 == 12).id')" >/dev/null
done
raftctl remove -w --keep-replicas 12 2>/dev/null
ok "replace moves the replicas of a removed server that leads" \
    raftctl replace 12 6="$(server_field 6 peer)"
is_placed "that server has no replica any more" '[5,6,13] [5,6,13] [5,6,13]'
end
