#!/bin/sh
# test_busy_servers.sh: no server is sick if readers or a backup fill the card
# of one of three equal servers.  tests/sim/limping.c has other loads.
# long: a link counts as slow only after some seconds
# no-tls: the trials always use TLS
. "$(dirname "$0")/../../common/lib.sh"
needs "busy servers" mount network iptables

# Other tests can delay a sync or a request, which doctor reports.
is_only_busy() { # LOAD
	jq_true '.handovers <= 1 and .terms <= 1 and (.lock_lost | not) and
	    .per_s > 0 and
	    all(.doctor[]; test("sick|slow network") | not)' "$T/$1"
}

trials=
start_trial() { # ROLE LOAD
	RAFT_ELECTION=2s "$top/tests/bench/sick-server" -s raftkit -r "$1" \
	    "$2" >"$T/$2" 2>"$T/$2.log" &
	child $!
	trials="$trials $!"
}
# The readers move to the next server, and the backup cannot.
start_trial leader readers
start_trial follower backup
# shellcheck disable=SC2086 # into words
wait $trials
for load in readers backup; do
	ok "at most one server hands over, and none is sick: $load" \
	    is_only_busy $load || { show "$T/$load"; show "$T/$load.log"; }
done
end
