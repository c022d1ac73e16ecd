#!/bin/sh
# test_etcd_guard.sh: the rights of etcd users hold when a request takes effect.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3 -- --gateway 127.0.0.1:0 --election 2s --store-max 2M
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
first=$(leader)
second=$((first % 3 + 1))
one=http://$(gateway_of "$first")
two=http://$(gateway_of "$second")
RAFT_ENDPOINTS=$(client_of "$first")
export RAFT_ENDPOINTS
denied="etcdserver: permission denied"

call() { # URL TOKEN PATH [JSON]
	curl -sS -m 30 -H "Authorization: $2" -d "${4-}" "$1/v3/$3"
}
# Print "ok" or the error message.
try() { # URL TOKEN PATH [JSON]
	call "$@" | jq -r '.error // "ok"'
}
admin() { # PATH [JSON]
	result=$(try "$one" "$root" "auth/$1" "${2-}")
	[ "$result" = ok ] || note "auth/$1: $result"
}
login() { # NAME
	call "$one" '' auth/authenticate \
	    "{\"name\": \"$1\", \"password\": \"p\"}" | jq -r .token
}
add_user() { # NAME ROLE
	admin user/add "{\"name\": \"$1\", \"password\": \"p\"}"
	admin user/grant "{\"user\": \"$1\", \"role\": \"$2\"}"
}
b64() {
	printf %s "$1" | base64 -w 0
}
# Start a stream on the second server, and wait for its first output.
stream() { # FILE TOKEN CURL'S ARGUMENTS
	file=$T/$1 token=$2
	shift 2
	: >"$file"
	curl -sN -m 120 -H "Authorization: $token" "$@" >"$file" &
	child $!
	wait_for 30 test -s "$file"
}
app="\"key\": \"$(b64 app/)\", \"range_end\": \"$(b64 app0)\""
own="\"key\": \"$(b64 app/k)\""

# ---- AuthEnable -------------------------------------------------------------

# The second gateway reads the table only once per second until it has one.
root=
raftctl put private/key secret
is "a cluster without users accepts writes" "$(try "$two" '' kv/put "{$own}")" ok
add_user root root
admin enable
is "AuthEnable applies at once on another server" \
    "$(try "$two" '' kv/put "{$own}")" "etcdserver: user name is empty"
root=$(login root)
admin role/add '{"name": "app"}'
admin role/grant "{\"name\": \"app\", \"perm\": {$app, \"permType\": 2}}"
add_user web app
web=$(login web)

# ---- leases -----------------------------------------------------------------

raftctl lock --ttl 10m db/primary -- sleep 600 2>/dev/null &
child $!
has_lock() {
	lease=$(raftctl lock --list -j | jq -r .lease) && [ -n "$lease" ]
}
wait_for 30 has_lock
is "a user cannot use the lease of a foreign lock" "$({
	try "$two" "$web" lease/revoke "{\"ID\": $lease}"
	try "$two" "$web" lease/keepalive "{\"ID\": $lease}"
	try "$two" "$web" kv/put "{$own, \"lease\": $lease}"
} | uniq -c | xargs)" "3 $denied"
ok "the refusal of a lease is logged with its user" wait_for 30 grep -q \
    "event=denied .*user 'web'.* lease $lease" "$RAFT_LAB/$second.log"

raftctl put --ttl 10m private/first x
lease=$(($(raftctl get -j private/first | jq -r .lease) + 1))
guess() { # PATH JSON
	curl -s -m 60 -H "Authorization: $web" -d "$2" "$two/v3/$1?[1-150]"
}
guess lease/timetolive "{\"ID\": $lease, \"keys\": true}" >"$T/shown" &
shower=$!
guess lease/revoke "{\"ID\": $lease}" >/dev/null &
revoker=$!
raftctl put --ttl 10m private/next x
wait $shower $revoker
is "a user that guesses the next lease neither sees nor deletes its key" \
    "$(grep -c '"keys"' "$T/shown") $(raftctl get private/next)" "0 x"

# The ranges of this role do not fit into a guard.
admin role/add '{"name": "wide"}'
long=$(printf %01000d 0)
for i in $(seq 13); do
	admin role/grant "{\"name\": \"wide\", \"perm\":
	    {\"key\": \"$(b64 "$i$long")\", \"permType\": 2}}"
done
add_user wide wide
wide=$(login wide)
is "a user with many ranges can use only its own leases" "$({
	try "$two" "$wide" lease/grant '{"ID": 900, "TTL": 600}'
	for i in 1 2; do
		try "$two" "$wide" kv/put \
		    "{\"key\": \"$(b64 "$i$long")\", \"lease\": 900}"
	done
	try "$two" "$wide" lease/keepalive '{"ID": 900}'
	try "$two" "$wide" lease/revoke '{"ID": 900}'
	try "$two" "$wide" lease/revoke "{\"ID\": $lease}"
} | xargs)" "ok ok ok ok ok $denied"

