#!/bin/sh
# test_gateway.sh: raftd --gateway: keys over HTTP, access rights, and clients
# of a gateway that died.
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/certificates.sh"

# A change of the leader would interrupt a change of the members.  The long
# election timeout keeps the leader through a short stall.
lab -n 3 -- --gateway 127.0.0.1:0 --election 2s
ok "the cluster becomes healthy" raftctl -t 20s wait healthy
kv=http://$(gateway_of 1)/v1/kv
python=$(find_python json)
# Print the status, and store the body in $T/body.
http() { # CURL'S ARGUMENTS
	curl -sS -m 30 -o "$T/body" -D "$T/head" -w '%{http_code}' "$@"
}
field() { # NAME
	tr -d '\r' <"$T/head" | sed -n "s/^$1: //Ip"
}

# ---- one key ----------------------------------------------------------------

is "GET of a missing key returns 404" "$(http "$kv/greeting")" 404
is "the body for a missing key has the code ABSENT" \
    "$(jq -r .code "$T/body")" ABSENT
is "curl --fail exits with 22 for a missing key" \
    "$(curl -sf "$kv/greeting"; echo $?)" 22
is "PUT of a key returns 204" "$(http -X PUT -d hello "$kv/greeting")" 204
rev=$(field etag)
is "GET of a key returns 200" "$(http "$kv/greeting")" 200
is "GET returns the unchanged value" "$(cat "$T/body")" hello
is "GET and PUT return the same ETag" "$(field etag)" "$rev"
is "raftctl reads a key that was put over HTTP" "$(raftctl get greeting)" hello
is "the gateway of another server returns the key" \
    "$(curl -sf "http://$(gateway_of 2)/v1/kv/greeting")" hello
is "the gateway serves HTTP/2" \
    "$(curl -sf --http2-prior-knowledge "$kv/greeting")" hello
is "the gateway answers HTTP/2 pings before any request" "$("$python" \
    "$top/tests/interop/etcd/http2_ping.py" "$(gateway_of 1)")" "one two three"
is "HEAD returns the length of the value" \
    "$(curl -sfI "$kv/greeting" | tr -d '\r' |
    sed -n 's/^Content-Length: //Ip')" 5
head -c 700000 /dev/urandom >"$T/large"
is "PUT of 700000 bytes returns 204" "$(http -T "$T/large" "$kv/large")" 204
ok "GET returns a large value unchanged" \
    sh -c 'curl -sf "$1" | cmp - "$2"' _ "$kv/large" "$T/large"
is "PUT with chunked encoding returns 204" \
    "$(http -T - "$kv/large2" <"$T/large")" 204
ok "GET over HTTP/2 returns a large value unchanged" \
    sh -c 'curl -sf --http2-prior-knowledge "$1" |
    cmp - "$2"' _ "$kv/large2" "$T/large"
is "PUT of 3 MB returns 413" "$(head -c 3000000 /dev/zero |
    http -T - "$kv/large3")" 413
is "PUT of a key with percent-encoded bytes returns 204" \
    "$(http -X PUT -d x "$kv/a%20b%2F%ff")" 204
is "the gateway decodes percent-encoded bytes of a key" \
    "$(raftctl ls -j 'a b/' | jq -r .key_b64)" YSBiL/8=
is "a malformed percent-encoding returns 400" "$(http "$kv/a%2")" 400
# Test a plain put, and a put that raftd runs as a transaction.
put_zeroes() { # BYTES [MORE]
	{
		printf '{"key": "bGFyZ2U0", "value": "'
		head -c "$1" /dev/zero | base64 -w 0
		echo "\"${2-}}"
	} >"$T/put"
	http -d "@$T/put" "${kv%/v1/kv}/v3/kv/put"
}
is "an etcd put of 1 MiB returns 200" "$(put_zeroes 1048576)" 200
is "an etcd put of 1 MiB stores the whole value" \
    "$(raftctl get large4 | wc -c)" 1048576
