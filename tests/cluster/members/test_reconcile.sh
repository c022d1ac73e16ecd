#!/bin/sh
# test_reconcile.sh: raftctl reconcile brings the members to a declared state,
# even if it is killed repeatedly.
#
# The cluster grows from three servers to five, then shrinks to a different set
# of three.  The test kills raftctl reconcile --watch at random moments, KILLS
# times (default 12).  It also kills the command during a joint configuration,
# JOINTS times (default 1).  That configuration cannot be committed, because two
# of its new servers are paused.
# no-tls: adds servers on Unix sockets to its lab
. "$(dirname "$0")/../lib.sh"
small_segments

kills=${KILLS:-12}
joints=${JOINTS:-1}

policy='{}'
declare_members() { # ID...
	list=
	for id; do
		list="$list${list:+,}{\"id\":$id,\"address\":\"$(peer_of "$id")\"}"
	done
	printf '{"members":[%s],"policy":%s}\n' "$list" "$policy" \
	    >"$T/file.new"
	mv "$T/file.new" "$T/file"
}

members_are() { # JSON: compare the members with [ID,IS_VOTER,...]
	[ "$(raftctl -t 5s members -j | jq -c -s '[.[] | .id, .voter]')" = \
	    "$1" ]
}

# joiner ID...: start servers that wait to be added, like raftlab add.  Servers
# of another lab would belong to another cluster.
joiner() { # ID...
	mkdir -p "$T/j"
	joined=$(raftlab ps -j | jq -s -r '[.[].peer] | join(",")')
	for one in 4 5 6 7 8 9 "$@"; do
		joined=$joined,unix:$T/j/$one.peer
	done
	for one; do
		raftd -n "$one" -d "$T/j/$one" -p "unix:$T/j/$one.peer" \
		    -c "unix:$T/j/$one.sock" --election 2s --join "$joined" \
		    2>"$T/j/$one.log" &
		child $!
		eval "pid_$one=$!"
		RAFT_ENDPOINTS=$RAFT_ENDPOINTS,unix:$T/j/$one.sock
	done
	export RAFT_ENDPOINTS
}
peer_of() { # ID
	if [ "$1" -le 3 ]; then
		raftlab ps -j | jq -r "select(.id == $1).peer"
	else
		echo "unix:$T/j/$1.peer"
	fi
}

phases() { # FILE: print the phases and steps in order, without repetitions
	jq -r '.phase + ":" + .step' "$1" | uniq | tr '\n' ' '
}

lab -n 3 -- --election 2s
joiner 4 5 6 7 8 9

# ---- declarations --------------------------------------------------------

declare_members 1 2 3
ok "reconcile succeeds if the members are as declared" \
    raftctl -t 10s reconcile "$T/file"
is "reconcile prints one line if the members are as declared" \
    "$(phases "$T/tap.out")" "converged:done "
for bad in '{"members":[{"id":1}]}' '{"members":[]}' '[]' '{' \
    '{"members":[{"id":1,"address":"a"}],"policy":{"mode":"fast"}}' \
    '{"members":[{"id":1,"address":"a"}],"policy":{"rate":{"changes":1}}}' \
    '{"members":[{"id":1,"address":"a","roll":"voter"}]}' \
    '{"members":[{"id":1,"address":"a"},{"id":1,"address":"b"}]}'; do
	echo "$bad" >"$T/bad"
	must_fail "reconcile rejects this declaration with 65: $bad" 65 \
	    raftctl reconcile "$T/bad"
done
declare_members 1 2 3 4 5
ok "reconcile -n succeeds" raftctl -t 10s reconcile -n "$T/file"
is "reconcile -n prints that it would add a learner" \
    "$(phases "$T/tap.out")" "add-learner:begin "
is "reconcile -n adds no member" "$(raftctl members -j | wc -l)" 3
sed 's/unix:[^"]*1.peer/unix:\/elsewhere/' "$T/file" >"$T/moved"
must_fail "reconcile exits with 1 if a member has another address" 1 \
    raftctl -t 10s reconcile "$T/moved"

# ---- steps of a change -----------------------------------------------------

