#!/bin/sh
# test_stop.sh: an orderly stop leaves no write with an unknown outcome, even if
# the server or the client stalls meanwhile.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
client=unix:$T/c

start() {
	raftd -n 1 -d "$T/d" -p "unix:$T/p" -c "$client" \
	    --bootstrap "1=unix:$T/p" 2>"$T/log" </dev/null &
	server=$!
	child "$server"
	raftctl -t 30s -s "$client" wait ready >/dev/null
}

is_paused() { # PID
	grep -q '^State:.T' "/proc/$1/status"
}

pause() { # PID
	kill -s STOP "$1"
	wait_for 30 is_paused "$1"
}

# ---- the server stalls after it has begun to stop ---------------------------

# The server may exit before the signal STOP arrives.  Then the put is not sent.
cat >"$T/late.py" <<'END'
import os, signal, sys, time
from rpc import Client

pid = int(sys.argv[2])
client = Client(sys.argv[1], 30)
client.call('status')
os.kill(pid, signal.SIGTERM)
try:
    for _ in range(100000):
        if client.call('put', 'k', 'v')[0] is not None:
            break
    os.kill(pid, signal.SIGSTOP)
    time.sleep(0.3)
    client.send('put', ['k', 'v'])
    os.kill(pid, signal.SIGCONT)
    print(client.receive()[2][1].decode())
except (BrokenPipeError, ProcessLookupError):
    print('STOPPING: not sent')
END
start
like "a server that stalls while it stops refuses a put that came meanwhile" \
    "$(PYTHONPATH=$top/tests/common "$python" "$T/late.py" "$client" \
    "$server" 2>&1)" 'STOPPING:*'
kill -s CONT "$server" 2>/dev/null
wait "$server"
is "the server exits with 0 after the stall" $? 0

# ---- clients wait in the backlog when the server stops ----------------------

cat >"$T/backlog.py" <<'END'
import os, signal, sys
from rpc import Client

pid = int(sys.argv[2])
try:
    clients = [Client(sys.argv[1], 30) for _ in range(400)]
    for client in clients:
        client.send('put', ['k', 'v'])
finally:
    os.kill(pid, signal.SIGTERM)
    os.kill(pid, signal.SIGCONT)
print(len([client.receive() for client in clients]))
END
start
pause "$server"
is "a stopping server responds to all clients in its backlog" \
    "$(PYTHONPATH=$top/tests/common "$python" "$T/backlog.py" "$client" \
    "$server" 2>&1)" 400
wait "$server"

# ---- the client stalls while the server stops -------------------------------

has_keys() {
	raftctl -s "$client" ls load- | grep -q .
}
start
loadgen run -s "$client" --rate 100 --clients 4000 --connections 1 \
    --mix put=100 --prefix load- --time 10m --warmup 0s --timeout 60s \
    --progress none >"$T/load" 2>"$T/load.err" &
load=$!
child "$load"
ok "loadgen writes" wait_for 30 has_keys
pause "$server"
sleep 0.3 # loadgen sends puts that wait for their responses
pause "$load"
kill -s TERM "$server"
kill -s CONT "$server"
wait "$server"
# After the pause, loadgen writes its overdue puts before it reads.
kill -s CONT "$load"
sleep 0.3
kill -s INT "$load"
wait "$load"
is "loadgen reads the last responses of a server that has exited" \
    "$(jq .unknown "$T/load")" 0

end
