#!/bin/sh
# test_group_held.sh: clients that wait for their group harm neither the server
# nor the clients of other groups.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s RAFT_ENDPOINTS="unix:$T/1.c"

python=$(find_python msgpack)
if [ -z "$python" ]; then
	skip "held clients" "python3-msgpack is missing"
	end
fi

serve() { # ID OPTION...
	id=$1
	shift
	prlimit --nofile=1024 raftd -n "$id" -d "$T/$id" -p "unix:$T/$id.p" \
	    -c "unix:$T/$id.c" --bootstrap "1=unix:$T/1.p,2=unix:$T/2.p" "$@" \
	    2>"$T/$id.log" &
	pid=$!
	child $pid
}
# greet GROUP COUNT: select the group on COUNT connections to server 1, and
# close each after a moment without a response.  Print the last response.
greet() {
	"$python" - "$T/1.c" "$@" <<'END'
import msgpack, select, socket, sys
count = int(sys.argv[3])
for left in range(count, 0, -1):
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(sys.argv[1])
        s.sendall(msgpack.packb([0, 1, "hello", [{"group": sys.argv[2]}]]))
        if select.select([s], [], [], 0.001 if left > 1 else 20)[0]:
            answer = s.recv(4096)
            if left == 1:
                print(msgpack.unpackb(answer)[2])
END
}

serve 2
second=$pid
serve 1
ok "the cluster is healthy" raftctl wait healthy
raftctl group add --on 1 stalled >/dev/null
raftctl group add --on 1 sound >/dev/null
stalled=$(sed -n 's/.*event=group.start .*name=stalled pid=//p' "$T/1.log")
child "$stalled"

# The channel to a process has room for some hundred clients.
kill -s STOP "$stalled"
like "a stalled group refuses new clients" "$(greet stalled 1000)" \
    "*BUSY*accepts no connections*"
ok "another group accepts clients" raftctl -g sound put k v
kill -s CONT "$stalled"
ok "the group accepts clients when it continues" raftctl -g stalled put k v
kill "$pid" "$second"
wait "$pid" "$second"

# Group 1 has no leader now, so clients wait for a minute.
serve 1 --election 30s
ok "the groups start without group 1" \
    wait_for 30 grep -q 'event=group.start .*name=sound' "$T/1.log"
like "excess clients are refused" "$(greet sound 400)" \
    "*BUSY*accepts no connections*"
set -- "/proc/$pid/fd/"*
ok "the server keeps descriptors for its files" test $# -lt 200
kill "$pid"
wait "$pid"
end
