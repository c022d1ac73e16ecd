#!/bin/sh
# test_can_stop.sh: health, doctor, `group ls` and the metrics agree on the
# failures that each group survives.
# long: starts five servers with four groups
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cluster/groups/moves.sh"
small_segments
export RAFT_TIMEOUT=60s

can_lose() {
	raftctl group ls -j | jq -rs \
	    'map("\(.name)=\(.can_lose_servers),\(.can_lose_zones)") |
	    join(" ")'
}
has_tolerance() { # EXPECTED
	[ "$(can_lose)" = "$1" ]
}
tolerates() { # NAME EXPECTED
	ok "$1" wait_for 60 has_tolerance "$2" || note "$(can_lose)"
}
# Print the groups that forbid a stop.
obstacles() { # OPTION...
	patient health -j "$@" | jq -r 'select(.ok | not).what' | xargs
}
# A group also objects while one of its members is slow.
dead=0
are_others_in_sync() {
	members_show "all(.in_sync or .id == $dead)" &&
	    raftctl group ls -j | jq -se --argjson dead $dead \
	    'all(.ok and all(.members[]; .in_sync or .server == $dead))'
}
forbids() { # NAME GROUPS OPTION...
	wait_for 60 are_others_in_sync
	is "$1" "$(shift 2 && obstacles "$@")" "$2"
}
allows() { # NAME OPTION...
	allowed=$1
	shift
	ok "$allowed" raftctl health "$@"
}
notes() {
	raftctl doctor -j | jq -r 'select(.what == "failures" and .ok).detail'
}
metrics() {
	for id in 1 2 3 4 5; do
		curl -s "http://$(raftctl -s "$(client_of $id)" status -j |
		    jq -r .http)/groups/metrics"
	done | grep '^raftd_failures_tolerated.*"near"' | sort
}
add_server() { # ID
	raftlab add -- --wait >/dev/null 2>&1
	RAFT_ENDPOINTS=$RAFT_ENDPOINTS,$(client_of "$1")
}

lab -n 1 -- --election 2s --http 127.0.0.1:0
raftctl group add grows >/dev/null
raftctl group add -r 1 one >/dev/null
must_fail "the only server cannot stop" 1 raftctl health --can-stop 1
must_fail "nor does waiting help" 124 raftctl -t 1s wait --can-stop 1 healthy
must_fail "a stop goes with no other condition" 64 \
    raftctl wait --can-stop 1 leader
add_server 2
add_server 3
settles "only a group without a chosen size grows" "grows=1,2,3 one=1"
raftctl wait healthy
like "doctor names the group with one copy" "$(raftctl doctor -j)" \
    "*group 'one' has one replica*"
forbids "that group needs its server" "group one" --can-stop 1
must_fail "even if another group is selected" 1 \
    raftctl -g grows health --can-stop 1
allows "another server can stop" --can-stop 2
forbids "but not two of three" "group 1 group grows" --can-stop 2 --can-stop 3
must_fail "an unknown server gets no yes" 1 raftctl health --can-stop 9
must_fail "nor does an unknown zone" 1 raftctl health --can-stop-zone a
must_fail "an ID must be a number" 64 raftctl health --can-stop a

# ---- zones ------------------------------------------------------------------

add_server 4
add_server 5
raftctl group rm one
raftctl group add --on 1,2,4 near >/dev/null
tolerates "five servers do not help three replicas" "grows=1,null near=1,null"
raftctl tune --zone a 1
raftctl tune --zone b 2
forbids "a server without a zone may be in any" \
    "group 1 group grows group near" --can-stop-zone b
raftctl tune --zone c 3
raftctl tune --zone b 4
raftctl tune --zone c 5
tolerates "group ls counts the zones" "grows=1,1 near=1,0"
raftctl wait healthy
is "doctor agrees" "$(notes)" \
    "group 1 can survive the loss of 2 servers or 1 zone
group grows can survive the loss of 1 server or 1 zone
group near can survive the loss of 1 server or 0 zones; spread the replicas \
with 'raftctl group balance'"
is "the metrics agree" "$(metrics)" \
    'raftd_failures_tolerated{group="near",kind="server"} 1
raftd_failures_tolerated{group="near",kind="zone"} 0'
forbids "a zone with a majority cannot stop" "group near" --can-stop-zone b
allows "another zone can" --can-stop-zone c

# ---- faults -----------------------------------------------------------------

raftlab kill 4
dead=4
forbids "a dead replica does not count" "group near" --can-stop 1
allows "its own server can stop" --can-stop 4
like "wait names the last cause" "$(raftctl -t 3s wait --can-stop 1 2>&1)" \
    "*'--can-stop 1' is still false*group near*server 4 is not in sync*"
raftctl wait --can-stop 1 &
waiter=$!
raftlab start 4
ok "wait ends when the replica is back" wait $waiter
is "and not before" "$(raftctl -g near members -j | jq -s 'all(.in_sync)')" true

raftctl group add --on 4 lone >/dev/null
raftctl wait healthy
raftlab kill 4
raftctl wait leader
allows "a group that is down lets its dead server stop" --can-stop 4
allows "and a server that it does not use" --can-stop 5
raftlab kill 2
raftctl -g grows wait leader
like "but not the server of its last running replica" \
    "$(obstacles --can-stop 1)" "*group near*"
raftlab start 2 4
raftctl wait healthy
raftctl group rm lone

ok "the command of raftkit-setup(7) adds replicas" sh -ec "$(sed -n \
    '/range(5 /,/group grow/p' "$top/man/raftkit-setup.7")"
tolerates "five replicas survive two failures" "grows=2,1 near=2,1"
raftctl wait healthy
allows "two servers can then stop" --can-stop 1 --can-stop 2
raftlab kill 1 2
ok "and the groups commit without them" raftctl -g near put fruit fig
end
