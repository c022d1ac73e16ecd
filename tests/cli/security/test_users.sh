#!/bin/sh
# test_users.sh: raftctl user, and etcd clients that have a password instead of
# a certificate.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 1
cat >access <<END
uid:$(id -u) admin
cn:root     admin
cn:writer   write
login:web   write * web/
login:root  read
END
{
	raftctl cert init
	raftctl cert server 1 127.0.0.1
	raftctl cert client root
	raftctl cert client writer
} >certs.log 2>&1
server=
serve() { # OPTION...
	[ -z "$server" ] || { kill "$server" && wait "$server"; }
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    --client 127.0.0.1:0 --client "unix:$T/c" \
	    --client-tls-ca "$T/certs/1/client-ca.pem" \
	    --client-tls-cert "$T/certs/1/server.pem" \
	    --client-tls-key "$T/certs/1/server.pem" "$@" 2>>log &
	server=$!
	child $server
	raftctl -t 60s wait healthy >/dev/null
	port=$(raftctl -t 10s status -j | jq -r '.client[0]')
	url=https://$(raftctl -t 10s status -j | jq -r .gateway)
}
user() { # ARGUMENT...
	raftctl -t 30s user "$@"
}
names() {
	user ls | jq -r .name | paste -sd ' ' -
}
export RAFT_ENDPOINTS="$T/c"

# ---- raftctl user, without a gateway -----------------------------------------

serve --access "$T/access"
echo secret >password
printf '\357\273\277w secret\r\n' >windows
is "a new cluster has no users" "$(user ls)" ""
ok "add reads a file" user add web --password-file windows
ok "add reads standard input" user add root <password
is "ls shows no secrets" "$(user ls | tail -n 1)" \
    '{"name":"web","password":true,"scram":true}'
is "the selected group does not matter" "$(RAFT_GROUP=none names)" "root web"
must_fail "add keeps an existing user" 1 user add web --password-file password
must_fail "passwd needs a user" 1 user passwd none --password-file password
must_fail "rm needs a user" 1 user rm none
must_fail "a password is no argument" 64 user add a hunter2
ok "the error does not repeat it" sh -c '! grep hunter2 "$1"' _ "$T/err"
must_fail "a name has no blanks" 64 user add 'a b' --password-file password
must_fail "the file must exist" 66 user add a --password-file missing
printf 'a\nb\n' >lines
printf 'a\0b' >nul
printf '%0512d' 0 >long
printf '\r' >line-end
for file in /dev/null line-end lines nul long; do
	must_fail "the password in $file is refused" 65 \
	    user add a --password-file "$file"
done
type_passwords() { # USER FIRST SECOND
	timeout 60 "$(find_python pty)" - "$@" <<'END'
import os, pty, sys
pid, fd = pty.fork()
if pid == 0:
    os.execvp("raftctl", ["raftctl", "-t", "30s", "user", "add", sys.argv[1]])
seen = b""
for count, password in enumerate(sys.argv[2:], 1):
    while seen.count(b"password: ") < count:
        seen += os.read(fd, 100)
    os.write(fd, password.encode() + b"\n")
print(os.WEXITSTATUS(os.waitpid(pid, 0)[1]), b"hunter" in seen)
END
}
is "a terminal is asked twice, without an echo" \
    "$(type_passwords a hunter2 hunter3) $(type_passwords a hunter2 hunter2)" \
    "65 False 0 False"
adding=
for name in b c d; do
	ASAN_OPTIONS=detect_leaks=0 strace -e trace=munmap -o $name.calls \
	    raftctl -t 30s user add $name <password &
	adding="$adding $!"
done
# shellcheck disable=SC2086 # one argument per process
wait $adding
is "concurrent changes all take effect" "$(names)" "a b c d root web"
# yescrypt maps a little more than 16 MiB for each hash.
is "a conflict does not repeat the hash" \
    "$(cat ./?.calls | grep -cE ', 16[0-9]{6}\)')" 3
ok "rm removes a user" user rm a
ok "the log names the administrator" \
    grep -q "event=admin who=uid:$(id -u) method=users.put" log
as() { # CLIENT ARGUMENT...
	pem=$T/certs/$1/client.pem
	shift
	RAFT_TLS_CA=$T/certs/1/client-ca.pem RAFT_TLS_CERT=$pem \
	    RAFT_TLS_KEY=$pem raftctl -t 30s -s "$port" "$@"
}
ok "an administrator can work remotely" as root user rm b
must_fail "the right to write all keys is not enough" 77 as writer user ls
is "the refused commands have changed nothing" "$(names)" "c d root web"

# ---- the gateway -------------------------------------------------------------

# Print the status of a response, and save its body.
http() { # PATH [OPTION...]
	path=$1
	shift
	curl -s -m 30 --cacert certs/1/client-ca.pem -o body -w '%{http_code}' \
	    "$@" "$url$path"
}
manage() { # CALL BODY
	http "/v3/auth/$1" --cert certs/root/client.pem -d "$2" >/dev/null
}
token() { # USER PASSWORD
	http /v3/auth/authenticate \
	    -d "{\"name\": \"$1\", \"password\": \"$2\"}" >/dev/null
	jq -r .token body
}
put() { # KEY [TOKEN]
	http "/v1/kv/$1" -X PUT -d x -H "Authorization: ${2-}"
}
# Print the status of some requests of a client without a token.
stranger() {
	echo "$(put web/a) $(http '/v1/kv/web/a?read=stale') $(http /metrics)" \
	    "$(http /v3/cluster/member/list -d '{}')" \
	    "$(http /v3/maintenance/status -d '{}')" \
	    "$(http /v3/auth/user/add -d '{"name": "x", "password": "x"}')" \
	    "$(http /health) $(http /version)"
}
serve --gateway 127.0.0.1:0
is "by default, the gateway demands a certificate" "$(http /version)" 000
http /version >/dev/null
http /version --cert certs/1/peer.pem >/dev/null
ok "the log has the cause and the address of a refused certificate" \
    wait_for 30 grep -q 'denied.*raftd-gateway at 127.0.0.1: self-signed' log
