#!/bin/sh
# test_init.sh: raftctl init founds a cluster once, and servers that have lost
# their disks wait.
# no-tls: starts its servers without raftlab; the runbooks use init with TLS
. "$(dirname "$0")/../../common/lib.sh"
cd "$T" || exit 71
export RAFT_TIMEOUT=60s
export RAFT_ENDPOINTS="unix:$T/1.sock,unix:$T/2.sock,unix:$T/3.sock"
all=unix:$T/1.peer,unix:$T/2.peer,unix:$T/3.peer

serve() { # ID OPTION...
	id=$1
	shift
	raftd -n "$id" -d "$T/$id" -c "unix:$T/$id.sock" -p "unix:$T/$id.peer" \
	    "$@" 2>"$id.log" </dev/null &
	echo $! >"$id.pid"
	child $!
	at "$id" status >/dev/null
}
start() { # ID...
	for n; do
		serve "$n" --join "$all"
	done
}
crash() { # ID...
	for n; do
		kill -s KILL "$(cat "$n.pid")"
		wait "$(cat "$n.pid")" 2>/dev/null
	done
}
at() { # ID,... ARGUMENT...
	ids=$1
	shift
	raftctl -s "$(echo "$ids" | sed "s|[0-9]|unix:$T/&.sock|g")" "$@"
}
# Print how many of these servers belong to a cluster.
count_bound() { # ID...
	for n; do
		at "$n" -j status
	done | jq -s 'map(select(.cluster | test("[^0]"))) | length'
}
refuses() { # NAME ID,... PATTERN
	must_fail "$1" 1 at "$2" init
	like "$1, and says why" "$(cat err)" "$3"
}

# ---- empty servers wait ----

python3 -c '
import socket
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind("notify")
while True:
    print(s.recv(999).decode(), flush=True)' >notified &
child $!
ok "a service manager listens" wait_for 30 test -S notify
export NOTIFY_SOCKET="$T/notify"
start 1
unset NOTIFY_SOCKET
start 2
ok "an empty server logs why it waits" \
    wait_for 30 grep -q "event=waiting.*raftctl init" 1.log
ok "it reports this to the service manager" \
    wait_for 30 grep -q "^STATUS=.*raftctl init" notified
like "its status has the reason" "$(at 1 -j status | jq .problems)" \
    "*raftctl init*"
for verb in health doctor; do
	must_fail "$verb fails" 1 \
	    patient -s "${RAFT_ENDPOINTS%,*}" -t 2s $verb
	like "$verb names init" "$(cat out)" "*raftctl init*"
done

# ---- init needs all servers, and the right ----

must_fail "init fails while a server is down" 69 raftctl -t 2s init
refuses "init refuses a part of the servers" 1,2 "*3.peer in 'join'*"
serve 3 --join "unix:$T/1.peer"
refuses "init refuses an incomplete join list" 1,2,3 "*server 3 lacks*2.peer*"
crash 3
{
	raftctl cert init && raftctl cert server 3 127.0.0.1 &&
	    raftctl cert client alice
} >/dev/null 2>&1
printf 'cn:alice write\nuid:%s admin\n' "$(id -u)" >access
serve 3 --join "$all" --access access -c 127.0.0.1:0 \
    --client-tls-ca certs/3/client-ca.pem \
    --client-tls-cert certs/3/server.pem --client-tls-key certs/3/server.pem
port=$(at 3 -j status | jq -r '.client[1]')
must_fail "init needs the right admin" 77 env \
    RAFT_TLS_CA=certs/alice/client-ca.pem RAFT_TLS_CERT=certs/alice/client.pem \
    RAFT_TLS_KEY=certs/alice/client.pem \
    raftctl -s "unix:$T/1.sock,unix:$T/2.sock,$port" init
crash 3
rm -r 3
serve 3 --bootstrap "3=unix:$T/3.peer"
refuses "init refuses a server of another cluster" 1,2,3 \
    "*server 3 already belongs*"
raftctl -s "unix:$T/3.sock" wait ready
must_fail "so does init --if-absent" 1 raftctl init --if-absent
is "doctor advises against bootstrap, and does not count it as a problem" \
    "$(patient -s "unix:$T/3.sock" -j doctor |
    jq 'select(.what == "bootstrap").ok')" true
crash 3
rm -r 3
serve 3 --join "$all" --gateway "unix:$T/3.gateway"
must_fail "init refuses to run for a group" 64 raftctl -g orders init
is "the refused commands have changed nothing" "$(count_bound 1 2 3)" 0

# ---- an interrupted init, and two at once ----

# Send the request of init to one server.
send_init() { # ID FOUNDERS
	python3 - "$@" <<'END'
import json, socket, sys

def pack(v):
    if isinstance(v, int):
        return bytes([v])
    if isinstance(v, str):
        return bytes([0xd9, len(v.encode())]) + v.encode()
    if isinstance(v, list):
        return bytes([0x90 + len(v)]) + b"".join(map(pack, v))
    return bytes([0x80 + len(v)]) + b"".join(pack(k) + pack(v[k]) for k in v)

s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1] + ".sock")
s.sendall(pack([0, 1, "init", [json.loads(sys.argv[2])]]))
print(s.recv(999))
END
}
founders=$(for n in 1 2 3; do at $n -j status; done |
    jq -sc 'map({id, address, uuid})')