ok "reconcile changes three members to five" raftctl -t 20s reconcile "$T/file"
like "reconcile adds learners before the joint configuration" \
    "$(phases "$T/tap.out")" \
    "add-learner:begin*add-learner:done*enter-joint:begin*enter-joint:done *\
commit-new:done *leave-joint:done converged:done "
raftctl -t 10s transfer 1 >/dev/null
ok "server 1 becomes leader" [ "$(leader)" = 1 ]
policy='{"cooldown_ms":6000}'
declare_members 3 4 5
ok "reconcile removes two members, one of them the leader" \
    raftctl -t 40s reconcile "$T/file"
like "reconcile waits for the cooldown, then transfers leadership" \
    "$(phases "$T/tap.out")" \
    "cooldown:wait*transfer-leadership:begin*transfer-leadership:done *\
enter-joint:begin*leave-joint:done converged:done "

# ---- policy ----------------------------------------------------------------

policy='{"catch_up_entries":10}'
ok "a learner joins before it is paused" \
    raftctl -t 10s add --learner "8=$(peer_of 8)"
kill -s STOP "$pid_8"
i=0
while [ $i -lt 20 ]; do
	i=$((i + 1))
	raftctl put "lag$i" x
done
declare_members 3 4 5 8
ok "reconcile -n succeeds with a learner that lags" \
    raftctl -t 5s reconcile -n "$T/file"
is "reconcile -n waits for a learner that lags too much" \
    "$(phases "$T/tap.out")" "catch-up:wait "
must_fail "reconcile exits with 124 if the learner does not catch up" 124 \
    raftctl -t 2s reconcile "$T/file"
raftctl -t 2s reconcile "$T/file" >"$T/late" 2>&1 &
late=$!
child $late
wait_for 10 test -s "$T/late"
raftlab pause 3
wait $late
is "reconcile exits with 124 if a member is paused, too" $? 124
raftlab resume 3
kill -s CONT "$pid_8"
ok "reconcile succeeds once the learner catches up" \
    raftctl -t 10s reconcile "$T/file"
like "reconcile promotes the learner after it caught up" \
    "$(phases "$T/tap.out")" "*enter-joint:begin*converged:done "

policy='{"rate":{"changes":1,"window_ms":2000}}'
declare_members 3 4 5 9
at=$(date +%s%N)
ok "reconcile succeeds with a rate limit of one change" \
    raftctl -t 20s reconcile "$T/file"
took=$((($(date +%s%N) - at) / 1000000))
like "reconcile pauses after one change because of the rate limit" \
    "$(phases "$T/tap.out")" \
    "*add-learner:begin*add-learner:done*rate-limit:wait*enter-joint:begin*"
ok "reconcile waits at least 2 s because of the rate limit: $took ms" \
    [ $took -ge 2000 ]
policy='{"rate":{"changes":2,"window_ms":600000}}'
declare_members 3 4 5
ok "reconcile -n succeeds with a rate limit for two changes" \
    raftctl -t 5s reconcile -n "$T/file"
is "reconcile -n counts changes of earlier runs for the rate limit" \
    "$(phases "$T/tap.out")" "rate-limit:wait "

policy='{"mode":"unsafe-no-joint"}'
declare_members 3 4 5
must_fail "reconcile exits with 1 if the servers do not allow an unsafe mode" \
    1 raftctl -t 10s reconcile "$T/file"
like "the error message names the option --unsafe-no-joint" \
    "$(cat "$T/err")" '*--unsafe-no-joint*'
policy='{"mode":"safe"}'
declare_members 3 4 5
ok "reconcile succeeds in safe mode" raftctl -t 20s reconcile "$T/file"

# ---- no quorum of the new members --------------------------------------------

# Succeed if the leader last heard from the server at least this long ago.
was_heard() { # ID MS
	raftctl -t 5s members -j | jq_true "select(.id == $1).contact_ms >= $2"
}
raftctl -t 10s transfer 3 >/dev/null
wait_for 20 was_heard 5 0
kill -s STOP "$pid_5"
wait_for 20 was_heard 5 2000 # an election timeout
declare_members 3 5 # server 5 is paused
must_fail "reconcile exits with 1 if the new members have no majority" 1 \
    raftctl -t 10s reconcile "$T/file"
like "the error message contains the quorum before and after the change" \
    "$(cat "$T/err")" '*quorum before 2 of 3*after 2 of 2 (1 reachable)*'
