# kafka_consumers.sh: run a program that uses kafka_consumers.py.
# shellcheck shell=sh disable=SC2154 # lib.sh sets $top

library=$top/.build/conda-kafka
if ! python=$(find_python confluent_kafka) || [ ! -f "$library/fetched" ]; then
	skip "consumers of librdkafka" "a current librdkafka is not installed"
	end
fi

# After a failure, print each traceback, and then the last errors.
run_consumers() { # DESCRIPTION SECONDS PROGRAM BROKER...
	description=$1 seconds=$2 program=$top/tests/interop/kafka/$3
	shift 3
	mkdir "$T/events"
	cd "$T/events" || exit 1
	LIBRDKAFKA="$library/lib/librdkafka.so.1" timeout "$seconds" \
	    "$python" -B "$program" "$@" >"$T/out" 2>main.err
	is "$description" $? 0 && return
	note "$(awk 'FNR == 1 { on = 0 } /^Traceback/ { on = 1 }
	    on { print FILENAME ": " $0 }' ./*.err)"
	note "$(tail -n 20 ./*.err)"
}

result() { # FILTER
	tail -n 1 "$T/out" | jq -c "$1"
}
