#!/bin/sh
# test_tls_revocation.sh: a revocation list takes effect at a reload, on each
# address of a server, and in clients.  test_revocation.c tests the verdicts.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/certificates.sh"
small_segments
if ! python=$(find_python msgpack); then
	skip "clients of other programs connect with TLS" "no python3-msgpack"
	end
fi
export RAFT_TLS_AGENT=no RAFT_TIMEOUT=30s
cd "$T" || exit 71

echo '* admin' >access
lab -n 2 --tls -- --gateway 127.0.0.1:0 --kafka 127.0.0.1:0 --access "$T/access"
ok "a group is added" raftctl group add orders
ok "the group accepts writes" raftctl -g orders put k v
tls=$RAFT_LAB/tls one=$(client_of 1)
raftctl cert client -d "$tls" thief >/dev/null

# authority.pem has the certificate and key of the peer CA, then the client CA.
awk '/BEGIN CERTIFICATE/ { n++ } n { print >(n == 1 ? "peers.pem" : "clients.pem") }' \
    "$tls/authority.pem"
cp peers.pem peers.key
cp clients.pem clients.key
{
	revocations clients "$tls/thief/client" >thief.list
	revocations clients "$tls/1/server" >server.list
	revocations peers "$tls/2/peer" >peer.list
} 2>openssl.log || show openssl.log

# ---- a revoked client -------------------------------------------------------

ok "the gateway is ready" wait_for 30 curl_gateway 1 /version -sf
# A mistake in the access file must not hold back the list.
echo 'bob read' >>access
cp "$tls/thief/client.pem" thief.pem
CA=$tls/1/client-ca.pem "$python" "$top/tests/cli/security/revoked_client.py" \
    thief.pem "raftctl cert -d '$tls' revoke thief && kill -s HUP $(pid_of 1)" \
    "client=$one" "group=$one" "relay=$one" "gateway=$(gateway_of 1)" \
    "kafka=$(kafka_of 1)" >results 2>errors || show errors
for kind in client group relay gateway kafka; do
	is "$kind: a reload locks out the revoked certificate, and no other" \
	    "$(grep "^$kind " results)" "$kind closed served refused"
done
ok "the log reports the mistake in the access file" \
    wait_for 30 grep -q 'event=reload.failed.*bob' "$RAFT_LAB/1.log"

# ---- a revoked server -------------------------------------------------------

cat "$RAFT_TLS_CA" thief.list >other.pem
cat "$RAFT_TLS_CA" server.list >revoked.pem
is "a client accepts a server that its list does not name" \
    "$(RAFT_TLS_CA=other.pem raftctl -s "$one" -g orders get k)" v
is_refused_by_client() {
	RAFT_TLS_CA=revoked.pem raftctl -t 1s -s "$one" status 2>&1 |
	    grep -q 'certificate revoked'
}
ok "a client refuses a revoked server" wait_for 30 is_refused_by_client

# Revoke a copy of server 1, so that only the copy's CA files list the server.
cp -R "$tls" copy
raftctl cert -d copy revoke 1
sed 's/  *-----BEGIN/ -----BEGIN/' copy/2/client-ca.pem >revoked.pem
ok "a client finds a list that has lost its indentation" \
    wait_for 30 is_refused_by_client
for damage in 's/BEGIN X509 CRL/BEGIN/' '/^#/d' 's/#.*//; s/  */ /'; do
	sed "$damage" copy/2/client-ca.pem >revoked.pem
	like "a client refuses a list after '$damage'" \
	    "$(RAFT_TLS_CA=revoked.pem raftctl -t 1s -s "$one" status 2>&1)" \
	    "*a revocation list is damaged*"
done
{ cat "$RAFT_TLS_CA"; sed 's/^/# /' server.list; } >other.pem
is "a client ignores a plain list in comments" \
    "$(RAFT_TLS_CA=other.pem raftctl -s "$one" -g orders get k)" v

peer_links() {
	for id in 1 2; do
		ss -Htn state established src "$(server_field "$id" peer)"
	done | awk '{ print $3, $4 }' | sort
}
has_all_links() {
	peer_links >links && [ "$(wc -l <links)" -ge 4 ]
}
has_no_old_link() {
	! peer_links | grep -qxFf links
}
ok "the servers have links for their groups" wait_for 30 has_all_links
cat peer.list >>"$tls/1/peer-ca.pem"
kill -s HUP "$(pid_of 1)"
ok "a reload closes all links of a revoked server" wait_for 30 has_no_old_link
ok "the log names the cause" \
    wait_for 30 grep -q 'event=link.*revoked' "$RAFT_LAB/1.log"
end
