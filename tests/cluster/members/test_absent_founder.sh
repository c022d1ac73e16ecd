#!/bin/sh
# test_absent_founder.sh: a new cluster has all rules of the floor, although one
# of its founders has never started.  Only a higher level waits for that server.
# no-tls: the test starts its own servers
. "$(dirname "$0")/../../common/lib.sh"

serve() { # ID
	raftd -n "$1" -d "$T/d$1" -c "unix:$T/c$1" --wal-segment 1M --bootstrap \
	    "1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3" 2>>"$T/log$1" &
	child $!
}
has_level() { # LEVEL
	raftctl -t 10s status -j | jq_true ".level == $1"
}
level_of() { # NAME
	awk -v name="FSM_LEVEL_$1" '$2 == name { print $3 }' \
	    "$top/raftctl/lib/wire/feature_level.h"
}
serve 1
serve 2
export RAFT_ENDPOINTS="unix:$T/c1,unix:$T/c2" RAFT_TIMEOUT=60s

# Below level 7, these appends replaced the imported entries.
rev=$(raftctl -j put probe 1 | jq .rev)
for n in $(seq 20); do
	printf '{"key":"orders/%016d-0000","value":"old"}\n' $((rev + 30 + n))
done >"$T/entries"
ok "a bare majority imports a topic" raftctl import "$T/entries"
for n in $(seq 50); do
	raftctl append orders "new$n" >/dev/null
done
is "appends keep the imported entries" \
    "$(raftctl tail --all orders | cut -c 1-3 | sort | uniq -c | xargs)" \
    "50 new 20 old"
ok "the cluster has the floor" wait_for 30 has_level "$(level_of FLOOR)"
serve 3
ok "the level rises when the last founder starts" \
    wait_for 60 has_level "$(level_of LAST)"
end
