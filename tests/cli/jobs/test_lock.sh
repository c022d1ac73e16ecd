#!/bin/sh
# test_lock.sh: raftctl lock and elect: their command, waiters, signals and
# errors.
. "$(dirname "$0")/../../common/lib.sh"

# The long election timeout keeps the leader during a short stall.
lab -n 3 -- --election 1s

# ---- the command of a lock --------------------------------------------------

is "the command reads standard input and lock returns its status" \
    "$(echo hello | raftctl lock m -- sh -c 'cat; exit 7'; echo $?)" \
    "$(printf 'hello\n7')"
raftctl lock m -- env >"$T/env"
ok "the command has the name of the lock in its environment" \
    grep -qx 'RAFT_LOCK_NAME=m' "$T/env"
like "the command has the token of the lock in its environment" \
    "$(sed -n 's/RAFT_LOCK_TOKEN=//p' "$T/env")" '[1-9]*'
like "the command has the lease of the lock in its environment" \
    "$(sed -n 's/RAFT_LOCK_LEASE=//p' "$T/env")" '[1-9]*'
is "the command has its own process group" "$(raftctl lock m -- sh -c \
    'test "$(ps -o pgid= -p $$ | tr -d " ")" = $$ && echo own')" own
if script -qec 'test -t 1' /dev/null >/dev/null; then
	# The hint comes before any request.
	on_terminal() { # ARGUMENTS
		script -qc "raftctl -s unix:$T/none -t 100ms lock $1" /dev/null \
		    </dev/null | grep -c 'lock --list'
	}
	is "lock ls names --list on a terminal" "$(on_terminal ls)" 1
	is "it does not with a command, another name, or for a script" \
	    "$(on_terminal 'ls -- true')$(on_terminal lsb)$(on_terminal 'ls | cat')" 000
else
	skip "lock ls on a terminal" "script(1) has no terminal"
fi
is "the lock is free after its command" "$(raftctl lock --list)" ""
must_fail "lock with a missing command exits with 127" 127 \
    raftctl lock m -- "$T/none"
must_fail "lock with a file that is not executable exits with 126" 126 \
    raftctl lock m -- "$T/env"
raftctl lock m -- sh -c 'kill -s KILL $$' 2>/dev/null
is "lock exits with 137 if SIGKILL ends its command" $? 137
is "a key with the lease of the lock is deleted with the lock" \
    "$(raftctl lock m -- sh -c \
    'raftctl put --lease $RAFT_LOCK_LEASE here 1; raftctl get here';
    raftctl get here)" 1
ok "put --if-lock succeeds while the lock is held" raftctl lock m -- sh -c \
    'raftctl put --if-lock m=$RAFT_LOCK_TOKEN k 1; echo $RAFT_LOCK_TOKEN >'"$T/t"
old=$(cat "$T/t")
must_fail "put --if-lock exits with 1 after the lock was released" 1 \
    raftctl put --if-lock "m=$old" k 2
must_fail "incr --if-lock exits with 1 after the lock was released" 1 \
    raftctl incr --if-lock "m=$old" k
must_fail "del --if-lock exits with 1 after the lock was released" 1 \
    raftctl del --if-lock "m=$old" k
must_fail "txn with the token of a released lock exits with 1" 1 \
    sh -c 'echo "{\"if\":[{\"lock\":\"m\",
    \"token\":'"$old"'}],\"then\":[{\"del\":{\"key\":\"k\"}}]}" | raftctl txn'
is "writes with the token of a released lock change nothing" \
    "$(raftctl get k)" 1

# ---- several clients --------------------------------------------------------

# hold NAME ARGS...: take a lock in the background and set $pid.
hold() {
	: >"$T/token" # remove the token of the last lock
	raftctl lock "$@" >"$T/token" 2>"$T/hold.err" &
	pid=$!
	child $pid
	wait_for 10 test -s "$T/token"
}

hold m
is "--list prints the name, pid and waiters of a held lock" \
    "$(raftctl lock --list | jq -c '[.name, .pid, .waiters]')" \
    '["m",'$pid',0]'
