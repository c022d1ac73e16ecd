#!/bin/sh
# test_writes_to_leader.sh: raftctl and loadgen move to the leader if they write
# often.
. "$(dirname "$0")/../../common/lib.sh"

# The long election timeout keeps the leaders during a short stall.
lab -n 3 -- --election 2s --unsafe-no-fsync
raftctl -t 30s group add other >/dev/null
RAFT_GROUP=other
export RAFT_GROUP
raftctl -t 30s wait healthy >/dev/null

# Set `all` to a list of addresses that ends with the leader's.
find_roles() {
	lead=$(leader)
	all=$(client_of $((lead % 3 + 1)))
	all=$all,$(client_of $(((lead + 1) % 3 + 1))),$(client_of "$lead")
}
writes_at() { # ADDRESS: print how many writes this server has answered
	raftctl -t 10s -s "$1" status -j |
	    sed 's/.*"requests":{"writes":\([0-9]*\).*/\1/'
}
leader_has_more() { # WRITES
	[ "$(writes_at "${all##*,}")" -gt "$1" ]
}
find_roles

# ---- raftctl ----------------------------------------------------------------

# Write one line at a time, until the file `stop` exists.
count() {
	n=0
	while [ ! -e "$T/stop" ] && [ $n -lt 5000 ]; do
		echo $((n += 1))
		sleep 0.01
	done
	echo $n >"$T/count"
}
before=$(writes_at "${all##*,}")
count | raftctl -t 60s -s "$all" append lines &
writer=$!
child $writer
ok "raftctl append moves to the leader" \
    wait_for 60 leader_has_more $((before + 5))
touch "$T/stop"
wait $writer
is "raftctl append exits with 0 after the move" $? 0
is "each line is stored once and in order" \
    "$(raftctl -t 20s tail --all lines | md5sum)" \
    "$(seq "$(cat "$T/count")" | md5sum)"

# Each line becomes one batch of changed keys.
rm "$T/stop"
before=$(writes_at "${all##*,}")
count | while read -r n; do
	seq -f "{\"key\":\"k%g\",\"value\":\"$n\"}" 128
done | raftctl -t 60s -s "$all" import &
writer=$!
child $writer
ok "raftctl import moves to the leader" \
    wait_for 60 leader_has_more $((before + 5))
touch "$T/stop"
wait $writer
is "raftctl import exits with 0 after the move" $? 0

# ---- loadgen ----------------------------------------------------------------

before=$(writes_at "${all##*,}")
loadgen run -s "$all" --mix put=1 --rate 500 --time 120s --warmup 0s \
    --timeout 30s --progress none >"$T/result" &
writer=$!
child $writer
ok "a load of puts moves to the leader" \
    wait_for 60 leader_has_more $((before + 50))
raftctl -t 30s transfer $((lead % 3 + 1)) >/dev/null
find_roles
before=$(writes_at "${all##*,}")
ok "a load of puts follows a new leader" \
    wait_for 60 leader_has_more $((before + 50))
kill -INT $writer
wait $writer
is "the moves leave no outcome unknown" "$(jq .unknown "$T/result")" 0
end
