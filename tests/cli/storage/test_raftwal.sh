#!/bin/sh
# test_raftwal.sh: raftwal on the data directories of a running, a stopped and a
# damaged server: output, JSON keys, exit statuses.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 1
d=$RAFT_LAB/1
raftctl put apple red
printf 'a\377b' >"$T/key"
raftctl put blob - <"$T/key"
raftctl put -- -dash ''
raftctl del apple

# ---- a running server -------------------------------------------------------

ok "check accepts the log of a running server" raftwal check "$d"
raftwal check "$d" >"$T/check"
is "the summary of check has the expected keys" \
    "$(tail -n 1 "$T/check" | jq -c keys)" \
    '["bytes","first","last","ok","records","segments","skipped"]'
raftwal dump --type entry "$d" >"$T/dump"
is "dump prints the requests of clients in order" \
    "$(jq -r '.op | [.method, .key, .value // .value_b64] | @csv' "$T/dump" |
	tr '\n' ' ')" \
    '"put","apple","red" "put","blob","Yf9i" "put","-dash","" "delete","apple", '
is "dump prints the expected keys for a record" \
    "$(head -n 1 "$T/dump" | jq -c keys)" \
    "$(echo '["file","offset","len","group","kind","index","term","stamp"]' |
	jq -c '. + ["time_ms","checksum","hidden","op"] | sort')"
is "dump --from --to includes both ends" \
    "$(raftwal dump --from 4 --to 5 "$d" | jq .index | tr '\n' ' ')" "4 5 "
is "dump -o raw prints only the payload" \
    "$(raftwal dump -o raw --type entry "$d" | head -c 4 | xxd -p)" "a3707574"
is "dump --encoding hex prints keys in hexadecimal" \
    "$(raftwal dump --encoding hex --type entry "$d" |
    head -n 1 | jq -r .op.key_hex)" "6170706c65"
is "dump prints one JSON object per line" \
    "$(raftwal dump "$d" | jq -c type | sort -u)" '"object"'
is "stat prints the state of the group" "$(raftwal stat "$d" |
    jq -c '.groups[0] | [.group, .first, .vote, .damaged]')" '[1,1,1,false]'
is "ls prints the first segment" "$(raftwal ls "$d" | head -n 1 |
    jq -c '[.file, .first, .ok]')" '["wal/0000000000000001.wal",1,true]'
is "-d works before and after the command" \
    "$({ raftwal ls -d "$d" && raftwal -d "$d" ls; } |
    grep -c wal/0000000000000001.wal)" 2
is "ls -o text prints column titles" \
    "$(raftwal ls -o text "$d" | head -n 1 | cut -c 1-4)" FILE
is "ls -o fields prints no column titles" \
    "$(raftwal ls -o fields "$d" | head -n 1 | cut -f 1)" \
    wal/0000000000000001.wal
is "RAFT_OUTPUT selects the output format" \
    "$(RAFT_OUTPUT=text raftwal ls "$d" | head -n 1 | cut -c 1-4)" FILE
is "option -j overrides RAFT_OUTPUT" \
    "$(RAFT_OUTPUT=text raftwal ls -j "$d" | head -c 1)" "{"

raftwal tail -f -n 1 --type entry "$d" >"$T/follow" &
child $!
wait_for 5 test -s "$T/follow"
raftctl put late arrival
wait_for 5 grep -q late "$T/follow"
is "tail -f -n 1 prints the last record and then new records" \
    "$(jq -r .op.key "$T/follow" | tr '\n' ' ')" "apple late "
is "tail -f calls no new record hidden" "$(jq .hidden "$T/follow" | uniq)" false
ok "dump to a closed pipe succeeds" into_closed_pipe raftwal dump "$d"
head -c 20000 /dev/zero | raftctl put large -
ok "tail to a closed pipe succeeds" into_closed_pipe raftwal tail -o raw "$d"
must_fail "tail to a full disk exits with 74" 74 \
    sh -c 'raftwal tail -o raw "$1" >/dev/full' _ "$d"

# ---- usage ------------------------------------------------------------------

must_fail "raftwal without a command exits with 64" 64 raftwal
must_fail "ls without a directory exits with 64" 64 raftwal ls
must_fail "raftwal rejects an unknown command" 64 raftwal mend "$d"
must_fail "ls rejects an unknown option" 64 raftwal ls --sideways "$d"
must_fail "ls rejects an option of another command" 64 raftwal ls -f "$d"
must_fail "dump --from rejects a value that is not a number" 64 \
    raftwal dump --from x "$d"