is "--list prints the expected fields" "$(raftctl lock --list | jq -c 'keys')" \
    '["age_ms","holder","host","lease","name","pid","remaining_ms","slots","token","ttl_ms","waiters"]'
is "--list NAME prints the token of the lock" \
    "$(raftctl lock --list m | jq .token)" "$(cat "$T/token")"
is "--list with another prefix prints nothing" "$(raftctl lock --list x)" ""
must_fail "lock -n of a held lock exits with 1" 1 raftctl lock -n m -- true
must_fail "lock -w of a held lock exits with 124" 124 \
    raftctl lock -w 200ms m -- true
begin=$(date +%s)
must_fail "lock -w 1 of a held lock exits with 124" 124 \
    raftctl lock -w 1 m -- true
ok "lock -w 1 waits for at least 1 s" test $(($(date +%s) - begin)) -ge 1
ok "lock -w 0 takes a free lock" raftctl lock -w 0 free -- true
must_fail "lock -w 0 of a held lock exits with 124" 124 \
    raftctl lock -w 0 m -- true
raftctl lock -E 9 -n m -- true
is "-E sets the exit status of lock -n" $? 9
raftctl lock -E 9 -w 0 m -- true 2>/dev/null
is "-E sets the exit status of lock -w" $? 9
is "-E does not change the exit status of the command" \
    "$(raftctl lock -E 9 free -- sh -c 'exit 124'
    echo $?)" 124
is "lock -j -n of a held lock prints the error as JSON" \
    "$(raftctl -j lock -n m -- true 2>&1 | jq -r .error.code)" \
    CONDITION
raftctl lock m -- sh -c "echo two >>$T/order" &
two=$!
wait_for 10 sh -c 'test "$(raftctl lock --list m | jq .waiters)" = 1'
raftctl lock m -- sh -c "echo three >>$T/order" &
three=$!
wait_for 10 sh -c 'test "$(raftctl lock --list m | jq .waiters)" = 2'
raftctl lock m -- sh -c "echo never >>$T/order" 2>/dev/null &
four=$!
wait_for 10 sh -c 'test "$(raftctl lock --list m | jq .waiters)" = 3'
kill -s TERM $four
wait $four
is "SIGTERM ends a waiting lock with status 143" $? 143
is "a waiter that was killed leaves the queue" \
    "$(raftctl lock --list m | jq .waiters)" 2
kill -s TERM $pid
wait $pid
is "SIGTERM ends a lock without a command with status 0" $? 0
wait $two $three
is "waiters get the lock in order" "$(tr '\n' ' ' <"$T/order")" 'two three '

# ---- shared locks and slots -------------------------------------------------

hold -s r
ok "two clients can share a lock with -s" raftctl lock -n -s r -- true
must_fail "lock without -s of a shared lock exits with 1" 1 \
    raftctl lock -n r -- true
kill -s TERM $pid
wait $pid
hold --slots 2 c
ok "two clients can hold a lock with two slots" \
    raftctl lock -n --slots 2 c -- true
must_fail "lock without --slots of a lock with two slots exits with 1" 1 \
    raftctl lock -n c -- true
kill -s INT $pid
wait $pid

bytes=$(printf 'x\377')
: >"$T/token"
raftctl elect -j "$bytes" "$bytes" >"$T/token" &
pid=$!
child $pid
wait_for 10 test -s "$T/token"
is "elect accepts a name and a value that are not UTF-8" \
    "$(jq -r '[.name_b64, .value_b64] | join(" ")' "$T/token")" 'eP8= eP8='
kill -s TERM $pid
wait $pid

# ---- signals and the death of raftctl ---------------------------------------

raftctl lock m -- sh -c 'trap "echo got; exit 9" TERM
    echo up; while :; do sleep 0.05; done' >"$T/sig" &
pid=$!
wait_for 10 grep -q up "$T/sig"
kill -s TERM $pid
wait $pid
is "lock passes SIGTERM to its command" "$? $(tail -n 1 "$T/sig")" '9 got'

