#!/bin/sh
# test_faults.sh: faults on a lab without root: process faults, the journal,
# cleanup after the program was killed, and scenarios.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# A change of members can fail if the leader changes, so keep the leader stable.
lab -n 3 -- --election 2s
state() { # ID
	raftlab ps -j | jq -r "select(.id == $1) |
	    if .paused then \"paused\" elif .running then \"running\"
	    else \"dead\" end"
}
is_state() { # ID STATE
	[ "$(state "$1")" = "$2" ]
}
active() {
	faults list | jq -r .kind | tr '\n' ' '
}

ok "list exits with 0 if no fault is active" faults list
ok "pause succeeds" faults pause 2
ok "pause stops the server" wait_for 10 is_state 2 paused
must_fail "list exits with 1 if a fault is active" 1 faults list
is "list prints the kind, server and mechanism of the fault" \
    "$(jq -c '[.kind, .to, .until, .mechanism]' "$T/out")" \
    '["pause",[2],null,"SIGSTOP"]'
if script -qec 'test -t 1' /dev/null >/dev/null; then
	like "list prints a table to a terminal" \
	    "$(script -qec 'faults list' /dev/null |
	    tr '\n' ' ')" 'ID *FAULT * pause *SIGSTOP *2*'
	shown=$(script -qec 'faults list' /dev/null | awk 'NR == 2 { print $1 }')
	must_fail "remove refuses the ID in this table" 64 faults remove "$shown"
	like "it names the command that ends a fault" "$(cat "$T/err")" \
	    "*'faults heal $shown'*"
	like "list -j prints JSON to a terminal" \
	    "$(script -qec 'faults list -j' /dev/null)" '{"id":*'
	like "probe prints a table of available faults to a terminal" \
	    "$(script -qec 'faults probe' /dev/null)" \
	    'no *yes *signals *kill stop pause*'
else
	skip "list prints a table to a terminal" "no terminal to be had"
fi
must_fail "a second fault on the same server exits with 75" 75 faults kill 2
ok "resume succeeds" faults resume 2
is "resume continues the paused server" "$(state 2)" running
ok "no fault is active after resume" faults list
must_fail "resume of a running server exits with 1" 1 faults resume 2

id=$(faults pause 2 | jq -r .id)
ok "heal accepts an ID as the table shows it" faults heal "f$id"
ok "that fault has ended" faults list

ok "kill succeeds" faults kill 3
is "kill ends the server" "$(state 3)" dead
must_fail "pause of a dead server exits with 75" 75 faults pause 3
ok "restart of a dead server succeeds" faults restart 3
is "restart starts the dead server" "$(state 3)" running
old=$(pid_of 3)
ok "restart of a running server succeeds" faults restart 3
is "restart gives a running server a new process" \
    "$([ "$(pid_of 3)" != "$old" ] && echo yes)" yes

# ---- members ----------------------------------------------------------------

voters() {
	raftctl -t 10s members -j | jq -r 'select(.voter).id' | tr '\n' ' '
}
ok "demote succeeds" faults demote 2
is "demote removes the vote of the server" "$(voters)" "1 3 "
must_fail "a second demote of the same server exits with 75" 75 faults demote 2
is "the first demote stays active" "$(active)" "demote "
ok "heal of a demote succeeds" faults heal
is "heal restores the vote of the server" "$(voters)" "1 2 3 "
faults demote 2 >/dev/null
raftctl -t 20s promote -w 2
kill -s STOP "$(pid_of 2)"
is_behind() {
	raftctl -t 5s members -j |
	    jq -se 'any(.id == 2 and (.in_sync | not))'
}
ok "a server that was promoted and stopped falls behind" wait_for 10 is_behind
(
	sleep 1
	kill -s CONT "$(pid_of 2)"
) &
child $!
ok "heal succeeds if raftctl has already restored the vote" faults heal
is "all three servers vote after heal" "$(voters)" "1 2 3 "
raftctl -t 20s demote 3
must_fail "demote of a learner exits with 75" 75 faults demote 3
is "a refused demote leaves the learner without a vote" "$(voters)" "1 2 "
raftctl -t 20s promote -w 3
printf 'at 0 demote leader for 300ms\n' >"$T/scenario"
ok "a scenario can demote the leader for a limited time" \
    faults run "$T/scenario"
