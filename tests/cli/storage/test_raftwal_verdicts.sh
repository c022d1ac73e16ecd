#!/bin/sh
# test_raftwal_verdicts.sh: the commands of raftwal succeed only for what they
# have checked, and name what they skip.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

export RAFT_TIMEOUT=60s
lab -n 1
raftctl put apple first-value
raftlab stop 1
cp -r "$RAFT_LAB/1" "$T/early"
raftlab start 1
raftctl put pear second-value
raftctl compact >/dev/null
raftctl put plum third-value
raftctl snapshot >/dev/null
raftctl put fig fourth-value
raftctl group add more >/dev/null
wait_for 60 raftctl -t 5s -g more put key value
must_fail "compact -s needs --write" 64 raftwal compact -s "$(client_of 1)" -g 2
is "it has not truncated the log" \
    "$(raftwal stat -g 2 "$RAFT_LAB/1" | jq '.groups[0].first')" 1
is "compact -s --write accepts a name, and does not warn" \
    "$(raftwal compact --write -s "$(client_of 1)" -g more 2>&1 >/dev/null)" ""
raftctl -g more put key other-value
raftlab stop 1
ok "compact -s -g truncates the log of that group" \
    test "$(raftwal stat "$RAFT_LAB/1/groups/2" | jq '.groups[0].first')" -gt 1

d=$T/copy
fresh() {
	rm -rf "$d"
	cp -r "$RAFT_LAB/1" "$d"
}
spoil() { # FILE OFFSET
	printf XXXXXXX | dd of="$1" bs=1 seek="$2" conv=notrunc 2>/dev/null
}
segment=$d/wal/0000000000000001.wal
offset_of() { # TEXT
	grep -abo "$1" "$segment" | sed -n '1s/:.*//p'
}

# ---- groups and options -----------------------------------------------------

fresh
for command in ls stat dump tail export check repair compact; do
	want=$(raftwal $command "$d/groups/2" 2>&1)
	is "$command finds a group by its name or number" \
	    "$(raftwal $command -g more "$d" 2>&1 &&
		raftwal $command -g 2 "$d" 2>&1 &&
		raftwal $command -g more "$d/groups/2" 2>&1)" \
	    "$(printf '%s\n' "$want" "$want" "$want")"
done
is "diff compares that group" \
    "$(raftwal diff -g more "$d" "$RAFT_LAB/1" 2>&1 | jq -c '[.group, .ok]')" \
    '[2,true]'
must_fail "dump refuses a group that the server lacks" 66 raftwal dump -g 9 "$d"
like "the error names the groups" "$(cat "$T/err")" "*it has 1, 2 more"
must_fail "dump refuses the directory of another group" 66 \
    raftwal dump -g 1 "$d/groups/2"
must_fail "recover refuses --all with --group" 64 \
    raftwal recover --all -g more --plan /dev/null "$d"
other=$d/groups/2/wal/0000000000000001.wal
spoil "$other" "$(grep -abo other-value "$other" | sed -n '1s/:.*//p')"
must_fail "check -g finds damage in that group" 4 raftwal check -g more "$d"
must_fail "so does check without -g" 4 raftwal check "$d"
is "it names the file, and has one verdict" \
    "$(jq -r '.file // .ok | tostring' "$T/out" | uniq | xargs)" \
    "groups/2/wal/0000000000000001.wal groups/2/ false"
ok "check -g 1 checks only group 1" raftwal check -g 1 "$d"
cp -r "$d" "$T/both"
must_fail "repair fails while another group is damaged" 65 \
    raftwal repair --write "$T/both"
cp -r "$d" "$T/mended"
ok "repair without -g repairs that group" \
    raftwal repair --write --from-peer "$RAFT_LAB/1" "$T/mended"
ok "check agrees" raftwal check "$T/mended"
ok "repair reads the same group in the directory of its peer" \
    raftwal repair --write -g more --from-peer "$RAFT_LAB/1" "$d"
is "diff compares all groups" \
    "$(raftwal diff "$d" "$RAFT_LAB/1" 2>&1 | jq .group | xargs)" "1 2"
