#!/bin/sh
# test_members.sh: clients are served while members and leaders change.
#
# Three servers become five, then three again, until all of the first three are
# replaced.  A steady load runs meanwhile, and its history is checked.  The
# test only prints the latencies, because they depend on the machine.
# TRANSFERS is the number of leadership transfers (default 10).  RATE is the
# number of operations per second (default 500).
# no-tls: adds servers on Unix sockets to its lab
. "$(dirname "$0")/../lib.sh"

transfers=${TRANSFERS:-10}
rate=${RATE:-500}

# everybody COUNT: print the endpoints of the first COUNT servers of the lab.
everybody() { # COUNT
	first=$(client_of 1)
	i=1
	while [ $i -le "$1" ]; do
		printf '%s%s' "${sep-}" "${first%1.sock}$i.sock"
		sep=,
		i=$((i + 1))
	done
	sep=
}

peer_of() { # ID
	raftlab ps -j | jq -r "select(.id == $1).peer"
}

voters() {
	raftctl -t 10s members -j | jq -c -s '[.[] | select(.voter).id]'
}

load() { # SECONDS PREFIX
	loadgen run --rate "$rate" --time "$1s" --clients 8 --keys 2000 --prefix "$2" \
	    --mix put=50,get=50 --progress none --history "$T/history" \
	    >"$T/load" 2>"$T/load.err" &
	load=$!
	child $load
}

# Wait for the load to end, and check its errors and history.  Accept only
# retryable errors and those of requests in progress on a server that exits.
judge_load() { # NAME
	wait "$load"
	is "$1: requests fail only with errors that allow a retry" \
	    "$(jq -c '.errors |
	    del(.UNKNOWN, .NO_LEADER, .STOPPING, .UNREACHABLE, .BUSY, .NOT_APPLIED)' \
	    "$T/load")" '{}'
	note "$(jq -c '[.ops, .unknown, .errors, .latency_ms.p50, .latency_ms.p99]' \
	    "$T/load")"
	note "$(jq -r '[.intervals[].p99 | tostring] | "p99 each second: " +
	    join(" ")' "$T/load")"
	ok "$1: the history is linearizable" loadgen check "$T/history"
}

# A leader change would interrupt a membership change.  The long election
# timeout keeps the leader during short stalls.
lab -n 3 -- --election 2s
RAFT_ENDPOINTS=$(everybody 6)
export RAFT_ENDPOINTS

# ---- invalid changes ----------------------------------------------------

must_fail "add with the id of a member exits with 1" 1 \
    raftctl add 2=unix:/nowhere
must_fail "add of a server that does not respond exits with 69" 69 \
    raftctl -t 4s add 9=unix:/nowhere
# Start server 9 only after the leader has given up waiting for it.
(
	sleep 4
	exec raftd -n 9 -d "$T/9" -c "$T/9.sock" -p "unix:$T/9.peer" \
	    --join "$(peer_of 1),$(peer_of 2),$(peer_of 3)" 2>"$T/9.log"
) &
late=$!
child $late
ok "add succeeds if the new server starts a few seconds later" \
    raftctl -t 30s add "9=unix:$T/9.peer"
raftctl -t 20s remove 9
kill $late
must_fail "remove of an unknown member exits with 1" 1 raftctl remove 9
must_fail "promote of a voter exits with 1" 1 raftctl promote 2
ok "remove -n succeeds" raftctl remove -n 3
is "remove -n prints the quorum before, during and after the change" \
    "$(jq -c '.plan | [.before.quorum,
    (.during | length), .after.quorum, .after.reach]' "$T/tap.out")" \
    '[2,2,2,2]'
is "remove -n changes nothing" "$(voters)" '[1,2,3]'

# ---- a server of another cluster ---------------------------------------

raftlab up -n 1 >"$T/other" || tap 1 "a second cluster starts"
other=$(sed -n "s/^export RAFT_LAB='\(.*\)'/\1/p" "$T/other")
labs="$labs $other"
must_fail "add of a server of another cluster exits with 1" 1 \
    raftctl -t 10s add 7="unix:$other/1.peer"
is "a failed add does not change the members" "$(voters)" '[1,2,3]'
raftlab -d "$other" down

# ---- member changes under load ------------------------------------------

load 12 a
sleep 2
ok "a fourth server joins under load" raftlab add -- --wait
ok "a fifth server joins under load" raftlab add -- --wait
is "all five servers are voters" "$(voters)" '[1,2,3,4,5]'
first=$(leader)
# The change is refused while the new servers lag behind the load.
ok "remove removes the leader under load" \
    wait_for 20 raftctl -t 20s remove "$first"
for id in 1 2 3; do
	[ "$id" = "$first" ] || ok "remove removes server $id under load" \
	    wait_for 20 raftctl -t 20s remove "$id"
	[ "$(voters | jq length)" -gt 3 ] || break
