#!/bin/sh
# test_moved_name.sh: a running client looks a name up again if the old address
# accepts connections, but is silent or has the certificate of another host.
# no-tls: it starts its own servers, with and without TLS
. "$(dirname "$0")/../../common/lib.sh"
own_network -m "a client follows a name that has moved"
small_segments
cd "$T" || exit 71
export RAFT_TIMEOUT=60s

echo 127.0.0.1 store.test >hosts
mount --bind hosts /etc/hosts
for id in 3 2 1; do
	raftd -n $id -d "d$id" -c 127.0.0.$id:7000 \
	    --bootstrap "1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3" 2>>log &
	server=$!
	child $server
done
export RAFT_ENDPOINTS=127.0.0.2:7000
raftctl wait healthy >/dev/null
raftctl put k before

: >changes
raftctl -s store.test:7000 watch --since 0 k >changes 2>errors &
child $!
ok "the watch runs at the first address" wait_for 30 grep -q before changes
kill -s STOP $server
raftctl put k after
raftctl -s store.test:7000 get k >value &
reader=$!
is_connected() {
	ss -Htnp state established dst 127.0.0.1:7000 | grep -q "pid=$reader,"
}
wait_for 30 is_connected
echo 127.0.0.2 store.test >hosts
wait $reader
is "a command connects again if it gets no greeting" "$(cat value)" after
ok "the watch resumes at the new address" wait_for 60 grep -q after changes ||
    show errors

# ---- the old address belongs to another host ---------------------------------

start_with_tls() { # NAME ADDRESS
	raftctl cert server "$1" "$1.test" >/dev/null
	raftd -n 1 -d "$1" -c "$2:7100" --bootstrap "1=unix:$T/$1.peer" \
	    --client-tls-ca "certs/$1/client-ca.pem" \
	    --client-tls-cert "certs/$1/server.pem" \
	    --client-tls-key "certs/$1/server.pem" 2>"$1.log" &
	child $!
}
raftctl cert init >/dev/null
raftctl cert client alice >/dev/null
start_with_tls other 127.0.0.1
start_with_tls moved 127.0.0.2
export RAFT_TLS_CA=certs/alice/client-ca.pem RAFT_TLS_AGENT=no \
    RAFT_TLS_CERT=certs/alice/client.pem RAFT_TLS_KEY=certs/alice/client.pem
printf '127.0.0.1 other.test\n127.0.0.2 moved.test\n' >hosts
for name in other moved; do
	wait_for 60 raftctl -s $name.test:7100 put k $name
done

echo 127.0.0.1 moved.test >hosts
raftctl -s moved.test:7100 get k >value &
reader=$!
ok "the command refuses the certificate at the old address" \
    wait_for 30 grep -q 'event=client.refused' other.log || show other.log
echo 127.0.0.2 moved.test >hosts
wait $reader
is "the command then finds the new address" "$(cat value)" moved
end
