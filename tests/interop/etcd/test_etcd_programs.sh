#!/bin/sh
# test_etcd_programs.sh: existing HTTP and etcd clients and proxies work with
# raftd --gateway, some of them while servers are killed.
# long: needs many clients and proxies
# seconds: 600 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

python=$(find_python socket)
if [ -z "$python" ]; then
	skip "programs for etcd and the web" "python3 is missing"
	end
fi
# Keep the ports bound, so that the kernel does not give them to other tests.
# A server that sets SO_REUSEADDR can still listen on them.
"$python" -c 'import socket, time
all = [socket.socket() for _ in range(6)]
for s in all:
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    s.bind(("127.0.0.1", 0))
print(*[s.getsockname()[1] for s in all], flush=True)
time.sleep(600)' >"$T/ports" &
child $!
wait_for 20 grep -qE '^([0-9]+ ){5}[0-9]+$' "$T/ports"
# shellcheck disable=SC2046 # numbers
set -- $(cat "$T/ports")
endpoints=127.0.0.1:$1,127.0.0.1:$2,127.0.0.1:$3
plain=127.0.0.1:$4 grpc=127.0.0.1:$5 balanced=127.0.0.1:$6
server() { # ID PORT
	raftd -n "$1" -d "$T/$1" -c "unix:$T/c$1" -p "unix:$T/p$1" \
	    --bootstrap "1=unix:$T/p1" --bootstrap "2=unix:$T/p2" \
	    --bootstrap "3=unix:$T/p3" --gateway "127.0.0.1:$2" 2>>"$T/$1.log" &
	child $!
	eval "server$1=$!"
}
server 1 "$1"
server 2 "$2"
server 3 "$3"
RAFT_ENDPOINTS=unix:$T/c1,unix:$T/c2,unix:$T/c3
export RAFT_ENDPOINTS
ok "the cluster becomes healthy" raftctl -t 30s wait healthy
kv=http://127.0.0.1:$1/v1/kv

# ---- HTTP clients -----------------------------------------------------------

# Check that PROGRAM is installed, or skip its checks.
has() { # PROGRAM PACKAGE
	command -v "$1" >/dev/null && return
	skip "$1" "$2 is not installed"
	return 1
}
if has http httpie; then
	http --ignore-stdin -b --raw=httpie PUT "$kv/web" >"$T/out" 2>&1
	is "HTTPie puts and gets a value" \
	    "$(http --ignore-stdin -b "$kv/web")" httpie
fi
if has wget wget; then
	wget -q -O "$T/out" --method=PUT --body-data=wget "$kv/web"
	is "wget puts and gets a value" "$(wget -q -O - "$kv/web")" wget
fi
if has ab apache2-utils; then
	is "ApacheBench reuses its connections for 1000 requests" \
	    "$(timeout 20 ab -q -k -n 1000 \
	    -c 10 "$kv/web" | sed -n 's/^Keep-Alive requests: *//p')" 1000
fi
if has h2load nghttp2-client; then
	like "h2load succeeds with 1000 requests over HTTP/2" \
	    "$(timeout 20 h2load -n 1000 -c 10 -m 10 "$kv/web")" \
	    "*1000 succeeded*"
fi
web=$(find_python httpx,h2,requests)
if [ -n "$web" ]; then
	is "requests and httpx (HTTP/2) put and get a value" \
	    "$("$web" -c 'import sys
import httpx, requests
key = sys.argv[1]
requests.put(key, data=(b"x" * 1000 for _ in range(9)))
with httpx.Client(http1=False, http2=True) as c:
    print(len(c.get(key).content), c.put(key, content=b"y").status_code)' \
	    "$kv/web")" "9000 204"
else
	skip "requests and httpx (HTTP/2) put and get a value" \
	    "python3-requests, python3-httpx, python3-h2 are not installed"