is "the leader votes again after the scenario" "$(voters)" "1 2 3 "
like "nemesis can choose the fault 'demote'" \
    "$(faults nemesis --for 20s --kinds demote \
    --dry-run)" 'at * demote [123] for *'
like "nemesis can choose the fault 'clients'" "$(faults nemesis --for 20s \
    --kinds clients --dry-run)" 'at * clients [123] for *'
faults demote 1 >/dev/null
raftlab kill 2 3
must_fail "heal cannot restore a vote without a majority" 75 faults heal
raftlab start 2 3
ok "heal restores the vote after the majority is back" faults heal
is "all three servers vote after the majority is back" "$(voters)" "1 2 3 "

ok "pause with --for succeeds" faults --for 200ms pause 1
is "the server runs after the time of --for" "$(state 1)" running
ok "pause accepts its time as an argument" faults pause 1 200ms
is "the server runs after the time of the argument" "$(state 1)" running

# ^C heals the fault.  After kill -9 the watchdog heals it.
for signal in INT=130 TERM=143 HUP=129; do
	want=${signal#*=} signal=${signal%=*}
	faults --for 60s pause 2 >/dev/null &
	pid=$!
	child $pid
	wait_for 20 is_state 2 paused
	kill -s "$signal" $pid
	wait $pid
	is "SIG$signal ends faults with status $want" "$?" "$want"
	is "SIG$signal heals the paused server" "$(state 2)" running
done
faults --for 60s pause 2 >/dev/null &
pid=$!
child $pid
wait_for 20 is_state 2 paused
kill -s KILL $pid
ok "the watchdog heals a paused server after kill -9" \
    wait_for 20 is_state 2 running
ok "no fault is active after the watchdog has healed" wait_for 5 faults list

# Run faults and fail its second journal write (the fourth fsync) with ENOSPC.
# faults writes the journal before and after it injects a fault.
# LeakSanitizer does not work under strace.
full() {
	ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 \
	    strace -qq -o "$T/trace" -e trace=fsync \
	    -e inject=fsync:error=ENOSPC:when=4 faults "$@"
}
if strace -qq -o "$T/trace" true 2>/dev/null; then
	must_fail "pause exits with 71 if it cannot write the journal" 71 \
	    full pause 2
	like "the error says that the disk is full" \
	    "$(cat "$T/err")" "*cannot write the journal*No space*"
	is "a pause without a journal entry is undone" "$(state 2)" running
	must_fail "pause --for exits with 71 if it cannot write the journal" \
	    71 full --for 60s pause 2
	is "a pause --for without a journal entry is undone" \
	    "$(state 2)" running
	ok "no fault is active after the journal errors" faults list
else
	skip "a journal on a full disk" "strace may not trace"
fi

# Faults without a time limit stay active until heal.
faults kill 1 >/dev/null
faults pause 2 >/dev/null
faults cpu 3 50% >"$T/out" 2>"$T/err" || note "$(cat "$T/err")"
like "list shows both a killed and a paused server" "$(active)" "kill pause *"
ok "heal --all succeeds" faults heal --all
is "heal --all starts the killed server" "$(state 1)" running
is "heal --all continues the paused server" "$(state 2)" running
ok "no fault is active after heal --all" faults list
is "the journal is empty after heal --all" \
    "$(find "$RAFT_LAB/faults" -name '*.fault')" ""

# Under load, a throttled server gets its share of a processor and no more.
ticks() { # PID: print the CPU time of a process in hundredths of a second
	sed 's/.*) //' "/proc/$1/stat" | awk '{ print $12 + $13 }'
}
# Print the server's CPU usage under load, in percent.  Use the median of five
# samples, because the server runs freely while the throttling process stalls.
share_of() { # ID
	share_server=$(pid_of "$1")
	loadgen run -s "$(client_of "$1")" --clients 64 --pipeline 4 \
	    --time 20s --warmup 0s --mix get=1 --read stale --keys 100 \
	    --timeout 2s --progress none >/dev/null &
	share_pid=$!
	child $share_pid
	sleep 0.3
	for _ in 1 2 3 4 5; do
		share_at=$(true_ms) share_then=$(ticks "$share_server")
		sleep 0.5
		share_used=$(($(ticks "$share_server") - share_then))
		echo $((share_used * 1000 / ($(true_ms) - share_at)))
	done | sort -n | sed -n 3p
	kill -s KILL $share_pid
	wait $share_pid 2>/dev/null
}
true_ms() {
	echo $(($(date +%s%N) / 1000000))
}
raftctl -t 30s wait healthy
id=$(follower)
free=$(share_of "$id")
if [ "$free" -le 6 ]; then
	skip "a throttled server" \
	    "the machine is too busy: it gets $free % at best"
elif faults cpu "$id" 2% >"$T/cpu" 2>"$T/err"; then
	starved=$(share_of "$id")
	most=6 # signals are less exact than a control group
	[ "$(jq -r .mechanism "$T/cpu")" != cgroup ] || most=3
	ok "cpu 2% limits a server to $most %: $free % before, $starved % after" \
	    test "$starved" -le $most
	ok "heal of a cpu limit succeeds" faults heal
else
	skip "a throttled server" "$(head -n 1 "$T/err")"
fi

# Wrong clocks: compare the log and the uptime of the server with the real time.
hours_ahead() { # ID: print the last log line's offset in hours (>= -100)
	logged=$(tail -n 1 "$RAFT_LAB/$1.log" | sed 's/^ts=//; s/ .*//')
	echo $((($(date -d "$logged" +%s) - $(date +%s) + 361800) / 3600 - 100))
}
uptime_ms() {
	raftctl -s "$(client_of 2)" status -j | jq .uptime_ms
}
# A preloaded library does not work with a sanitizer.
if [ "${build##*/}" = gcc ] || [ "${build##*/}" = clang ]; then
	ok "clock sets an offset and a rate" \
	    faults clock 2 +1h +20%
	is "the server's log shows an offset of one hour" "$(hours_ahead 2)" 1
	is "the log of another server has the correct time" "$(hours_ahead 1)" 0
	# A request takes time, so compare with the shortest and longest
	# possible time.
	begun=$(true_ms) up=$(uptime_ms) asked=$(true_ms)
	sleep 1
	again=$(true_ms) shown=$(($(uptime_ms) - up)) ended=$(true_ms)
	ok "the fast clock counts $shown ms in $((again - asked)) to $((\
	    ended - begun)) ms" test \
	    $((shown * 100)) -ge $(((again - asked) * 119)) -a \
	    $((shown * 100)) -le $(((ended - begun) * 121))
	ok "a server with a wrong clock accepts writes" \
	    raftctl -s "$(client_of 2)" -t 10s put clock x
	ok "stop of a server with a wrong clock succeeds" \
	    raftlab stop 2
	raftlab start 2
	is "a restarted server keeps its wrong clock" "$(hours_ahead 2)" 1
	ok "heal of a fast clock succeeds" faults heal
	is "the server's log has the correct time after heal" \
	    "$(hours_ahead 2)" 0
	ok "clock accepts a negative offset" faults clock 2 -2h
	is "the server's log shows an offset of minus two hours" \
	    "$(hours_ahead 2)" -2
	ok "heal of a slow clock succeeds" faults heal
	is "heal removes the environment file of the clock" \
	    "$(ls "$RAFT_LAB"/*.env 2>/dev/null)" ""
else
	skip "wrong clocks" "no preloaded library goes with a sanitizer"
fi
must_fail "clock with an offset without a sign exits with 64" 64 \
    faults clock 2 1h
must_fail "clock with a rate of +200% exits with 64" 64 faults clock 2 +200%

must_fail "isolate in a lab without TCP exits with 78" 78 faults isolate 1
like "the error suggests --tcp or --netns" \
    "$(cat "$T/err")" "*--tcp or --netns*"
must_fail "disk full in a lab without a disk exits with 78" 78 \
    faults disk full 1
is "a refused fault is not active" "$(active)" ""
must_fail "kill of an unknown server exits with 64" 64 faults kill 4
must_fail "heal of an unknown fault exits with 1" 1 faults heal 4711
like "the error names the unknown fault" \
    "$(cat "$T/err")" "*no active fault has the ID 4711"
must_fail "heal with the id 0 exits with 64" 64 faults heal 0
must_fail "an unknown fault exits with 64" 64 faults explode 1
must_fail "a directory without a lab exits with 66" 66 faults --lab "$T" list
must_fail "list with --for exits with 64" 64 faults --for 1s list
must_fail "a time without a unit exits with 64" 64 faults --for 5 pause 1

# A fault that starts late still lasts its whole time, and so ends later.  The
# events below are further apart than a slow disk can delay them.
cat >"$T/scenario" <<'END'
at 0 kill 1 for 2500ms	# comes back
at 100ms pause 2 for 100ms
at 3s pause 3
END
ok "run of a scenario succeeds" faults run "$T/scenario"
is "run injects and heals the faults in order" \
    "$(jq -r '[.kind, (.to[0] | tostring), (.until != null | tostring)] |
	join(" ")' "$T/tap.out" | tr '\n' ',')" \
    "kill 1 false,pause 2 false,pause 2 true,kill 1 true,pause 3 false,pause 3 true,"
is "the events file has the events that run printed" \
    "$(tail -n 6 "$RAFT_LAB/faults/events")" \
    "$(cat "$T/tap.out")"
ok "no fault is active after a scenario" faults list

# A scenario waits while another program holds the lock of the journal.
cat >"$T/scenario" <<'END'
at 0 pause 1 for 300ms
at 0 pause 2
at 300ms kill 1 for 100ms
at 400ms heal
END
flock "$RAFT_LAB/faults/LOCK" sh -c 'echo >"$1"; sleep 0.5' - "$T/locked" &
child $!
wait_for 5 test -e "$T/locked"
ok "run of a delayed scenario succeeds" faults run "$T/scenario"
is "each fault of a delayed scenario lasts its whole time" \
    "$(jq -r 'select(.until != null) |
    "\(.kind) \(.until - .since >= {pause: [0, 300, 400], kill: [0, 100]}[
	.kind][.to[0]])"' "$T/tap.out" | tr '\n' ,)" \
    "pause true,kill true,pause true,"