for more in '' ', "prev_kv": true'; do
	is "an etcd put above 1 MiB returns 400$more" \
	    "$(put_zeroes 1048577 "$more")" 400
	is "an etcd put above 1 MiB returns the error of etcd$more" \
	    "$(jq -r .error "$T/body")" \
	    "etcdserver: request is too large"
done
etcd=${kv%/v1/kv}/v3/kv
long=$(printf '%4094s\377\377' '' | base64 -w 0)
ask() { # METHOD [MORE]: send a request for the longest possible key
	printf '{"key": "%s"%s}' "$long" "${2-}" >"$T/ask"
	curl -sf -d "@$T/ask" "$etcd/$1"
}
ask put ', "value": "bG9uZw=="' >"$T/put"
is "an etcd range finds the longest possible key" \
    "$(ask range | jq -r .count)" 1
is "an etcd deleterange deletes only the longest possible key" \
    "$(ask deleterange | jq -r .deleted)" 1
is "an etcd range at a future revision returns the error of etcd" \
    "$(curl -s -d '{"key": "YQ==",
    "revision": 99999, "serializable": true}' "$etcd/range" | jq -r .error)" \
    "etcdserver: mvcc: required revision is a future revision"
is "a GET request for an etcd method returns 405" "$(http "$etcd/range")" 405
like "the error for a GET request names POST" \
    "$(jq -r .message "$T/body")" "*POST*"
reads=$(seq 100 | sed 's/.*/{"request_range": {"key": "YQ=="}}/' | paste -sd,)
seq 11 | sed "s/.*/{\"request_txn\": {\"success\": [$reads]}}/" | paste -sd, |
    sed 's/^/{"success": [/; s/$/]}/' >"$T/ask"
is "an etcd txn with 1100 nested reads returns the error of etcd" \
    "$(curl -s -d "@$T/ask" "$etcd/txn" |
    jq -r .error)" "etcdserver: too many operations in txn request"
is "DELETE of a key returns 204" "$(http -X DELETE "$kv/large2")" 204
is "DELETE of a missing key returns 404" "$(http -X DELETE "$kv/large2")" 404

# ---- conditions -------------------------------------------------------------

is "PUT with the current ETag in If-Match returns 204" \
    "$(http -X PUT -H "If-Match: $rev" -d 2 \
    "$kv/greeting")" 204
is "PUT with an old ETag in If-Match returns 412" \
    "$(http -X PUT -H "If-Match: $rev" -d 3 "$kv/greeting")" 412
is "a refused PUT keeps the value" "$(curl -sf "$kv/greeting")" 2
is "PUT of an existing key with If-None-Match: * returns 412" \
    "$(http -X PUT -H 'If-None-Match: *' -d 3 \
    "$kv/greeting")" 412
is "PUT of an existing key with If-Match: * returns 204" \
    "$(http -X PUT -H 'If-Match: *' -d 4 "$kv/greeting")" 204
is "PUT of a missing key with If-Match: * returns 412" \
    "$(http -X PUT -H 'If-Match: *' -d 4 "$kv/new")" 412
is "DELETE with an old ETag in If-Match returns 412" \
    "$(http -X DELETE -H "If-Match: $rev" \
    "$kv/greeting")" 412
http "$kv/greeting" >"$T/status"
rev=$(field etag)
is "GET with the current ETag in If-None-Match returns 304" \
    "$(http -H "If-None-Match: $rev" "$kv/greeting")" 304
is "PUT with two If-Match headers returns 413" \
    "$(http -X PUT -H 'If-Match: "1"' -H 'If-Match: "2"' \
    -d 3 "$kv/greeting")" 413
is "PUT with an unknown parameter returns 400" \
    "$(http -X PUT -d 3 "$kv/greeting?tll=3s")" 400