must_fail "dump --type rejects an unknown type" 64 raftwal dump --type x "$d"
must_fail "ls rejects two directories" 64 raftwal ls "$d" "$T"
must_fail "ls rejects -o raw" 64 raftwal ls -o raw "$d"
must_fail "ls rejects an unknown output format" 64 raftwal ls -o xml "$d"
must_fail "ls of a missing directory exits with 66" 66 raftwal ls "$T/none"
must_fail "ls of a directory without a log exits with 66" 66 raftwal ls "$T"
must_fail "check of a missing directory exits with 8" 8 raftwal check "$T/none"
must_fail "ls -j of a missing directory exits with 66" 66 \
    raftwal -j ls "$T/none"
is "the JSON error of ls has code, exit status and retry" \
    "$(jq -c '.error | [.code, .exit, .retry]' "$T/err")" \
    '["NO_INPUT",66,false]'

# ---- a stopped server with a damaged log ------------------------------------

raftlab kill 1
cp -r "$d" "$T/copy"
ok "check accepts the log of a killed server" raftwal check "$T/copy"
segment=$T/copy/wal/0000000000000001.wal
used=$(raftwal ls "$T/copy" | head -n 1 | jq .used)

cp "$segment" "$T/segment"
printf 'half a write' | dd of="$segment" bs=1 seek=$((used + 600)) \
    conv=notrunc 2>/dev/null
raftwal check "$T/copy" >"$T/torn"
is "check accepts a torn write at the end of the log" \
    "$? $(jq -r '.problem // .ok' "$T/torn" | tr '\n' ' ')" "0 torn true "

cp "$T/segment" "$segment"
raftwal dump --type entry "$T/copy" | head -n 1 >"$T/first"
at=$(jq .offset "$T/first")
printf X | dd of="$segment" bs=1 seek=$((at + 45)) conv=notrunc 2>/dev/null
must_fail "check exits with 4 for a damaged record" 4 raftwal check "$T/copy"
is "check names the damaged record" \
    "$(jq -c 'select(.index > 0 and .file != "") |
    [.offset, .group, .problem]' "$T/out")" "[$at,1,\"damaged\"]"
is "check reports that the group lacks an entry" \
    "$(jq -r 'select(.file == "") | .problem' \
    "$T/out")" missing
is "the summary of check reports the damage" \
    "$(tail -n 1 "$T/out" | jq .ok)" false
is "dump prints the index of a damaged record" "$(raftwal dump --type entry \
    "$T/copy" | jq -c 'select(.checksum == "bad") | [.index, .op]')" "[$(jq .index "$T/first"),null]"
is "stat reports that the group is damaged" \
    "$(raftwal stat "$T/copy" | jq '.groups[0].damaged')" true

# ---- repair -----------------------------------------------------------------

must_fail "repair without --write exits with 1 for a damaged record" 1 \
    raftwal repair "$T/copy"
is "repair skips a record that it cannot correct" \
    "$(jq -r '.action // .ok' "$T/out" | tr '\n' ' ')" "leave leave false "
cp "$T/segment" "$segment"
"$(find_python sys)" - "$segment" $((at + 45)) <<'EOF'
import sys
with open(sys.argv[1], "r+b") as f:
    f.seek(int(sys.argv[2]))
    b = f.read(1)
    f.seek(int(sys.argv[2]))
    f.write(bytes([b[0] ^ 4]))
EOF
must_fail "check detects a single flipped bit" 4 raftwal check "$T/copy"
must_fail "repair without --write exits with 1 for a flipped bit" 1 \
    raftwal repair "$T/copy"
is "repair reports that it can restore a flipped bit" \
    "$(jq -r '.action // .ok' "$T/out" | tr '\n' ' ')" "restore true "
must_fail "repair without --write does not change the log" 4 \
    raftwal check "$T/copy"
ok "repair --write corrects a flipped bit" raftwal repair --write "$T/copy"
ok "repair --write restores the original bytes" cmp "$segment" "$T/segment"
is "repair --write keeps the damaged data in quarantine" \
    "$(find "$T/copy/quarantine" -name 'repair-*' | wc -l)" 1
ok "repair of a repaired log exits with 0" raftwal repair "$T/copy"
(
	exec 9>>"$T/copy/LOCK"
	flock 9
	exec sleep 60
) &
holder=$!
child $holder
wait_for 5 sh -c '! flock -n "$1" true' _ "$T/copy/LOCK"
must_fail "repair --write of a directory in use exits with 73" 73 \
    raftwal repair --write "$T/copy"