# Start processes in the job's group, in their own session, and without a
# parent.  Their pids are in $T/jobs.
cat >"$T/job" <<'END'
#!/bin/sh
echo $$ >>"$1"
sleep 60 &
echo $! >>"$1"
setsid sh -c 'echo $$ >>"$1"; exec sleep 60' - "$1" &
(setsid sh -c 'echo $$ >>"$1"; exec sleep 60' - "$1" &)
until [ "$(wc -l <"$1")" -eq 4 ]; do sleep 0.01; done
wait
END
chmod +x "$T/job"
job() { # OPTIONS...: run a job with a lock in the background
	: >"$T/jobs"
	raftctl lock "$@" m -- "$T/job" "$T/jobs" 2>"$T/err" &
	pid=$!
	wait_for 10 sh -c 'test "$(wc -l <"$1")" -eq 4' - "$T/jobs"
}
all_gone() {
	# shellcheck disable=SC2046 # split into words
	gone $(cat "$T/jobs")
}
job --ttl 2s
kill -s KILL $pid
ok "all processes of the job die when raftctl is killed" wait_for 5 all_gone
ok "another client gets the lock after raftctl was killed" \
    raftctl -t 10s lock -w 10s m -- true
job --ttl 60s
read -r first <"$T/jobs"
kill -s KILL "$(ps -o ppid= -p "$first")"
wait $pid
is "lock exits with 125 when its guard process is killed" $? 125
ok "all processes of the job die when the guard is killed" all_gone
job
kill -s TERM $pid
wait $pid
is "SIGTERM ends lock and its job with status 143" $? 143
ok "lock exits after all processes of the job" all_gone

# A job that leaves a process running.
raftctl lock m -- sh -c '(setsid sleep 0.5; echo first >>"$0") &' "$T/left"
raftctl lock m -- sh -c 'echo second >>"$0"' "$T/left"
is "the lock is held until all processes of the job exit" \
    "$(tr '\n' ' ' <"$T/left")" 'first second '
raftctl lock --close m -- sh -c 'sleep 60 & echo $! >"$0"' "$T/left"
must_fail "lock --close leaves a process of the job running" 1 \
    gone "$(cat "$T/left")"
kill "$(cat "$T/left")"

# A job that starts a daemon.  The daemon closes descriptor 9, so the pipe stays
# open only if a process of raftctl keeps it open.
daemon() { # VERB ARGS...: print the status; store the daemon's pid
	timeout 20 raftctl "$@" 9>&1 -- sh -c \
	    'sleep 60 >/dev/null 2>&1 9>&- & echo $! >"$0"; exit 3' "$T/daemon"
	echo $?
}
is "lock returns the status of its command while a daemon runs" \
    "$(daemon lock --ttl 3s m)" 3
child "$(cat "$T/daemon")"
guards=$(pgrep -f "$T/daemon")
must_fail "the lock is held while the daemon runs" 124 \
    raftctl lock -w 3s m -- true
kill "$(cat "$T/daemon")"
ok "the lock is free after the daemon has exited" raftctl lock -w 10s m -- true
# shellcheck disable=SC2086 # split into words
ok "no guard process remains after the daemon has exited" \
    wait_for 10 gone $guards

# Start raftctl like nohup(1) does, with some signals ignored.
env --ignore-signal=HUP,CHLD raftctl lock m -- \
    sh -c 'echo begun >"$0"; sleep 0.3; exit 5' "$T/begun" &
pid=$!
wait_for 10 test -s "$T/begun"
kill -s HUP $pid
wait $pid
is "lock ignores SIGHUP if its caller ignored it" $? 5

# All servers are stopped, so the lock cannot be renewed.
daemon lock --ttl 4s left >/dev/null
child "$(cat "$T/daemon")"
raftctl lock --ttl 4s m -- sh -c "trap 'echo term' TERM
    echo \$\$ >$T/sh
    while :; do date +%s%3N >>$T/alive; sleep 0.05; done" \
    >"$T/sig" 2>"$T/err" &
pid=$!
wait_for 10 test -s "$T/alive"
for i in 1 2 3; do
	raftlab pause $i
