#!/bin/sh
# test_damage.sh: a follower repairs damage in the synced part of its log.
#
# The follower grants no vote until it has fetched the lost entries from the
# others.  No acknowledged write is lost, and the next start needs no repair.
. "$(dirname "$0")/../lib.sh"
small_segments

lab -n 3 -- --election 2s
writers 4 a
ok "the cluster acknowledges 400 writes" more 400
end_writers
# Damage in the last batch of a log counts as a torn write.  Let every server
# sync the writes, and then one more batch.
all_synced() {
	raftctl members -j | jq -se 'length == 3 and all(.lag_entries == 0)'
}
wait_for 20 all_synced
raftctl -t 20s put before damage
ok "all servers sync the writes" wait_for 20 all_synced
victim=$(follower)
raftlab kill "$victim"
log=$(find "$RAFT_LAB/$victim/wal" -name "*.wal" | sort | head -n 1)

# flip FILE OFFSET: change 64 bytes.
flip() {
	"$(find_python sys)" - "$1" "$2" <<-'EOF'
	import sys
	with open(sys.argv[1], "r+b") as f:
	    f.seek(int(sys.argv[2]))
	    b = f.read(64)
	    f.seek(int(sys.argv[2]))
	    f.write(bytes(x ^ 0x55 for x in b))
	EOF
}

# Damage the inside of a record.  raftwal dump prints the record's offset.
offset=$(raftwal dump --from 100 --to 100 "$RAFT_LAB/$victim" |
    jq -s '.[0].offset')
ok "raftwal dump prints the offset of entry 100" test "$offset" -gt 0
flip "$log" $((offset + 8))
must_fail "raftwal check exits with 4 if the log is damaged" 4 \
    raftwal check "$RAFT_LAB/$victim"
ok "a server with a damaged log starts" raftlab start "$victim"
repaired() {
	raftlab logs "$victim" | grep -q event=repaired
}
ok "the server logs that its log is repaired" wait_for 20 repaired
ok "the server logged the damage before the repair" \
    sh -c "raftlab logs $victim | grep -q event=damaged_log"
nothing_lost "after the repair"

ok "the repaired server stops" raftlab stop "$victim"
# Kill both other servers, so that no leader remains.  Restart only one of them,
# so that the election needs the vote of the repaired server.
other=$((victim % 3 + 1))
third=$((other % 3 + 1))
ok "raftlab kills the other two servers" raftlab kill $other $third
ok "the repaired server starts again" raftlab start "$victim"
ok "one other server starts again" raftlab start $third
ok "the repaired server votes in an election" raftctl -t 20s wait ready
ok "the repaired server and one other commit a write" \
    raftctl -t 20s put after damage
ok "the killed server starts again" raftlab start "$other"
nothing_lost "after all restarts"
is "the second start needs no repair" \
    "$(raftlab logs "$victim" | grep -c event=repaired)" 1

end
