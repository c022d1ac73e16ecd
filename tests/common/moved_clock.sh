#!/bin/sh
# moved_clock.sh: let days pass in seconds.  Source it after lib.sh.
#
# All programs that the test starts afterwards share one moved clock.  The test
# is skipped in a build with a sanitizer, or without python3-msgpack.
#
#	long_timeouts		restart the lab with timeouts of ten minutes;
#				call it after adding the groups.  A lab of one
#				server can start with "-- --election 10m".
#	pass_time DURATION	move the clock in steps, so that the replicated
#				time of all groups follows; 0s only waits for
#				their leaders
#	jump_clock DURATION	move the clock at once, as if all machines were
#				suspended; replicated time ignores that
#
# DURATION is a number followed by s, m, h or d.  A request that is in progress
# while the clock moves can time out, and a disk can seem to stall, so leaders
# can change.  wait_for and sleep use the real clock.

# shellcheck disable=SC2154 # lib.sh sets the variables
python=$(find_python msgpack)
case ${build##*/}:$python in
gcc:?* | clang:?*) ;;
*)
	skip "a moved clock" "needs python3-msgpack, and no sanitizer"
	end
	;;
esac
head -c 16 /dev/zero >"$T/clock"
export FAULTS_CLOCK_AHEAD="$T/clock"
# The loader splits LD_PRELOAD at spaces, so pass the directory separately.
export LD_LIBRARY_PATH="$build/lib/raftkit${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
export LD_PRELOAD="${LD_PRELOAD:+$LD_PRELOAD }faults-clock.so"

jump_clock() { # DURATION
	"$python" -B "$top/tests/common/moved_clock.py" jump "$1"
}

pass_time() { # DURATION
	# shellcheck disable=SC2046 # words
	"$python" -B "$top/tests/common/moved_clock.py" pass "$1" \
	    $(raftlab ps -j | jq -r 'select(.running) | .client') ||
	    tap 1 "$1 pass on the moved clock"
}

long_timeouts() {
	export RAFT_ELECTION=10m RAFT_REQUEST_TIMEOUT=10m
	# shellcheck disable=SC2046 # words
	set -- $(raftlab ps -j | jq .id)
	raftlab stop "$@" && raftlab start "$@" && pass_time 0s
}
