#!/bin/sh
# test_streams.sh: a stream group stores records in its log and serves them from
# any offset.  It keeps them as long as configured, even if leaders are killed
# and a server loses its disk.
. "$(dirname "$0")/../lib.sh"

# A long election timeout keeps the leader in place if a disk stalls.
lab -n 3 -- --election 2s --snapshot-size 256K --wal-segment 64K --cache 64K
ok "group add --streams creates a group" raftctl -t 30s group add --streams logs
is "group ls prints the kind of a stream group" \
    "$(raftctl group ls -j | jq -r .kind)" streams
RAFT_GROUP=logs
export RAFT_GROUP
number=$(raftctl -t 10s status -j | jq .group)

# ---- append and tail --------------------------------------------------------

seq 1 2500 >"$T/in"
ok "append stores each line as a record" \
    sh -c 'raftctl append web <"$1"' - "$T/in"
raftctl tail --all web >"$T/all"
ok "tail --all prints all records in order" cmp "$T/in" "$T/all"
is "tail prints the last ten records" "$(raftctl tail web | tr '\n' ' ')" \
    "2491 2492 2493 2494 2495 2496 2497 2498 2499 2500 "
is "tail -n 2 prints the last two records" \
    "$(raftctl tail -n 2 web | tr '\n' ' ')" "2499 2500 "
is "tail --from OFFSET starts at this offset" \
    "$(raftctl tail --from 2498 web | tr '\n' ' ')" "2499 2500 "
is "tail --from AGE starts at records of this age" \
    "$(raftctl tail --from 1h web | wc -l)" 2500
is "tail --from TIME skips records before this time" \
    "$(raftctl tail --from 2100-01-01 web | wc -l)" 0
ok "tail -j prints id, offset, partition, value and time" \
    sh -c 'raftctl tail -n 1 -j web | jq_true "
	.id == \"2499\" and .offset == 2499 and .partition == 0 and
	.value == \"2500\" and .time > 0"'
is "tail -j prints the same JSON fields as for a key-value group" \
    "$(raftctl tail -n 1 -j web |
    jq -c '[.id, .rev, .group, .key, .value]')" \
    "[\"2499\",2499,$number,\"web/2499\",\"2500\"]"
is "append -j prints the same JSON fields as for a key-value group" \
    "$(raftctl append -j same x |
    jq -c '["rev", "group", "duplicate", "succeeded", "prev"] - keys')" '[]'
is "append -j prints the offset as the ID" \
    "$(raftctl append -j same y | jq .id)" '"1"'
printf 'a\0b\n\nlast' | raftctl append odd
is "append stores any bytes, empty lines and a line without newline" \
    "$(raftctl tail --all odd | od -An -c | tr -d ' \n')" 'a\0b\n\nlast\n'
is "tail of an unknown topic prints nothing" "$(raftctl tail nothing)" ""
is "tail -p 0 of an unknown topic prints nothing" \
    "$(raftctl tail -p 0 nothing)" ""
must_fail "tail of a missing partition exits with 1" 1 raftctl tail -p 7 web
must_fail "tail of a missing partition of an unknown topic exits with 1" 1 \
    raftctl tail -p 7 nothing
raftctl tail -f --all --count 1 -p 7 parts >"$T/part" 2>"$T/part.err" &
tail=$!
child $tail
ok "tail -f waits for a missing partition" \
    wait_for 10 grep -q "waiting for it" "$T/part.err"
"$python" "$rpc" "${RAFT_ENDPOINTS%%,*}" call stream.create '["parts", [7]]' \
    >"$T/out"
raftctl append -p 7 parts later
wait $tail
is "tail -f prints a record of the partition once it exists" \
    "$(cat "$T/part")" later
is "append with the same request id stores one record" "$(
    raftctl append --request-id one once x
    raftctl append --request-id one once x
    raftctl tail once)" x

seq 1 5 | raftctl append work
for i in 1 2 3; do
	raftctl tail --reader r --count 1 work -- cat
done >"$T/got"
is "tail --reader continues after the last record it has read" \
    "$(tr '\n' ' ' <"$T/got")" "1 2 3 "
is "tail --reader prints the remaining records" \
    "$(raftctl tail --reader r work | tr '\n' ' ')" "4 5 "
is "tail --reader prints no record twice" "$(raftctl tail --reader r work)" ""
raftctl tail --cursor "$T/cursor" work >"$T/got"
seq 6 7 | raftctl append work
is "tail --cursor continues at the offset in the file" \
    "$(raftctl tail --cursor "$T/cursor" work |
    tr '\n' ' ')" "6 7 "
echo '0 1000' >"$T/cursor"
is "tail --cursor starts again if the offset is beyond the topic" \
    "$(raftctl tail --cursor "$T/cursor" work | head -n 1)" 1
must_fail "tail -f from an offset beyond the end exits with 64" 64 \
    timeout 20 raftctl tail -f --from 1000 work

