#!/bin/sh
# test_tls.sh: servers and clients authenticate each other with TLS, in a
# separate network namespace.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/certificates.sh"
small_segments

own_network -m "servers and clients authenticate each other with TLS"
cd "$T" || exit 71

# ---- certificates -----------------------------------------------------------

{
	authority servers
	authority clients
	authority others
	certificate servers peer DNS:localhost
	certificate clients front IP:127.0.0.1,DNS:front
	certificate clients me DNS:me
	certificate others stranger DNS:me
} 2>openssl.log || cat openssl.log
peers="--peer-tls-ca servers.pem --peer-tls-cert peer.pem --peer-tls-key peer.key"
front="--client-tls-ca now.pem --client-tls-cert front.pem --client-tls-key front.key"
cp clients.pem now.pem
i_am() { # CERTIFICATE
	export RAFT_TLS_CA=clients.pem RAFT_TLS_CERT="$1.pem" RAFT_TLS_KEY="$1.key"
}

# ---- a cluster --------------------------------------------------------------

echo '127.0.0.1 localhost localhost. front. other.' >hosts
mount --bind hosts /etc/hosts
all=1=localhost:7001,2=localhost:7002,3=localhost.:7003
start() { # ID
	# shellcheck disable=SC2086 # words
	raftd -n "$1" -d "d$1" --bootstrap $all -c "127.0.0.1:800$1" \
	    -c "$T/$1.sock" --election 2s --log-level debug \
	    $peers $front 2>>"$1.log" &
	eval "pid$1=$!"
	child $!
}
for i in 1 2 3; do start $i; done
export RAFT_ENDPOINTS=127.0.0.1:8001,127.0.0.1:8002,127.0.0.1:8003
i_am me
ok "servers with TLS form a healthy cluster" raftctl -t 10s wait healthy
ok "put works with TLS" raftctl put k v
is "get works with TLS" "$(raftctl get k)" v
is "a name with a final dot matches the certificate" \
    "$(raftctl -s front.:8001 get k)" v
like "another name with a final dot does not match" \
    "$(raftctl -t 2s -s other.:8001 get k 2>&1)" '*ostname mismatch*'
is "--check-config accepts a certificate for a name with a final dot" \
    "$(eval "raftd -n 3 -d d3 --bootstrap $all $peers --check-config" 2>&1 |
    grep -c subjectAltName)" 0
is "status --all works with TLS" \
    "$(raftctl status --all | jq .id | xargs)" '1 2 3'
ok "lock works with TLS" raftctl lock l -- raftctl put --if-absent locked 1
raftctl lock --ttl 3s l -- sh -c 'sleep 60 >daemon.out 2>&1 & echo $! >daemon'
child "$(cat daemon)"
must_fail "a lock is renewed while a daemon of its command runs" 124 \
    raftctl lock -w 4s l -- true
kill "$(cat daemon)"
ok "loadgen run works with TLS" \
    loadgen run --clients 8 --ops 500 --progress none
ok "group add works with TLS" raftctl -t 10s group add orders
ok "put to a new group works with TLS" raftctl -g orders put k w
ok "loadgen run in a new group works with TLS" \
    loadgen run -g orders --clients 8 --ops 500 --progress none
ok "raftsnap info works with TLS" raftsnap info -s 127.0.0.1:8001
is "a Unix socket accepts clients without TLS settings" \
    "$(env -u RAFT_TLS_CA -u RAFT_TLS_CERT \
    -u RAFT_TLS_KEY raftctl -s "$T/1.sock" get k)" v
is "raftctl ignores RAFT_TLS_KEY for a Unix socket" \
    "$(RAFT_TLS_KEY=none raftctl -s "$T/1.sock" get k)" v
ok "loadgen run ignores RAFT_TLS_KEY for a Unix socket" \
    env RAFT_TLS_KEY=none loadgen run -s "$T/1.sock" --ops 10 --progress none
head -c 1000000 /dev/urandom >large
for i in $(seq 20); do raftctl put "large/$i" @large || break; done
raftctl -t 20s ls -j large/ | jq -r .value_b64 | uniq -c >got
is "ls prints 20 equal values of 1 MB with TLS" "$(awk '{ print $1 }' got)" 20
is "large values are unchanged after a transfer with TLS" \
    "$(awk '{ print $2 }' got | base64 -d | cksum)" "$(cksum <large)"

# ---- refused clients --------------------------------------------------------