kill $holder
wait $holder 2>/dev/null
must_fail "repair --from-peer exits with 69 if the peer is unreachable" 69 \
    raftwal repair --from-peer "unix:$T/none" "$T/copy"
must_fail "repair --write exits with 66 without a data directory" 66 \
    raftwal repair --write "$T"
must_fail "recover without a plan exits with 64" 64 raftwal recover "$T/copy"
echo '{"format":1}' >"$T/plan"
must_fail "recover with an invalid plan exits with 65" 65 \
    raftwal recover --plan "$T/plan" "$T/copy"
printf X | dd of="$segment" bs=1 seek=$((at + 45)) conv=notrunc 2>/dev/null

cat "$T"/copy/wal/* | cksum >"$T/before"
raftwal check "$T/copy" >"$T/out"
is "check does not change the log" "$(cat "$T"/copy/wal/* | cksum)" \
    "$(cat "$T/before")"

# raftd reports the damage.  In a one-server cluster, it then refuses requests.
peer=$(raftlab ps | jq -r .peer)
raftd -n 1 -d "$T/copy" -p "$peer" -c "unix:$T/c" --bootstrap "1=$peer" \
    2>"$T/log" </dev/null &
copy=$!
child $copy
must_fail "a server with a damaged log refuses reads" 69 \
    raftctl -t 3s -s "unix:$T/c" get late
ok "raftd logs which segment is damaged" wait_for 60 grep -q \
    'level=error.*wal/0000000000000001.wal.*damaged' "$T/log"
kill -s KILL $copy
wait $copy 2>/dev/null

raftlab start 1
ok "the server with the intact log restarts" raftctl get late

# ---- member configurations --------------------------------------------------

raftlab down
# Keep the leader during the changes of members, even if the disk is slow.
lab -n 1 -- --election 3s
raftlab add -- --learner
ok "promote succeeds for a learner that has caught up" \
    wait_for 60 raftctl promote 2
raftctl -t 20s snapshot >/dev/null
configs() { # TYPE
	raftwal dump -o fields --type "$1" "$RAFT_LAB/1" | cut -f9
}
is "dump -o fields prints the voters and learners" \
    "$(configs config | tr '\n' ';')" \
    "voters 1;voters 1, learners 2;joint: old voters 1, new voters 1,2;voters 1,2;"
like "dump -o fields prints the id and boot number of a peer" \
    "$(configs peer)" '*server 2, boot 1*'

# ---- the table on a terminal ------------------------------------------------

on_terminal() { # COMMAND
	script -qec "stty cols 80; raftwal $1 \"\$RAFT_LAB/1\"" /dev/null \
	    </dev/null | tr -d '\r' >"$T/table"
}
row() { grep -F -e "$1" "$T/table"; }
if script -qec 'test -t 1' /dev/null >/dev/null; then
	export RAFT_TIMEOUT=20s
	raftctl put early 1
	for i in 1 2; do
		raftctl put "$(printf 'x\377\033')" $i
		raftctl compact >/dev/null
	done
	raftctl put größe 1
	raftctl put long "$(seq 100 | xargs)"
	for command in dump tail; do
		on_terminal $command
		like "$command shows time, operation and key" "$(row größe)" \
		    '* ??:??:??  *put größe 1'
		like "$command cuts a long operation" "$(row long)" '*long 1 2*...'
		is "$command fits into 80 columns" \
		    "$(LC_ALL=C grep -E '.{81}' "$T/table")" ""
	done
	on_terminal dump
	like "dump escapes other bytes" "$(row 'put x')" '*put x\\xff\\x1b 2'
	like "dump calls an entry compacted" "$(row early)" '* compacted *'
	is "dump calls no live entry compacted" \
	    "$(row größe | grep -c compacted)" 0
else
	skip "dump prints a table to a terminal" "no terminal to be had"
fi
loadgen run --fresh >/dev/null 2>&1 &
load=$!
child $load
has_load() { [ "$(raftwal stat "$RAFT_LAB/1" | jq '.groups[0].last')" -gt 500 ]; }
wait_for 30 has_load
is "tail -n prints only that many records of a busy server" \
    "$(for i in 1 2 3 4 5; do raftwal tail -n 2 "$RAFT_LAB/1"; done | wc -l)" 10
kill $load
like "dump -o text keeps its columns in a pipe" \
    "$(raftwal dump -o text "$RAFT_LAB/1" | head -n 1)" 'FILE *OFFSET *OPERATION'

end
