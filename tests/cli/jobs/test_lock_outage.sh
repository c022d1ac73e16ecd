#!/bin/sh
# test_lock_outage.sh: a lock that is granted or released during an outage.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
lab -n 1
cd "$T" || exit 71

# ---- late grants ------------------------------------------------------------

# The pause is longer than the time from a request to SIGTERM, 4.2 s.
raftlab pause 1
raftctl lock --ttl 6s late -- touch lock.ran 2>lock.err &
lock=$!
raftctl elect --ttl 6s chief me -- touch elect.ran 2>elect.err &
elect=$!
child $lock
child $elect
sleep 5
raftlab resume 1
wait $lock
is "a lock that is granted late runs its command" "$? $(echo lock.ra*)" \
    "0 lock.ran" || show lock.err
wait $elect
is "a late election runs its command" "$? $(echo elect.ra*)" "0 elect.ran" ||
    show elect.err

# A suspended waiter gets the lock, and notices that after the lock has expired.
listed() { raftctl lock --list queue | jq_true "$1"; }
is_free() { [ -z "$(raftctl lock --list queue)" ]; }
raftctl lock --ttl 1h queue >token &
holder=$!
child $holder
wait_for 60 test -s token
raftctl lock --ttl 4s queue -- touch waiter.ran 2>waiter.err &
waiter=$!
child $waiter
wait_for 60 listed '.waiters == 1'
kill -s STOP $waiter
kill -s TERM $holder
wait $holder
wait_for 60 is_free
kill -s CONT $waiter
wait $waiter
is "a lock that expires before its command starts is requested again" \
    "$? $(echo waiter.ra*)" "0 waiter.ran" || show waiter.err

# ---- releases ---------------------------------------------------------------

# Run a command that exits with 7 when the file `go` exists, and set $pid.
hold() { # NAME ARGUMENT...
	name=$1
	shift
	raftctl "$@" -- sh -c 'echo $$ >"$0"
	    for _ in $(seq 1200); do [ -e go ] && exit 7; sleep 0.1; done' \
	    "$name" 2>"$name.err" &
	pid=$!
	child $pid
	wait_for 60 test -s "$name"
}
hold patient lock --ttl 1h patient
patient=$pid
hold signaled -t 1h lock --ttl 1h signaled
signaled=$pid
hold hasty -t 4s lock --ttl 1h hasty
hasty=$pid
hold key -t 4s put --ttl 1h key value
key=$pid
raftlab stop 1
: >go
wait_for 60 gone "$(cat signaled)"
terminated() { kill -s TERM $signaled; gone $signaled; }
ok "a signal ends the wait for a release" wait_for 30 terminated
wait $hasty
like "lock keeps the command's status, and reports an unconfirmed release" \
    "$? $(cat hasty.err)" "7 *release of lock 'hasty' was not confirmed*"
wait $key
like "put reports an unconfirmed deletion of its key" \
    "$? $(cat key.err)" "7 *deletion of key 'key' was not confirmed*"
raftlab start 1
wait $patient
is "lock waits for the release as long as -t allows" \
    "$? $(cat patient.err)$(raftctl lock --list patient)" "7 "
end
