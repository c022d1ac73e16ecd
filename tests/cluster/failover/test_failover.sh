#!/bin/sh
# test_failover.sh: writes resume after the leader was killed.
#
# The test only prints the usual failover time, which depends on the machine.
# It checks that followers notice the closed connection well before an election
# timeout of 10 s expires.  ROUNDS is the number of kills (default 5).
# long: kills leaders several times
. "$(dirname "$0")/../lib.sh"

rounds=${ROUNDS:-5}

# measure: kill the leader ROUNDS times.  Write to $T/ms how many milliseconds
# pass from each kill to the next successful put.
measure() {
	: >"$T/ms"
	i=0
	while [ $i -lt "$rounds" ]; do
		i=$((i + 1))
		raftctl -t 20s wait healthy || return 1
		victim=$(leader)
		"$python" "$rpc" "$(client_of "$(follower)")" fail \
		    "$(pid_of "$victim")" >>"$T/ms" || return 1
		raftlab start "$victim" || return 1
	done
}

say_times() {
	sort -n "$T/ms" | awk '{ t[NR] = $1 } END {
		printf "%s: median %.0f ms, worst %.0f ms of %d\n", name,
		    t[int((NR + 1) / 2)], t[NR], NR }' name="$1"
}

lab -n 3
ok "writes resume after $rounds killed leaders, election timeout 500ms" measure
note "$(say_times 'failover')"
raftlab down

lab -n 3 -- --election 10s --heartbeat 1s
rounds=2
ok "writes resume after killed leaders, election timeout 10s" measure
note "$(say_times 'failover, election timeout 10s')"
is "writes resume within 5 s, long before the election timeout of 10 s" \
    "$(sort -n "$T/ms" | tail -n 1 |
    awk '{ print ($1 < 5000) ? "yes" : $1 " ms" }')" yes

end
