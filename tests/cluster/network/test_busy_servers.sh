#!/bin/sh
# test_busy_servers.sh: no leader and no client moves if readers fill the
# card of one of three equal servers.  tests/sim/limping.c has other loads.
# long: a link counts as slow only after some seconds
# no-tls: the trials always use TLS
. "$(dirname "$0")/../../common/lib.sh"
needs "busy servers" mount network iptables

# Other tests can delay a sync or a request, which doctor reports.
is_left_alone() { # ROLE
	jq_true '.terms + .moved == 0 and .per_s > 0 and
	    all(.doctor[]; test("slow network") | not)' "$T/$1"
}

trials=
for role in leader follower; do
	RAFT_ELECTION=2s "$top/tests/bench/sick-server" -s raftkit -r $role readers \
	    >"$T/$role" 2>"$T/$role.log" &
	child $!
	trials="$trials $!"
done
# shellcheck disable=SC2086 # into words
wait $trials
for role in leader follower; do
	ok "nothing moves if readers fill the card of the $role" \
	    is_left_alone $role || { show "$T/$role"; show "$T/$role.log"; }
done
end
