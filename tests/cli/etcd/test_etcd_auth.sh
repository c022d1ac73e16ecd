#!/bin/sh
# test_etcd_auth.sh: users, roles, permissions and tokens of etcd clients.
. "$(dirname "$0")/../../common/lib.sh"

lab -n 3 -- --gateway 127.0.0.1:0 --election 2s --follower-reads refuse
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
first=$(leader)
second=$((first % 3 + 1))
third=$((second % 3 + 1))
one=http://$(gateway_of "$first")
two=http://$(gateway_of "$second")
RAFT_ENDPOINTS=$(client_of "$first")
export RAFT_ENDPOINTS
at=$one
table=raftkit/etcd/auth
denied="etcdserver: permission denied"
invalid="etcdserver: invalid auth token"
anonymous="etcdserver: user name is empty"

# Send a request to $at, and print the response.  TOKEN can be empty.
call() { # TOKEN PATH [JSON]
	curl -sS -m 30 -H "Authorization: $1" -d "${3-}" "$at/v3/$2"
}
# Print "ok" or the error message.
try() { # TOKEN PATH [JSON]
	call "$@" | sed -n '/^{"error":"/{s///; s/".*//p; q;}; s/^{.*/ok/p'
}
# Send the request of each line, and print the lines with unexpected results.
expect() { # TOKEN; lines: PATH|JSON|RESULT
	while IFS='|' read -r path json want; do
		got=$(try "$1" "$path" "$json")
		[ "$got" = "$want" ] || echo "$path $json: $got"
	done
}
login() { # NAME PASSWORD
	call '' auth/authenticate "{\"name\": \"$1\", \"password\": \"$2\"}" |
	    jq -r '.token // .error'
}
http() { # TOKEN CURL'S ARGUMENTS: print the status
	token=$1
	shift
	curl -sS -m 30 -o "$T/body" -w '%{http_code} ' \
	    -H "Authorization: $token" "$@"
}
says() { # RESULT TOKEN PATH [JSON]
	want=$1
	shift
	[ "$(try "$@")" = "$want" ]
}
b64() {
	printf %s "$1" | base64
}
own=$(b64 app/k) shown=$(b64 pub/k) blind=$(b64 log/k) other=$(b64 other)
app="\"key\": \"$(b64 app/)\", \"range_end\": \"$(b64 app0)\""
pub="\"key\": \"$(b64 pub/)\", \"range_end\": \"$(b64 pub0)\""
all='"key": "AA==", "range_end": "AA=="'

# ---- users and roles --------------------------------------------------------

is "users and roles can be managed, with the errors of etcd" "$(expect '' <<END
auth/authenticate|{"name": "a"}|etcdserver: authentication is not enabled
auth/enable||etcdserver: root user does not exist
auth/user/add|{"name": "root", "password": "r"}|ok
auth/enable||etcdserver: root user does not have root role
auth/user/grant|{"user": "root", "role": "root"}|ok
auth/user/add|{"name": "root"}|etcdserver: user name already exists
auth/user/add|{"password": "x"}|$anonymous
auth/user/add|{"name": "web", "password": "w"}|ok
auth/user/add|{"name": "cert", "options": {"no_password": true}}|ok
auth/user/add|{"name": "$(printf %0256d 0)"}|name too long: limit 255 bytes
auth/user/delete|{"name": "x"}|etcdserver: user name not found
auth/user/grant|{"user": "web", "role": "app"}|etcdserver: role name not found
auth/role/add|{"name": "app"}|ok
auth/role/add|{"name": "app"}|etcdserver: role name already exists
auth/role/add||etcdserver: role name is empty
auth/role/add|{"name": "old"}|ok
auth/user/revoke|{"name": "web", "role": "app"}|etcdserver: role is not granted to the user
auth/user/grant|{"user": "web", "role": "app"}|ok
auth/user/grant|{"user": "web", "role": "old"}|ok
auth/role/delete|{"role": "old"}|ok
auth/role/grant|{"name": "app"}|etcdserver: permission not given
auth/role/grant|{"name": "app", "perm": {"permType": 3}}|unknown permission type
auth/role/grant|{"name": "app", "perm": {$app}}|ok
auth/role/grant|{"name": "app", "perm": {$app, "permType": "READWRITE"}}|ok
auth/role/grant|{"name": "app", "perm": {$pub}}|ok
auth/role/grant|{"name": "app", "perm": {"key": "$blind", "permType": 1}}|ok
auth/role/revoke|{"role": "app", "key": "$own"}|etcdserver: permission is not granted to the role
END
)" ""
is "a deleted role is removed from its users" \
    "$(call '' auth/user/get '{"name": "web"}' | jq -c .roles)" '["app"]'
