#!/bin/sh
# test_gateway_faults.sh: responses of raftd --gateway are linearizable while
# gateways are killed and while the servers have faults.
# seconds: 400 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python json)
if [ -z "$python" ]; then
	skip "clients of the gateway" "python3 is missing"
	end
fi
options=
if [ "$(id -u)" = 0 ] && iptables -w 10 -nL >/dev/null 2>&1; then
	options=--tcp
fi
# The longer election timeout keeps the leader through a short stall.
# shellcheck disable=SC2086 # a word, or none
lab -n 3 $options -- --gateway 127.0.0.1:0 --election 1s
ok "the cluster becomes healthy" raftctl -t 30s wait healthy
record() { # SECONDS HISTORY
	"$python" "$top/tests/interop/etcd/history.py" "$1" "$(client_of 1)" \
	    "$(client_of 2)" "$(client_of 3)" >"$2" 2>"$2.err" &
	recorder=$!
	child $recorder
}
told() { # HISTORY FIELD
	tail -n 1 "$1.err" | jq ".$2"
}
# Check the history in the order of its revisions.  A write without a response
# has no revision, so the result may be undecided.  In that case, search for a
# valid order.
is_linearizable() { # HISTORY
	loadgen check --order "$1" && return
	[ $? = 75 ] && loadgen check "$1"
}
judge() { # NAME HISTORY
	ok "$1: clients get more than 100 responses" \
	    [ "$(told "$2" ops)" -gt 100 ] ||
	    show "$2.err"
	ok "$1: the responses are linearizable" is_linearizable "$2"
}

# ---- gateways are killed ----------------------------------------------------

servers=$(raftlab ps -j | jq .pid | paste -sd , -)
term=$(term)
record 15 "$T/killed"
kills=0
while ! gone $recorder; do
	# shellcheck disable=SC2046 # numbers
	kill -s KILL $(pgrep -P "$servers" -x raftd-gateway) 2>/dev/null
	kills=$((kills + 1))
	sleep 2
done
judge "gateways are killed" "$T/killed"
ok "clients lose responses while gateways are killed" \
    [ "$(told "$T/killed" lost)" -gt 0 ]
ok "12 clients lose at most one response each per kill" \
    [ "$(told "$T/killed" lost)" -le $((kills * 12)) ]
is "no request is refused while gateways are killed" \
    "$(told "$T/killed" refused)" 0
ok "the cluster keeps its leader while gateways are killed" kept_leader "$term"

# ---- faults of the servers --------------------------------------------------

record 35 "$T/faults"
faults nemesis --seed 7 --for 30s --kinds "${options:+network,}process" \
    >"$T/events" 2>"$T/nemesis.err"
ok "faults nemesis causes at least one fault" \
    [ -s "$T/events" ] || show "$T/nemesis.err"
wait_for 60 gone $recorder
judge "servers have faults" "$T/faults"
ok "the cluster becomes healthy after the faults" raftctl -t 60s wait healthy
end
