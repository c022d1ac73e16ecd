#!/bin/sh
# test_streams_lost.sh: a stream group that lost the majority of its replicas is
# recovered from the remaining one, with all records.
# long: waits until a log is truncated and new replicas are in sync
. "$(dirname "$0")/../lib.sh"

# A long election timeout keeps the leader in place if a disk stalls.
lab -n 5 -- --election 2s --snapshot-size 256K --wal-segment 64K --cache 64K
ok "group add --streams creates a group on three servers" \
    raftctl -t 30s group add --on 1,2,3 --streams --keep-size 1M logs
RAFT_GROUP=logs
export RAFT_GROUP
number=$(raftctl -t 10s status -j | jq .group)
seq 1 30000 | awk '{printf "%06d %90s\n", $1, "x"}' >"$T/in"
split -l 400 "$T/in" "$T/part."
for part in "$T"/part.*; do
	raftctl -t 60s append web <"$part"
done
is_cut() {
	raftctl -t 5s append tick x
	raftctl -t 5s status --all -j | jq -se 'map(.first) | min > 1'
}
ok "the group deletes old records" wait_for 60 is_cut
raftctl -t 20s tail --all web >"$T/kept"
note "$(wc -l <"$T/kept") are kept"
# The remaining server must have the whole log on its disk.
has_all() {
	raftctl -t 5s members -j |
	    jq -se '(.[] | select(.id == 3).match) == (map(.match) | max)'
}
wait_for 30 has_all

# A leader that survives has just heard from the lost servers.  It must not
# choose them for new replicas.
ok "server 5 leads group 1" raftctl -t 30s -g 1 transfer 5

# Two servers are lost.  Recover the group from a copy of the third one.
raftlab kill 1
raftlab kill 2
raftlab kill 3
dir=$RAFT_LAB/3/groups/$number
cp -r "$dir" "$T/copy"
rm -rf "$dir"
cp -r "$T/copy" "$dir"
ok "recover plan succeeds for the remaining replica" \
    sh -c 'raftctl -j recover plan "$1" >"$2"' - "$dir" "$T/plan"
ok "raftwal recover carries out the plan" \
    raftwal recover --plan "$T/plan" --write \
    --confirm "$(jq -r .cluster "$T/plan")" "$dir"
raftlab start 3
reads_all() { # OPTION...
	raftctl -t 20s "$@" tail --all web | cmp - "$T/kept"
}
ok "the recovered group serves all records" wait_for 60 reads_all
ok "the recovered group accepts a record" raftctl -t 20s append more x
ok "group grow adds a second replica" raftctl -t 60s group grow logs
ok "group grow adds a third replica" raftctl -t 60s group grow logs
for id in 4 5; do
	ok "server $id has all records of the recovered group" wait_for 60 \
	    reads_all -s "$(client_of $id)"
done
end