deep="{\"success\": [{\"request_put\": {$own}}, {\"request_range\": {$app}}]}"
for i in 1 2 3; do
	deep="{\"success\": [{\"request_txn\": $deep}]}"
done
is "the deepest transaction fits into a guarded request" \
    "$(try "$two" "$web" kv/txn "$deep")" ok

# ---- a table that changes all the time --------------------------------------

stream watch "$web" -d "{\"create_request\": {$app}}" "$two/v3/watch"
stream events "$web" -H 'Accept: text/event-stream' "$two/v1/kv/app/"
call "$two" "$web" lease/grant '{"ID": 901, "TTL": 600}' >/dev/null
curl -s -H "Authorization: $root" -d '{"user": "web", "role": "app"}' \
    "$one/v3/auth/user/grant?[1-100000]" >"$T/changes" &
changer=$!
child $changer
wait_for 30 test -s "$T/changes"
repeat() { # PATH JSON: print the number of successes
	curl -s -m 100 -w '\n' -H "Authorization: $web" -d "$2" \
	    "$two/v3/$1?[1-30]" | grep -c '"header"'
}
count="\"key\": \"$(b64 app/count)\""
is "a user that keeps its rights sees no error" "$({
	repeat kv/put "{$count, \"lease\": 901}"
	repeat kv/range "{$app}"
	repeat kv/range "{$app, \"serializable\": true}"
	repeat lease/keepalive '{"ID": 901}'
	repeat lock/lock "{\"name\": \"$(b64 app/lock)\", \"lease\": 901}"
} | xargs)" "30 30 30 30 30"
kill $changer
is "each write is applied once" "$(raftctl get -j app/count | jq .version)" 30
has_all_events() {
	[ "$(jq -r ".result.events[]?.kv | select(.key == \"$(b64 app/count)\")
	    .version" "$T/watch" | xargs)" = "$(seq 30 | xargs)" ] &&
	    [ "$(grep -c app/count "$T/events")" = 30 ]
}
ok "its watches get each event once" wait_for 30 has_all_events

# ---- a user that is deleted while its server stalls -------------------------

call "$two" "$web" lease/grant '{"ID": 902, "TTL": 600}' >/dev/null
try "$two" "$web" lock/lock "{\"name\": \"$(b64 app/lock)\", \"lease\": 902}" \
    >"$T/waiter" &
waiter=$!
has_waiters() { # COUNT
	[ "$(raftctl ls app/lock/ | wc -l)" = "$1" ]
}
wait_for 30 has_waiters 2
raftlab pause "$second" >/dev/null
admin user/delete '{"name": "web"}'
raftctl put app/password after-the-deletion
raftctl del app/lock/385
raftlab resume "$second" >/dev/null
wait $waiter
wait_for 30 grep -q '"code"' "$T/watch"
wait_for 30 grep -q '"code"' "$T/events"
is "a deleted user gets no later value" "$(cat "$T/watch" "$T/events" |
    grep -c "after-the-deletion\|$(b64 after-the-deletion)")" 0
like "a deleted user gets no lock" "$(cat "$T/waiter")" "*have changed*"
ok "a deleted user leaves the queue of the lock" wait_for 30 has_waiters 0

# ---- a full store -----------------------------------------------------------

head -c 500000 /dev/zero >"$T/big"
like "the store is full" "$(curl -s -o /dev/null -w '%{http_code}\n' -X PUT \
    -H "Authorization: $root" --data-binary "@$T/big" "$one/v1/kv/big[1-8]" |
    tail -n 1)" "*507"
wait_for 20 status_shows '.alarms == ["NOSPACE"]' -s "$(client_of "$first")"
like "/health reports a full store to a client without a token" \
    "$(curl -s -m 20 "$one/health")" '*ALARM NOSPACE*'
is "root can lock a user out in a full store, and during an alarm" "$({
	try "$one" "$root" auth/user/revoke '{"name": "wide", "role": "wide"}'
	try "$one" "$root" maintenance/alarm \
	    '{"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": 1}'
	try "$one" "$root" auth/user/changepw '{"name": "wide", "password": "q"}'
	try "$one" "$root" auth/user/delete '{"name": "wide"}'
} | xargs)" "ok ok ok ok"

# ---- a new server -----------------------------------------------------------

raftd -n 4 -d "$T/d4" -c "unix:$T/c4" -p "unix:$T/p4" --gateway 127.0.0.1:0 \
    --join "$(raftctl status -j | jq -r .address)" 2>"$T/log4" &
child $!
has_gateway() {
	new=http://$(raftctl -t 5s -s "unix:$T/c4" status -j | jq -r .gateway)
	curl -fs -m 5 "$new/version" >/dev/null
}
wait_for 30 has_gateway
stale="{\"key\": \"AA==\", \"range_end\": \"AA==\", \"serializable\": true}"
is "a server that does not know the users serves no read" "$(curl -s -m 30 \
    -H 'Grpc-Timeout: 3S' -d "$stale" "$new/v3/kv/range" | jq -r .error)" \
    "etcdserver: no leader"
end
