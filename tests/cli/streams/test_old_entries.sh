#!/bin/sh
# test_old_entries.sh: check, repair and recover the directories of a stream
# group that lack old entries.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
lab -n 4 -- --election 2s --snapshot-size 128K --wal-segment 64K --cache 64K
ok "group add --streams creates a group" \
    raftctl group add --streams --on 1,2,3,4 logs
# Small batches fill many segments.
seq -f '%0200.0f' 4000 >"$T/in"
split -l 200 "$T/in" "$T/part."
fill() {
	for part in "$T"/part.*; do
		raftctl -g logs append web <"$part" || return
	done
}
ok "the group stores the records" fill
# Succeed if a server has stored TEXT and has archived the first records.
has_stored() { # ID TEXT
	grep -qa "$2" "$RAFT_LAB/$1"/groups/2/wal/*.wal &&
	    grep -qa "$(printf %0200d 1500)" \
		"$RAFT_LAB/$1"/groups/2/archive/wal/*.wal
}
raftctl -g logs append other earlier
ok "server 2 archives the first records" wait_for 60 has_stored 2 earlier
raftlab stop 2
raftctl -g logs append other newest
knows_commit() {
	has_stored 1 newest && raftwal stat -j "$RAFT_LAB/1/groups/2" |
	    jq_true '.groups[0] | .committed == .last'
}
ok "server 1 has a longer log" wait_for 60 knows_commit
raftctl put newest 1
raftctl -s "$(client_of 1)" get newest >/dev/null
raftctl -s "$(client_of 1)" snapshot >/dev/null
raftlab stop 1 3 4

# Server 2 has received a snapshot, and has stopped before it reset its log.
cp -r "$RAFT_LAB/2" "$T/installing"
mkdir -p "$T/installing/snap"
cp "$RAFT_LAB/1"/snap/*.snap "$T/installing/snap"
must_fail "there is no plan from a log that a snapshot will replace" 1 \
    raftctl recover plan "$T/installing"
ok "the error names the next step" grep -q 'start this server alone' "$T/err"

long=$T/long short=$T/short
fresh() {
	rm -rf "$long" "$short"
	cp -r "$RAFT_LAB/1/groups/2" "$long"
	cp -r "$RAFT_LAB/2/groups/2" "$short"
}
segment_with() { # DIR RECORD
	grep -la "$(printf %0200d "$2")" "$1"/archive/wal/*.wal | head -n 1
}
plan() { # DIR...
	raftctl -o json recover plan "$@" >"$T/plan"
}
recover() { # DIR
	raftwal recover --plan "$T/plan" --write \
	    --confirm "$(jq -r .cluster "$T/plan")" "$1"
}
actions() {
	jq -r '.action // .ok' "$T/out" | uniq | xargs
}
# Make the log begin after an entry, as if the server had never received it.
set_base() { # DIR INDEX
	"$(find_python struct)" - "$1/identity" "$2" <<'EOF'
import struct, sys
with open(sys.argv[1], "r+b") as f:
    data = bytearray(f.read())
    for at in 0, 4096:
        struct.pack_into("<Q", data, at + 504, int(sys.argv[2]))
        crc = 0xffffffff
        for byte in data[at + 12:at + 4096]:
            crc ^= byte
            for _ in range(8):
                crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
        struct.pack_into("<I", data, at + 8, crc ^ 0xffffffff)
    f.seek(0)
    f.write(data)
EOF
}

# ---- check and repair -------------------------------------------------------

fresh
ok "check accepts an intact replica" raftwal check "$long"
raftwal diff "$long" "$short" >/dev/null 2>"$T/err"
like "diff says that it skips the old entries" "$(cat "$T/err")" \
    '*skipped the old entries*'
must_fail "diff of two kinds of groups exits with 1" 1 \
    raftwal diff "$long" "$RAFT_LAB/1"

rm -r "${long:?}/archive"
must_fail "check exits with 4 without the archive" 4 raftwal check "$long"
must_fail "repair exits with 65 without a peer" 65 \
    raftwal repair --write "$long"
must_fail "a dry run exits with 1" 1 raftwal repair --from-peer "$short" "$long"
is "the dry run predicts the repair" "$(actions)" "rebuild true"
ok "repair gets the archive from a directory" \
    raftwal repair --write --from-peer "$short" "$long"
ok "check accepts the rebuilt archive" raftwal check "$long"

# ---- a donor that the other survivor can repair -----------------------------

fresh
ok "recover plan succeeds for intact survivors" plan "$long" "$short"
rm "$(segment_with "$long" 777)"
must_fail "recover refuses a donor that lacks more than the plan states" 65 \
    recover "$long"
must_fail "recover plan exits with 1 if the donor can be repaired" 1 \
    plan "$long" "$short"
jq -r '.first // empty' "$T/err" >"$T/first"
ok "the suggested command succeeds" sh -e "$T/first"
ok "recover plan succeeds after the repair" plan "$long" "$short"
is "the longer log is the donor, and nothing is lost" \
    "$(jq -c '[.donor.id, .missing, .lost, [.members[].id]]' "$T/plan")" \
    '[1,[],null,[1,2]]'
mv "$T/long" "$T/repaired"

# ---- a donor that cannot be repaired ----------------------------------------

fresh
rm "$(segment_with "$long" 777)"
ok "recover plan succeeds if no survivor has the entries" plan "$long"
like "recover plan warns of the missing records" "$(cat "$T/tap.err")" \
    '*lacks old records*'
like "the plan as text states the loss" \
    "$(raftctl -o text recover plan "$long" 2>&1)" '*lost: the records in entr*'
ok "recover accepts a loss that the plan states" recover "$long"

fresh
# Give both survivors the same gap.
rm -r "$(segment_with "$long" 777)" "$short/archive" "$short/snap" "$short/wal"
cp -r "$long/archive" "$long/snap" "$long/wal" "$short"
ok "recover plan succeeds if both survivors have a gap" plan "$long" "$short"
recover "$long" >/dev/null
is "a learner that cannot pass the gap is not promoted automatically" \
    "$(raftwal stat -j "$long" |
    jq -c '[.groups[0].config.members[] | [.voter, .promote // 0]]')" \
    '[[1,0],[0,0]]'

fresh
set_base "$long" $(($(raftwal stat "$long" | jq .stream.needs) + 1))
must_fail "check exits with 4 if the state needs entries before the base" 4 \
    raftwal check "$long"
must_fail "repair exits with 65 for such a replica" 65 \
    raftwal repair --write --from-peer "$short" "$long"
ok "recover plan succeeds for such a replica" plan "$long" "$short"
is "the survivor with all records is the donor, and the other one is kept" \
    "$(jq -c '[.donor.id, .missing, .lost.from == .donor.last + 1,
	[.members[].id]]' "$T/plan")" '[2,[],true,[2]]'
must_fail "recover does not move the only copy of the newest entries" 65 \
    recover "$long"

# ---- the recovered group ----------------------------------------------------

rm -r "${RAFT_LAB:?}/1/groups/2"
mv "$T/repaired" "$RAFT_LAB/1/groups/2"
for group in . groups/2; do
	plan "$RAFT_LAB/1/$group" "$RAFT_LAB/2/$group"
	for id in 1 2; do
		ok "recover succeeds for '$id/$group'" \
		    recover "$RAFT_LAB/$id/$group"
	done
done
raftlab start 1 2
reads_all() { # ID
	raftctl -t 10s -s "$(client_of "$1")" -g logs tail --all web |
	    cmp - "$T/in"
}
ok "the repaired donor has all records" wait_for 60 reads_all 1
ok "the other member copies all records" wait_for 60 reads_all 2
fresh_copy() {
	rm -rf "$long" && cp -r "$RAFT_LAB/1/groups/2" "$long" &&
	    raftwal check "$long"
}
wait_for 60 fresh_copy
rm "$(segment_with "$long" 777)"
ok "repair gets a segment from the right group of a running server" \
    raftwal repair --write --from-peer "$(client_of 1)" "$long"
end