like "a server refuses a list that is out of order" \
    "$(send_init 1 "$(echo "$founders" | jq -c reverse)")" "*USAGE*"
like "one server gets the request" "$(send_init 1 "$founders")" "*started*"
ok "the others learn its cluster" wait_for 30 grep -q event=joined 2.log
must_fail "they do not vote for it" 69 raftctl -t 3s get early
kill -s STOP "$(sed -n 's/.*event=gateway.start pid=//p' 3.log)"
raftctl -j init >first &
first=$!
ok "init completes the cluster" raftctl -j init
ok "a simultaneous init succeeds, too" wait $first
is "init prints the cluster ID" "$(jq .cluster first)" \
    "$(at 2 -j status | jq .cluster)"
is "all servers are voters" "$(raftctl -j members | jq .voter | xargs)" \
    "true true true"
is "the restart of a founder does not blame its gateway" \
    "$(grep -c 'event=gateway.killed' 3.log)" 0
ok "the service manager's status is cleared" \
    wait_for 30 grep -qx STATUS= notified
ok "the cluster stores a key" raftctl put invoice paid
ok "a new group stores a key" sh -c \
    'raftctl group add orders && raftctl -g orders put fruit fig'
ok "a later init succeeds" raftctl init
is "it keeps the data" "$(raftctl get invoice)" paid
is "doctor has no advice about bootstrap" \
    "$(raftctl -j doctor | jq -s 'any(.what == "bootstrap")')" false

# ---- one disk is lost ----

crash 2
rm -r 2
start 2
refuses "init refuses after the loss of a disk" 1,2,3 "*already belongs*"
is "init --if-absent succeeds, and has founded nothing" \
    "$(raftctl -j init --if-absent | jq -c '[.cluster, .founded]')" \
    "[$(jq .cluster first),false]"
must_fail "it still refuses a part of the servers" 1 at 1,2 init --if-absent
ok "the server returns with the same settings" raftctl wait healthy
is "it has the data" "$(at 2 get --read stale invoice)" paid

# ---- two servers lose their volumes while the third is down ----

serves_nothing() { # WHEN
	i=0
	for request in "put invoice open" "get invoice" \
	    "get --read stale invoice" "-g orders get --read stale fruit"; do
		i=$((i + 1))
		# shellcheck disable=SC2086 # words
		{ at 1,2 -t 4s $request 2>&1; echo " $?"; } >answer$i &
		pids="${pids-} $!"
	done
	# shellcheck disable=SC2086 # words
	wait $pids
	pids=
	# The outcome of the write is unknown (3) if its refusal comes late.
	is "$1, nothing is served or accepted" \
	    "$(tail -qn 1 answer? | sed '1s/^ 3$/69/' | xargs)" \
	    "69 69 69 69" || show answer?
}
crash 1 2 3
mv 1 volume1
mv 2 volume2
start 1 2
like "a delayed request of the first init is refused" \
    "$(send_init 1 "$founders")" "*another data directory*"
refuses "init refuses the two empty servers" 1,2 "*3.peer in 'join'*"
serves_nothing "without the third server"
like "the error names the cause" "$(cat answer?)" "*is empty*"
start 3
for n in 1 2; do
	ok "the third server reaches server $n" \
	    wait_for 30 grep -q event=joined $n.log
done
refuses "init refuses all three" 1,2,3 "*already belongs*"
serves_nothing "with the third server"
crash 1
rm -r 1
mv volume1 1
start 1
ok "the cluster recovers if one volume returns" raftctl wait healthy
is "it has all data" "$(at 2 get invoice) $(at 2 -g orders get fruit)" \
    "paid fig"
crash 1 2 3
rm -r 1 2 3

# ---- the first server of a grown cluster loses its disk ----

serve 1 --join "unix:$T/1.peer"
is "init --if-absent founds a single server" \
    "$(at 1 -j init --if-absent | jq .founded)" true
outdated() { # ID,...
	at "$1" -j doctor | jq -sc 'map(select(.detail | test("no other member")) |
	    [.what, .ok])'
}
is "doctor accepts its join list" "$(outdated 1)" "[]"
start 2
ok "a second server joins" at 1 add --wait "2=unix:$T/2.peer"
is "doctor names the server that lists only itself" "$(outdated 1,2)" \
    '[["server 1",true]]'
crash 1
rm -r 1
serve 1 --join "unix:$T/1.peer"
refuses "init refuses while the cluster asks for the server" 1 \
    "*cluster of server 2*'join'*"
crash 2
ok "init succeeds once that cluster is gone" wait_for 30 at 1 init
crash 1
rm -r 1
# Members with this timeout connect only every 150 seconds.
serve 1 --join "unix:$T/1.peer" --election 10m
must_fail "init waits longer if members connect rarely" 75 at 1 -t 2s init

end
