#!/bin/sh
# test_block.sh: `raftctl block` shuts out a client on all servers, groups and
# gateways, and nobody else.  test_blocks.c tests the stored list.
# check-all: waits for the steps of blocked connections
. "$(dirname "$0")/../../common/lib.sh"
small_segments
if ! python=$(find_python msgpack); then
	skip "clients of other programs connect with TLS" "no python3-msgpack"
	end
fi
export RAFT_TLS_AGENT=no RAFT_TIMEOUT=30s
cd "$T" || exit 71

lab -n 3 --tls -- --gateway 127.0.0.1:0 --kafka 127.0.0.1:0 --election 2s
ok "a group is added" raftctl group add orders
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
tls=$RAFT_LAB/tls
for name in noisy quiet; do
	raftctl cert client -d "$tls" $name >/dev/null
done

as() { # NAME ARGUMENT...
	as_file=$tls/$1/client.pem
	shift
	RAFT_TLS_CERT=$as_file RAFT_TLS_KEY=$as_file raftctl "$@"
}
blocked() {
	raftctl block --list -j | jq -r .client | xargs
}

# ---- each port --------------------------------------------------------------

ok "the gateway is ready" wait_for 30 curl_gateway 2 /version -sf
for client in cn:noisy 127.0.0.7; do
	BYSTANDER=$tls/quiet/client.pem "$python" \
	    "$top/tests/cli/security/blocked_client.py" "$tls/noisy/client.pem" \
	    127.0.0.7 "raftctl block $client 10m" "client=$(client_of 1)" \
	    "group=$(client_of 2)" "relay=$(client_of 3)" \
	    "gateway=$(gateway_of 2)" "kafka=$(kafka_of 3)" >results 2>errors ||
	    show errors
	for kind in client group relay gateway kafka; do
		is "$kind: a block of $client shuts out only this client" \
		    "$(grep "^$kind " results)" \
		    "$kind closed served refused closed slowly"
	done
	ok "the block is lifted" raftctl block --lift "$client"
done

# ---- what people see --------------------------------------------------------

like "a block says if it matches no connection" \
    "$(raftctl block -j cn:noizy 10m 2>&1; echo $?)" \
    "*'cn:noizy' matches no connection*\"matched\":false*0"
ok "that block is stored, too" raftctl block --lift cn:noizy
like "an address that has connected is a match" \
    "$(raftctl block -j 127.0.0.7 10m 2>&1)" '{"rev"*"matched":true}'
raftctl block --lift 127.0.0.7
follow() { # NAME ARGUMENT...
	follow_name=$1
	shift
	RAFT_TLS_CERT=$tls/noisy/client.pem RAFT_TLS_KEY=$tls/noisy/client.pem \
	    env -u RAFT_TIMEOUT raftctl "$@" >"$follow_name.out" 2>"$follow_name.err" &
	child $!
}
have_all_seen() { # WORD
	[ "$(grep -l "$1" watch.out tail.out worker.out | wc -l)" = 3 ]
}
announce() { # WORD
	raftctl -g orders put key "$1" && raftctl -g orders append log "$1" &&
	    raftctl -g orders job add queue "$1"
}
announce before >/dev/null
raftctl lock taken -- sh -c ': >held; exec sleep 600' 2>/dev/null &
holder=$!
child $holder
ok "another client holds a lock" wait_for 30 test -e held
follow watch -g orders watch --since 0 key
follow tail -g orders tail -f log
follow lock lock --ttl 2s taken -- echo during
follow worker -g orders job run --xargs queue -- echo
ok "a client watches, follows a topic and runs jobs" \
    wait_for 30 have_all_seen before
has_waiter() { raftctl lock --list -j | jq -se '.[0].waiters == 1'; }
ok "it also waits for the lock" wait_for 30 has_waiter
is "a name is blocked" "$(raftctl block cn:noisy 10m 2>&1; echo $?)" 0
announce during >/dev/null
follow late -g orders tail -f log
follow put -t 5m put late v
put=$!
must_fail "its command times out" 75 as noisy -t 3s put k v
like "the error says why" "$(cat "$T/err")" "*has blocked the client 'cn:noisy'*"
head -c 1000000 /dev/zero >value
must_fail "so does a large one" 75 as noisy -t 2s put k @value
must_fail "it cannot lift its block" 75 as noisy -t 1s block --lift cn:noisy
is "the list has the time left" "$(raftctl block --list -j |
    jq -c '[.client, .left_ms > 500000 and .left_ms <= 600000]')" \
    '["cn:noisy",true]'