# Append a batch in the format of a Kafka client, with the records "one" and
# "two".  A second batch has keys, headers and a tombstone.
raftctl append kafka zero
raftctl append keyed zero
PYTHONPATH=$top/tests/common "$python" -B - "$(client_of "$(leader)")" \
    >"$T/answer" <<'EOF'
import msgpack, rpc, struct, sys
def sized(data):
    return b"\1" if data is None else bytes([2 * len(data)]) + data
def record(place, value, key=None, headers=(), missing=0):
    return sized(bytes([0, 0, 2 * place]) + sized(key) + sized(value) +
        bytes([2 * (len(headers) + missing)]) +
        b"".join(sized(name) + sized(text) for name, text in headers))
def batch(*records):
    data = b"".join(records)
    return struct.pack(">qiibIhiqqqhii", 0, 49 + len(data), 0, 2, 0, 0,
        len(records) - 1, 0, 0, -1, -1, -1, len(records)) + data
peer = rpc.connect(sys.argv[1], 20)
unpacker = msgpack.Unpacker(raw=False)
def call(method, *params):
    peer.sendall(msgpack.packb([0, 1, method, list(params)]))
    while True:
        for answer in unpacker:
            return answer[2:]
        unpacker.feed(peer.recv(65536))
call("hello", {"group": "logs"})
print(call("stream.append", "kafka", 0,
    batch(record(0, b"one"), record(1, b"two")), {"count": 2}))
print(call("stream.append", "keyed", 0, batch(
    record(0, b"", b"", [(b"h", b"1"), (b"h", None), (b"\xfe", b"\xff")]),
    record(1, None, b"\xff\0"),
    record(2, b"v", b"k", [(b"h", b"")], missing=1)), {"count": 3}))
EOF
is "tail prints the records of a Kafka client" \
    "$(raftctl tail -j kafka | jq -c '[.offset, .value]' | tr '\n' ' ')" \
    '[0,"zero"] [1,"one"] [2,"two"] '
parts() { # TAIL-ARGUMENT...
	raftctl tail -j "$@" |
	    jq -c 'del(.id, .rev, .group, .topic, .partition, .offset, .time)'
}
is "tail -j keeps each header, and tells empty from null" \
    "$(parts --from 1 --count 1 keyed)" \
    '{"key":"keyed/1","value":"","kafka_key":"","tombstone":false,"headers":[{"name":"h","value":"1"},{"name":"h","value":null},{"name_b64":"/g==","value_b64":"/w=="}]}'
is "it marks a tombstone, and encodes a binary key" \
    "$(parts --from 2 --count 1 keyed)" \
    '{"key":"keyed/2","value":"","kafka_key_b64":"/wA=","tombstone":true,"headers":[]}'
is "it prints the headers before a damaged one" "$(parts -n 1 keyed)" \
    '{"key":"keyed/3","value":"v","kafka_key":"k","tombstone":false,"headers":[{"name":"h","value":""}]}'
is "the format fields has them, too" \
    "$(raftctl tail -o fields -n 1 keyed | tail -n 3 | tr '\n' ' ')" \
    'kafka_key=k tombstone=false headers=[{"name":"h","value":""}] '
is "a plain record has the same fields" "$(parts --all --count 1 kafka)" \
    '{"key":"kafka/0","value":"zero","kafka_key":null,"tombstone":false,"headers":[]}'
note "$(cat "$T/answer")"

must_fail "put into a stream group exits with 76" 76 raftctl put k v
must_fail "append --ttl to a stream group exits with 64" 64 \
    raftctl append --ttl 5s web x
must_fail "group add --keep without --streams exits with 64" 64 \
    raftctl group add --keep 7d other

# ---- killed leaders, restarts and lost disks --------------------------------

has_leader() {
	raftctl -t 10s group ls -j | jq_true .leader >"$T/leader"
}
stream_leader() { # print the ID of the stream group's leader
	wait_for 20 has_leader && cat "$T/leader"
}
raftctl tail -f --all live >"$T/live" 2>/dev/null &
child $!
i=0
while [ $i -lt 3 ]; do
	i=$((i + 1))
	seq $((i * 1000)) $((i * 1000 + 999)) |
	    raftctl -t 30s append live
	dead=$(stream_leader)
	raftlab kill "$dead"
	seq $((i * 1000 + 10000)) $((i * 1000 + 10999)) |
	    raftctl -t 30s append live
	raftlab start "$dead"
done
i=0
while [ $i -lt 3 ]; do
	i=$((i + 1))
	seq $((i * 1000)) $((i * 1000 + 999))
	seq $((i * 1000 + 10000)) $((i * 1000 + 10999))
done >"$T/want"
all_there() {
	cmp -s "$T/live" "$T/want"
}
ok "tail -f gets all records although three leaders are killed" \
    wait_for 60 all_there || diff "$T/live" "$T/want" | head -5