is "PUT with a ttl returns 204" "$(http -X PUT -d x "$kv/short?ttl=300ms")" 204
is_gone() { [ "$(http "$kv/short")" = 404 ]; }
ok "a key with a ttl expires" wait_for 20 is_gone
lease=$(raftctl -o raw lease grant 59500ms)
is "the gateway rounds the TTL of an etcd lease up to seconds" \
    "$(curl -sf "${kv%/v1/kv}/v3/lease/keepalive" -d "{\"ID\": \"$lease\"}" |
	jq -r .result.TTL)" 60

# ---- listings ---------------------------------------------------------------

raftctl import - <<END >/dev/null
$(seq 2500 | sed 's|.*|{"key":"many/&","value":"v&"}|')
END
is "GET of a prefix returns 200" "$(http "$kv/many/")" 200
is "GET of a prefix lists all 2500 keys" \
    "$(jq -r .key "$T/body" | sort -u | wc -l)" 2500
is "GET of a prefix prints records like raftctl ls -j" \
    "$(head -n 1 "$T/body")" \
    "$(raftctl ls -j --limit 1 many/)"
is "GET of a prefix accepts limit, reverse and keys" \
    "$(curl -sf "$kv/many/?limit=3&reverse&keys" |
    jq -r .key | xargs)" "many/999 many/998 many/997"
is "GET with ?prefix accepts a prefix without a slash" \
    "$(curl -sf "$kv/many/100?prefix" | wc -l)" 11
is "DELETE of a path with a trailing slash returns 400" \
    "$(http -X DELETE "$kv/many/")" 400
is "PUT of a path with a trailing slash returns 400" \
    "$(http -X PUT -d x "$kv/many/")" 400
is "an unknown path returns 404" "$(http "${kv%/kv}")" 404
is "PATCH returns 405" "$(http -X PATCH "$kv/greeting")" 405

# A client of etcd may start a watch after the revision of a listing.  This test
# writes only one key, so the revision of each listing must be that of the key,
# although raftd returns the listing in three pages.
while curl -sf -X PUT -d x "$kv/many/~" >/dev/null; do :; done &
child $!
writer=$!
is_written() { raftctl get many/~ >/dev/null; }
ok "a background loop writes one key" wait_for 20 is_written
has_changed() { [ "$(raftctl get -j many/~)" != "$record" ]; }
for i in $(seq 10); do
	record=$(raftctl get -j many/~)
	wait_for 20 has_changed
	curl -sf "${kv%/v1/kv}/v3/kv/range" -d '{"key": "'"$(printf many/ |
	    base64)"'", "range_end": "'"$(printf many0 | base64)"'"}' |
	    jq -r '"\(.count) \(.header.revision) \(.kvs[-1].mod_revision)"'
done >"$T/lists"
kill "$writer"
ok "the key changes between the listings" \
    [ "$(sort -u "$T/lists" | wc -l)" -gt 2 ]
is "each listing returns its own revision" \
    "$(awk '$1 != 2501 || $2 != $3' "$T/lists")" ""

# ---- watching ---------------------------------------------------------------

curl -sf -m 60 -H "If-None-Match: $rev" "$kv/greeting?wait=50s" >"$T/next" &
child $!
waiting=$!
curl -sfN -m 60 -H 'Accept: text/event-stream' \
    "$kv/greeting?since=0" >"$T/events" &
child $!
ok "an event stream starts with past changes" \
    wait_for 20 grep -q '"value":"hello"' \
    "$T/events"
ok "a waiting GET returns nothing before a change" [ ! -s "$T/next" ]
http -X PUT -d news "$kv/greeting" >"$T/status"
is "PUT of a watched key returns 204" "$(cat "$T/status")" 204
new=$(field etag | tr -d '"')
ok "a waiting GET ends after a change" wait_for 20 gone "$waiting"
is "a waiting GET returns the new value" "$(cat "$T/next")" news
ok "the event stream contains the new value" \
    wait_for 20 grep -q '"value":"news"' "$T/events"