while IFS='|' read -r line why; do
	printf '# a comment\nat 0 pause 1\n%s\n' "$line" >"$T/bad"
	must_fail "run rejects a scenario with '$line'" 65 faults run "$T/bad"
	like "the error gives the line and the reason for '$line'" \
	    "$(cat "$T/err")" "faults: line 3: $why"
	is "a scenario with '$line' injects no fault" "$(cat "$T/out")" ""
done <<'END'
at 1s frob 1|no such fault: 'frob'
at 1s pause 9|no server '9'*
at 1s pause leader for|wrong number of arguments, expected 'pause N'*
at 1s add 4|wrong number of arguments, expected 'add'*
at soon pause 1|not a time: 'soon'
at 1s heal 1|'heal' accepts no arguments in a scenario
pause 1|expected 'at TIME FAULT ...', but found*
END
printf 'at 0 pause 1 150ms\n' >"$T/scenario"
is "pause in a scenario accepts its time as an argument" \
    "$(faults run --dry-run "$T/scenario")" "at 0ms pause 1 for 150ms"
must_fail "run of a directory exits with 71" 71 faults run "$T"
must_fail "pause with two times exits with 64" 64 faults --for 1s pause 1 2s
must_fail "resume without a server exits with 64" 64 faults resume
printf 'at 0 oneway leader 1\n' >"$T/scenario"
ok "run --dry-run accepts 'leader' as a server" \
    faults run --dry-run "$T/scenario"