done
begin=$(date +%s%3N)
wait_for 10 gone "$(cat "$T/sh")"
# Use the command's last timestamp, because this script may notice its end late.
spent=$(($(tail -n 1 "$T/alive") - begin))
# SIGKILL is due after at most 3800 ms.  Allow for a stall of the guard process.
ok "the command dies within the ttl if no server responds" test $spent -le 4300
note "$spent ms of 4000"
wait $pid
is "lock exits with 125 if the lock expires" $? 125
ok "the command receives SIGTERM when the lock expires" grep -q term "$T/sig"
ok "a daemon dies when its lock expires" \
    wait_for 10 gone "$(cat "$T/daemon")"
ok "lock reports that it lost the lock" grep -q "'m' was lost" "$T/err"
for i in 1 2 3; do
	raftlab resume $i
done
raftctl -t 20s wait healthy

# ---- elections --------------------------------------------------------------

raftctl elect --observe -j boss >"$T/seen" 2>"$T/seen.err" &
observer=$!
child $observer
wait_for 10 test -s "$T/seen"
is "elect runs its command as the leader" "$(raftctl elect boss me -- sh -c \
    'raftctl lock --list boss' | jq -r .holder)" me
is "elect returns the status of its command while a daemon runs" \
    "$(daemon elect chief me)" 3
child "$(cat "$T/daemon")"
must_fail "no other client is elected while the daemon runs" 1 \
    raftctl elect -n chief other -- true
kill "$(cat "$T/daemon")"
ok "another client is elected after the daemon has exited" \
    raftctl elect -w 10s chief other -- true
: >"$T/token"
raftctl elect -j boss two >"$T/token" &
pid=$!
wait_for 10 test -s "$T/token"
is "elect without a command prints the name and value" \
    "$(jq -r '[.name, .value] | join(" ")' "$T/token")" \
    'boss two'
must_fail "elect -n exits with 1 if another client leads" 1 \
    raftctl elect -n boss three
must_fail "elect -w exits with 124 if another client leads" 124 \
    raftctl elect -w 100ms boss three
wait_for 10 sh -c 'tail -n 1 '"$T"'/seen | grep -q two'
kill -s TERM $pid
wait $pid
wait_for 10 sh -c 'tail -n 1 '"$T"'/seen | jq_true ".value == null"'
is "--observe prints a new leader, and null after it resigns" \
    "$(jq -r '.value' "$T/seen" | tail -n 2 |
    tr '\n' ' ')" 'two null '
# Leaders that came and went while the observer was stopped.
kill -s STOP $observer
: >"$T/led"
for i in 1 2 3 4 5; do
	raftctl elect boss "q$i" -- sh -c 'echo $RAFT_LOCK_TOKEN >>'"$T/led"
done
kill -s CONT $observer
wait_for 10 sh -c 'grep -q q5 '"$T"'/seen &&
    tail -n 1 '"$T"'/seen | jq_true ".value == null"'
is "--observe prints all leaders after a pause" \
    "$(jq -r '.value' "$T/seen" | tail -n 10 |
    tr '\n' ' ')" 'q1 null q2 null q3 null q4 null q5 null '
is "--observe prints the tokens of all leaders after a pause" \
    "$(jq '.token // empty' "$T/seen" | tail -n 5)" \
    "$(cat "$T/led")"
is "--observe prints the same fields in each line" \
    "$(jq -c keys "$T/seen" | sort -u | wc -l)" 1
rev=$(jq 'select(.value == "q3").changed' "$T/seen")
: >"$T/since"
raftctl elect --observe -j --since "$rev" boss >"$T/since" &
pid=$!
child $pid
wait_for 20 sh -c 'test "$(wc -l <"$1")" -ge 5' - "$T/since"
kill -s TERM $pid
wait $pid
is "--observe --since continues after a revision" \
    "$(jq -r .value "$T/since" | tr '\n' ' ')" 'null q4 null q5 null '
raftctl -s "unix:$RAFT_LAB/1.sock" snapshot >"$T/snap"
raftlab stop 1 && raftlab start 1
must_fail "--observe exits with 75 if its revision was compacted" 75 \
    timeout 30 \
    raftctl -t 20s -s "unix:$RAFT_LAB/1.sock" elect --observe --since 0 boss
