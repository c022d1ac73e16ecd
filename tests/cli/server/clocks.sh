# clocks.sh: servers with wrong clocks, for test_clock*.sh.
# shellcheck shell=sh

if [ "${build##*/}" != gcc ] && [ "${build##*/}" != clang ]; then
	skip "wrong clocks" "no preloaded library goes with a sanitizer"
	end
	exit
fi
# The loader splits LD_PRELOAD at spaces, so pass the directory separately.
export LD_LIBRARY_PATH="$build/lib/raftkit${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
at() { # MOMENT
	raftsnap -d "$RAFT_LAB/1" --at "$1" cat config 2>"$T/warning"
}
restart() { # ID...
	for server; do raftlab stop "$server"; done
	for server; do raftlab start "$server"; done
}
# Create a cluster whose log begins an hour ago.
old_lab() { # ARGUMENT...
	export LD_PRELOAD=faults-clock.so
	export FAULTS_CLOCK=-3600000000000,0
	lab "$@"
	unset LD_PRELOAD FAULTS_CLOCK
}
write() { # VALUE
	raftctl -t 10s put config "$1"
	raftctl -t 10s -g logs append logs "$1" >/dev/null
}
hours() { # print the age of all records
	raftctl -g logs tail --all -j logs |
	    jq -c '((.time / 1000 - now) / 3600 | round) + 0' | xargs
}
is_newest() { # VALUE
	[ "$(at 1ms)" = "$1" ]
}