cp -r "$T/early" "$T/alone"
cp -r "$d/groups" "$T/alone"
ok "diff accepts a group that is only on one server" \
    raftwal diff "$T/alone" "$T/early"
ok "the peer of a repair needs no replica of an intact group" \
    raftwal repair --write --from-peer "$T/early" "$T/alone"
rm "$d/groups/2/identity"
must_fail "check fails for a replica without its identity" 4 raftwal check "$d"
rm -r "$d/groups/2"
must_fail "check fails if a group has lost its directory" 4 raftwal check "$d"
like "it names the group" "$(cat "$T/out")" \
    "*\"groups/2\"*group 'more' is missing*\"ok\":false*"
ok "check -g 1 does not ask for it" raftwal check -g 1 "$d"
rm -r "$d/groups"
must_fail "a dry run of repair finds the loss" 1 raftwal repair "$d"
must_fail "repair fails for it" 65 raftwal repair --write "$d"
is "its verdict is not ok" "$(tail -n 1 "$T/out" | jq .ok)" false

fresh
for i in 2 3 4 5 6 7 8 9; do
	: >"$d/snap/$i-1-99.snap"
done
is "snapshots of other groups do not confuse compact" \
    "$(raftwal compact -g 1 "$d" | jq .group)" 1
fresh
cp -r "$d/groups/2" "$d/groups/5"
must_fail "compact refuses a name that two replicas have" 66 \
    raftwal compact --write -g more "$d"
fresh
echo 1 >"$d/groups/2/left"
rm "$d/groups/2/group"
ok "raftsnap reads a replica that its server would delete" \
    raftsnap -g 2 ls --newest "$d"
rm -r "$d/groups/2/snap" "$d"/groups/2/wal/*
must_fail "repair does not mistake an empty replica for group 1" 66 \
    raftwal repair --write -g 1 "$d/groups/2"
like "the error says so" "$(cat "$T/err")" "*no replica of group '1'*"
mkdir -p "$d/groups/2/archive/wal"
ok "dump accepts the empty archive of the group" \
    raftwal dump -g 2 "$d/groups/2/archive"

fresh
is "tail marks the same records as hidden as dump" \
    "$(raftwal tail -n 999 "$d" | jq -c 'select(.hidden)')" \
    "$(raftwal dump "$d" | jq -c 'select(.hidden)')"
like "there are such records" "$(raftwal tail -n 999 "$d")" '*"hidden":true*'
if script -qec 'test -t 1' /dev/null >/dev/null; then
	spoil "$segment" "$(offset_of third-value)"
	like "a terminal does not call the entries after damage replaced" \
	    "$(d=$d script -qec 'stty cols 80; raftwal tail -n 99 "$d"' \
		/dev/null </dev/null | grep fourth-value)" '* unused *'
	fresh
fi
for words in "dump --from 2 --to 1" "tail -t state --from 1" \
    "dump -o fields --encoding hex" "export -t state" "export --from 1" \
    "export --history -t noop" "export --history -o text" \
    "export --history --encoding hex"; do
	# shellcheck disable=SC2086 # several arguments
	like "'$words' warns" "$(raftwal $words "$d" 2>&1 >/dev/null)" \
	    "raftwal: warning: *"
done
ok "with -j, a warning is JSON" jq_true .warning <<EOF
$(raftwal dump -j --from 2 --to 1 "$d" 2>&1)
EOF
is "options with an effect cause no warning" \
    "$(raftwal export -t entry --to 999 --encoding hex "$d" 2>&1 >/dev/null)" ""
must_fail "export fails if a snapshot has replaced selected entries" 65 \
    raftwal export --from 1 "$d"

# ---- check and repair -------------------------------------------------------

fresh
mkdir -p "$d/archive/wal"
ok "repair accepts an intact directory" raftwal repair "$d"
is "repair names what it skips" "$(jq -c .skipped "$T/tap.out")" '["archive"]'
like "repair -o text warns of what it skips" \
    "$(raftwal repair -o text "$d" 2>&1)" '*skipped the archive*'
ok "check accepts an empty archive" raftwal check "$d"

raftd -n 1 -d "$T/kept" -c "unix:$T/c" --bootstrap "1=unix:$T/p" \
    --archive 100M 2>"$T/log" &
server=$!
child $server
raftctl -s "$T/c" put old archived-value
archives() {
	head -c 600000 /dev/zero | raftctl -s "$T/c" put large - &&
	    raftctl -s "$T/c" compact >/dev/null && [ -e "$archived" ]
}
archived=$T/kept/archive/wal/0000000000000001.wal
wait_for 60 archives
kill $server && wait $server
ok "check accepts an intact archive" raftwal check "$T/kept"
is "check skips nothing" "$(jq -c .skipped "$T/tap.out")" '[]'
spoil "$archived" "$(grep -abo archived-value "$archived" | sed 's/:.*//')"
must_fail "check finds damage in the archive" 4 raftwal check "$T/kept"