like "doctor names the block" "$(raftctl doctor)" "*'cn:noisy' is blocked for*"
ok "the cluster stays healthy" raftctl -t 60s wait healthy
ok "each server logs it" grep -q 'event=block.start client=cn:noisy' \
    "$RAFT_LAB/3.log"
is "the keys of users do not show it" "$(raftctl ls)" ""
like "a browser is not told to give up its event stream" \
    "$(curl_gateway 2 /v1/kv/k -si -H 'Accept: text/event-stream' \
	-H 'Last-Event-ID: 1' --cert "$tls/noisy/client.pem" \
	--key "$tls/noisy/client.pem")" "HTTP/* 200*text/event-stream*"
ok "a watch outlasts its default time limit, and says why it waits" \
    wait_for 60 grep -q "has blocked.*retrying" watch.err
ok "so does a reader that starts during the block" \
    wait_for 60 grep -q "has blocked.*retrying" late.err
is "the client has seen nothing new" "$(cat ./*.out | grep -c during)" 0

# ---- restarts ---------------------------------------------------------------

kill -9 "$(sed -n 's/.*event=gateway.start pid=//p' "$RAFT_LAB/2.log")"
like "a new gateway has the block" "$(curl_gateway 2 /version -s \
    --cert "$tls/noisy/client.pem" --key "$tls/noisy/client.pem")" "*has blocked*"

raftctl -s "$(client_of 3)" compact >/dev/null
raftlab stop 3 >/dev/null
raftctl block 127.0.0.9 10m 2>"$T/err"
like "a server that is down is named" "$?: $(cat "$T/err")" \
    "0: *server 3 was not checked*"
raftlab start 3 >/dev/null
ok "the cluster becomes healthy again" raftctl -t 60s wait healthy
must_fail "a snapshot has the block" 75 as noisy -s "$(client_of 3)" -t 2s \
    -g orders get k

# ---- the end of a block -----------------------------------------------------

ok "a second block shortens the first" raftctl block cn:noisy 1s
ok "it ends by itself" as noisy put k v
ok "a write has waited for that" wait $put
ok "the watch, the reader and the worker continue" \
    wait_for 30 have_all_seen during
ok "the later reader begins" wait_for 30 grep -q during late.out
kill $holder
ok "the waiter gets the lock" wait_for 30 grep -q during lock.out
is "the other block stays" "$(blocked)" 127.0.0.9
must_fail "an ended block cannot be lifted" 1 raftctl block --lift cn:noisy

# ---- what cannot be blocked -------------------------------------------------

for client in cn:quiet 127.0.0.1 "uid:$(id -u)" uid:0; do
	must_fail "$client is refused" 64 as quiet block "$client" 1m
done
for words in 'noisy 1m' 'cn:noisy' 'cn:noisy 0' 'cn:noisy 800h' \
    '10.0.0.0/8 1m' '--list cn:noisy'; do
	# shellcheck disable=SC2086 # into words
	must_fail "'block $words' is refused" 64 raftctl block $words
done
is "these attempts have changed nothing" "$(blocked)" 127.0.0.9
raftlab down >/dev/null

# ---- access rules, and a full store -----------------------------------------

printf '%s\n' "uid:$(id -u) admin" 'cn:admin admin' 'cn:second admin' \
    'cn:noisy write' >access
lab -n 1 --tls -- --access "$T/access" --store-max 1M
tls=$RAFT_LAB/tls
for name in noisy second; do
	raftctl cert client -d "$tls" $name >/dev/null
done
for i in 1 2; do
	as noisy put "fill/$i" @value 2>/dev/null
done
must_fail "the store is full" 75 as noisy put fill/more @value
must_fail "a block needs the right admin" 77 as noisy block cn:other 1m
must_fail "so does the list" 77 as noisy block --list
must_fail "an administrator cannot be blocked" 64 raftctl block cn:second 1m
ok "the address of the administrators is blocked" raftctl block 127.0.0.1 10m
must_fail "that shuts out other clients" 75 as noisy -t 1s get fill/1
ok "an administrator can lift it" as second block --lift 127.0.0.1
ok "the client is served at once" as noisy del fill/1
end