refused() { # NAME PATTERN COMMAND...
	refused_what=$1 refused_why=$2
	shift 2
	must_fail "$refused_what" 69 "$@"
	# Sometimes the connection closes before the reason arrives.
	for again in 1 2 3; do
		# shellcheck disable=SC2254 # a pattern
		case $(cat "$T/err") in $refused_why) break ;; esac
		note "try $again: $(cat "$T/err")"
		"$@" >/dev/null 2>"$T/err"
	done
	like "the reason is printed: $refused_what" \
	    "$(cat "$T/err")" "$refused_why"
}
# This client sends its put with each attempt.  The outcome is unknown unless
# the last refusal arrives within a quarter of the timeout, at most 250 ms.
refused "a client without TLS is refused" \
    '*requires TLS*' env -u RAFT_TLS_CA -u RAFT_TLS_CERT -u RAFT_TLS_KEY \
    "$top/tests/common/slow_clock" 2 raftctl -t 1s put k stolen
i_am stranger
refused "a certificate of an unknown CA is refused" '*unknown ca*' \
    raftctl -t 1s put k stolen
refused "put --request-id with a certificate of an unknown CA fails" \
    '*unknown ca*' raftctl -t 1s put --request-id once k stolen
refused "loadgen run with a certificate of an unknown CA fails" '*unknown ca*' \
    loadgen run --ops 10 --timeout 1s --progress none
i_am me
refused "a server with a wrong host name is refused" '*ostname mismatch*' \
    raftctl -t 1s -s localhost:8001 put k stolen
refused "a client certificate is refused on the server port" '*unknown ca*' \
    env RAFT_TLS_CA=servers.pem raftctl -t 1s -s localhost:7001 get k
ok "the log shows a refused certificate on the server port" wait_for 10 \
    grep -q 'event=link.refused.*certificate' 1.log
ok "the log shows the address of a refused client" wait_for 10 \
    grep -q 'event=client.refused from=127.0.0.1 .*certificate' 1.log
must_fail "TLS settings without RAFT_TLS_KEY exit with 64" 64 \
    env -u RAFT_TLS_KEY raftctl get k
must_fail "a missing TLS key file exits with 64" 64 \
    env RAFT_TLS_KEY=none raftctl get k
for command in "raftsnap save --all backup" "raftwal compact"; do
	# shellcheck disable=SC2086 # words
	RAFT_TLS_KEY=none $command -s 127.0.0.1:8001 2>err
	is "$command reports a missing TLS key with 78, and prints no usage" \
	    "$? $(wc -l <err)" "78 1"
done
is "refused clients have not changed the key" "$(raftctl get k)" v

# ---- reloaded certificates --------------------------------------------------

raftctl -t 30s watch --count 1 k >watched &
watch_pid=$!
child $watch_pid
cp me.pem own.pem
cp me.key own.key
(RAFT_TLS_CERT=own.pem RAFT_TLS_KEY=own.key \
    exec raftctl -t 60s watch --count 2 k >renewed) &
