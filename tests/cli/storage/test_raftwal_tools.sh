#!/bin/sh
# test_raftwal_tools.sh: raftwal commands that use several logs or a running
# server: diff, export, repair --from-peer, compact.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

export RAFT_TIMEOUT=20s
# Keep one leader while the logs are compared: an election adds an entry.
export RAFT_ELECTION=2s
lab -n 3
unset RAFT_ELECTION
a=$RAFT_LAB/1 b=$RAFT_LAB/2
raftctl put apple red
raftctl put --if-value red apple green
raftctl put pear yellow
raftctl put --append pear ' and soft'
raftctl incr counter 3
raftctl del apple
printf 'a\377b' | raftctl put blob -
# Succeed if a log has all seven writes and marks the first six as committed.
has_writes() { # DIR
	raftwal export --type entry "$1" |
	    jq -se 'length == 7 and .[5].committed'
}
for id in 1 2 3; do
	wait_for 20 has_writes "$RAFT_LAB/$id"
done

# ---- export -----------------------------------------------------------------

raftwal export --type entry "$a" >"$T/export"
is "export prints the writes in order" \
    "$(jq -r '[.op.method, (.op | .key // .key_b64 // .params[0])] |
	join(" ")' "$T/export" | tr '\n' ',')" \
    "put apple,put apple,put pear,put pear,incr counter,delete apple,put blob,"
is "export marks the first entry as committed" "$(head -n 1 "$T/export" |
    jq .committed)" true
is "export prints the same entries for two servers" \
    "$(raftwal export "$a" | jq -c .op |
    cksum)" "$(raftwal export "$b" | jq -c .op | cksum)"
is "export --from --to prints a range of entries" \
    "$(raftwal export --from 3 --to 4 "$a" |
    jq .index | tr '\n' ' ')" "3 4 "
raftwal export --history "$a" >"$T/history" 2>"$T/omitted"
is "export --history prints writes but omits counters" \
    "$(jq -r 'select(.type != "invoke" and .key != "blob") | [.f, .key // .key_b64, .type] |
	@csv' "$T/history" | tr -d '"' | tr '\n' ' ')" \
    "put,apple,ok put,apple,info put,pear,ok append,pear,ok delete,apple,ok "
like "a warning counts the omitted writes" "$(cat "$T/omitted")" \
    "*may lack writes of 1 entry,*"
ok "loadgen check accepts an exported history" loadgen check "$T/history"
ok "loadgen check reads an exported history from a pipe" \
    sh -c 'raftwal export --history "$1" |
    loadgen check -' _ "$a"

# ---- diff -------------------------------------------------------------------

ok "diff finds no difference between two servers of a cluster" \
    raftwal diff "$a" "$b"
is "diff prints the compared range" "$(raftwal diff "$a" "$b" |
    jq -c '[.group, .ok, .from, .index, .committed]')" '[1,true,1,0,false]'
raftctl group add --on 1 alone >"$T/out"
must_fail "diff exits with 1 if a group is in only one directory" 1 \
    raftwal diff "$a/groups/2" "$b"
is "diff reports the unmatched groups of both directories" \
    "$(jq -c '[.group, .ok, .last > 0, .last2 > 0]' "$T/out" | paste -sd ' ')" \
    '[2,false,true,false] [1,false,false,true]'
raftctl group rm alone
raftlab stop 1 2 3
cp -r "$a" "$T/other"
# Create a log whose history differs in one entry.
"$(find_python struct)" - "$T/other" <<'EOF'
import glob, struct, sys
table = []
for n in range(256):
    c = n
    for _ in range(8):
        c = c >> 1 ^ (0x82F63B78 if c & 1 else 0)
    table.append(c)
def crc(data):
    c = 0xffffffff
    for x in data:
        c = table[(c ^ x) & 255] ^ c >> 8
    return c ^ 0xffffffff
name = sorted(glob.glob(sys.argv[1] + "/wal/*.wal"))[0]
f = open(name, "r+b")
f.seek(0)
d = bytearray(f.read(1 << 20))
# Change the value in the record of "pear" and update its checksums.
at = d.index(b"yellow")
batch = at // 4096 * 4096
while d[batch:batch + 4] != b"RAWB":
    batch -= 4096
heads, = struct.unpack_from("<I", d, batch + 4)
count, length = struct.unpack_from("<II", d, batch + 40)
assert heads == 1
d[at:at + 6] = b"purple"
pos = batch + 512
for i in range(count):
    n, = struct.unpack_from("<I", d, pos + 4)
    c = crc(d[pos + 4:pos + 40 + n])
    struct.pack_into("<I", d, pos, c)
    struct.pack_into("<I", d, batch + 64 + 32 * i + 12, c)
    pos += (40 + n + 7) // 8 * 8
