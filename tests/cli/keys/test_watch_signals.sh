#!/bin/sh
# test_watch_signals.sh: the position of watch, tail and replicate matches their
# work after a signal or an error, and a failed handler keeps its daemon.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=30s
lab -n 1
cd "$T" || exit 71
mkfifo pipe

# ---- SIGTERM during the output ----------------------------------------------

# One revision has much more output than a pipe holds.
raftctl put start x
start=$(raftctl get -j start | jq .mod_rev)
jq -nc '{then: [range(100) | {put: {key: "k/\(.)", value: ("v" * 2000)}}]}' |
    raftctl txn >out
jq -nr 'range(100) | "\(.) \("v" * 2000)"' >entries
raftctl append topic <entries >out

# Terminate raftctl after its first line, and append its output to `printed`.
# With `stalled`, read the rest only after raftctl has exited.
interrupt() { # stalled|reading ARGUMENT...
	how=$1
	shift
	raftctl "$@" >pipe &
	pid=$!
	child $pid
	{
		read -r line && printf '%s\n' "$line"
		kill -s TERM $pid
		[ "$how" = reading ] || wait_for 30 gone $pid
		cat
	} <pipe >printed
	wait $pid 2>/dev/null
}
rest() { echo $((100 - $(wc -l <printed))); }

for how in reading stalled; do
	echo "$start" >cursor
	interrupt $how watch --prefix --cursor cursor k/
	is "SIGTERM ends watch with 143 while its reader is $how" $? 143
	[ "$(rest)" = 0 ] ||
	    raftctl watch --prefix --cursor cursor --count "$(rest)" k/ >>printed
	is "the next watch continues after the last printed change" \
	    "$(jq -r '.key // empty' printed | sort -u | wc -l)" 100
done
for position in --cursor --reader; do
	interrupt reading tail -f $position position topic
	raftctl tail $position position topic >>printed
	ok "tail $position prints each entry once despite SIGTERM" \
	    cmp entries printed
done

# ---- SIGTERM after a handler ------------------------------------------------

# The cursor is a FIFO, so the watch cannot store its position before the
# signal.  Descriptor 3 keeps the position readable.
raftctl watch --since $((start - 1)) --cursor pipe start -- \
    sh -c 'echo $PPID >guard' &
pid=$!
child $pid
wait_for 30 test -s guard
wait_for 30 gone "$(cat guard)" || note "the guard process is still running"
kill -s TERM $pid
exec 3<>pipe
wait $pid 2>/dev/null
echo nothing >&3
read -r stored <&3
exec 3<&-
is "watch stores the position if SIGTERM follows a handler's success" \
    "$stored" "$start"

# ---- errors of the output ---------------------------------------------------

echo $((start - 1)) >cursor
raftctl watch --cursor cursor start >/dev/full 2>err
is "watch does not move past a change that it could not print" \
    "$? $(cat cursor)" "74 $((start - 1))"
raftctl tail --cursor full topic >/dev/full 2>err
raftctl tail --cursor full topic >printed
ok "tail does not move past an entry that it could not print" \
    cmp entries printed

# ---- stream groups ----------------------------------------------------------

raftctl group add --streams logs >out
raftctl -g logs append topic <entries >out
raftctl -g logs tail --cursor offsets topic >/dev/full 2>err
interrupt reading -g logs tail -f --cursor offsets topic
ok "tail does not print the rest of a response after SIGTERM" \
    test "$(rest)" -gt 0
raftctl -g logs tail --cursor offsets topic >>printed
ok "tail prints each record of a stream once despite an error and SIGTERM" \
    cmp entries printed

# ---- replicate --------------------------------------------------------------

# The program sends SIGTERM before it answers the second question, and needs
# time to exit.
raftctl append questions >out <<END
1
2
3
END
raftctl replicate --cursor answered questions -- sh -c 'while read -r q; do
    echo "$q" >>asked; [ "$q" != 2 ] || { kill -s TERM $PPID; sleep 0.2; }
    echo "$q" || exit; done; sleep 0.2; echo end >>asked' &
pid=$!
child $pid
wait $pid 2>/dev/null
is "replicate awaits the answer and the end of its program after SIGTERM" \
    "$? $(paste -s -d ' ' asked)" "143 1 2 end"
is "its position is after that answer" \
    "$(raftctl tail --cursor answered questions)" 3

# This program never answers.
raftctl replicate --cursor unanswered questions -- \
    sh -c 'read -r q; kill -s TERM $PPID; cat >/dev/null' &
pid=$!
child $pid
wait $pid 2>/dev/null
is "replicate does not move past a question without an answer" \
    "$? $(raftctl tail --cursor unanswered questions | wc -l)" "143 3"

# ---- daemons ----------------------------------------------------------------

# The first run starts a daemon and fails.
raftctl watch --initial --once start -- sh -c '[ ! -e daemon ] || exit 0
    sleep 600 >/dev/null 2>&1 & echo $! >daemon; exit 1' 2>err
child "$(cat daemon)"
must_fail "a daemon survives the failure of the handler that started it" 1 \
    gone "$(cat daemon)"
end
