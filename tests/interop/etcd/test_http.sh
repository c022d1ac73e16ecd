#!/bin/sh
# test_http.sh: connections, headers, event streams and content types of the
# gateway's HTTP server, and the health service of gRPC.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python socket)
if [ -z "$python" ]; then
	skip "HTTP clients other than curl" "python3 is missing"
	end
fi
lab -n 1 -- --gateway 127.0.0.1:0
ok "the server is up" raftctl -t 20s wait healthy
at=$(raftctl status -j | jq -r .gateway)
raw() { # CASE
	"$python" "$top/tests/interop/etcd/http_raw.py" "$at" "$1" 2>&1
}

# ---- the connection ---------------------------------------------------------

head -c 900000 /dev/zero | raftctl put raw -
is "get on a half-closed connection returns the value" "$(raw get)" 200:900000
is "put on a half-closed connection returns status 204" "$(raw put)" 204:0
like "two pipelined requests get two responses" "$(raw two)" "200:9 200:*"
is "an incomplete request gets no response" "$(raw part)" nothing
is "a get with ?wait= ends when the client closes its side" \
    "$(raw wait)" nothing
is "HTTP/1.0 keeps the connection with Connection: Keep-Alive" "$(raw old)" \
    "200 keep-alive 200 keep-alive"
is "the server closes the connection for 'Connection: TE, close'" \
    "$(raw list)" "200 closed"
is "HEAD of a quiet event stream does not delay the next request" \
    "$(raw head)" "200 200"

# ---- headers ----------------------------------------------------------------

status() { # CURL'S ARGUMENTS
	curl -sS -m 20 -o "$T/body" -w '%{http_code}' "$@" 2>&1
}
long=$(head -c 20000 /dev/zero | tr '\0' a)
for version in --http1.1 --http2-prior-knowledge; do
	for path in v1/kv/raw v1/kv/none v1/kv/ 'v1/kv/raw?x' health readyz \
	    version metrics; do
		curl -sS -m 20 $version -o /dev/null -D - "http://$at/$path"
	done >"$T/heads"
	is "no response may be cached: $version" \
	    "$(grep -c '^cache-control: no-store' "$T/heads")" 8
	is "a repeated Accept header is allowed: $version" "$(status $version \
	    -H 'Accept: text/plain' -H 'Accept: */*' "http://$at/v1/kv/raw")" 200
	is "a repeated If-Match header returns 413: $version" \
	    "$(status $version \
	    -H 'If-Match: "1"' -H 'If-Match: "2"' "http://$at/v1/kv/raw")" 413
	is "a path of 20000 bytes returns 413: $version" \
	    "$(status $version "http://$at/v1/kv/$long")" 413
	is "a compressed value returns 415: $version" "$(seq 200000 | gzip |
	    status $version -H 'Content-Encoding: gzip' -T - \
		"http://$at/v1/kv/packed")" 415
done
must_fail "a compressed value is not stored" 1 raftctl get packed
is "a compressed request of an etcd client returns 415" "$(echo {} | gzip |
    status -H 'Content-Encoding: gzip' --data-binary @- \
	"http://$at/v3/maintenance/status")" 415
is "the content encoding 'Identity' is accepted" "$(status -X PUT -d x \
    -H "Content-Encoding: Identity" "http://$at/v1/kv/packed")" 204

is "OPTIONS over HTTP/1.0, as haproxy sends it, returns 204" \
    "$(status --http1.0 -X OPTIONS "http://$at/")" 204
for site in cross-site same-origin; do
	is "only same-origin writes of a browser are allowed: $site" "$(status \
	    -H "Sec-Fetch-Site: $site" -H 'Content-Type: text/plain' \
	    -d '{"key": "cGFnZQ=="}' "http://$at/v3/kv/put")" \
	    "$([ $site = cross-site ] && echo 403 || echo 200)"
done
from_page() { # ORIGIN [CURL'S ARGUMENTS]
	origin=$1
	shift
	status -H 'Host: db.localhost:2379' -H "Origin: $origin" "$@" \
	    -d '{"key": "cGFnZQ=="}' "http://$at/v3/kv/put"
}
for version in --http1.1 --http2-prior-knowledge; do
	is "only a page of the same host can write: $version" \
	    "$(for origin in http://other.example null http://db.localhost.org \
		http://db http://DB.localhost:8080; do
		from_page $origin $version
		echo
	done | paste -sd ' ')" "403 403 403 403 200"
done
is "a page can write through a proxy that sends X-Forwarded-Host" \
    "$(from_page http://www.example -H 'X-Forwarded-Host: www.example')" 200
is "the target of a request can be an absolute URL" \
    "$(status --request-target 'http://db.example/v1/kv/page?read=lease' \
    "http://$at/")" 200
is "the host in an absolute URL replaces the header Host" \
    "$(from_page http://db.localhost \
    --request-target http://other.localhost/v3/kv/put)" 403
by_name() { # HOST [CURL'S ARGUMENTS]
	host=$1
	shift
	printf '%s ' "$(status -H "Host: $host" "$@" "http://$at/v1/kv/page")"
}
browser='Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/128.0'
is "a browser cannot use a foreign name that points to the server" "$(
	by_name evil.example -A "$browser"
	by_name evil.example -H 'Accept-Language: *' -H 'Connection: keep-alive'
	by_name evil.example -A "$browser" -H 'X-Forwarded-Host: localhost'
	by_name evil.example -X PUT -H 'Origin: http://evil.example'
	by_name 127.0.0.1.evil.example -A "$browser"
	by_name evillocalhost -A "$browser")" "403 403 403 403 403 403 "