ok "the event id is the revision of the change" grep -qx "id: $new" "$T/events"
is "a waiting GET returns 304 after its timeout" \
    "$(http -H "If-None-Match: \"$new\"" \
    "$kv/greeting?wait=100ms")" 304

# Stop a client for longer than a busy gateway waits.  Meanwhile, cause more
# events than the gateway buffers for one client.
gateway3=http://$(gateway_of 3)
curl -sSN "$gateway3/v3/watch" >"$T/slow" 2>&1 -d '{"create_request":
    {"key": "'"$(printf slow/ | base64)"'", "range_end":
    "'"$(printf slow0 | base64)"'"}}' &
slow=$!
child "$slow"
ok "a watch through the etcd API starts" wait_for 20 grep -q created "$T/slow"
kill -s STOP "$slow"
stopped=$(date +%s)
for i in $(seq 20); do
	head -c 400000 /dev/urandom | curl -sf -T - "$gateway3/v1/kv/slow/$i" ||
	    echo "$i failed"
done >"$T/puts"
is "20 large puts succeed while the watching client is stopped" \
    "$(cat "$T/puts")" ""

# ---- the gateway dies -------------------------------------------------------

# Print the id of the gateway process that raftd started.
gateway_pid() { # ID
	pgrep -x -P "$(pid_of "$1")" raftd-gateway
}
serves() { curl -sf -m 5 "$kv/greeting" | grep -q news; }
old=$(gateway_pid 1)
kill -s KILL "$old"
ok "raftd starts a new gateway on the same address" wait_for 20 serves
ok "the new gateway is another process" [ "$(gateway_pid 1)" != "$old" ]
is "raftd serves requests after the death of its gateway" \
    "$(raftctl -s "$(client_of 1)" get greeting)" news
old=$(gateway_pid 1)
raftlab kill 1
ok "the gateway exits when its server dies" wait_for 20 gone "$old"
raftlab start 1

# ---- limits -----------------------------------------------------------------

kv=http://$(gateway_of 2)/v1/kv
is "a header of 40000 bytes returns 413" \
    "$(head -c 40000 /dev/zero | tr '\0' a |
    xargs -I{} curl -sS -o "$T/body" -w '%{http_code}' -H "X: {}" "$kv/k")" 413
is "a request with two body lengths returns 400" \
    "$(http -X PUT -H 'Content-Length: 1' \
    -H 'Transfer-Encoding: chunked' -d x "$kv/k")" 400

# ---- TLS --------------------------------------------------------------------

(
	cd "$T" || exit
	authority ca
	certificate ca server IP:127.0.0.1
	certificate ca web IP:127.0.0.1
) >"$T/openssl" 2>&1
server() { # NAME ARGUMENTS
	server=$1
	shift
	raftd -n 1 -d "$T/$server" -p "unix:$T/$server.p" \
	    --bootstrap "1=unix:$T/$server.p" "$@" 2>>"$T/log" &
	child $!
}
# Root has all rights without a line in the file.  Other users need a line.
me="uid:$(id -u) admin"
printf '%s\n' "$me" 'cn:web write * site/' >"$T/web"
server tls --access "$T/web" --gateway 127.0.0.1:0 --client-tls-ca "$T/ca.pem" \
    --client-tls-cert "$T/server.pem" --client-tls-key "$T/server.key"