kill -s CONT "$pid_5"
ok "a refused reconcile changes no member" \
    wait_for 10 members_are '[3,true,4,true,5,true]'

# ---- reconcile is killed ----------------------------------------------------

policy="{\"cooldown_ms\":$((kills * 10))}"
writers 1 r
declare_members 3 4 5 6 7
i=0
while [ $i -lt "$kills" ]; do
	i=$((i + 1))
	[ $i -ne $((kills / 2 + 1)) ] || declare_members 5 6 7
	raftctl reconcile --watch "$T/file" >>"$T/lines" 2>>"$T/lines.err" &
	pid=$!
	# A step takes about 5 ms, so most kills interrupt a step.
	sleep "0.0$(od -An -N1 -tu1 /dev/urandom | awk '{
	    printf "%02d", $1 % 40 }')"
	kill -s KILL $pid
	wait $pid 2>/dev/null
done
declare_members 5 6 7
ok "reconcile succeeds after $kills kills" raftctl -t 30s reconcile "$T/file"
ok "the members are as declared after the kills" \
    members_are '[5,true,6,true,7,true]'

# Succeed if reconcile would run PHASE next.  Callers poll, because learners may
# still be catching up.
is_next() { # PHASE
	raftctl -t 5s reconcile -n "$T/file" | jq_true "select(.phase == \"$1\")"
}
said() { # PHASE:STEP
	phases "$T/joint" | grep -q "$1"
}
# Server 5 steps down while the new servers are paused.  Status needs no leader.
is_joint() {
	raftctl -t 5s -s "unix:$T/j/5.sock" status -j | jq_true .config.joint
}
id=9
i=0
while [ $i -lt "$joints" ]; do
	i=$((i + 1))
	new=$((id + 1)) id=$((id + 2))
	joiner $new $id
	declare_members 5 $new $id
	# Add the learners and wait until they are in sync, so that only the
	# joint configuration remains.
	for n in $new $id; do
		ok "joint $i: learner $n joins and catches up" \
		    raftctl -t 20s add --learner --wait "$n=$(peer_of "$n")"
	done
	ok "joint $i: server 5 becomes leader" raftctl -t 10s transfer 5
	ok "joint $i: reconcile would enter the joint configuration next" \
	    wait_for 10 is_next enter-joint
	# The leader notices paused servers only after an election timeout.
	tries=0 entered=1
	until [ $entered = 0 ] || [ $tries -eq 5 ]; do
		tries=$((tries + 1))
		wait_for 10 is_next enter-joint
		: >"$T/joint"
		eval "kill -s STOP \$pid_$new \$pid_$id"
		raftctl reconcile --watch "$T/file" >"$T/joint" \
		    2>>"$T/lines.err" &
		pid=$!
		wait_for --may-expire 10 said enter-joint:done &&
		    is_joint >/dev/null
		entered=$?
		kill -s KILL $pid
		wait $pid 2>/dev/null
		[ $entered != 0 ] || said_joint=$(is_joint)
		eval "kill -s CONT \$pid_$new \$pid_$id"
	done
	tap $entered "joint $i: reconcile is killed in a joint configuration"
	is "joint $i: the joint configuration stays active after the kill" \
	    "$said_joint" true
	cat "$T/joint" >>"$T/lines"
	ok "joint $i: the next reconcile leaves the joint configuration" \
	    raftctl -t 30s reconcile "$T/file"
	ok "joint $i: the members are as declared" \
	    members_are "[5,true,$new,true,$id,true]"
	declare_members 5 $new $id
	[ $i -lt "$joints" ] || break
done
ok "each line of reconcile is JSON with all keys" \
    jq -e -s 'length > 0 and all(.[]; has("phase") and
    has("step") and has("members") and has("joint") and has("reason"))' \
    "$T/lines"
note "$(jq -r '.phase + ":" + .step' "$T/lines" | sort | uniq -c | tr -s ' \n' ' ')"
note "lines that saw a joint configuration: $(jq -s 'map(select(.joint)) |
    length' "$T/lines")"
end_writers
ok "reconcile loses no acknowledged write" "$python" "$rpc" "unix:$T/j/5.sock" \
    check "$T"/acked.*

end
