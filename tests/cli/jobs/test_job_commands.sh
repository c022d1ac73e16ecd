#!/bin/sh
# test_job_commands.sh: a worker treats the processes of its jobs as lock does.
# shellcheck disable=SC2016 # the commands of the jobs expand their variables
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
cd "$T" || exit 71
export RAFT_TIMEOUT=30s

field() { # QUEUE FILTER
	raftctl job ls "$1" | jq -r "$2" | xargs
}
script() { # NAME <BODY
	{ echo '#!/bin/sh' && cat; } >"$1"
	chmod +x "$1"
}

# ---- processes that a job leaves

script leaves <<'END'
[ ! -e left ] || ! kill -0 "$(cat left)" 2>/dev/null || touch overlap
setsid sleep 300 >/dev/null 2>&1 &
echo $! >left
[ "$RAFT_JOB_ATTEMPT" = 2 ]
END
raftctl job add leaves x
ok "a job that leaves a process is done when its command succeeds" \
    raftctl job run --drain --delay 0s leaves -- ./leaves
child "$(cat left)"
ok "the processes of a failed attempt end before the next one" test ! -e overlap
ok "the processes of a successful job keep running" kill -0 "$(cat left)"

seq 3 | raftctl job add zero
setsid -w sh -c 'raftctl job run --drain zero -- \
    sh -c "trap \"\" TERM; kill 0"; echo $? >zero' 2>/dev/null
is "kill 0 in a job reaches neither the worker nor its caller" "$(cat zero)" 0

printf 'long value\nx\n' | raftctl job add input
is "each job gets only its own input" \
    "$(raftctl job run --drain input -- sh -c 'cat; echo " $RAFT_JOB_VALUE"')" \
    "$(printf 'long value long value\nx x')"

if unshare -rpf true 2>/dev/null; then
	seq 5 | raftctl job add orphans
	unshare -rpf --kill-child raftctl job run orphans -- \
	    sh -c '{ sleep 0.1; echo >>orphans; } &' &
	outer=$!
	child $outer
	is_reaped() {
		[ "$(wc -l <orphans)" = 5 ] &&
		    [ -z "$(pgrep -P "$(pgrep -P $outer)")" ]
	}
	ok "the first process of a container reaps orphans" wait_for 30 is_reaped
	kill -s KILL $outer
else
	skip "the first process of a container reaps orphans" "no namespaces"
fi

# ---- commands that cannot start

printf '#!/bin/sh\r\ntrue\r\n' >crlf
printf '#!/usr/bin/env sh\r\ntrue\r\n' >crlf-env
printf '#!/no/such/shell\n' >no-shell
chmod +x crlf crlf-env no-shell
echo 'rm "$0"' | script removed
seq 3 | raftctl job add start
for name in crlf crlf-env; do
	must_fail "the script $name is refused" 127 \
	    raftctl job run --drain start -- ./$name
	like "the error for $name names the cause" "$(cat "$T/err")" "*CRLF*"
done
must_fail "a missing interpreter stops the worker" 127 \
    raftctl job run --drain -P 2 start -- ./no-shell
like "the error names the interpreter" "$(cat "$T/err")" "*interpreter*"
must_fail "a script that disappears stops the worker" 127 \
    raftctl job run --drain start -- ./removed
must_fail "a closed output stops the worker" 74 \
    into_closed_pipe raftctl job run --drain --delay 0s start -- echo
seq 20 | raftctl job add files
must_fail "a lack of descriptors stops the worker" 71 \
    prlimit --nofile=24 raftctl job run --drain -P 20 files -- sleep 0.5
is "the error names the descriptors" "$(sort -u "$T/err")" \
    "raftctl: cannot start a process: Too many open files"
is "a command that cannot start uses no attempt" \
    "$(field start '.state, .attempts')" "waiting 0 waiting 0"

# ---- the value as an argument

printf '%s\n' 'a b' '$(c)' | tee list | raftctl job add args
is "--xargs passes the value as one argument" \
    "$(raftctl job run --drain --xargs args -- printf '<%s>')" '<a b><$(c)>'
raftctl job add args '{}'
is "-I replaces each placeholder once" \
    "$(raftctl job run --drain -I '{}' args -- echo '{}.{}' x '{}')" \
    '{}.{} x {}'
printf 'a\0b' | raftctl job add args -
head -c 200000 /dev/zero | tr '\0' x | raftctl job add args -
raftctl job add args good
must_fail "values that cannot be arguments fail their jobs" 1 \
    raftctl job run --drain --attempts 1 --xargs args -- touch
is "the worker runs the later jobs" "$(field args .status) $(ls good)" \
    "126 126 good"

# ---- several jobs at once, and stopping

