#!/bin/sh
# test_grace.sh: a program below a script gets the grace time, and no more.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
cd "$T" || exit 71

# The program cleans up after its script has died.  It then stays, so that only
# SIGKILL ends it.  A second SIGTERM would add a line to the file NAME.term.
cat >program <<'END'
trap 'echo term >>"$1.term"; is_ending=yes' TERM
rounds=$(seq 600) # before the signal, which would also end seq
echo $$ >"$1.pid"
for _ in $rounds; do
	[ -z "${is_ending-}" ] || ! sleep 0.3 || : >"$1.cleaned"
	sleep 0.1
done
END
cat >script <<'END'
sh ./program "$1"
echo finished
END
# This script outlives the first SIGTERM for a moment.
cat >slow <<'END'
trap 'for _ in $(seq 600); do [ -s "$1.term" ] && exit; sleep 0.1; done' TERM
sh ./program "$1" &
wait
END

start() { # NAME ARGUMENT...: start raftctl with $script, and set $pid
	name=$1
	shift
	raftctl "$@" -- sh "./$script" "$name" 2>"$name.err" &
	pid=$!
	child $pid
	ok "$name: the program starts" wait_for 60 test -s "$name.pid"
	child "$(cat "$name.pid")"
}
check() { # NAME
	ok "$1: the program is killed" wait_for 30 gone "$(cat "$1.pid")"
	ok "$1: the program has cleaned up" test -e "$1.cleaned"
	is "$1: the program got one SIGTERM" "$(cat "$1.term")" term
}
times="--ttl 10s --grace 3s"

# shellcheck disable=SC2086 # split into words
{
	script=slow
	start signaled lock $times signaled
	kill -s TERM $pid
	script=script
	id=$(raftctl -t 30s -j job add removed x | jq -r .id)
	start removed job run $times removed
	raftctl -t 30s job rm removed "$id"
	start lost lock $times lost
	lost=$pid
	start closed elect --close $times closed me
	closed=$pid
}
# The guards of stopped holders must end the programs before the locks expire.
kill -s STOP $lost $closed
for name in lost closed; do
	# shellcheck disable=SC2016 # the command expands its argument
	ok "$name: the program is dead when another client gets the lock" \
	    raftctl -t 30s lock -w 60s $name -- \
	    sh -c '! grep -s "^State:.[^Z]" "/proc/$0/status"' "$(cat $name.pid)"
done
kill -s CONT $lost $closed
for name in signaled removed lost closed; do
	check $name
done
wait $lost
is "lock exits with 125" $? 125
end
