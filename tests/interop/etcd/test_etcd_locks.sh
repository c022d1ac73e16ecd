#!/bin/sh
# test_etcd_locks.sh: locks and elections through raftd --gateway work while
# leaders die, leases expire and clients disconnect.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3 -- --gateway 127.0.0.1:0
ok "the cluster becomes healthy" raftctl -t 30s wait healthy
# The clients use a server that is not killed.
here=1
at=http://$(raftctl -s "$(client_of "$here")" status -j | jq -r .gateway)
RAFT_ENDPOINTS=$(client_of "$here")
export RAFT_ENDPOINTS
post() { # PATH JSON [CURL'S ARGUMENTS]
	path=$1 json=$2
	shift 2
	curl -sS -m 600 "$@" "$at/v3/$path" -d "$json" 2>&1
}
b64() { printf %s "$1" | base64 -w 0; }
lease() { # ID
	post lease/grant "{\"TTL\": 300, \"ID\": $1}" >/dev/null
}
lock() { # NAME LEASE [CURL'S ARGUMENTS]
	name=$1 id=$2
	shift 2
	post lock/lock "{\"name\": \"$(b64 "$name")\", \"lease\": $id}" "$@"
}
unlock() { # KEY
	post lock/unlock "{\"key\": \"$(b64 "$1")\"}"
}
campaign() { # NAME LEASE VALUE
	post election/campaign "{\"name\": \"$(b64 "$1")\", \"lease\": $2,
	    \"value\": \"$(b64 "$3")\"}"
}
keys() { raftctl ls "$1" | xargs; }
has_keys() { [ "$(keys "$1")" = "$2" ]; }
# Succeed if another server than $here leads, and store its id in $old.
# Otherwise transfer the leadership.
other_leads() {
	old=$(leader)
	[ -n "$old" ] && [ "$old" != "$here" ] && return
	raftctl transfer
	return 1
}
kill_leader() { wait_for 30 other_leads && raftlab kill "$old"; }
key_of() { jq -r '.key | @base64d' "$1"; }
for id in 16 17 18 19 20 21; do
	lease $id
done

# ---- the queue, and a change of the leader ----------------------------------

lock a 16 >"$T/16"
is "the first client gets the lock" "$(key_of "$T/16")" a/10
for id in 17 18; do
	lock a $id -H 'hasleader: true' >"$T/$id" &
	child $!
	eval "waiter$id=$!"
	ok "a client with lease $id joins the queue of the lock" wait_for 20 \
	    has_keys a/ "a/10 a/11$([ $id = 17 ] || echo " a/12")"
done
ok "the leader is killed" kill_leader
ok "another server becomes leader" raftctl -t 20s wait leader
is "waiting clients do not get the lock when the leader dies" \
    "$(cat "$T/17" "$T/18")" ""
like "the first client releases the lock" "$(unlock a/10)" '{"header":*'
ok "the second client gets the released lock" wait_for 20 gone "$waiter17"
is "the second client holds the lock with its own key" "$(key_of "$T/17")" a/11
ok "the third client still waits for the lock" [ ! -s "$T/18" ]
others=$(raftlab ps -j | jq "select(.id != $here).id")
for id in $others; do
	raftlab kill "$id" 2>/dev/null # the old leader is already dead
done
must_fail "get exits with 69 when the majority is down" \
    69 raftctl -t 4s get a/12
ok "the third client still waits when the majority is down" [ ! -s "$T/18" ]
for id in $others; do
	ok "server $id starts again" raftlab start "$id"
done
ok "the cluster becomes healthy again" raftctl -t 30s wait healthy

# ---- clients that disconnect ------------------------------------------------

for version in --http1.1 --http2-prior-knowledge; do
	lock a 19 $version >"$T/19" &
	child $!
	waiter=$!
	ok "a client joins the queue of the lock: $version" \
	    wait_for 20 has_keys a/ "a/11 a/12 a/13"
	kill "$(pgrep -P $waiter)" # curl
	ok "a client that disconnects leaves the queue: $version" \
	    wait_for 20 has_keys a/ "a/11 a/12"
done
unlock a/11 >"$T/out"
ok "the third client gets the lock after the second" \
    wait_for 20 gone "$waiter18"
is "the holder keeps the lock after its connection closes" \
    "$(key_of "$T/18"; keys a/)" "a/12
a/12"
lock a 18 >"$T/18"
is "a second request of the holder returns the same key" \
    "$(key_of "$T/18")" a/12
like "a client with a timeout of 1 s stops waiting for the lock" \
    "$(lock a 19 -m 1)" "*timed out*"
ok "a client that timed out leaves the queue" wait_for 20 has_keys a/ a/12
raftlab pause "$here"
like "a client times out while its server is paused" \
    "$(lock a 19 -m 0.5)" "*timed out*"
raftlab resume "$here"
like "a resumed server grants another lock" "$(lock b 19)" '{"header":*'
ok "a client that timed out on a paused server leaves the queue" \
    wait_for 20 has_keys a/ a/12
raftlab pause "$here"
lock p 19 -m 0.5 >"$T/out"
lock p 19 --trace-ascii "$T/trace" >"$T/19" &
child $!
again=$!
wait_for 20 grep -q '^=> Send data' "$T/trace"
raftlab resume "$here"
ok "a lock request retried while the server is paused gets the lock" \
    wait_for 20 gone "$again"