script waits <<'END'
echo $$ >>begun
for _ in $(seq 600); do [ -e go ] && exit; sleep 0.1; done
exit 1
END
has_begun() { [ "$(wc -l <begun)" = "$1" ]; }
parallel() {
	: >begun
	raftctl job run -P 3 many -- ./waits 2>worker.err &
	worker=$!
	child $worker
	wait_for 30 has_begun 3
}
seq 5 | raftctl job add many
ok "-P 3 runs three jobs at once" parallel
kill $worker
wait $worker
is "SIGTERM returns all running jobs" "$? $(field many .attempts)" \
    "143 0 0 0 0 0"
parallel
kill -s USR1 $worker
touch go
wait $worker
is "after SIGUSR1, the worker finishes its jobs, and takes no others" \
    "$? $(field many .value)" "0 4 5"
rm go
seq 3 | raftctl job add many
parallel
kill -s KILL $worker
# shellcheck disable=SC2046 # several
ok "all commands end when their worker is killed" wait_for 5 gone $(cat begun)

raftctl job add twice x
sh -c 'exec raftctl job run --ttl 60s twice -- \
    sh -c "kill -s STOP $$; echo \$PPID >twice"' &
worker=$!
child $worker
is_idle() { [ -s twice ] && ! pgrep -P "$(cat twice)"; }
wait_for 30 is_idle
for signal in TERM HUP CONT; do kill -s $signal $worker; done
wait $worker
is "a worker reports its job even after two signals" "$(field twice .state)" ""

# A stopped guard finds the request to start a command when it is too late.
raftctl job add late first
raftctl job run --ttl 1s late -- sh -c 'echo $PPID >late' 2>/dev/null &
worker=$!
child $worker
is_late() { [ "$(field late .state)" = "$1" ]; }
wait_for 30 is_late ''
guard=$(cat late)
child "$guard"
kill -s STOP "$guard"
rm late
raftctl job add late second
wait_for 30 is_late running
kill -s KILL $worker
wait_for 30 is_late waiting
kill -s CONT "$guard"
wait_for 30 gone "$guard"
ok "a command does not start after its claim has expired" test ! -e late

# ---- a terminal

python=$(find_python pty)
terminal() { # STEP... -- COMMAND...
	"$python" "$top/tests/common/terminal.py" "$@"
}
if [ -n "$python" ]; then
	raftctl job add tty x
	ok "^C ends a worker whose command runs under timeout(1)" \
	    terminal begun '\x03' '' -- env --default-signal=INT \
	    raftctl job run tty -- timeout 1h \
	    sh -c 'echo $$ >tty.pid; echo be""gun; exec sleep 300'
	ok "^C ends that command" wait_for 10 gone "$(cat tty.pid)"
	is_returned() { [ "$(field tty '.state, .attempts')" = "waiting 0" ]; }
	ok "^C returns its job" wait_for 10 is_returned
	ok "a job can read from the terminal" \
	    terminal asks 'yes\r' 'got yes' -- raftctl job run --drain tty -- \
	    sh -c 'echo as""ks; read -r a </dev/tty; echo "got $a"'
	echo 'echo asks; while read -r a && [ "$a" ]; do echo "got $a"; done' \
	    '</dev/tty' | script asks
	raftctl job add redirected x
	ok "a job can read from the terminal if the worker does not" \
	    terminal asks 'one\r\r' 'got one' -- \
	    sh -c 'exec raftctl job run --drain redirected -- ./asks </dev/null'
	typed() { # STEP...
		terminal 'ready ' "$@" 'ready ' 'exit\r' '' -- \
		    env PS1='ready ' bash --noprofile --norc -i
	}
	raftctl job add suspended x
	ok "fg resumes a job that has got ^Z from the terminal" typed \
	    'raftctl job run --drain --ttl 60s suspended -- ./as""ks\r' \
	    asks 'one\r' 'got one' '\x1a' Stopped '' 'ready ' 'fg\r' \
	    'raftctl job' 'two\r' 'got two' '\r'
	script turns <<'END'
await() { for _ in $(seq 600); do "$@" && return; sleep 0.1; done; }
is_stopped() { ps -o stat= -p "$(cat second)" | grep -q T; }
[ "$RAFT_JOB_VALUE" = 1 ] || { echo $$ >second && await test -e first; }
echo asks; read -r a </dev/tty; touch first
[ "$RAFT_JOB_VALUE" = 2 ] || { await test -s second; await is_stopped; }
echo "got $a"
END
	seq 2 | raftctl job add turns
	ok "parallel jobs take turns at the terminal" typed \
	    'raftctl job run --drain -P 2 turns -- ./turns\r' \
	    asks 'one\r' 'got one' 'two\r' 'got two' ''
	raftctl put watched x
	terminal asks 'one\r' 'got one' '\x03' '' -- env --default-signal=INT \
	    bash -c 'raftctl watch --initial watched -- ./asks; touch next'
	ok "^C for a handler that has the terminal ends the calling script" \
	    test ! -e next
else
	skip "a terminal" "python3 is missing"
fi

end
