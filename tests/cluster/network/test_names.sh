#!/bin/sh
# test_names.sh: servers with DNS names find each other although DNS servers
# fail.  The test has its own network and mount namespaces.
# no-tls: starts raftd by hand, with plain TCP
. "$(dirname "$0")/../../common/lib.sh"

own_network -m "servers with DNS names"
python=$(find_python socket)
if [ -z "$python" ]; then
	skip "servers with DNS names" "needs python"
	end
fi
printf 'nameserver 127.0.0.8\nnameserver 127.0.0.9\noptions timeout:1\n' \
    >"$T/resolv.conf"
mount --bind "$T/resolv.conf" /etc/resolv.conf
printf '%s.test 127.0.0.%s\n' one 1 two 2 three 3 >"$T/zone"

# The first DNS server never answers.
"$python" -c 'import socket, time
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind(("127.0.0.8", 53))
time.sleep(1000)' &
child $!
"$python" "$top/tests/common/names.py" "$T/zone" 127.0.0.9 &
names=$!
child $names

RAFT_ENDPOINTS=
for id in 1 2 3; do
	raftd -n $id -d "$T/$id" -p 127.0.0.$id:7001 --insecure --bootstrap \
	    1=one.test:7001,2=two.test:7001,3=three.test:7001 2>"$T/$id.log" &
	child $!
	RAFT_ENDPOINTS=$RAFT_ENDPOINTS${RAFT_ENDPOINTS:+,}$T/$id/raftd.sock
done
export RAFT_ENDPOINTS
ok "servers find each other through the second DNS server" \
    raftctl -t 20s wait healthy || show "$T/1.log"

# ---- the setting `join` matches names with IP addresses

joiner() { # ID PEER-ADDRESS JOIN
	raftd -n "$1" -d "$T/j$1" -p "$2" --insecure --join "$3" \
	    2>"$T/j$1.err" &
	child $!
	raftctl -t 20s -s "$T/j$1/raftd.sock" status >/dev/null
}
joiner 1 one.test:7002 127.0.0.1:7002,two.test:7002
joiner 2 127.0.0.2:7002 one.test:7002,two.test:7002
joiner 3 127.0.0.3:7002 127.0.0.1:7002,two.test:7002
joiner 4 127.0.0.4:7002 three.test:7002,one.test:7003,none.test:7002
joiner 5 127.0.0.1:7005 one.test:7005,two.test:7005
joined() { raftctl -t 30s -s "$T/j1/raftd.sock,$T/j2/raftd.sock" "$@"; }
ok "init accepts other names for the founders" joined init
ok "a server joins a member that it lists under another name" \
    joined add 3=127.0.0.3:7002
must_fail "it refuses members at other addresses" 1 joined add 4=127.0.0.4:7002
must_fail "init still needs all servers" 1 \
    raftctl -t 30s -s "$T/j5/raftd.sock" init

# ---- DNS fails

# The followers must also have resolved each other's names before DNS fails.
connected() {
	[ "$(grep -o 'event=link.up peer=.' "$T"/?.log | sort -u |
	    wc -l)" -eq 6 ]
}
wait_for 20 connected
kill $names
wait_for 5 gone $names
ip link set lo down
# Wait until all connections are lost.
lost() {
	[ "$(cat "$T"/?.log | grep -c event=link.down)" -ge 6 ]
}
ok "all servers lose their connections when the network fails" wait_for 20 lost
ip link set lo up
ok "servers reconnect to the known addresses without DNS" \
    raftctl -t 20s wait healthy ||
    show "$T/1.log"
is "the server logs contain only events" "$(cat "$T"/?.log | grep -v '^ts=')" ""
end