is "a repeated refusal is logged once" \
    "$(grep -c 'raftd-gateway at .*not return a certificate' log)" 1
serve --gateway 127.0.0.1:0 --gateway-login
closed="401 401 403 200 400 400 200 200"
is "without authentication, a client without a certificate gets no data" \
    "$(stranger) $(token web 'w secret')" "$closed null"
like "the refusal says that nobody can log in" "$(put web/a) $(cat body)" \
    "401 *authentication is disabled*"
like "a certificate works beside it" \
    "$(http /v1/kv/a -X PUT -d x --cert certs/writer/client.pem)" "20?"
like "the port for raftctl still demands a certificate" \
    "$(curl -sS -m 30 --cacert certs/1/client-ca.pem "https://$port" 2>&1)" \
    "*certificate required*"
manage user/grant '{"user": "root", "role": "root"}'
manage role/add '{"name": "w"}'
manage role/grant '{"name": "w",
    "perm": {"permType": "READWRITE", "key": "dw==", "range_end": "eA=="}}'
manage user/grant '{"user": "web", "role": "w"}'
manage enable '{}'
web=$(token web 'w secret')
root=$(token root secret)
is "with authentication, it needs a token" "$(stranger)" "$closed"
like "without an access file, the roles decide" \
    "$(put web/a "$web") $(put wiki "$web") $(put other "$web")" "20? 20? 403"

serve --gateway 127.0.0.1:0 --gateway-login --access "$T/access"
web=$(token web 'w secret')
like "the rules for the login apply, too" \
    "$(put web/a "$web") $(put wiki "$web") $(put web/a "$root")" "20? 403 403"
addresses() { # TOKEN
	http /v3/cluster/member/list -d '{}' -H "Authorization: $1" >/dev/null
	jq -r '.members[] | "\(.clientURLs[0]) \(.peerURLs | length)"' body
}
is "anybody gets the addresses for clients, but only a user those for peers" \
    "$(addresses '') $(addresses expired) $(addresses "$root")" \
    "$url 0 $url 0 $url 1"
like "each request on a connection has the rights of its own token" "$(
    http /v1/kv/web/b -X PUT -d x -H "Authorization: $root" \
	"$url/v1/kv/web/b" --next -s --cacert certs/1/client-ca.pem -o body \
	-w ' %{num_connects} %{http_code}' -X PUT -d x -H "Authorization: $web"
    )" "403 0 20?"
# Print the limits of HTTP/2 streams that a client gets until its response.
stream_limits() { # TOKEN [CERTIFICATE]
	timeout 60 "$(find_python ssl)" - "${url##*:}" "$@" <<'END'
import socket, ssl, struct, sys
HEADERS, SETTINGS, END_STREAM_AND_HEADERS, MAX_STREAMS = 1, 4, 5, 3
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
tls.load_verify_locations("certs/1/client-ca.pem")
tls.set_alpn_protocols(["h2"])
for certificate in sys.argv[3:]:
    tls.load_cert_chain(certificate)
stream = tls.wrap_socket(socket.create_connection(("127.0.0.1", sys.argv[1])),
                         server_hostname="127.0.0.1").makefile("rwb")
def text(s):
    assert len(s) < 127
    return bytes([len(s)]) + s.encode()
def frame(kind, flags, number, data):
    return struct.pack(">IBI", len(data) << 8 | kind, flags, number) + data
fields = {":method": "GET", ":scheme": "https", ":authority": "localhost",
          ":path": "/v1/kv/web/a", "authorization": sys.argv[2]}
block = b"".join(b"\0" + text(k) + text(v) for k, v in fields.items())
stream.write(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, b"") +
             frame(HEADERS, END_STREAM_AND_HEADERS, 1, block))
stream.flush()
kind, limits = None, []
while kind != HEADERS:
    length, kind = divmod(struct.unpack(">IBI", stream.read(9))[0], 256)
    data = stream.read(length)
    if kind == SETTINGS:
        limits += [v for k, v in struct.iter_unpack(">HI", data)
                   if k == MAX_STREAMS]
print(limits)
END
}
is "a client has few streams until it has logged in" \
    "$(stream_limits wrong) $(stream_limits "$web")" "[100] [100, 16384]"
is "a client with a certificate has all streams at once" \
    "$(stream_limits wrong certs/root/client.pem)" "[16384]"
must_fail "root stays while authentication is enabled" 1 user rm root
user passwd web <password
like "a new password ends the token, and keeps the roles" \
    "$(put web/a "$web") $(put web/a "$(token web secret)")" "401 20?"
user rm web
user add web <password
is "a new user does not inherit roles" "$(put web/a "$(token web secret)")" 403
curl -sN -m 120 --cacert certs/1/client-ca.pem -H "Authorization: $root" \
    -d '{"create_request": {"key": "YQ=="}}' "$url/v3/watch" >watch &
watcher=$!
child $watcher
wait_for 30 grep -q created watch
manage disable '{}'
ok "the end of authentication ends the streams of logins" \
    wait_for 30 gone $watcher
ok "the log has no sanitizer report or failed assertion" sh -c \
    '! grep -E "Sanitizer|runtime error:|Assertion" "$1"' _ log
end