must_fail "elect with --since and without --observe exits with 64" 64 \
    raftctl elect --since 1 boss me
raftlab pause 1 2
ok "--observe reports that it waits for a majority" \
    wait_for 20 grep -q "no server responds" "$T/seen.err"
raftlab resume 1 2
raftctl -t 20s elect boss late -- true
ok "--observe continues after the majority is back" \
    wait_for 20 grep -q late "$T/seen"
kill -s TERM $observer

# ---- terminals ---------------------------------------------------------------

python=$(find_python pty)
if [ -n "$python" ] && command -v bash >/dev/null; then
	# Use a single process.  A shell that is stopped during a fork hangs.
	# The word 'more' appears twice: the terminal and cat both print it.
	ok "^Z returns the terminal to the shell, and fg resumes the job" \
	    "$python" \
	    "$top/tests/common/terminal.py" 'ready ' \
	    'raftctl lock --ttl 60s tty -- sh -c "echo be""gun; exec cat"\r' \
	    'begun' '\x1a' 'Stopped' '' 'ready ' 'fg\r' \
	    'raftctl lock' 'more\r' 'more' '' 'more' \
	    '\x04' 'ready ' 'exit\r' '' -- env PS1='ready ' \
	    bash --noprofile --norc -i
	# The second lock succeeds only if no process renews the first one.
	ok "a background job that reads the terminal stops and loses its lock" \
	    "$python" "$top/tests/common/terminal.py" 'ready ' \
	    'raftctl lock --ttl 2s bg -- sh -c "echo be""gun; exec cat" &\r' \
	    'begun' \
	    'raftctl lock -w 15s bg -- echo pas""sed\r' 'passed' \
	    'jobs\r' 'Stopped' 'exit\r' 'exit' 'exit\r' '' -- \
	    env PS1='ready ' bash --noprofile --norc -i
	# The daemon inherits the ignored SIGINT, so ^C cannot come too early.
	"$python" "$top/tests/common/terminal.py" 'begun' '\x03' '' -- \
	    raftctl lock c -- sh -c 'trap "" INT
		sleep 60 >/dev/null 2>&1 & echo $! >"$0"
		trap - INT; echo begun; exec sleep 60' "$T/daemon"
	child "$(cat "$T/daemon")"
	must_fail "a daemon keeps the lock after ^C has ended the command" 1 \
	    raftctl lock -n c -- true
	must_fail "a daemon survives ^C" 1 gone "$(cat "$T/daemon")"
else
	skip "^Z returns the terminal to the shell, and fg resumes the job" \
	    "python3 or bash is missing"
fi

# ---- usage errors -----------------------------------------------------------

must_fail "lock without a name exits with 64" 64 raftctl lock
must_fail "elect without a value exits with 64" 64 raftctl elect boss
must_fail "lock with -- and no command exits with 64" 64 raftctl lock m --
must_fail "lock with a command and no -- exits with 64" 64 raftctl lock m true
must_fail "lock with --slots 0 exits with 64" 64 \
    raftctl lock --slots 0 m -- true
must_fail "lock with both -s and --slots exits with 64" 64 \
    raftctl lock -s --slots 2 m -- true
must_fail "lock with a --ttl of 10 ms exits with 64" 64 \
    raftctl lock --ttl 10ms m -- true
must_fail "lock with a --grace of 9 s exits with 64" 64 \
    raftctl lock --grace 9s m -- true
must_fail "lock with a --ttl without a unit exits with 64" 64 \
    raftctl lock --ttl 10 m -- true
must_fail "lock with a non-numeric -E exits with 64" 64 \
    raftctl lock -E busy m -- true
must_fail "lock with both -n and -w exits with 64" 64 \
    raftctl lock -n -w 1s m -- true
must_fail "lock without a reachable server exits with 69" 69 \
    raftctl -s "unix:$T/none" -t 300ms lock m -- true
raftctl put gone-fishing 1
ok "all servers have the same digest" wait_for 30 same_digest

end
