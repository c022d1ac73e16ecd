#!/bin/sh
# test_repair_stranded.sh: repair a stream group from a peer that has the lost
# entries, but not the intact entries after them.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
lab -n 3 -- --election 2s --wal-segment 64K --cache 64K
long=$RAFT_LAB/1/groups/2 short=$RAFT_LAB/2/groups/2

# Each batch fills most of a segment.
append() { # BATCHES
	for _ in $(seq "$1"); do
		count=$(wc -l <"$T/in")
		seq -f '%0200.0f' $((count + 1)) $((count + 200)) |
		    tee -a "$T/in" | raftctl -g logs append web || return
	done
}
reads_all() { # ID
	raftctl -t 10s -s "$(client_of "$1")" -g logs tail --all web |
	    cmp - "$T/in"
}
segment_with() { # DIR RECORD
	grep -la "$(printf %0200d "$2")" "$1"/wal/*.wal
}
last_of() { # DIR
	raftwal stat -j "$1" | jq '.groups[0].last'
}

: >"$T/in"
ok "the cluster starts" raftctl wait healthy
ok "group add creates a stream group" raftctl group add --streams logs
ok "the group stores the first records" append 8
ok "server 2 has them" wait_for 60 segment_with "$short" 1600
raftlab stop 2
ok "the other servers store more records" append 4
ok "server 1 has them" wait_for 60 reads_all 1
ok "server 1 takes a snapshot" raftctl -s "$(client_of 1)" -g logs snapshot
raftlab stop 1 3
ok "server 1 loses a segment" rm "$(segment_with "$long" 500 | head -n 1)"

cp -r "$long" "$T/unproven"
rm "$T/unproven"/snap/*.snap
must_fail "without a snapshot, the repair is incomplete" 65 \
    raftwal repair --write --from-peer "$short" "$T/unproven"
ok "it appends no entry that may be uncommitted" \
    test "$(last_of "$T/unproven")" -le "$(last_of "$short")"

snapshot=$(find "$long/snap" -name '*.snap' | sed 's/.*-//; s/\.snap//' |
    sort -n | tail -n 1)
cp -r "$long" "$T/wide"
rm "$(segment_with "$T/wide" 1900 | head -n 1)"
before=$(last_of "$T/wide")
like "a peer that has only some of the lost entries is refused" \
    "$(raftwal repair --write --from-peer "$short" "$T/wide" 2>/dev/null)" \
    "*would hide later records*"
is "that repair appends nothing" "$(last_of "$T/wide")" "$before"

like "a complete repair says that only the mark of the damage remains" \
    "$(raftwal repair --write --from-peer "$short" "$long" 2>&1)" \
    "*all known entries are restored; start the server*"
is "the repaired log reaches the snapshot" "$(last_of "$long")" "$snapshot"
: >"$long/wal/appending"
raftlab start 1 2 3
for id in 1 2; do
	ok "server $id returns all records" wait_for 60 reads_all $id
done
ok "a start handles the file of an interrupted repair" \
    test ! -e "$long/wal/appending"
end
