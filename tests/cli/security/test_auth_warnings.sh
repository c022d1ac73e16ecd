#!/bin/sh
# test_auth_warnings.sh: the warnings about output that contains the secrets of
# etcd's authentication, and about client ports that bypass it.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 1
peers="1=unix:$T/p1,2=unix:$T/p2,3=unix:$T/p3"
serve() { # ID OPTION...
	id=$1
	shift
	raftd -n "$id" -d "$T/d$id" -p "unix:$T/p$id" --bootstrap "$peers" \
	    --client "unix:$T/c$id" "$@" 2>>"log$id" &
	server=$!
	child $server
}
# Wait until exactly these servers have a warning in their status.  Succeed if
# doctor then warns of the same servers.
warned() { # SERVERS
	wait_for 30 statuses_show "length == 3 and all(.ok and .ready) and
	    (map(select(.warnings | any(test(\"admits everybody\"))) |
	    \"server \(.id) true;\") | join(\"\")) == \"$1\"" || return
	[ "$(patient -t 10s doctor -j |
	    jq -j 'select(.detail | test("admits everybody")) |
		"\(.what) \(.ok);"')" = "$1" ]
}
logged() { # ID COUNT
	[ "$(grep -c 'level=warn.*event=auth.open_port' "log$1")" = "$2" ]
}
call() { # PATH BODY [TOKEN]
	curl -sf -m 30 -H "Authorization: ${3-}" "$url/v3/auth/$1" -d "$2"
}
root='{"name": "root", "password": "secret"}'
printf '%s\n' "uid:$(id -u) admin" '* write jobs' >access
export RAFT_ENDPOINTS="$T/c1,$T/c2,$T/c3"
serve 1 --gateway 127.0.0.1:0 --client 127.0.0.1:0
export RAFT_AUTH_EXEMPT='*'
serve 2 --client 127.0.0.1:0
open=$server
serve 3 --client 127.0.0.1:0 --access "$T/access"
guarded=$server
raftctl -t 30s wait healthy >/dev/null
url=http://$(raftctl -t 10s -s "$T/c1" status -j | jq -r .gateway)

raftctl -t 20s put fruit apple >/dev/null
raftsnap save plain >/dev/null
is "an export without users has no warning" \
    "$(raftsnap export plain 2>&1 >/dev/null)" ""
call user/add "$root" >/dev/null
call user/grant '{"user": "root", "role": "root"}' >/dev/null
ok "users alone cause no warning about ports" warned ""
call enable '{}' >/dev/null
ok "doctor names the member whose port is open" warned "server 2 true;"
ok "that member logs the warning once" wait_for 30 logged 2 1
like "the warning names the port and says what to do" "$(cat log2)" \
    "*port 127.0.0.1:[1-9]*remove the setting 'auth-exempt'*"
tcp_of() { # ID
	raftctl -t 30s -s "$T/c$1" status -j |
	    jq -r '.client[] | select(startswith("unix:") | not)'
}
ok "the exemption keeps a port open" raftctl -t 30s -s "$(tcp_of 2)" get fruit
must_fail "by default, a port without TLS is closed" 77 \
    raftctl -t 30s -s "$(tcp_of 1)" get fruit
like "the error names the steps" "$(cat "$T/err")" "*Unix socket*auth-exempt*"
must_fail "an exemption must name a client" 78 \
    raftd -n 4 -d "$T/d4" --auth-exempt admin --check-config

echo '* read * public/' >>access
kill -s HUP $guarded
ok "a reload can open a port" warned "server 2 true;server 3 true;"
ok "the log names the rule" wait_for 30 grep -q "open_port.*rules for '\*'" log3
echo "uid:$(id -u) admin" >access
kill -s HUP $guarded
ok "a reload can protect a port" warned "server 2 true;"

kill $open
wait $open
serve 2 --client 127.0.0.1:0
open=$server
ok "a server warns again after a restart" wait_for 30 logged 2 2

raftsnap save backup >/dev/null
raftsnap cat backup raftkit/etcd/auth >users
ok "raftsnap cat prints the users on request" grep -aqF '$y$' users
for command in 'ls -j' export; do
	# shellcheck disable=SC2086 # words
	raftsnap $command backup >output 2>/dev/null
	is "raftsnap $command omits the secrets" "$(jq -c 'select(.key |
	    test("auth")) | [.value, .value_b64, .omitted]' output)" '["",null,true]'
done
jq -c '{key, value}' output >filtered
for file in output filtered; do
	must_fail "raftsnap import does not drop the users of '$file'" 65 \
	    raftsnap import $file imported
	like "the error names the option" "$(cat "$T/err")" '*--secrets*'
done
ok "raftctl import accepts the placeholder" raftctl import output
raftsnap export --secrets backup >output
raftsnap import output imported >/dev/null
raftsnap cat imported raftkit/etcd/auth >output 2>/dev/null
ok "an import of the export keeps the users" cmp users output
is "other keys and the list of names have no warning" \
    "$({ raftsnap ls backup && raftsnap ls -j backup fruit &&
	raftsnap cat backup fruit; } 2>&1 >/dev/null)" ""
for words in dump "dump -o raw" "tail -n 99" export "export --history"; do
	# shellcheck disable=SC2086 # several arguments
	is "raftwal $words prints the users only with --secrets" "$(
	    raftwal -d d1 $words 2>err | grep -ac raftkit/etcd/auth
	    grep -c -e --secrets err
	    raftwal -d d1 --secrets $words | grep -ac -m 1 raftkit/etcd/auth
	)" "$(printf '0\n1\n1')"
done
is "other entries have no warning" \
    "$(raftwal -d d1 dump --to 2 2>&1 >/dev/null)" ""

call disable '{}' "$(call authenticate "$root" | jq -r .token)" >/dev/null
ok "the warning ends with authentication" warned ""

{
	raftctl cert init
	raftctl cert server 2 127.0.0.1
} >certs.log 2>&1
kill $open
wait $open
serve 2 --client 127.0.0.1:0 --client-tls-ca "$T/certs/2/client-ca.pem" \
    --client-tls-cert "$T/certs/2/server.pem" \
    --client-tls-key "$T/certs/2/server.pem"
raftctl -t 30s wait healthy >/dev/null
echo '* read' >>access
kill -s HUP $guarded
call enable '{}' >/dev/null
ok "a port that needs certificates has no warning" warned "server 3 true;"
ok "protected servers log no warning" eval 'logged 1 0 && logged 2 2'
end