for k in range((length + 511) // 512):
    s = batch + 512 + 512 * k
    struct.pack_into("<I", d, batch + 64 + 32 * count + 4 * k,
                     crc(d[s:s + 512]))
def seal(b):
    struct.pack_into("<I", d, b + 508, crc(d[b:b + 508]))
    n, m = struct.unpack_from("<II", d, b + 40)
    size = (512 + (m + 511) // 512 * 512 + 512 + 4095) // 4096 * 4096
    d[b + size - 512:b + size] = d[b:b + 512]
    return size
nxt = batch + seal(batch)
while d[nxt:nxt + 4] == b"RAWB":
    d[nxt + 48:nxt + 52] = d[batch + 508:batch + 512]
    batch = nxt
    nxt += seal(nxt)
f.seek(0)
f.write(d)
EOF
ok "check accepts a log with a different history" raftwal check "$T/other"
must_fail "diff of different histories exits with 1" 1 \
    raftwal diff -g 1 "$a" "$T/other"
is "diff prints the first differing entry and marks it as committed" \
    "$(jq -c '[.ok, .committed, .entry.op.value, .entry2.op.value]' "$T/out")" \
    '[false,true,"yellow","purple"]'
must_fail "diff rejects a single directory" 64 raftwal diff "$a"
must_fail "diff rejects three directories" 64 raftwal diff "$a" "$b" "$T"
must_fail "diff of a missing directory exits with 66" 66 \
    raftwal diff "$a" "$T/none"

# ---- progress ----------------------------------------------------------------

for command in check repair; do
	raftwal $command --progress json "$a" >/dev/null 2>"$T/err"
	ok "$command --progress json ends with a summary object" \
	    jq -es --arg c $command '.[-1] | .done and .what == $c and
		.bytes > 0 and .total == null' "$T/err"
done
raftwal check --progress none "$a" >/dev/null 2>"$T/err"
is "check --progress none prints no progress" "$(wc -c <"$T/err")" 0
must_fail "check rejects an unknown progress format" 64 \
    raftwal check --progress loud "$a"
must_fail "ls rejects --progress" 64 raftwal ls --progress json "$a"

# ---- repair --from-peer -----------------------------------------------------

raftlab start 2 3
raftctl -t 10s wait leader
cp -r "$a" "$T/damaged"
at=$(raftwal dump --type entry "$T/damaged" | head -n 1 | jq .offset)
printf 'not what was written here' | dd of="$T/damaged/wal/0000000000000001.wal" \
    bs=1 seek=$((at + 42)) conv=notrunc 2>/dev/null
must_fail "check exits with 4 for a damaged entry" 4 raftwal check "$T/damaged"
must_fail "repair without a peer exits with 65 for a damaged entry" 65 \
    raftwal repair --write "$T/damaged"
rm -rf "$T/damaged"
cp -r "$a" "$T/damaged"
printf 'not what was written here' | dd of="$T/damaged/wal/0000000000000001.wal" \
    bs=1 seek=$((at + 42)) conv=notrunc 2>/dev/null
must_fail "repair --from-peer without --write exits with 1" 1 \
    raftwal repair --from-peer "$(client_of 2)" "$T/damaged"
is "repair --from-peer reports that it can restore the entry" \
    "$(jq -r '.action // .ok' "$T/out" |
    tr '\n' ' ')" "restore true "
ok "repair --write --from-peer succeeds for a damaged entry" \
    raftwal repair --write --from-peer "$(client_of 2)" "$T/damaged"
ok "repair --from-peer restores the original bytes" \
    cmp "$T/damaged/wal/0000000000000001.wal" "$a/wal/0000000000000001.wal"
rm -rf "$T/damaged"
cp -r "$a" "$T/damaged"
printf 'not what was written here' | dd of="$T/damaged/wal/0000000000000001.wal" \
    bs=1 seek=$((at + 42)) conv=notrunc 2>/dev/null
cp -r "$RAFT_LAB/2" "$T/peer"
ok "repair --from-peer accepts the data directory of a server" raftwal repair \
    --write --from-peer "$T/peer" "$T/damaged"
ok "repair from a data directory restores the original bytes" \
    cmp "$T/damaged/wal/0000000000000001.wal" "$a/wal/0000000000000001.wal"
must_fail "repair --from-peer rejects a directory without data" 66 \
    raftwal repair --from-peer "$T" "$T/damaged"

# ---- repair: a segment with the header of another segment -------------------

raftd -n 1 -d "$T/long" -p "unix:$T/p" -c "unix:$T/s" --wal-segment 1M \
    --bootstrap "1=unix:$T/p" 2>"$T/long.log" &
long=$!
child $long
wait_for 20 raftctl -t 1s -s "unix:$T/s" wait leader
head -c 300000 /dev/urandom >"$T/value"
for i in 1 2 3 4 5 6 7 8 9; do
	raftctl -s "unix:$T/s" put "long/$i" "@$T/value"
done
kill $long
wait $long
for to in 1 2; do
	rm -rf "$T/damaged"
	cp -r "$T/long" "$T/damaged"
	dd if="$T/long/wal/0000000000000003.wal" bs=4096 count=1 conv=notrunc \
	    of="$T/damaged/wal/000000000000000$to.wal" 2>/dev/null
	must_fail "check detects a wrong header in segment $to" 4 \
	    raftwal check "$T/damaged"
	ok "repair --write corrects the header of segment $to" \
	    raftwal repair --write "$T/damaged"
	is "the repair of segment $to keeps all entries" \
	    "$(raftwal export "$T/damaged" | cksum)" \
	    "$(raftwal export "$T/long" | cksum)"
done

# ---- log.read: entries requested from a peer --------------------------------

python=$(find_python msgpack)
if [ -n "$python" ]; then
	rpc=$top/tests/common/rpc.py
	read_log() { # PARAMS
		"$python" "$rpc" "$(client_of 2)" call log.read "$1" 2>&1
	}
	is "log.read returns the requested entries and their range" \
	    "$(read_log '[3, 4]' | jq -c '.. | objects |
	[.group, .from, .to, .first]' | head -n 1)" \
	    "[1,3,4,1]"
	like "log.read of an uncommitted entry returns ABSENT" \
	    "$(read_log '[1000000, 1000000]')" '*ABSENT*'
	for bad in '[]' '[3]' '[0, 3]' '[4, 3]' '[3, 4, {"more": 1}]' '["a", 4]'; do
		like "log.read rejects the parameters $bad" \
		    "$(read_log "$bad")" '*USAGE*'
	done
else
	skip "log.read returns the requested entries and their range" \
	    "python3-msgpack is missing"
fi

# ---- compact ----------------------------------------------------------------

must_fail "compact without a snapshot exits with 66" 66 raftwal compact "$a"
is "compact -s truncates the log of a running server" \
    "$(raftwal compact --write -s "$(client_of 3)" |
    jq '.index == .first - 1')" true
