#!/bin/sh
# test_cert_renewal.sh: a server verifies its own certificates as a peer would.
# A reload refuses those that would fail, and accepts all that work.
# no-tls: it always uses TLS
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/certificates.sh"
small_segments
export RAFT_TLS_AGENT=no RAFT_TIMEOUT=30s
cd "$T" || exit 71

lab -n 3 --tls -- --http 127.0.0.1:0 --gateway 127.0.0.1:0
tls=$RAFT_LAB/tls
hosts=$(raftlab ps -j | jq -r '"IP:" + (.peer, .client | sub(":[0-9]*$"; ""))' |
    sort -u | paste -sd , -),IP:127.0.0.1

ca() { # AUTHORITY NAME FROM UNTIL
	between "$@" basicConstraints=critical,CA:TRUE
}
leaf() { # AUTHORITY NAME FROM UNTIL [EXTENSION...]
	between "$@" "subjectAltName=${names:-$hosts}"
}
{
	ca root root -400days 400days
	cp root.key old.key
	cp root.key cross.key
	subject=/CN=root ca old old -400days 73hours
	subject=/CN=root ca namesake namesake -400days -1day
	ca other other -400days 400days
	ca former former -400days -1day
	subject=/CN=root ca former cross -400days -1day
	# shellcheck disable=SC2034 # between() reads it
	subject=''
	ca root middle -400days 200days
	between root serving -400days 200days basicConstraints=CA:TRUE \
	    extendedKeyUsage=serverAuth
	leaf root good -1hour 2161hours extendedKeyUsage=serverAuth,clientAuth
	leaf root brief -1min 145hours
	leaf root ending -5days 25hours
	leaf root ahead 5min 90days
	leaf root early 1day 90days
	leaf root expired -9days -1day
	leaf root server -1hour 90days extendedKeyUsage=serverAuth
	leaf root client -1hour 90days extendedKeyUsage=clientAuth
	# These are the defaults of cert-manager.
	subject=/O=none leaf root managed now 2161hours \
	    keyUsage=critical,digitalSignature,keyEncipherment \
	    basicConstraints=critical,CA:FALSE
	# shellcheck disable=SC2034 # between() reads it
	subject=''
	leaf self self -1hour 2161hours
	leaf other foreign -1hour 90days
	leaf middle alone -1hour 2161hours
	leaf serving limited -1hour 90days
	names=IP:192.0.2.9 leaf root moved -1hour 90days
	revocations root brief >list.pem
} >openssl.log 2>&1 || show openssl.log
for name in good brief ending ahead early expired server client foreign alone \
    limited moved managed self; do
	cat $name.key >>$name.pem
done
cat alone.pem middle.pem cross.pem >chain.pem
cat serving.pem >>limited.pem
cat old.pem root.pem >renewed.pem
cat former.pem other.pem root.pem >bundle.pem
cat root.pem list.pem >revoking.pem

# ---- --check-config ---------------------------------------------------------

check() { # KIND CA CERTIFICATE OPTION...
	kind=$1 trusted=$2 own=$3
	shift 3
	raftd -n 1 -d new -p unix:p --check-config "$@" \
	    "--$kind-tls-ca" "$trusted.pem" "--$kind-tls-cert" "$own.pem" \
	    "--$kind-tls-key" "$own.pem" 2>err
	echo "$? $(head -n 1 err)"
}
while read -r kind trusted own result; do
	like "--check-config: $kind certificate '$own' with the CA '$trusted'" \
	    "$(check "$kind" "$trusted" "$own" -c 127.0.0.1:1 --join unix:q)" \
	    "$result"
done <<'END'
peer root good 0 *expires in 90 days
peer root chain 0 *expires in 90 days
peer root managed 0 *expires in 90 days
peer self self 0 *expires in 90 days
peer middle alone 0 *expires in 90 days
peer bundle good 0 *expires in 90 days
peer renewed good 0 *expires in 90 days
peer old good 0 *expires in 3 days with its CA
peer root ahead 0 *not valid yet*
peer root foreign 0 *no CA in 'peer-tls-ca' signed it
peer root early 78 *not valid yet*
peer root expired 78 *has expired
peer root server 78 *does not allow clientAuth
peer root client 78 *does not allow serverAuth
peer root limited 78 *invalid: *purpose
peer revoking good 0 *expires in 90 days
peer revoking brief 78 *revoked
client root server 0 *expires in 89 days
client other chain 0 *expires in 90 days
client other client 78 *does not allow serverAuth
client old foreign 0 *expires in 3 days with its CA
client former good 78 *has expired with its CA
END
like "clients that log in need no valid CA, not even one of the same name" \
    "$(check client namesake good --gateway 127.0.0.1:1 --gateway-login)" \
    '0 *expires in 90 days'
like "a single server needs no valid certificate for servers" \
    "$(check peer root server --bootstrap 1=unix:p)" '0 *clientAuth'
like "Unix sockets need no valid certificate for clients" \
    "$(check client root expired --bootstrap 1=unix:p)" '0 *has expired'

# ---- reloads ----------------------------------------------------------------

