#!/bin/sh
# test_segment_index.sh: raftwal check verifies the index files of a stream
# group, and reads rebuild damaged and missing ones.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1 -- --wal-segment 64K --cache 64K
ok "group add --streams creates a group" raftctl -t 30s group add --streams logs
RAFT_GROUP=logs
export RAFT_GROUP
dir=$RAFT_LAB/1/groups/$(raftctl -t 30s status -j | jq .group)
index=$dir/archive/index/0000000000000002.idx

seq 1 4000 | awk '{printf "%06d %90s\n", $1, "x"}' >"$T/busy"
split -l 200 "$T/busy" "$T/part."
fill() {
	for part in "$T"/part.*; do
		raftctl -t 60s append busy <"$part" || return 1
		echo "${part##*/}" | tee -a "$T/quiet" |
		    raftctl -t 60s append quiet || return 1
	done
}
ok "two topics fill several segments" fill
reads_all() {
	raftctl -t 60s tail --all busy | cmp - "$T/busy" &&
	    raftctl -t 60s tail --all quiet | cmp - "$T/quiet"
}
ok "the server writes an index without a read" wait_for 30 test -s "$index"
ok "both topics are readable" reads_all
cp "$index" "$T/intact"
ok "check accepts the index files" raftwal check "$dir"

printf damage | dd of="$index" bs=1 seek=260 conv=notrunc 2>/dev/null
raftwal check "$dir" >"$T/out"
is "a damaged index is no damage to the log" $? 0
like "check names the damaged index" "$(cat "$T/out")" \
    '*index/0000000000000002.idx*index*server rebuilds*ok*'
ok "reads do not need the damaged index" reads_all
ok "a read has rebuilt the damaged index" cmp "$index" "$T/intact"

rm -r "${dir:?}/archive/index"
ok "check accepts a directory without indexes" raftwal check "$dir"
ok "reads do not need the missing indexes" reads_all
ok "a read has rebuilt the missing index" cmp "$index" "$T/intact"

end