is "a second grant replaces the permission for the same range" \
    "$(call '' auth/role/get '{"role": "app"}' | jq -c '[.perm[].permType]')" \
    '["READWRITE","WRITE",null]'
like "a password with a NUL byte is refused" \
    "$(try '' auth/user/add '{"name": "n", "password": "a\u0000b"}')" \
    "invalid password*"
pids=
for i in 1 2 3 4 5 6; do
	(at=$([ $((i % 2)) = 0 ] && echo "$one" || echo "$two")
	try '' auth/role/add "{\"name\": \"r$i\"}" >"$T/role$i") &
	pids="$pids $!"
done
# shellcheck disable=SC2086
wait $pids
is "concurrent changes on two servers are all stored" \
    "$(call '' auth/role/list | jq -r '.roles | join(" ")')" \
    "app r1 r2 r3 r4 r5 r6"

# Kill a server that has never seen authentication enabled.
raftlab kill "$third" >/dev/null

# ---- enable -----------------------------------------------------------------

# Start a stream on the second server, and wait for its first output.
stream() { # FILE CURL'S ARGUMENTS
	file=$T/$1
	shift
	: >"$file"
	curl -sN -m 120 "$@" >"$file" &
	child $!
	wait_for 30 test -s "$file"
}
watch() { # FILE TOKEN RANGE
	stream "$1" -H "Authorization: $2" -d "{\"create_request\": {$3}}" \
	    "$two/v3/watch"
}
is_revoked() { # FILE
	wait_for 30 grep -q 'permissions of this client have changed' "$T/$1"
}
watch early '' "$all"
stream events -H 'Accept: text/event-stream' "$two/v1/kv/"
is "authentication can be enabled" "$(try '' auth/enable)" ok
is "the same server requires a token at once" \
    "$(try '' kv/put "{\"key\": \"$own\"}")" "$anonymous"
ok "a watch without a token ends on another server" is_revoked early
ok "an event stream without a token ends, too" is_revoked events
is "a wrong password, an unknown user and a missing password fail alike" \
    "$({ login web r; login nobody w; login cert ''; } | sort -u)" \
    "etcdserver: authentication failed, invalid user ID or password"
is_logged() { # TEXT
	wait_for 30 grep -q "event=denied .*$1" "$RAFT_LAB/$first.log"
}
ok "a failed login is logged with its user" \
    is_logged "auth/authenticate.*user 'web' at 127.0.0.1: wrong password"
root=$(login root r)
web=$(login web w)
failed="etcdserver: authentication failed, invalid user ID or password"
is "an empty password never works, and can be replaced" \
    "$(expect "$root" <<END
auth/user/add|{"name": "e"}|ok
auth/authenticate|{"name": "e"}|$failed
auth/user/changepw|{"name": "e", "password": "e"}|ok
auth/authenticate|{"name": "e", "password": "e"}|ok
auth/user/changepw|{"name": "e", "password": ""}|ok
auth/authenticate|{"name": "e"}|$failed
auth/authenticate|{"name": "e", "password": "e"}|$failed
END
)" ""
is "a token works on another server" \
    "$(at=$two; try "$web" kv/put "{\"key\": \"$own\"}")" ok
is "the signature of a token covers the user" \
    "$(try "${root%%.*}.${web#*.}" auth/user/list)" "$invalid"
is "gRPC's header 'token' and the scheme Bearer work" \
    "$(http '' -H "token: $web" --http2-prior-knowledge "$at/v1/kv/app/k"
    http "Bearer $web" "$at/v1/kv/app/k")" "200 200 "

# ---- permissions ------------------------------------------------------------

for path in kv/range kv/put kv/deleterange kv/txn kv/compaction lease/grant \
    lease/revoke lease/keepalive lease/timetolive lease/leases lock/lock \
    lock/unlock election/campaign election/proclaim election/leader \
    election/observe election/resign maintenance/alarm; do
	echo "$path||$anonymous"