done
ok "a sixth server joins as a learner" raftlab add -- --learner
last=$(voters | jq '[.[] | select(. < 4)][0]')
ok "replace gives the vote of the last old server to the sixth" \
    raftctl -t 20s replace "$last" "6=$(peer_of 6)"
is "none of the first three servers has a vote" "$(voters)" '[4,5,6]'
judge_load "from 3 to 5 to 3 voters"
ok "all servers have the same state after the changes" \
    wait_for 30 same_digest ||
    raftctl status --all -j | jq -c '[.id,.role,.term,.commit,.digest]'

# ---- removed servers ----------------------------------------------------

ended() {
	[ "$(raftlab ps -j | jq -s '[.[] | select(.id <= 3 and .running)] |
	    length')" = 0 ]
}
ok "removed servers exit" wait_for 30 ended
term=$(term)
ok "a removed server starts again" raftlab start 1
ok "the removed server exits again" wait_for 30 ended
ok "a restart of the removed server causes no leader change" kept_leader "$term"
must_fail "add exits with 1 for the id of a removed server" 1 \
    raftctl add 1=unix:/nowhere

# ---- unsafe changes ------------------------------------------------------

others=$(voters | jq -c "map(select(. != $(leader)))")
down=$(echo "$others" | jq '.[0]') up=$(echo "$others" | jq '.[1]')
raftlab kill "$down"
has_no_link() {
	raftctl -t 10s members -j | jq "select(.id == $down)" >"$T/member" &&
	    jq_true '.link_error != null' <"$T/member"
}
wait_for 20 has_no_link
is "a crashed member is out of sync at once" "$(jq .in_sync "$T/member")" false
must_fail "remove does not count on a member that has just crashed" 1 \
    raftctl -t 20s remove "$up"
out_of_sync() {
	raftctl -t 10s members -j | jq -se "any(.id == $down and
	    (.in_sync | not) and (.contact_ms == null or .contact_ms > 2000))"
}
wait_for 20 out_of_sync
must_fail "remove exits with 1 if no majority would be left" 1 \
    raftctl -t 10s remove "$up"
like "the error message of remove contains the quorum" \
    "$(cat "$T/err")" '*quorum before 2 of 3*'
# raftctl exits with 3 if its timeout expires during a request.  To prevent
# this, a full pipe blocks its first message until the timeout has expired.
remove_until_timeout() { # ID
	{
		head -c 65536 /dev/zero
		raftctl -t 1500ms remove --wait "$1" 2>&1
		echo $? >"$T/status"
	} | {
		sleep 2.5
		tr -d '\000' >&2
	}
	return "$(cat "$T/status")"
}
must_fail "remove --wait exits with 124 while the other server is down" 124 \
    remove_until_timeout "$up"
like "remove --wait reports the timeout" \
    "$(cat "$T/err")" '*waiting*timeout*'
ok "remove removes the server that is down" raftctl -t 20s remove "$down"
is "two voters are left after the dead server was removed" \
    "$(voters | jq length)" 2
ok "a seventh server joins" raftlab add -- --wait

# ---- leadership transfers under load ------------------------------------

# A transfer that waits for the election timeout is much slower than any stall.
raftlab down
lab -n 3 -- --election 5s
raftctl -t 20s wait healthy
load $((transfers / 4 + 4)) b
i=0 slow=0
while [ $i -lt "$transfers" ]; do
	i=$((i + 1))
	at=$(date +%s%N)
	raftctl -t 20s transfer -j >"$T/to" 2>>"$T/to.err" ||
	    slow=$((slow + 1))
	took=$((($(date +%s%N) - at) / 1000000))
	[ "$took" -lt 5000 ] || slow=$((slow + 1))
	echo $took >>"$T/took"
	sleep 0.1
done
is "$transfers of $transfers transfers end within an election timeout" \
    "$slow" 0 || show "$T/to.err"
note "$(sort -n "$T/took" | awk '{ t[NR] = $1 } END {
	printf "transfer: median %d ms, worst %d ms of %d\n",
	    t[int((NR + 1) / 2)], t[NR], NR }')"
judge_load "during leadership transfers"

# ---- a new leader -----------------------------------------------------------

# A new leader has not heard from the others yet.  It must not refuse a safe
# change.
ok "a learner joins a new cluster" raftlab add -- --learner
ok "promote -n --wait waits until the learner is in sync" \
    raftctl -t 10s promote -n --wait 4
raftlab pause 4
to=$(raftctl members -j | jq -s 'map(select(.voter and .role != "leader"))[0].id')
ok "transfer makes another server the leader" raftctl -t 20s transfer "$to"
(sleep 0.4; raftlab resume 4) &
ok "a new leader waits for a paused learner before it promotes it" \
    raftctl -t 10s promote 4
wait
end