lock q 19 >"$T/out" # wait until the server has finished the cancelled request
is "a retry keeps the lock after the first request is cancelled" \
    "$(key_of "$T/19"; keys p/)" "p/13
p/13"
# In /proc/net/tcp the keepalive timer has the number 02.
port=$(printf :%04X "${at##*:}")
watched() {
	awk -v port="$port\$" '$2 ~ port && $4 == "01" && $6 !~ /^02/ { n++ }
	    $2 ~ port && $4 == "01" { all++ }
	    END { exit n > 0 || all == 0 }' /proc/net/tcp
}
lock p 17 >"$T/17" &
child $!
waiter17=$!
ok "connections of waiting clients use TCP keepalive" \
    wait_for 20 watched
unlock p/13 >"$T/out"
ok "the waiting client gets the lock after it was released" \
    wait_for 20 gone "$waiter17"

# ---- leases that are revoked ------------------------------------------------

lock a 20 -w '%{http_code}' >"$T/20" &
child $!
waiter20=$!
ok "a client with lease 20 joins the queue of the lock" \
    wait_for 20 has_keys a/ "a/12 a/14"
campaign e 16 first >"$T/first"
campaign e 20 second >"$T/second" &
child $!
second=$!
ok "a second candidate joins the election" wait_for 20 has_keys e/ "e/10 e/14"
campaign e 21 third >"$T/third" &
child $!
third=$!
ok "a third candidate joins the election" \
    wait_for 20 has_keys e/ "e/10 e/14 e/15"
post lease/revoke '{"ID": 20}' >"$T/out"
post lease/revoke '{"ID": 18}' >"$T/out"
ok "a lock request returns after its lease was revoked" \
    wait_for 20 gone "$waiter20"
is "a lock request with a revoked lease fails: session is expired" \
    "$(jq -c .message "$T/20" 2>/dev/null | head -n 1; tail -n 1 "$T/20")" \
    '"mutex: session is expired"
500'
post election/resign "$(jq -c '{leader}' "$T/first")" >"$T/out"
ok "both waiting candidates get a response after the resignation" \
    wait_for 20 gone "$second" "$third"
is "a candidate whose lease was revoked is not elected" \
    "$(jq -r .message "$T/second")" "election: not leader"
is "the next candidate with a lease is elected" \
    "$(jq -r '.leader.key | @base64d' "$T/third")" e/15
like "a lock request with an unknown lease fails" "$(lock a 99)" \
    '*"etcdserver: requested lease not found"*'
key=$(post lock/lock '{}' | jq -r '.key | @base64d')
is "a lock request without a lease gets a new lease" \
    "$(raftctl get -j "$key" | jq '.lease > 0')" true

# ---- an observer ------------------------------------------------------------

post election/observe "{\"name\": \"$(b64 o)\"}" -N >"$T/seen" &
child $!
seen() { [ "$(jq -r '.result.kv.value | @base64d' "$T/seen" | xargs)" = "$1" ]; }
campaign o 16 a >"$T/a"
ok "an observer receives the value of the elected leader" wait_for 20 seen a
campaign o 17 c >"$T/c" &
child $!
c=$!
proclaim() { # FILE VALUE
	post election/proclaim "$(jq -c "{leader, value: \"$(b64 "$2")\"}" \
	    "$1")"
}
proclaim "$T/a" b >"$T/out"
ok "an observer receives a proclaimed value" wait_for 20 seen "a b"
ok "the Raft leader is killed" kill_leader
post election/resign "$(jq -c '{leader}' "$T/a")" >"$T/out"
ok "the next candidate is elected after a resignation" wait_for 20 gone "$c"
ok "an observer receives the value of the next leader" wait_for 20 seen "a b c"
like "a leader that resigned cannot proclaim a value" "$(proclaim "$T/a" x)" \
    '*"election: not leader"*'

# ---- malformed requests -----------------------------------------------------

long=$(head -c 5000 /dev/zero | tr '\0' a)
status_of() { post "$1" "$2" -o "$T/body" -w '%{http_code}'; }
is "a lock name that is too long returns status 500" "$(status_of lock/lock \
    "{\"name\": \"$(b64 "$long")\", \"lease\": 16}")" 500
is "an election name that is too long returns status 500" \
    "$(status_of election/leader \
    "{\"name\": \"$(b64 "$long")\"}")" 500
is "a lock name that is not base64 returns status 400" \
    "$(status_of lock/lock '{"name": "a!"}')" 400
is "malformed JSON returns status 400" \
    "$(status_of election/campaign '{"name')" 400
is "a lease of the wrong type returns status 400" \
    "$(status_of election/campaign '{"lease": {}}')" 400
is "a negative lease returns status 500" \
    "$(status_of lock/lock '{"lease": -1}')" 500
is "unlock without a key returns status 500" "$(status_of lock/unlock '{}')" 500
is "resign without a leader returns status 500" \
    "$(status_of election/resign '{}')" 500
is "resign without a leader returns the error text of etcd" "$(cat "$T/body")" \
    '{"error":"\"leader\" field must be provided","message":"\"leader\" field must be provided","code":2}'
is "proclaim with an empty leader returns status 500" \
    "$(status_of election/proclaim '{"leader": {}}')" 500
end