renewed_pid=$!
child $renewed_pid
both_watch() {
	grep -q sync watched && grep -q sync renewed || return
	[ "$(for i in 1 2 3; do
		raftctl -s "$T/$i.sock" clients -j
	done | jq -s 'map(select(.who == "cn:me" and .requests > 0)) |
	    length')" = 2 ]
}
ok "two clients watch a key" wait_for 10 both_watch
# trust FILE: make FILE the CA for clients, and wait until all servers have
# reloaded it.
reloads=0
trust() {
	cp "$1" now.pem
	reloads=$((reloads + 1))
	kill -s HUP "$pid1" "$pid2" "$pid3"
	wait_for 20 all_reloaded
}
all_reloaded() {
	for i in 1 2 3; do
		told=$(grep -c 'level=info event=reload$' $i.log)
		[ "$told" -ge $reloads ] || return
	done
}
ok "all servers reload a new client CA" trust others.pem
i_am stranger
ok "a client of the new CA is accepted after a reload" raftctl -t 5s put k w
i_am me
refused "a client of the old CA is refused after a reload" \
    '*unknown ca*' raftctl -t 1s put k stolen
wait $watch_pid
is "a client of the old CA stays connected after a reload" \
    "$(jq -r 'select(.type == "put") | .value' \
    watched)" w
cp stranger.pem own.pem
cp stranger.key own.key
for i in 1 2 3; do
	raftctl -s "$T/$i.sock" clients -j |
	    jq -r 'select(.who == "cn:me") | .client' |
	    xargs -r -n 1 raftctl -s "$T/$i.sock" clients --close
done
i_am stranger
raftctl -t 5s put k again
ok "a client reads its new certificate when it reconnects" \
    wait_for 10 gone "$renewed_pid"
is "watch resumes without a gap with a new certificate" \
    "$(jq -r 'select(.type == "put") | .value' \
    renewed | xargs)" "w again"
i_am me
ok "all servers reload the old client CA" trust clients.pem
l=$(raftctl -t 10s status | jq .leader)
eval "kill -s KILL \$pid$l"
ok "put succeeds after the leader is killed" raftctl -t 10s put k x
start "$l"
ok "the cluster is healthy after a killed server restarts" \
    raftctl -t 20s wait healthy
kill "$pid1" "$pid2" "$pid3"
eval "wait \$pid$l"
is "a server with TLS exits with 0 after SIGTERM" $? 0

# ---- configurations that raftd rejects --------------------------------------

judge() { # NAME STATUS OPTION...
	judge_what=$1 judge_status=$2
	shift 2
	if [ "$judge_status" -eq 0 ]; then
		ok "$judge_what" raftd -n 1 -d new -p "$T/p" --check-config "$@"
	else
		must_fail "$judge_what" "$judge_status" \
		    raftd -n 1 -d new -p "$T/p" --check-config "$@"
	fi
}
# shellcheck disable=SC2086 # words
judge "--check-config accepts a public client address with TLS" 0 \
    -c 0.0.0.0:1 $front
like "--check-config prints how long a certificate is valid" \
    "$(cat "$T/tap.err")" 'front.pem: the certificate expires in * days*'
# shellcheck disable=SC2086 # words
judge "--check-config rejects remote servers without server TLS" 78 \
    --join 192.0.2.1:1 $front
judge "--check-config rejects a certificate without key and CA" 78 \
    --client-tls-cert front.pem
judge "--check-config rejects a key of another certificate" 78 \
    --client-tls-ca clients.pem \
    --client-tls-cert front.pem --client-tls-key me.key
# shellcheck disable=SC2086 # words
judge "--check-config rejects the same CA for clients and servers" 78 $front \
    --peer-tls-ca clients.pem --peer-tls-cert front.pem --peer-tls-key front.key

# ---- intermediate CAs -------------------------------------------------------

{
	authority root
	below root teamA
	below root teamB
	below root between
	below between hidden
	certificate teamA peerA DNS:localhost
	certificate root peerR DNS:localhost
	certificate teamB frontB IP:127.0.0.1
	certificate teamB meB DNS:me
	certificate hidden meH DNS:me
	certificate hidden frontH IP:127.0.0.1
	# Create the same CA again, as after a renewal.
	openssl x509 -in root.pem -signkey root.key -days 3 -out renewed.pem
} 2>openssl.log || cat openssl.log
cat hidden.pem between.pem >>meH.pem
tls() { # KIND AUTHORITY CERTIFICATE
	echo "--$1-tls-ca $2.pem --$1-tls-cert $3.pem --$1-tls-key $3.key"
}
# shellcheck disable=SC2046 # words
{
	judge "--check-config accepts two intermediate CAs of one root" 0 \
	    $(tls client teamB frontB) $(tls peer teamA peerA)
	judge "--check-config rejects a client CA signed by the server CA" 78 \
	    $(tls client teamB frontB) $(tls peer root peerR)
	judge "--check-config rejects a server CA signed by the client CA" 78 \
	    $(tls client root frontB) $(tls peer teamA peerA)
	judge "--check-config rejects two certificates of the same CA" 78 \
	    $(tls client renewed frontB) $(tls peer root peerR)
	raftd -n 1 -d below --bootstrap 1=localhost:7101 -c 127.0.0.1:8101 \
	    $(tls client teamB frontB) $(tls peer teamA peerA) 2>below.log &
	child $!
	raftd -n 1 -d hidden --bootstrap 1=localhost:7102 -c 127.0.0.1:8102 \
	    --log-level debug $(tls client hidden frontH) \
	    $(tls peer root peerR) 2>hidden.log &
	child $!
}
as_client() { # AUTHORITY CERTIFICATE COMMAND...
	export RAFT_TLS_CA="$1.pem" RAFT_TLS_CERT="$2.pem" RAFT_TLS_KEY="$2.key"
	shift 2
	"$@"
}
ok "a client can connect with only an intermediate CA" \
    as_client teamB meB raftctl -t 10s -s 127.0.0.1:8101 put k v
refused "a certificate of a sibling CA is refused" '*unknown ca*' \
    as_client teamB peerA raftctl -t 1s -s 127.0.0.1:8101 put k v
ok "a client CA that descends from the server CA via an unknown CA works" \
    as_client hidden meH raftctl -t 10s -s 127.0.0.1:8102 put k v
refused "the server port refuses a client whose chain ends at the server CA" \
    '*bad certificate*' as_client root meH raftctl -t 1s -s localhost:7102 get k
end
