#!/bin/sh
# test_discover.sh: raftctl, loadgen and raftsnap find servers by DNS.  The test
# runs its own DNS server in its own network and mount namespace.
. "$(dirname "$0")/../../common/lib.sh"

own_network -m "servers from DNS"
python=$(find_python socket)
if [ -z "$python" ]; then
	skip "servers from DNS" "needs python"
	end
fi
echo 'nameserver 127.0.0.1' >"$T/resolv.conf"
mount --bind "$T/resolv.conf" /etc/resolv.conf
: >"$T/zone"
lab -n 3 --tcp -- --election 3s
# Server 1 is at one.example.org, and so on.
echo "$RAFT_ENDPOINTS" | tr , '\n' >"$T/servers"
paste -d ' ' "$T/servers" - <<END | sed 's/:[0-9]*//' >"$T/hosts"
one.example.org
two.example.org
three.example.org
END
mount --bind "$T/hosts" /etc/hosts
unset RAFT_ENDPOINTS
port() { # ID
	sed -n "$1s/.*://p" "$T/servers"
}
cat >"$T/zone" <<END
_raft._tcp.example.org 10 1 $(port 1) one.example.org
_raft._tcp.example.org 10 1 $(port 2) two.example.org
_raft._tcp.example.org 10 1 $(port 3) three.example.org
_second._tcp.example.org 20 1 $(port 1) one.example.org
_second._tcp.example.org 10 1 $(port 2) two.example.org
_second._tcp.example.org 30 1 $(port 3) three.example.org
_drawn._tcp.example.org 10 0 $(port 1) one.example.org
_drawn._tcp.example.org 10 65000 $(port 3) three.example.org
_none._tcp.example.org 0 0 0 .
END
all=srv:_raft._tcp.example.org

ok "a client uses the other addresses while DNS is down" \
    raftctl -t 20s -s "$all,$(head -n 1 "$T/servers")" wait ready
(
	sleep 0.5
	exec "$python" "$top/tests/common/names.py" "$T/zone"
) &
child $!
ok "put succeeds as soon as the DNS server runs" raftctl -t 20s -s $all put k v
is "get finds a server by an SRV record" \
    "$(RAFT_ENDPOINTS=$all raftctl get k)" v
asked() { # TIMES NAME: print the ids of the servers that answer
	yes "$2" | head -n "$1" | xargs -I {} raftctl -s {} status |
	    jq .id | sort -u | xargs
}
is "the client prefers the SRV record with the lowest priority" \
    "$(asked 5 srv:_second._tcp.example.org)" 2
is "the client prefers the SRV record with the highest weight" \
    "$(asked 5 srv:_drawn._tcp.example.org)" 3
is "the client uses all SRV records of equal weight" "$(asked 40 $all)" '1 2 3'
ok "an SRV name can be one of several endpoints" raftctl -s "/none,$all" get k
is "status --all shows all servers of an SRV name" \
    "$(raftctl -s $all status --all | jq .id | xargs)" '1 2 3'
ok "loadgen accepts an SRV name" loadgen run -s $all --ops 100 --progress none
ok "lock accepts an SRV name" raftctl -s $all lock l -- true
ok "raftsnap accepts an SRV name" raftsnap info -s $all

one=$(head -n 1 "$T/servers")
ok "get skips an unknown SRV name" raftctl -s "srv:_x.example.org,$one" get k
ok "get skips an SRV name if the DNS server is silent" \
    raftctl -t 20s -s "srv:_mute.example.org,$all" get k
is "status --all skips an unknown SRV name" \
    "$(raftctl -s "$one,srv:_x.example.org" status --all | jq .id | xargs)" \
    '1 2 3'
ok "loadgen skips an unknown SRV name" \
    loadgen run -s "srv:_x.example.org,$one" --ops 10 --progress none
must_fail "get with two unknown SRV names exits with 69" 69 \
    raftctl -s srv:_x.example.org,srv:_y.example.org get k
must_fail "get with an unknown SRV name exits with 69" 69 \
    raftctl -s srv:_x.example.org get k
like "the error of get contains the unknown SRV name" \
    "$(cat "$T/err")" '*srv:_x.example.org*'
must_fail "status --all with an unknown SRV name exits with 69" 69 \
    raftctl -s srv:_x.example.org status --all
like "the error of status --all contains the unknown SRV name" \
    "$(cat "$T/err")" '*srv:_x.example.org*'