fresh
spoil "$(find "$d/snap" -name '*.snap' | sort -t - -k 3n | tail -n 1)" 200
ok "check accepts a damaged snapshot that is not needed" raftwal check "$d"
is "check names that snapshot" "$(jq -r '.problem // .ok' "$T/tap.out" |
    xargs)" "snapshot true"
for file in "$d"/snap/*.snap; do
	spoil "$file" 200
done
must_fail "check exits with 4 if all snapshots are damaged" 4 raftwal check "$d"
must_fail "repair exits with 65 if all snapshots are damaged" 65 \
    raftwal repair --write "$d"

fresh
spoil "$d/identity" 100
spoil "$d/identity" 4196
must_fail "check exits with 4 for a damaged identity" 4 raftwal check "$d"

fresh
spoil "$segment" "$(offset_of first-value)"
must_fail "repair exits with 65 for damage before the start of the log" 65 \
    raftwal repair --write "$d"
is "the verdict of that repair is not ok" "$(tail -n 1 "$T/out" | jq .ok)" false
ok "repair succeeds with a peer that has the old entry" \
    raftwal repair --write --from-peer "$T/early" "$d"
ok "check agrees with that repair" raftwal check "$d"

# ---- ls, export and diff ----------------------------------------------------

fresh
dd if=/dev/zero of="$segment" bs=4096 count=1 conv=notrunc \
    seek=$(($(offset_of third-value) / 4096)) 2>/dev/null
is "ls reports a segment that has lost a whole batch" \
    "$(raftwal ls "$d" | head -n 1 | jq .ok)" false
must_fail "export exits with 65 if damage hides entries" 65 raftwal export "$d"

must_fail "diff exits with 3 if the logs have no common entries" 3 \
    raftwal diff "$T/early" "$RAFT_LAB/1"
is "diff does not call such logs identical" "$(jq .ok "$T/out")" false
must_fail "diff exits with 66 for a group that neither log has" 66 \
    raftwal diff -g 9 "$RAFT_LAB/1" "$RAFT_LAB/1"

# ---- recover ----------------------------------------------------------------

plan() { # ADDRESS ADDRESS
	raftwal stat -j "$T/early" | jq --arg a "$1" --arg b "$2" '.identity as
	    $i | .groups[0] | {format: 1, cluster: $i.cluster, epoch: 1, group,
	    new_cluster: ("ab" * 16), term: (.term + 1), removed: [],
	    donor: {id: 1, last, last_term},
	    members: [{id: 1, address: $a}, {id: 2, address: $b}]}' >"$T/plan"
}
plan 127.0.0.1:7001 unix:/peer
ok "recover accepts valid addresses" raftwal recover --plan "$T/plan" "$T/early"
for bad in 127.0.0.2 unix:/a,3=unix:/b 127.0.0.1:7001; do
	plan 127.0.0.1:7001 $bad
	must_fail "recover refuses '$bad' as the second address" 65 \
	    raftwal recover --plan "$T/plan" "$T/early"
done
end
