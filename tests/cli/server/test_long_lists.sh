#!/bin/sh
# test_long_lists.sh: raftctl lists more holders of a lock, and more clients,
# than one response can contain.
# no-tls: the test uses only Unix sockets
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python msgpack)
[ "$python" ] || { skip "long lists" "no python3-msgpack" && end; }
RAFT_ENDPOINTS=unix:$T/c
export RAFT_ENDPOINTS

start() {
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    -c "unix:$T/c" "$@" 2>>"$T/log" &
	server=$!
	child $server
	raftctl -t 60s wait ready
}

# Print the number of rows, and of different values in the field $1.
count() {
	jq -sc "[length, (map(.$1) | unique | length)]"
}

cat >"$T/many.py" <<'END'
import msgpack, subprocess, sys
sys.path.insert(0, sys.argv[1])
import rpc

if sys.argv[3] == "clients":
    clients = []
    for _ in range(950):
        clients.append(rpc.Client(sys.argv[2], 60))
        clients[-1].call("hello")
    sys.exit(subprocess.call(["raftctl", "-t", "60s", "clients", "-j"]))
client = rpc.Client(sys.argv[2], 60)
if sys.argv[3] != "holders":
    client.unpacker = msgpack.Unpacker()
    client.call("hello", {"client": sys.argv[3]})
    for method, rows in ("lock.list", "locks"), ("lock.wait", "holders"):
        client.send(method, ["m", {}])
        _, _, error, result = client.receive()
        print(error[1].split(":")[0] if error else len(result[rows]))
    sys.exit()
for name in "a" + 6 * "m" + "z":
    for _ in range(1000):
        client.send("lock", [name, {"ttl": 3600000, "shared": True}])
    for _ in range(1000):
        client.receive()
END
many() {
	"$python" "$T/many.py" "$top/tests/common" "unix:$T/c" "$1"
}

ok "a server starts with a low limit for responses" \
    start --value-max 1K --client-output 65K
is "clients lists each connection once" "$(many clients | count client)" \
    "[951,951]"
kill "$server"
wait_for 60 gone "$server"
ok "the server starts with the default limits" start
ok "6000 clients share one of three locks" many holders
is "lock --list lists each holder once" \
    "$(raftctl -t 60s lock --list -j | count token)" "[8000,8000]"
is "the library gets no response beyond its limits" \
    "$(many raftctl/1 | xargs)" "TOO_LARGE 5000"
is "another client gets all holders" "$(many other | xargs)" "6000 6000"
end