is "a browser can use an address, localhost, and any name with HTTPS" "$(
	by_name 192.0.2.1:2379 -A "$browser"
	by_name '[::1]:2379' -A "$browser"
	by_name localhost -A "$browser"
	by_name db.example -A "$browser" -H 'Sec-Fetch-Site: same-origin')" \
    "200 200 200 200 "
is "curl, PowerShell, Deno, Qt and Node.js can use any name" "$(
	by_name db.example
	by_name db.example -A 'Mozilla/5.0 (Linux) PowerShell/7.4'
	by_name db.example -H 'Accept-Language: *'
	by_name db.example -H 'Accept-Language: en,*' -H 'Connection: Keep-Alive'
	by_name db.example -H 'Accept-Language: *' -H 'Connection: keep-alive' \
	    -H 'Sec-Fetch-Mode: cors')" "200 200 200 200 200 "
is "a monitor that poses as a browser can check the health by any name" \
    "$(status -H 'Host: db.example' -A "$browser" "http://$at/health")" 200

# ---- events -----------------------------------------------------------------

events() { # CURL'S ARGUMENTS
	curl -sSN -H 'Accept: text/event-stream' "$@" "http://$at/v1/kv/news"
}
events -D "$T/head" >"$T/events" &
child $!
reader=$!
id_of() { sed -n 's/^id: //p' "$T/events" | tail -n 1; }
has_id() { [ -n "$(id_of)" ]; }
ok "an event stream sends an id before the first event" wait_for 20 has_id
like "an event stream forbids caching and buffering by proxies" \
    "$(tr -d '\r' <"$T/head" |
    xargs)" "*cache-control: no-store *x-accel-buffering: no*"
kill $reader
last=$(id_of)
raftctl put news missed
# Use a new file, because the first curl may still write to the old one.
events -m 60 -H "Last-Event-ID: $last" >"$T/missed" 2>"$T/curl" &
child $!
ok "a client that reconnects with Last-Event-ID gets missed events" \
    wait_for 20 grep -q '"value":"missed"' "$T/missed"

# ---- JSON streams -----------------------------------------------------------

is "a JSON watch reads messages as they arrive" "$(raw watches)" 2
lease=$(raftctl -o raw lease grant 60s)
renew() { # BODY
	curl -s -m 20 -d "$1" "http://$at/v3/lease/keepalive" |
	    jq -r '.message // .result.ID' | cut -d : -f 1 | paste -sd ' '
}
is "a JSON stream gets a response for each message" \
    "$(renew "{\"ID\": \"$lease\"}{\"ID\": 7} {\"ID\": 8} ")" "$lease 7 8"
like "a JSON stream reports an incomplete last message" \
    "$(renew '{"ID": 7} {"ID": 8')" "*invalid JSON"
like "a JSON stream reports text that is not a message" \
    "$(renew '{"ID": 7}, {"ID": 8}')" "*invalid JSON"
is "a unary JSON call refuses a second message" \
    "$(status -d '{} {}' "http://$at/v3/maintenance/status")" 400

# ---- content types ----------------------------------------------------------

raftctl put targets '[]'
type_for() { # ACCEPT
	curl -sS -m 20 -o "$T/body" -w '%{content_type}' -H "Accept: $1" \
	    "http://$at/v1/kv/targets"
}
is "a value has the type application/json if the client accepts it" \
    "$(type_for application/json)" application/json
is "a value never has the type text/html" "$(type_for text/html)" \
    application/octet-stream

# ---- gRPC -------------------------------------------------------------------

# Print the response in hexadecimal and the gRPC status.
grpc() { # SERVICE/METHOD [CURL'S ARGUMENTS]
	method=$1
	shift
	curl -sS -m 5 --http2-prior-knowledge -D "$T/head" -o "$T/body" \
	    -H 'Content-Type: application/grpc' "$@" "http://$at/$method" \
	    2>"$T/curl"
	echo "$(od -An -tx1 "$T/body" | xargs)" \
	    "$(tr -d '\r' <"$T/head" | sed -n 's/^grpc-status: //p')"
}
printf '\0\0\0\0\0' >"$T/server"
printf '\0\0\0\0\3\12\1x' >"$T/service"
is "the gRPC health check returns SERVING" "$(grpc grpc.health.v1.Health/Check \
    --data-binary "@$T/server")" "00 00 00 00 02 08 01 0"
is "the health check of an unknown service returns NOT_FOUND" \
    "$(grpc grpc.health.v1.Health/Check \
    --data-binary "@$T/service")" " 5"
is "Authenticate returns FAILED_PRECONDITION" "$(grpc \
    etcdserverpb.Auth/Authenticate --data-binary "@$T/server")" " 9"
curl -sSN -m 60 --http2-prior-knowledge -H 'Content-Type: application/grpc' \
    --data-binary "@$T/server" "http://$at/grpc.health.v1.Health/Watch" \
    >"$T/watch" 2>"$T/watch.err" &
child $!
has_told() { [ "$(od -An -tx1 "$T/watch" | xargs)" = "$1" ]; }
well="00 00 00 00 02 08 01" ill="00 00 00 00 02 08 02"
ok "a gRPC health watch reports SERVING first" wait_for 20 has_told "$well"
raftlab pause 1
ok "a gRPC health watch reports NOT_SERVING for a paused server" \
    wait_for 20 has_told "$well $ill"
events -m 50 -w '%{http_code}' -H 'Last-Event-ID: 1' >"$T/back" 2>"$T/curl" &
child $!
back=$!
ok "an event stream of a paused server ends with a response" \
    wait_for 50 gone $back
is "a paused server's event stream has status 200, so browsers reconnect" \
    "$(xargs <"$T/back")" ": 200"
raftlab resume 1
ok "a gRPC health watch reports SERVING after the server resumes" \
    wait_for 20 has_told "$well $ill $well"

end