fi
gw=$(find_python etcd3gw)
if [ -n "$gw" ]; then
	is "etcd3gw, OpenStack's client, uses keys, a lease, a lock, a watch" \
	    "$(timeout 60 "$gw" \
	    "$top/tests/interop/etcd/etcd_gw.py" "$1" 2>&1 | xargs)" \
	    "v False True True 1 True [] True False True True news"
else
	skip "etcd3gw" "python3-etcd3gw is not installed"
fi

# ---- proxies ----------------------------------------------------------------

etcd_through() { # ADDRESS
	ETCDCTL_API=3 etcdctl --endpoints "$1" put through "$1" &&
	    [ "$(raftctl get through)" = "$1" ]
}
reads() { curl -sf "http://$1/v1/kv/web"; }
if has nginx nginx; then
	mkdir "$T/nginx"
	cat >"$T/nginx/conf" <<END
daemon off; master_process off; pid $T/nginx/pid; error_log $T/nginx/log; events {}
http {
	access_log off;
	client_body_temp_path $T/nginx/1; proxy_temp_path $T/nginx/2;
	fastcgi_temp_path $T/nginx/3; uwsgi_temp_path $T/nginx/4;
	scgi_temp_path $T/nginx/5;
	upstream raft {
		server 127.0.0.1:$1; server 127.0.0.1:$2; server 127.0.0.1:$3;
		keepalive 4;
	}
	server { listen $plain; location / { proxy_pass http://raft; } }
	server { listen $grpc http2; location / { grpc_pass grpc://raft; } }
}
END
	nginx -c "$T/nginx/conf" >"$T/nginx/out" 2>&1 &
	child $!
	ok "nginx forwards a get" \
	    wait_for 20 reads "$plain" || show "$T/nginx/out"
	: >"$T/live"
	curl -sN -H 'Accept: text/event-stream' "http://$plain/v1/kv/live" \
	    >"$T/live" &
	child $!
	ok "nginx forwards the start of an event stream" \
	    wait_for 20 grep -q '^id: ' "$T/live"
	raftctl put live now
	ok "nginx forwards an event without a delay" \
	    wait_for 5 grep -q now "$T/live"
	! has etcdctl etcd-client ||
	    ok "nginx forwards gRPC calls of etcdctl" etcd_through "$grpc"
fi
haproxy=
if has haproxy haproxy; then
	haproxy=1
	cat >"$T/haproxy" <<END
defaults
	mode http
	timeout connect 2s
	timeout client 1m
	timeout server 1m
listen raft
	bind $balanced
	option httpchk GET /health
	default-server check inter 100ms fall 1 rise 1
	server a 127.0.0.1:$1
	server b 127.0.0.1:$2
	server c 127.0.0.1:$3
END
	haproxy -db -f "$T/haproxy" >"$T/haproxy.out" 2>&1 &
	child $!
	ok "haproxy forwards a get" wait_for 20 reads "$balanced" ||
	    show "$T/haproxy.out"
fi

# ---- servers are killed -----------------------------------------------------

if npm_packages; then
	timeout 400 node "$top/tests/interop/etcd/etcd3.js" \
	    "$endpoints" 240 >"$T/js" 2>"$T/js.err" &
	client=$!
	child $client
	writes() { raftctl get js/n; }
	# Node.js needs seconds of processor time to load the client.
	ok "npm's etcd3 writes a key" wait_for 120 writes
	for id in 1 2 3; do
		eval "kill -s KILL \$server$id"
		if [ -n "$haproxy" ]; then
			ok "haproxy forwards a get after server $id is killed" \
			    wait_for 10 reads "$balanced"
		fi
		eval "server $id \$$id"
		raftctl -t 20s wait healthy
	done
	raftctl -t 20s put js/stop now
	wait $client
	is "npm's etcd3 keeps its events and lease while servers are killed" \
	    "$(jq -c 'select(.writes >= 100) | del(.writes)' "$T/js")" \
	    '{"missed":0,"ordered":true,"lost":0,"lease":"held"}' ||
	    show "$T/js" "$T/js.err"
else
	skip "npm's etcd3" "it is not installed"
fi
end