done >"$T/users"
for path in cluster/member/remove cluster/member/promote maintenance/hash \
    maintenance/hashkv maintenance/defragment maintenance/snapshot \
    maintenance/transfer-leadership auth/enable auth/disable auth/user/add \
    auth/user/get auth/user/list auth/user/delete auth/user/changepw \
    auth/user/grant auth/user/revoke auth/role/add auth/role/get \
    auth/role/list auth/role/delete auth/role/grant auth/role/revoke; do
	echo "$path||$denied"
done >"$T/admin"
is "calls without a token are refused" "$(expect '' <"$T/users")" ""
is "administration requires the role root" "$(expect "$web" <"$T/admin")" ""
before=$(grep -c event=denied "$RAFT_LAB/$first.log")
began=$(date +%s)
curl -s -o /dev/null "$at/v1/kv/flood[1-300]" >/dev/null
is_refusal_logged() {
	try "$web" maintenance/hash >/dev/null
	tail -n 1 "$RAFT_LAB/$first.log" |
	    grep -q "maintenance/hash.*user 'web' at 127.0.0.1: no permission"
}
ok "a refusal is logged with its user" wait_for 30 is_refusal_logged
ok "the log has at most 20 refusals per second" test \
    $(($(grep -c event=denied "$RAFT_LAB/$first.log") - before)) -le \
    $((20 * ($(date +%s) - began + 2)))
is "status, members and health need no token" \
    "$(try '' maintenance/status) $(try '' cluster/member/list) $(http '' \
    "$at/health")" "ok ok 200 "

is "root can create leases" "$(expect "$root" <<END
lease/grant|{"ID": 7, "TTL": 600}|ok
kv/put|{"key": "$other", "lease": 7}|ok
kv/put|{"key": "$shown"}|ok
auth/user/delete|{"name": "root"}|etcdserver: invalid auth management
auth/user/revoke|{"name": "root", "role": "root"}|etcdserver: invalid auth management
END
)" ""
nested() { # OPERATION
	echo "{\"failure\": [{\"request_txn\": {\"success\": [{$1}]}}]}"
}
is "permissions limit keys, transactions and leases" "$(expect "$web" <<END
kv/range|{$app}|ok
kv/range|{"key": "$shown"}|ok
kv/range|{"key": "$blind"}|$denied
kv/range|{"key": "$own", "range_end": "AA==", "serializable": true}|$denied
kv/put|{"key": "$shown"}|$denied
kv/put|{"key": "$blind"}|ok
kv/put|{"key": "$blind", "prev_kv": true}|$denied
kv/deleterange|{"key": "$blind", "prev_kv": true}|$denied
kv/deleterange|{$pub}|$denied
kv/compaction|{"revision": 2}|$denied
kv/txn|$(nested "\"request_put\": {\"key\": \"$own\"}")|ok
kv/txn|$(nested "\"request_put\": {\"key\": \"$shown\"}")|$denied
kv/txn|$(nested "\"request_put\": {\"key\": \"$own\", \"lease\": 7}")|$denied
kv/txn|$(nested "\"request_range\": {$all}")|$denied
kv/txn|$(nested "\"request_delete_range\": {$pub}")|$denied
kv/txn|{"compare": [{"key": "$own", "range_end": "AA=="}]}|$denied
lease/grant|{"ID": 8, "TTL": 600}|ok
kv/put|{"key": "$own", "lease": 8}|ok
lease/keepalive|{"ID": 8}|ok
lease/keepalive|{"ID": 7}|$denied
lease/timetolive|{"ID": 7}|ok
lease/timetolive|{"ID": 7, "keys": true}|$denied
lease/revoke|{"ID": 7}|$denied
lock/lock|{"name": "$(b64 app)", "lease": 7}|$denied
lock/lock|{"name": "$(b64 app/l)", "lease": 8}|ok
lock/lock|{"name": "$(b64 pub)"}|$denied
lock/unlock|{"key": "$shown"}|$denied
election/campaign|{"name": "$(b64 pub)"}|$denied
election/proclaim|{"leader": {"key": "$shown"}}|$denied
election/resign|{"leader": {"key": "$shown"}}|$denied
election/leader|{"name": "$(b64 pub)"}|ok
election/observe|{"name": "$other"}|$denied
lease/revoke|{"ID": 8}|ok
auth/user/get|{"name": "web"}|ok
auth/role/get|{"role": "app"}|ok
END
)" ""
kv=$at/v1/kv
is "permissions apply to /v1/kv" "$(http '' "$kv/pub/k"
    http x "$kv/pub/k"
    http "$web" "$kv/pub/"
    http "$web" "$kv/"
    http "$web" "$kv/pub?prefix"
    http "$web" -H 'Accept: text/event-stream' "$kv/other"
    http "$web" -X PUT "$kv/app/k"
    http "$web" -X PUT "$kv/app/k?lease=7"
    http "$web" -X PUT -H 'If-Match: *' "$kv/log/k"
    http "$web" -X DELETE "$kv/pub/k")" \
    "401 401 200 403 403 403 204 403 403 403 "
