#!/bin/sh
# test_streams_killed.sh: a reader gets each record of a stream group once and
# in order, while servers are killed and lose their data, and old records are
# deleted.
# long: kills servers for a minute
. "$(dirname "$0")/../lib.sh"

lab -n 3 -- --snapshot-size 256K --wal-segment 64K --cache 64K
ok "group add --streams creates a group" \
    raftctl -t 30s group add --streams --keep-size 16M logs
RAFT_GROUP=logs
export RAFT_GROUP
number=$(raftctl -t 10s status -j | jq .group)

# Print numbered records.
records() {
	i=0
	while [ ! -e "$T/stop" ]; do
		i=$((i + 1))
		seq $((i * 500 - 499)) $((i * 500)) |
		    awk '{printf "%08d %90s\n", $1, "x"}'
	done
	echo $((i * 500)) >"$T/count"
}
records | raftctl -t 60s append t 2>"$T/append.err" &
writer=$!
child $writer
raftctl tail -f --all t >"$T/tail" 2>"$T/tail.err" &
child $!

# Succeed once the reader has over 3000 new records, so that the group makes
# progress between two kills.
goes_on() {
	[ "$(wc -l <"$T/tail")" -gt $((seen + 3000)) ]
}
# Succeed if no server is still recovering from the loss of its data.  The group
# cannot survive the loss of two replicas at a time.
all_can_vote() {
	raftctl -t 5s status --all -j |
	    jq -se 'length == 3 and all(.applied > 0 and .quarantined == false)'
}
round=0
while [ $round -lt 12 ]; do
	round=$((round + 1))
	id=$((round % 3 + 1))
	if [ $((round % 4)) -eq 0 ]; then
		for id in 1 2 3; do
			raftlab kill $id
		done
		for id in 1 2 3; do
			raftlab start $id
		done
	else
		[ $((round % 4)) -ne 3 ] || wait_for 60 all_can_vote
		raftlab kill $id
		[ $((round % 4)) -ne 3 ] ||
		    rm -rf "$RAFT_LAB/$id/groups/$number"
		raftlab start $id
	fi
	seen=$(wc -l <"$T/tail")
	ok "round $round: the reader gets new records after the kill" \
	    wait_for 60 goes_on
done
: >"$T/stop"
wait $writer
is "append succeeds although servers are killed" $? 0
is_all() {
	[ "$(tail -n 1 "$T/tail" | cut -c 1-8)" = \
	    "$(printf %08d "$(cat "$T/count")")" ]
}
ok "the reader gets the last record" wait_for 60 is_all
is "the reader gets each record once and in order" \
    "$(awk '$1 + 0 != last + 1 { n++ }
    { last = $1 + 0 } END { print n + 0 }' "$T/tail")" 0
ok "all servers have the same state after the kills" same_hash
for id in 1 2 3; do
	raftctl -t 30s -s "$(client_of $id)" tail --all t | md5sum
done >"$T/sums"
is "all servers have the same records after the kills" \
    "$(sort -u "$T/sums" | wc -l)" 1
end