must_fail "get with an SRV record for no service exits with 69" 69 \
    raftctl -s srv:_none._tcp.example.org get k
must_fail "lock with an unknown SRV name exits with 69" 69 \
    raftctl -s srv:_x.example.org lock l -- true
must_fail "loadgen with an unknown SRV name exits with 69" 69 \
    loadgen run -s srv:_x.example.org --ops 1
must_fail "get exits with 69 if the DNS server is silent" 69 \
    raftctl -t 500ms -s srv:_mute.example.org get k

# ---- the target of a record is a complete name -------------------------------

cat >>"$T/zone" <<END
_tls._tcp.example.org 0 0 7000 tls.test
tls.test 127.0.0.9
tls.test.other.test 127.0.0.10
END
raftctl cert -d "$T/certs" init
raftctl cert -d "$T/certs" server 9 tls.test
raftctl cert -d "$T/certs" client me
raftd -n 9 -d "$T/9" --bootstrap "9=unix:$T/9.peer" \
    -c tls.test:7000 -c "unix:$T/9.sock" \
    --client-tls-ca "$T/certs/9/client-ca.pem" \
    --client-tls-cert "$T/certs/9/server.pem" \
    --client-tls-key "$T/certs/9/server.pem" 2>"$T/9.log" &
child $!
ok "a server with TLS starts" raftctl -t 20s -s "$T/9.sock" wait ready ||
    show "$T/9.log"
printf 'search other.test\noptions ndots:5\n' >>"$T/resolv.conf"
with_tls() {
	RAFT_TLS_CA=$T/certs/me/client-ca.pem \
	    RAFT_TLS_CERT=$T/certs/me/client.pem \
	    RAFT_TLS_KEY=$T/certs/me/client.pem \
	    raftctl -t 20s -s srv:_tls._tcp.example.org "$@"
}
ok "a target bypasses the search list, and matches its certificate" \
    with_tls wait ready
echo 'nameserver 127.0.0.1' >"$T/resolv.conf"
is "status --all shows the address of a member without a final dot" \
    "$(with_tls status --all | jq -r .endpoint)" tls.test:7000

# ---- host names --------------------------------------------------------------

started=$(date +%s)
must_fail "get exits with 69 if a host name is not resolved in time" 69 \
    raftctl -t 500ms -s _mute.example.org:7000 get k
# The resolver of the system would wait for 10 seconds.
ok "a silent DNS server does not delay get beyond its timeout" \
    [ $(($(date +%s) - started)) -le 5 ]
echo "127.0.9.9 moved.example.org" >>"$T/hosts"
raftctl -t 20s -s "moved.example.org:$(port 1)" get k >"$T/moved" &
moved_pid=$!
child $moved_pid
loadgen run -s "moved.example.org:$(port 1)" --timeout 20s --ops 100 \
    --progress none >"$T/load" 2>&1 &
load_pid=$!
child $load_pid
sleep 0.5
sed 's/one.example.org/& moved.example.org/; /^127.0.9.9/d' "$T/hosts" >"$T/new"
mount --bind "$T/new" /etc/hosts # atomic: no client reads an empty file
ok "get finds a server after its address changed" wait $moved_pid
is "get returns the value from the new address" "$(cat "$T/moved")" v
ok "loadgen finds a server after its address changed" \
    wait $load_pid || show "$T/load"

# Start a DNS server that never responds.  By default a resolver waits five
# seconds for its first DNS server, which is the whole timeout of raftctl.
"$python" -c 'import socket, time
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind(("127.0.0.8", 53))
print("bound", flush=True)
time.sleep(1000)' >"$T/silent" &
child $!
ok "the silent DNS server starts" wait_for 20 grep -q bound "$T/silent"
printf 'nameserver 127.0.0.8\nnameserver 127.0.0.1\n' >"$T/resolv.conf"
printf '%s.test\n' one two three | paste -d ' ' - "$T/servers" |
    sed 's/:.*//' >>"$T/zone"
named=one.test:$(port 1),two.test:$(port 2),three.test:$(port 3)
is "get uses the second DNS server if the first is silent" \
    "$(raftctl -s "$named" get k)" v
ok "group ls uses the second DNS server if the first is silent" \
    raftctl -s "$named" group ls
ok "loadgen uses the second DNS server if the first is silent" \
    loadgen run -s "$named" --ops 100 --progress none

raftlab kill 1 2
must_fail "get from the last of three servers exits with 69" 69 \
    raftctl -t 3s -s $all get k
end
