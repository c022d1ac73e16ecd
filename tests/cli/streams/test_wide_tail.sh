#!/bin/sh
# test_wide_tail.sh: the work of `tail` follows the records, not the partitions.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "tail reads many partitions" "python3-msgpack is missing"
	end
fi
export RAFT_TIMEOUT=30s RAFT_TLS_AGENT=no
cd "$T" || exit 71
printf '%s\n' "uid:$(id -u) admin" 'cn:admin admin' 'cn:narrow read * wide/' \
    >access
lab -n 1 --tls -- --access "$T/access" -c "$T/sock"
raftctl group add --streams a b >out
raftctl cert client -d "$RAFT_LAB/tls" narrow >out
narrow() { # COMMAND...
	RAFT_TLS_CERT=$RAFT_LAB/tls/narrow/client.pem \
	    RAFT_TLS_KEY=$RAFT_LAB/tls/narrow/client.pem exec "$@"
}
rpc=$top/tests/common/rpc.py
# Create the partitions FIRST, FIRST+STEP, ... with a record "PARTITION" each.
# From partition LONG on, the records are filled to 200 kB.
fill() { # GROUP TOPIC FIRST END STEP [LONG]
	PYTHONPATH=$top/tests/common "$python" -B - "$(client_of 1)" "$@" <<'END' ||
import rpc, sys
address, group, topic, *numbers = sys.argv[1:]
first, end, step, long = map(int, (numbers + [65536])[:4])
client, parts = rpc.Client(address, 60), list(range(first, end, step))
client.call("hello", {"group": group})
assert client.call_with_retries("stream.create", topic, parts, {})[0] is None
for p in parts:
    client.send("append", [topic, [str(p).ljust(200000 * (p >= long))], {"partition": p}])
assert all(client.receive()[2] is None for _ in parts)
END
	    exit 71
}
counted() { "$python" "$top/tests/common/count_traffic.py" counts \
    "$(client_of 1)" "$@"; }
number() { raftctl -g "$1" status -j | jq .group; }
fill a wide 0 400 2
fill b wide 1 400 2
RAFT_WHO=raftd "$python" "$rpc" "unix:$T/sock" call put \
    "[\"raftkit/topics/wide\", \"0 0 400=$(number a),$(number b)\"]" >out
grep -q '^.null' out || exit 71

# ---- existing records -------------------------------------------------------

seq 0 399 >all
counted raftctl tail wide >out
ok "tail prints the partitions of all groups in turn" cmp all out
counted raftctl -g a tail --from 1h --cursor cursor wide >out
read -r _ trips <counts
ok "it needs fewer round trips than partitions" test "$trips" -lt 200
is "and finds a time in each" "$(wc -l <out) $(grep -c ' 1$' cursor)" "200 200"
fill a mixed 0 100 1 45
raftctl -g a tail mixed | tr -d ' ' >out
is "long records after short ones keep their order" "$(cat out)" "$(seq 0 99)"

entries() { raftctl -g a status -j | jq .commit; }
before=$(entries)
raftctl tail --reader r wide >out
ok "a reader commits many partitions at once" \
    test $(($(entries) - before)) -lt 50
raftctl append -p 398 wide late
is "it resumes in all of them" "$(raftctl tail --reader r wide)" late
is "and so after --count" "$(raftctl tail --count 150 --cursor part wide &&
    raftctl tail --cursor part wide)" "$(sed "/^398/a late" all)"

# ---- new records ------------------------------------------------------------

reads() { grep -c '^stream\.[a-z]* took' follow.err; }
has_line() { grep -qx "$1" followed; }
# A stalled server makes tail read all partitions, so allow several attempts.
is_cheap() { # PARTITION
	count=$(reads)
	word=$1-$((attempt += 1))
	raftctl append -p "$1" wide "$word" && poll_for 30 has_line "$word" &&
	    sleep 0.6 && [ $(($(reads) - count)) -eq 1 ]
}
attempt=0
raftctl --explain tail -f -n 1 wide >followed 2>follow.err &
follower=$!
child $follower
wait_for 60 has_line 399
ok "tail -f reads only the partition that has changed" wait_for 60 is_cheap 0
ok "it waits in all groups" wait_for 60 is_cheap 201
kill $follower

narrow raftctl -g a --explain tail -f -n 1 wide >followed 2>follow.err &
child $!
wait_for 60 has_line late
ok "it needs only the right to read its topic" wait_for 60 is_cheap 2
is_refused() { # PARAMS ERROR
	like "stream.wait refuses $1" "$(narrow env RAFT_GROUP=a "$python" \
	    "$rpc" "$(client_of 1)" call stream.wait "$1")" "*$2*"
}
is_refused '["mixed", 0, {}]' DENIED
is_refused '[0, {}]' USAGE
raftctl -g a topic rm mixed >out
fill a wide 400 401 1
ok "tail -f finds a new partition" wait_for 60 has_line 400

end