mine="raftctl -t 10s -s $T/tls/raftd.sock"
ok "a server with TLS certificates starts" $mine put site/k v
kv=https://$($mine status -j | jq -r .gateway)/v1/kv
web="--cacert $T/ca.pem --cert $T/web.pem --key $T/web.key"
# shellcheck disable=SC2086 # split into words
{
	is "the gateway serves HTTP/2 over TLS" \
	    "$(curl -sf $web -w ' %{http_version}' \
	    "$kv/site/k")" "v 2"
	is "the gateway serves HTTP/1.1 over TLS" \
	    "$(curl -sf --http1.1 $web "$kv/site/k")" v
	is "a certificate can put a key within its prefix" \
	    "$(http $web -X PUT -d x "$kv/site/k")" 204
	is "a certificate cannot put a key outside its prefix" \
	    "$(http $web -X PUT -d x "$kv/k")" 403
}
# curl notices the refusal while it connects, sends or reads.
shut_out() {
	answer=$(curl -sS -o "$T/shut" -w '%{http_code}' "$@")
	status=$?
	note "curl: $status"
	[ "$answer" = 000 ] && [ $status -ne 0 ] && [ $status -ne 7 ]
}
ok "the gateway refuses a client without a certificate" \
    shut_out --cacert "$T/ca.pem" \
    "$kv/site/k"
is "the gateway refuses plain HTTP on its TLS port" \
    "$(http "http${kv#https}/site/k")" 400

# ---- access rights ----------------------------------------------------------

cat >"$T/access" <<END
$me
* read 1 public/
* write 1 public/box/
END
server rights --access "$T/access" --gateway 127.0.0.1:0 -c "unix:$T/s" \
    -c 127.0.0.1:0
mine="raftctl -t 10s -s $T/s"
ok "an administrator can put a public key" $mine put public/k v
ok "an administrator can put a secret key" $mine put secret v
kv=http://$($mine status -j | jq -r .gateway)/v1/kv
is "a client without a name can get a public key" "$(curl -sf "$kv/public/k")" v
is "a client without a name cannot get a secret key" "$(http "$kv/secret")" 403
is "a client without a name cannot list all keys" "$(http "$kv/")" 403
is "a client without a name cannot put a read-only key" \
    "$(http -X PUT -d x "$kv/public/k")" 403
is "a client without a name can put a key with a write right" \
    "$(http -X PUT -d x "$kv/public/box/k")" 204
read_key() { # KEY: print the statuses of a Range and of a Txn with that Range
	set -- "$(jq -nc --arg key "$1" '{key: ($key | @base64)}')" "${kv%/v1/kv}"
	echo "$(http -d "$1" "$2/v3/kv/range")" \
	    "$(http -d "{\"success\": [{\"request_range\": $1}]}" "$2/v3/kv/txn")"
}
is "etcd's reads need the right for the key, also for a reader's position" \
    "$(read_key public/k), $(read_key secret), $(read_key public@reader)" \
    "200 200, 403 403, 403 403"
if rpc_python=$(find_python msgpack); then
	like "a TCP client cannot claim another user id" "$("$rpc_python" \
	    "$top/tests/common/rpc.py" \
	    "$($mine status -j | jq -r '.client[1]')" call hello \
	    '[{"who": "uid:0"}]' 2>&1)" "*DENIED*"
else
	skip "a TCP client cannot claim another user id" "there is no msgpack"
fi
must_fail "raftd refuses --gateway on all addresses of the host" 78 \
    raftd -n 1 -d "$T/e" \
    -p "unix:$T/p" --gateway 0.0.0.0:0 --check-config

# ---- canceled calls ---------------------------------------------------------

gateway=$(gateway_of 1)
taken_back() { # HOW MANY [CLIENTS THAT LEAVE]
	"$python" "$top/tests/interop/etcd/http2_resets.py" "$gateway" "$@"
}
is "the gateway answers new calls after 3000 canceled calls" \
    "$(taken_back 3000)" "answered 10 denied 0"
# Canceled calls use memory until raftd responds, so the gateway refuses calls
# beyond a limit.
raftlab pause 1
is "the gateway answers new calls while raftd is paused" \
    "$(taken_back 70000)" "answered 10 denied 0"
raftlab resume 1
ok "the gateway serves after raftd continues" \
    wait_for 60 curl -sf -m 20 -X PUT -d x \
    "http://$gateway/v1/kv/before"
raftlab pause 1
ok "clients can disconnect with 8000 open calls" taken_back 8000 9
is "open calls of old clients do not close a new connection" "$(taken_back 1)" \
    "answered 10 denied 0"
raftlab resume 1
ok "the gateway serves after its clients have disconnected" \
    wait_for 60 curl -sf -m 20 -X PUT -d x \
    "http://$gateway/v1/kv/after"

# ---- the stopped client -----------------------------------------------------

is_late() { [ $(($(date +%s) - stopped)) -gt 33 ]; }
ok "the client stays stopped for more than 33 s" wait_for 60 is_late
kill -s CONT "$slow"
has_all() { [ "$(grep -c '"events"' "$T/slow")" -eq 20 ]; }
ok "the stopped client receives all 20 events" wait_for 60 has_all
is "the stopped client receives the events in order" \
    "$(jq -r '.result.events[]?.kv.key | @base64d' "$T/slow" |
    xargs)" "$(seq -f slow/%g 20 | xargs)"

