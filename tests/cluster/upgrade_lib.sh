# upgrade_lib.sh: shared functions for the tests of upgrades.  Source it after
# lib.sh.
#
# The first argument of the test is the Git revision of the last release, or a
# folder with its programs.  $old and $new are the folders with the programs.
# shellcheck shell=sh disable=SC2034,SC2154 # lib.sh sets $top and $T
. "$top/tests/release/levels.sh"

rev=${1:?usage: $0 REVISION|FOLDER}
new=$RAFTLAB_BIN
if [ -x "$rev/raftd" ]; then
	old=$(cd "$rev" && pwd)
else
	old=$("$top/tests/release/build" "$rev") || exit
fi

# Set level-max for the next start of servers.  An empty LEVEL removes it.
limit_level() { # LEVEL ID...
	limit=$1
	shift
	for limited; do
		touch "$RAFT_LAB/$limited.env"
		sed -i '/^RAFT_LEVEL_MAX=/d' "$RAFT_LAB/$limited.env"
		[ -z "$limit" ] ||
		    echo "RAFT_LEVEL_MAX=$limit" >>"$RAFT_LAB/$limited.env"
	done
}

restart_with() { # PROGRAMS ID
	raftlab stop "$2" && RAFTLAB_BIN=$1 raftlab start "$2" &&
	    raftctl -t 60s wait healthy
}

has_level() { # LEVEL [OPTION...]
	wanted_level=$1
	shift
	statuses_show "all(.level == $wanted_level)" "$@"
}

# Start Kafka clients that run until the file $T/stop exists.
start_kafka_load() { # PYTHON BROKERS
	"$1" -B "$top/tests/cluster/upgrade_kafka.py" "$2" "$T/stop" \
	    >"$T/kafka.out" 2>&1 &
	kafka_load=$!
	child $kafka_load
	ok "the Kafka clients begin" wait_for 120 grep -q running "$T/kafka.out" ||
	    show "$T/kafka.out"
}

check_kafka_load() {
	: >"$T/stop"
	wait $kafka_load
	is "Kafka clients get each acknowledged record once, and in order" $? 0
	show "$T/kafka.out"
}