watch refused "$web" "$all"
is "a watch without permission is canceled" \
    "$(jq -r .result.cancel_reason "$T/refused")" \
    "rpc error: code = PermissionDenied desc = $denied"

# ---- changes ----------------------------------------------------------------

watch kept "$root" "\"key\": \"$(b64 raftkit/)\", \"range_end\": \"AA==\""
watch lost "$web" "$pub"
stream internal -H "Authorization: $root" -H 'Accept: text/event-stream' \
    "$two/v1/kv/raftkit/"
try "$root" auth/role/grant \
    "{\"name\": \"app\", \"perm\": {\"key\": \"$(b64 new)\", \"permType\": 1}}" \
    >/dev/null
is "a new permission works at once on another server" \
    "$(at=$two; try "$web" kv/put "{\"key\": \"$(b64 new)\"}")" ok
raftctl put pub/k x
ok "a new permission does not interrupt a watch" \
    wait_for 30 grep -q '"events"' "$T/lost"
is "a permission can be revoked" \
    "$(try "$root" auth/role/revoke "{\"role\": \"app\", $pub}")" ok
ok "a revoked permission ends a watch on another server" is_revoked lost
is "a revoked permission applies on another server" \
    "$(at=$two; try "$web" kv/range "{$pub, \"serializable\": true}")" "$denied"
try "$root" auth/user/changepw '{"name": "web", "password": "v"}' >/dev/null
is "a new password ends the old tokens" "$(try "$web" kv/range "{$app}")" \
    "$invalid"
web=$(login web v)
is "the new password works" "$(try "$web" kv/range "{$app}")" ok
try "$root" auth/user/delete '{"name": "web"}' >/dev/null
try "$root" auth/user/add '{"name": "web", "password": "v"}' >/dev/null
is "the token of a deleted user does not work for a new user" \
    "$(try "$web" lease/leases)" "$invalid"

# ---- password hashes --------------------------------------------------------

raftctl put z x
wait_for 30 grep -q '"events"' "$T/kept"
is "watches do not report changes of users" \
    "$(jq -r '.result.events[]?.kv.key' "$T/kept"; grep data "$T/internal")" \
    "$(b64 z)"
key=$(b64 $table)
inside="\"key\": \"$(b64 raftkit/)\", \"range_end\": \"$(b64 raftkit0)\""
is "ranges neither return nor count the table" \
    "$({ call "$root" kv/range "{\"key\": \"$key\"}"
    call "$root" kv/range "{$inside}"
    call "$root" kv/txn "{\"success\": [{\"request_range\": {$inside}}]}"; } |
    grep -c '"kvs"\|"count"')" 0
is "the count of all keys is right" "$(call "$root" kv/range "{$all}" |
    jq '(.count | tonumber) - (.kvs | length)')" 0
is "etcd clients cannot use the table's key" "$(expect "$root" <<END
kv/put|{"key": "$key"}|$denied
kv/deleterange|{"key": "$key"}|$denied
kv/deleterange|{$inside}|$denied
kv/txn|{"compare": [{"key": "$key", "target": "VALUE"}]}|$denied
kv/deleterange|{$all}|ok
END
)" ""
is "/v1/kv refuses the table's key" "$(for method in GET PUT DELETE; do
	http "$root" -X $method "$kv/$table"
done)" "403 403 403 "
is "raftctl does not list the table" "$(raftctl ls raftkit/)" ""
echo "{\"else\": [{\"get\": {\"key\": \"$table\"}}]}" >"$T/txn"
must_fail "raftctl cannot get the table" 77 raftctl get $table
must_fail "raftctl cannot watch the table" 77 timeout 30 raftctl watch $table
must_fail "raftctl cannot put the table" 77 raftctl put $table x
must_fail "a transaction cannot get the table" 77 raftctl txn "$T/txn"
must_fail "a false condition cannot return the table" 77 \
    raftctl del --if-rev 1 $table