# Append far more data than fits in the cache, or in the part of the log that a
# restart reads.
load() { # TOPIC COUNT
	seq 1 "$2" | awk '{printf "%06d %s\n", $1, "abcdefghijklmnopqrstuvwxyz'`
	    `'abcdefghijklmnopqrstuvwxyzabcdefghijklmnopqrstuvwxyz"}' >"$T/$1"
	raftctl -t 60s append "$1" <"$T/$1"
}
load big 40000
archived() {
	ls "$RAFT_LAB/$1/groups/$number/archive/wal" 2>/dev/null | wc -l
}
# Print the first archived segment that has records of the topic big.
big_segment() { # ID
	grep -ls abcdefghijkl "$RAFT_LAB/$1/groups/$number"/archive/wal/*.wal |
	    head -n 1
}
is_archived() {
	for id in 1 2 3; do
		[ "$(archived $id)" -gt 5 ] && [ -n "$(big_segment $id)" ] ||
		    return 1
	done
}
ok "all servers move old segments into the archive" wait_for 30 is_archived
same() { # TOPIC
	raftctl -t 60s tail --all "$1" | cmp - "$T/$1"
}
ok "tail prints all records from the archive" same big
is "tail starts in the middle of the archive" \
    "$(raftctl tail --from 12344 --count 1 big |
    cut -c 1-6)" 012345

for id in 1 2 3; do
	raftlab kill "$id"
done
for id in 1 2 3; do
	raftlab start "$id"
done
ok "the group has a leader after kill -9 of all servers" \
    raftctl -t 60s wait ready
ok "the group has all records after kill -9 of all servers" same big
ok "all replicas have the same state after kill -9 of all servers" same_hash

# Damage an archived record that another member still has.  Its position
# depends on how the writes were batched.
rotten=$(raftctl group ls -j | jq '(.servers - [.leader])[0]')
raftlab kill "$rotten"
dir=$RAFT_LAB/$rotten/groups/$number
segment=$(big_segment "$rotten")
at=$(grep -abo -m 1 abcdefghijkl "$segment" | sed -n '1s/:.*//p')
cp "$segment" "$T/segment"
printf 'this is not what stood there' |
    dd of="$segment" bs=1 seek="$at" conv=notrunc 2>/dev/null
must_fail "raftwal check exits with 4 if an archived segment is damaged" 4 \
    raftwal check -d "$dir"
ok "raftwal repair --from-peer repairs the archived segment" \
    raftwal repair --write \
    --from-peer "$(client_of "$(stream_leader)")" -d "$dir"
ok "the repaired segment equals the original" cmp "$segment" "$T/segment"
raftlab start "$rotten"
must_fail "raftwal compact of a stream group exits with 64" 64 \
    raftwal compact -d "$dir"

# A server restarts with an empty directory of the group.
lost=$(stream_leader)
raftlab kill "$lost"
rm -rf "$RAFT_LAB/$lost/groups/$number"
raftlab start "$lost"
load more 2000
has_all() {
	raftctl -t 5s -s "$(client_of "$lost")" status -j >"$T/st" 2>/dev/null &&
	    jq_true '.last > 0 and .applied == .last and .ok' "$T/st"
}
ok "a server with an empty directory gets the log" wait_for 60 has_all
from_its_own() {
	raftctl -s "$(client_of "$lost")" -t 60s tail --all big | cmp - "$T/big"
}
ok "a server that lost its directory serves all records again" from_its_own

# ---- deletion of old records ------------------------------------------------

ok "group keep sets a smaller size limit" \
    raftctl -t 20s group keep --keep-size 1M logs
load new 30000
ok "the group deletes the oldest records" \
    test "$(raftctl -t 20s tail --all big | wc -l)" -eq 0
ok "the group keeps at least 5000 of the newest records" \
    test "$(raftctl -t 20s tail --all new | wc -l)" -gt 5000
ok "the kept records are the newest ones, in order" \
    sh -c 'raftctl -t 20s tail --all new >"$1/got" &&
    tail -n "$(wc -l <"$1/got")" "$1/new" | cmp - "$1/got"' - "$T"
# All servers must truncate their logs, because a leader with a complete log
# sends no snapshot.
is_cut() {
	raftctl -t 5s append tick x
	raftctl -t 5s status --all -j | jq -se 'map(.first) | min > 1'
}
load push 10000
ok "all servers truncate their logs" wait_for 60 is_cut
has_shrunk() {
	[ "$(du -s "$RAFT_LAB/1/groups/$number/archive" | cut -f 1)" -lt 8000 ]
}
ok "the server deletes archived segments" wait_for 60 has_shrunk

lost=$(stream_leader)
raftlab kill "$lost"
rm -rf "$RAFT_LAB/$lost/groups/$number"
raftlab start "$lost"
catches_up() {
	raftctl -t 5s -s "$(client_of "$lost")" status -j >"$T/st" 2>/dev/null &&
	    jq_true '.first > 1 and .applied == .last and .ok' "$T/st"
}
ok "a server with an empty directory starts from a snapshot" \
    wait_for 60 catches_up
ok "all replicas have the same state after the snapshot" same_hash
end
