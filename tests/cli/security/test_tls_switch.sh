#!/bin/sh
# test_tls_switch.sh: a cluster keeps serving while it follows "Turn on TLS in a
# running cluster" in raftkit-operations(7).
#
# no-tls: the cluster must begin without TLS
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 71
export RAFT_TIMEOUT=60s
lab -n 3 --tcp
raftctl group add orders >/dev/null
raftctl cert init >/dev/null 2>&1
raftctl cert client admin >/dev/null 2>&1
for id in 1 2 3; do
	raftctl cert server $id "$(client_of $id | sed 's/:[0-9]*$//')" \
	    >/dev/null 2>&1
done

switch() { # ID PEER|CLIENT CA CERTIFICATE
	printf "RAFT_$2_TLS_%s=$T/certs/$1/%s\n" CA "$3" CERT "$4" KEY "$4" \
	    >>"$RAFT_LAB/$1.env"
	raftlab stop "$1" && raftlab start "$1"
}
writes() { # VALUE
	raftctl put step "$1" && raftctl -g orders put step "$1"
}
with_tls() { # COMMAND...
	(
		export RAFT_TLS_CA="$T/certs/admin/client-ca.pem" \
		    RAFT_TLS_CERT="$T/certs/admin/client.pem" \
		    RAFT_TLS_KEY="$T/certs/admin/client.pem"
		"$@"
	)
}

# A client holds a lock, and increments a counter until the peers have switched.
ok "the cluster is healthy" raftctl wait healthy
raftctl lock --ttl 60s guard -- sh -c 'for _ in $(seq 5000); do
	raftctl incr count >>counted || exit
	[ ! -e switched ] || exit 0
	sleep 0.05
done' &
writer=$!
child $writer
wait_for 60 test -s counted
for id in 1 2 3; do
	ok "server $id restarts with TLS for peers" \
	    switch $id PEER peer-ca.pem peer.pem
	ok "both groups accept writes after $id of 3 restarts" writes $id
done
ok "the cluster is healthy again" raftctl wait healthy
: >switched
wait $writer
is "the client has kept its lock, and no write has failed" $? 0
is "each write was applied once" "$(raftctl get count)" "$(grep -c . counted)"

for id in 1 2 3; do
	ok "server $id restarts with TLS for clients" \
	    switch $id CLIENT client-ca.pem server.pem
	ok "a client with TLS can write after $id of 3 restarts" \
	    with_tls writes $id
	[ $id = 3 ] || ok "a client without TLS can still write" writes $id
done
ok "the servers have both certificates" with_tls has_certificates
ok "the cluster is healthy with TLS" with_tls raftctl wait healthy
end