# ---- a server that does not know the current table --------------------------

has_gateway() {
	at=http://$(gateway_of "$third") && says ok '' maintenance/status
}
start_without_leader() {
	raftlab pause "$first" "$second" >/dev/null
	raftlab start "$third" >/dev/null
	wait_for 30 has_gateway
}
stale="{$app, \"serializable\": true}"
start_without_leader
is "a server without a leader serves its own data with its own table" \
    "$(try '' kv/range "$stale")" ok
two=$at
watch outdated '' "$all, \"start_revision\": 2"
stream replay -H 'Accept: text/event-stream' "$at/v1/kv/"
raftlab resume "$first" "$second" >/dev/null
wait_for 30 grep -q '"code"' "$T/outdated"
wait_for 30 grep -q '"code"' "$T/replay"
is "a server that catches up sends no new data to clients without a token" \
    "$(cat "$T/outdated" "$T/replay" | grep -c 'events\|^data')" 0
ok "a token works on a restarted server" \
    wait_for 30 says ok "$root" kv/range "$stale"

raftctl -t 20s wait healthy
wait_for 30 same_digest
raftctl -s "$(client_of "$third")" snapshot >/dev/null
raftlab kill "$third" >/dev/null
start_without_leader
is "a server that starts from a snapshot requires a token" \
    "$(try '' kv/range "$stale")" "$anonymous"
like "a write waits for the leader before its token is checked" \
    "$(http x -H 'Grpc-Timeout: 200m' -d "{\"key\": \"$own\"}" \
    "$at/v3/kv/put"; cat "$T/body")" '503 *etcdserver: no leader*'
raftlab resume "$first" "$second" >/dev/null

# ---- disable and reset ------------------------------------------------------

raftctl -t 20s wait healthy
is "after AuthDisable, tokens are ignored" \
    "$(try "$root" auth/disable) $(try x kv/put "{\"key\": \"$own\"}")" "ok ok"
is "AuthEnable does not revive old tokens" \
    "$(try '' auth/enable) $(try "$root" auth/user/list)" "ok $invalid"
ok "an administrator can delete the table" raftctl del $table
is "without the table, authentication is disabled and there are no users" \
    "$(call '' auth/user/list | jq -c 'del(.header)')" "{}"
ok "the logs are clean" clean_logs

# ---- access rules and certificates ------------------------------------------

if ! command -v openssl >/dev/null; then
	skip "access rules and certificates" "openssl is missing"
	end
fi
raftlab down >/dev/null
. "$top/tests/common/certificates.sh"
cd "$T" || exit 1
{
	authority ca
	certificate ca server IP:127.0.0.1
	for name in root web stranger; do
		titled ca $name /CN=$name
	done
} 2>/dev/null
printf '%s\n' "uid:$(id -u) admin" 'cn:root admin' 'cn:web write * app/' >access
lab -n 1 -- --gateway 127.0.0.1:0 --access "$T/access" \
    --client-tls-ca "$T/ca.pem" --client-tls-cert "$T/server.pem" \
    --client-tls-key "$T/server.key"
raftctl -t 20s wait healthy
at=https://$(gateway_of 1)
call() { # CERTIFICATE PATH [JSON]
	curl -sS -m 30 --cacert ca.pem --cert "$1.pem" --key "$1.key" \
	    -d "${3-}" "$at/v3/$2"
}
is "changes of users require the right 'admin'" \
    "$(try web auth/role/add '{"name": "x"}')" "$denied"
is "a client without any right cannot list the users" \
    "$(try stranger auth/user/list)" "$denied"
is "an administrator can create users without passwords" "$(expect root <<END
auth/user/add|{"name": "root", "options": {"no_password": true}}|ok
auth/user/add|{"name": "web", "options": {"no_password": true}}|ok
auth/user/grant|{"user": "root", "role": "root"}|ok
auth/enable||ok
auth/role/add|{"name": "app"}|ok
auth/user/grant|{"user": "web", "role": "app"}|ok
auth/role/grant|{"name": "app", "perm": {"key": "$own", "range_end": "AA==", "permType": 2}}|ok
END
)" ""
is "a certificate names the user, and both sets of rules apply" \
    "$(expect web <<END
kv/put|{"key": "$own"}|ok
kv/put|{"key": "$(b64 app/a)"}|$denied
kv/put|{"key": "$other"}|$denied
END
)" ""
end