must_fail "compact -s of an unreachable server exits with 69" 69 \
    raftwal compact --write -s "unix:$T/none"
must_fail "compact rejects both a server and a directory" 64 \
    raftwal compact --write -s "$(client_of 3)" "$a"
c=$RAFT_LAB/3
must_fail "compact --write exits with 73 if the server is running" 73 \
    raftwal compact --write "$c"
raftctl -s "$(client_of 2)" snapshot >/dev/null
raftctl put after snapshot
raftlab stop 2
raftwal stat "$b" | jq '.groups[0].first' >"$T/before"
is "compact without --write does not change the log" "$(raftwal compact "$b" |
    jq .written) $(raftwal stat "$b" | jq '.groups[0].first')" \
    "false $(cat "$T/before")"
raftwal compact --write "$b" >"$T/compacted"
is "compact --write deletes the entries up to the snapshot" \
    "$(raftwal stat "$b" | jq '.groups[0].first')" \
    "$(jq '.index + 1' "$T/compacted")"
ok "check accepts a compacted log" raftwal check "$b"
raftlab start 2 1
ok "a server restarts with a compacted log" wait_for 20 same_digest
raftctl -s "$(client_of 2)" wait key after
is "a key written after the snapshot survives compact" \
    "$(raftctl -s "$(client_of 2)" get --read=stale after)" snapshot
for file in "$b"/snap/*.snap; do
	printf X | dd of="$file" bs=1 seek=200 conv=notrunc 2>/dev/null
done
raftlab stop 2
must_fail "compact exits with 66 if the snapshots are damaged" 66 \
    raftwal compact --write "$b"
raftlab down

# ---- a history of other operations ------------------------------------------

lab -n 1 -- --txn-ops-max 8192
jq -n '{then: [range(2000) | {put: {key: "k\(.)", value: "v"}}]}' |
    raftctl txn >"$T/out"
echo '{"then": [{"txn": {"else": [{"del": {"key": "nested"}}]}},
    {"put": {"key": "k1", "keep_value": true}}]}' | raftctl txn >"$T/out"
raftctl put --request-id once twice 1
raftctl put --request-id once twice 1
raftctl lease grant 1h >"$T/out"
# Print the number of writes of each key without its digits, and the warnings.
writes() {
	raftwal export --history "$RAFT_LAB/1" 2>"$T/omitted" |
	    jq -r 'select(.type == "invoke").key' | tr -d 0-9 | uniq -c | xargs
	cat "$T/omitted"
}
is "a history has each write once, also of a large transaction" "$(writes)" \
    "2000 k 1 nested 1 twice"
echo '{"then": [{"del": {"prefix": "k"}}]}' | raftctl txn >"$T/out"
raftctl append topic record
like "a warning counts range deletes and appends to a topic" "$(writes)" \
    "2000 k 1 nested 1 twice*may lack writes of 2 entries,*"

end