results() { grep -E 'event=reload(\.failed .*)?$' "$1" | grep -v ' in='; }
has_more() { [ "$(results "$1" | wc -l)" -gt "$2" ]; }
hang_up() { # PID LOG: print the result
	count=$(results "$2" | wc -l)
	kill -s HUP "$1"
	wait_for 30 has_more "$2" "$count"
	results "$2" | tail -n 1 | sed 's/.*event=//'
}
reload() { hang_up "$(pid_of "$1")" "$RAFT_LAB/$1.log"; } # ID
give() { # ID CA CERTIFICATE
	cp "$2.pem" "$tls/$1/peer-ca.pem"
	cp "$3.pem" "$tls/$1/peer.pem"
	reload "$1"
}
ok "a group is added" raftctl group add orders

for id in 1 2 3; do cp "$tls/$id/peer.pem" first$id.pem; done
cat "$tls/1/peer-ca.pem" root.pem >both.pem
is "a move to another CA works in the order of the manual" "$(
	for step in 1 2 3; do
		for id in 1 2 3; do
			case $step in
			1) give $id both first$id ;;
			2) give $id both good ;;
			3) give $id root good ;;
			esac
		done
	done | uniq -c | xargs)" '9 reload'

while read -r trusted own result; do
	like "a reload refuses '$own' with the CA '$trusted'" \
	    "$(give 1 "$trusted" "$own")" "reload.failed *$result*"
done <<'END'
root server does not allow clientAuth
root expired has expired
root early not valid yet
root foreign no CA in
root alone no CA in
other good no CA in
root moved is for 192.0.2.9, but other servers connect to
END
fails_with() { # PATTERN ARGUMENT...
	pattern=$1
	shift
	! raftctl "$@" >found 2>&1 && grep -q "$pattern" found
}
for command in health doctor 'health --can-stop 1'; do
	# shellcheck disable=SC2086 # words
	ok "$command names the refusal" \
	    fails_with 'refused its new certificates' $command || show found
done
http=$(raftctl -s "$(client_of 1)" status -j | jq -r .http)
for page in readyz 'health?serializable=true'; do
	ok "/$page still succeeds" curl -sf --noproxy '*' "http://$http/$page"
done
ok "another server can stop" raftctl wait --can-stop 2
raftlab stop 2 >/dev/null && raftlab start 2 >/dev/null
has_links() {
	raftctl "$@" members -j | jq -s . |
	    jq_true 'length == 3 and all(.in_sync and .link_error == null)'
}
ok "it connects to the server with the old files" wait_for 30 has_links
ok "so does its group" wait_for 30 has_links -g orders

for own in chain managed ahead brief; do
	is "a reload accepts '$own'" "$(give 1 root $own)" reload
done
ok "the cluster is healthy again" raftctl wait healthy
ok "the server can stop again" raftctl wait --can-stop 1
warnings() { raftctl doctor | jq -r '.detail | select(test("certificate"))'; }
is "doctor does not warn of a new certificate of six days" "$(warnings)" ''
give 1 root ending >/dev/null
is "doctor warns in its last quarter" "$(warnings)" \
    'its certificate for other servers expires in 1 days'
give 1 old good >/dev/null
is "doctor warns of the CA" "$(warnings)" \
    'its certificate for other servers expires in 3 days with its CA'

# ---- the certificate for clients --------------------------------------------

cp "$tls/1/server.pem" kept.pem
cp client.pem "$tls/1/server.pem"
like "a reload refuses a certificate that cannot serve clients" "$(reload 1)" \
    'reload.failed *does not allow serverAuth*'
ok "clients still connect" raftctl -s "$(client_of 1)" -g orders put k v
ok "clients of the gateway still connect" \
    wait_for 30 curl_gateway 1 /version -sf
cp foreign.pem "$tls/1/server.pem"
is "a reload accepts one from another CA" "$(reload 1)" reload
ok "a client that trusts this CA connects" \
    env RAFT_TLS_CA=other.pem raftctl -s "$(client_of 1)" put k v
cp kept.pem "$tls/1/server.pem"

is "a reload accepts a list that revokes the server" \
    "$(give 1 revoking brief)" reload
has_problem() {
	status_shows '.peer_cert_invalid and
	    any(.problems[]; test("revoked"))' -s "$(client_of 1)"
}
ok "the server reports the revocation" wait_for 30 has_problem
ok "its working links do not let another server stop" \
    fails_with 'server 1 has an invalid certificate' health --can-stop 2
ok "it cannot stop itself, because it would not return" \
    fails_with 'its certificate is invalid' health --can-stop 1
raftlab stop 1 2 3 >/dev/null

# ---- servers that need no certificate of their own CA -----------------------

serve() { # NAME MEMBERS
	raftd -n 1 -d "$1" -c "unix:$T/$1.c" --bootstrap "$2" \
	    --peer-tls-ca root.pem --peer-tls-cert own.pem \
	    --peer-tls-key own.pem 2>"$1.log" &
	pid=$!
	child $pid
	wait_for 30 status_shows .id -s "$T/$1.c"
}
cp good.pem own.pem
serve single "1=unix:$T/single.p"
cp server.pem own.pem
is "a single server accepts any certificate for servers" \
    "$(hang_up $pid single.log)" reload
ok "it stays healthy" raftctl -s "$T/single.c" wait healthy
cp foreign.pem own.pem
serve pinned "1=unix:$T/pinned.p,2=unix:$T/absent.p"
is "a server that only its peers trust can reload" \
    "$(hang_up $pid pinned.log)" reload
ok "it reports no problem with its certificate" status_shows \
    'any(.problems[]; test("certificate")) | not' -s "$T/pinned.c"
end