must_fail "run of a missing file exits with 66" 66 faults run "$T/none"

faults nemesis --seed 5 --for 5m --kinds process --dry-run >"$T/a"
faults nemesis --seed 5 --for 5m --kinds process --dry-run >"$T/b"
ok "nemesis prints the same scenario for the same seed" cmp "$T/a" "$T/b"
ok "nemesis prints a scenario with pauses" grep -q '^at [0-9]*ms pause ' "$T/a"
faults nemesis --seed 6 --for 5m --kinds process --dry-run >"$T/b"
is "nemesis prints another scenario for another seed" \
    "$(cmp -s "$T/a" "$T/b" || echo other)" other

# Kill the faults program at ten different moments, and heal after each kill.
n=0
while [ $n -lt 10 ]; do
	n=$((n + 1))
	faults --for 60s pause $((n % 3 + 1)) >/dev/null 2>&1 &
	pid=$!
	sleep "0.0$n"
	kill -s KILL $pid 2>/dev/null
	wait $pid 2>/dev/null
	faults heal --all >/dev/null || note "heal: status $?"
done
ok "no fault is active after ten kills and heals" faults list
is "all servers run after ten kills and heals" \
    "$(raftlab ps -j | jq -c '[.running, .paused]' |
    sort -u)" "[true,false]"

faults pause 1 >/dev/null
ok "raftlab down succeeds with an active fault" raftlab down
ok "raftlab down removes the directory of the lab" test ! -e "$RAFT_LAB"
end
