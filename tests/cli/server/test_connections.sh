#!/bin/sh
# test_connections.sh: one host can use all connections of a server until
# another host needs some.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python msgpack)
[ "$python" ] || { skip "sharing of the connections of a server" \
    "no python3-msgpack" && end; }
raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
    -c "unix:$T/c,127.0.0.1:0" --connections 100 2>"$T/log" &
child $!
RAFT_ENDPOINTS=unix:$T/c
export RAFT_ENDPOINTS
ok "a server starts" raftctl -t 20s wait ready
address=$(raftctl status -j | jq -r '.client[1]')

cat >"$T/clients.py" <<'END'
import json, socket, sys, time
sys.path.insert(0, sys.argv[2])
import rpc

host, port = sys.argv[1].rsplit(":", 1)


def connect(source):
    rpc.connect = lambda address, timeout: socket.create_connection(
        (host, int(port)), timeout, (source, 0))
    return rpc.Client("")


def increment(client):
    """Increment the key n.  Return True if the server acknowledges that."""
    try:
        error, _ = client.call("incr", "n", 1)
    except (EOFError, ConnectionError):
        return None
    return error is None


first = [connect("127.0.0.1") for i in range(100)]
done = [increment(c) for c in first]
print(json.dumps({"alone": done.count(True)}))

second = []
end = time.monotonic() + 30
while len(second) < 40 and time.monotonic() < end:
    client = connect("127.0.0.2")
    if increment(client):
        second.append(client)
more = [increment(c) for c in first]
print(json.dumps({"second": len(second), "left": more.count(True),
    "acknowledged": done.count(True) + more.count(True) + len(second)}))
END
"$python" "$T/clients.py" "$address" "$top/tests/common" >"$T/out" ||
    show "$T/out"
is "one host can use all connections" \
    "$(jq -c 'select(.alone)' "$T/out")" '{"alone":100}'
is "a second host gets its share of the connections" \
    "$(jq -c 'select(.second) | [.second, .left]' "$T/out")" '[40,60]'
is "each increment was applied once or refused" "$(raftctl get n)" \
    "$(jq 'select(.second).acknowledged' "$T/out")"
end
