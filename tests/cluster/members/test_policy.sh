#!/bin/sh
# test_policy.sh: settings decide which server leads and how many servers must
# be in sync, and unsafe modes are active only on request.
# long: waits for several elections
# no-tls: adds servers on Unix sockets to its lab
. "$(dirname "$0")/../lib.sh"

phases() { # FILE: print the steps, except waits, which depend on timing
	jq -r 'select(.step != "wait") | .phase + ":" + .step' "$1" | uniq |
	    tr '\n' ' '
}

# joiner ID [RAFTD-OPTION...]: start a server that waits to be added, like
# raftlab add.
joiner() { # ID [RAFTD-OPTION...]
	one=$1
	shift
	raftd -n "$one" -d "$T/$one" -p "unix:$T/$one.peer" \
	    -c "unix:$T/$one.sock" --join "$(raftlab ps -j |
	    jq -s -r '[.[].peer] | join(",")')" "$@" 2>"$T/$one.log" &
	child $!
	RAFT_ENDPOINTS=$RAFT_ENDPOINTS,unix:$T/$one.sock
	export RAFT_ENDPOINTS
	wait_for 20 test -S "$T/$one.peer"
}

# A long election timeout keeps the leader in place if a disk stalls.
lab -n 3 -- --election 1s --min-insync 3

# ---- min-insync -----

ok "a write succeeds while all three servers are in sync" raftctl -t 10s put a 1
down=$(follower)
raftlab kill "$down"
# If a stall delays the last attempt, raftctl cancels it and reports that.
refused() {
	raftctl -t 2s put b 2 2>"$T/refused"
	[ $? = 75 ] && ! grep -q cancelled "$T/refused"
}
ok "a put exits with 75 if fewer servers than --min-insync are in sync" \
    wait_for 30 refused
like "the error message contains the number of servers in sync" \
    "$(cat "$T/refused")" '*fewer than 3 voters are in sync*min-insync*'
is "reads succeed with fewer servers in sync" "$(raftctl -t 10s get a)" 1
raftlab start "$down"
ok "a put succeeds once the third server is in sync again" \
    wait_for 20 raftctl -t 2s put a 3

# ---- a new server after log truncation, and the choice of the leader -----

i=0
while [ $i -lt 20 ]; do
	i=$((i + 1))
	raftctl put "key$i" "$i" || break
done
for id in 1 2 3; do
	ok "compact truncates the log of server $id" \
	    raftctl -t 20s -s "$(client_of $id)" compact -j
done
joiner 4 --election 1s --priority 7
ok "add adds a server that needs a snapshot" \
    raftctl -t 30s add --wait --zone south 4="unix:$T/4.peer"
has_it() {
	[ "$(raftctl -s "unix:$T/4.sock" get --read=stale key20)" = 20 ]
}
ok "the new server has all keys" wait_for 10 has_it
leads() { # ID
	[ "$(leader)" = "$1" ]
}
ok "the server with the highest --priority becomes leader" wait_for 40 leads 4
is "members prints the priority and zone of the new server" \
    "$(raftctl members -j |
    jq -c 'select(.id == 4) | [.priority, .zone, .voter]')" '[7,"south",true]'
ok "tune changes the priority, zone and name of a server" \
    raftctl -t 10s tune --priority 9 --zone north --name best 2
ok "the priority set by tune overrides --priority" wait_for 40 leads 2
is "members prints the values set by tune" "$(raftctl members -j |
    jq -c 'select(.id == 2) | [.priority, .zone, .name]')" '[9,"north","best"]'

# ---- output of a plan ------------------

ok "remove -n succeeds" raftctl remove -n 3
is "remove -n prints the quorum before, during and after the change" \
    "$(jq -c '.plan |
    [.before.quorum, (.during | map(.quorum)), .after.quorum]' "$T/tap.out")" \
    '[3,[3,2],2]'
is "remove -n removes no member" "$(raftctl members -j | wc -l)" 4

# ---- unsafe modes ----------------

safe=$RAFT_LAB
raftlab up -n 3 -- --election 2s --unsafe-early-vote --unsafe-no-joint \
    >"$T/up2" || tap 1 "servers with unsafe options start"
eval "$(cat "$T/up2")"
labs="$labs $RAFT_LAB"
for id in 1 2 3; do
	ok "server $id logs its unsafe options" grep -q \
	    'level=warn event=unsafe early_vote=1 no_joint=1' "$RAFT_LAB/$id.log"
done
is "status prints the unsafe options" "$(raftctl status -j | jq -c .unsafe)" \
    '["early-vote","no-joint"]'
must_fail "doctor exits with 1 if unsafe options are active" 1 \
    raftctl -t 10s doctor
like "doctor names the unsafe option" "$(cat "$T/out")" '*--unsafe-early-vote*'
raftlab add -- --learner
raftlab add -- --learner
declare_members() { # MODE ID...
	mode=$1
	shift
	list=
	for id; do
		list="$list${list:+,}$(raftlab ps -j | jq -c \
		    "select(.id == $id) | {id, address: .peer}")"
	done
	printf '{"members":[%s],"policy":{"mode":"%s"}}\n' "$list" "$mode" \
	    >"$T/file"
}
declare_members unsafe-no-joint 1 2 3 4 5
ok "reconcile changes five members in unsafe mode" \
    raftctl -t 20s reconcile "$T/file"
like "reconcile uses no joint configuration in unsafe mode" \
    "$(phases "$T/tap.out")" 'no-joint:begin no-joint:done converged:done '
ok "the servers log the unsafe change of voters" grep -h -q \
    'event=unsafe group=1 text="voters change' "$RAFT_LAB"/*.log
declare_members safe 1 2 3
ok "reconcile changes members in safe mode on the same servers" \
    raftctl -t 20s reconcile "$T/file"
like "reconcile uses a joint configuration in safe mode" \
    "$(phases "$T/tap.out")" \
    '*enter-joint:done commit-new:done leave-joint:done converged:done '
ok "the cluster has the three declared members" \
    [ "$(raftctl members -j | wc -l)" = 3 ]
raftlab down
RAFT_LAB=$safe
export RAFT_LAB

end