# ---- members ----------------------------------------------------------------

raftctl -t 30s wait healthy
members=http://$(gateway_of 1)/v3/cluster/member
change() { # OPERATION ID
	http "$members/$1" -d "{\"ID\": \"$2\"}"
}
is "removal of an unknown member returns 404" "$(change remove 9)" 404
is "removal of an unknown member returns the error of etcd" \
    "$(jq -r .error "$T/body")" \
    "etcdserver: member not found"
raftctl -t 20s demote -w 3
raftctl -t 20s wait healthy # only a learner that is in sync can be promoted
is "promotion of a learner returns 200" "$(change promote 3)" 200
is "the response to a promotion lists all members as voters" \
    "$(jq -c '[.members[] | .isLearner]' "$T/body")" \
    '[null,null,null]'
is "promotion of a voter returns 412" "$(change promote 3)" 412
is "promotion of a voter returns the error of etcd" \
    "$(jq -r .error "$T/body")" \
    "etcdserver: can only promote a learner member"
is "removal of a member returns 200" "$(change remove 3)" 200
is "removal of a member leaves the other two" \
    "$(raftctl members -j | jq .id | xargs)" "1 2"

# ---- requests from Kubernetes -----------------------------------------------

at=http://$(gateway_of 1)
# kubeadm 1.34 refuses versions below 3.5.24.  Its API server requests no watch
# progress from versions below 3.5.13.
version=$(curl -sf "$at/version" | jq -r .etcdserver)
is "the etcd version is at least 3.5.24: $version" \
    "$(printf '3.5.24\n%s\n' "$version" | sort -V | head -n 1)" 3.5.24
size=$(curl -sf "$at/v3/maintenance/status" -d '{}' | jq -r .dbSize)
ok "the database size is known before the first snapshot" \
    [ "$size" -gt 1400000 ]
is "/readyz returns 200 on a healthy server" \
    "$(http "$at/readyz") $(cat "$T/body")" "200 ok"
raftlab stop 2
wait_for 30 status_shows '.id == 1 and .leader == null' -s "$(client_of 1)"
is "/readyz returns 503 without a majority" "$(http "$at/readyz")" 503
is "/livez returns 200 without a majority" \
    "$(http "$at/livez") $(cat "$T/body")" "200 ok"
is "/health reports the missing leader" \
    "$(http "$at/health") $(jq -r .reason "$T/body")" "503 RAFT NO LEADER"
is "/health?serializable=true returns 200 without a majority" \
    "$(http "$at/health?serializable=true")" 200
is "/readyz returns 200 without a majority if that check is excluded" \
    "$(http "$at/readyz?exclude=linearizable_read")" 200
# A quick 503 lets the client try another server instead of waiting for 7 s.
refuses_soon() {
	[ "$(http -m 2 "$at/v3/kv/put" -d '{"key": "YQ=="}')" = 503 ]
}
ok "a put without a leader returns 503 within 2 s" wait_for 60 refuses_soon

end
