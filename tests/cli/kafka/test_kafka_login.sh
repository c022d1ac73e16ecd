#!/bin/sh
# test_kafka_login.sh: Kafka clients log in with SASL, and lose their access
# with their password.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python ssl)
cd "$T" || exit 1
cat >access <<END
uid:$(id -u) admin
cn:owner    write
login:bills write * bills/
login:temp  write * temp/
END
{
	raftctl cert init
	raftctl cert server 1 127.0.0.1
	raftctl cert client owner
	raftctl cert -d foreign init
	raftctl cert -d foreign client owner
	cp foreign/owner/client.pem foreign.pem
	awk '/BEGIN.*PRIVATE/ { n++ } n == 2' certs/authority.pem >client-ca.key
	openssl req -new -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
	    -nodes -subj /CN=login:bills -keyout poser.pem -out poser.crt \
	    -CA certs/1/client-ca.pem -CAkey client-ca.key
	cat poser.crt >>poser.pem
} >certs.log 2>&1 || show certs.log
server=
serve() { # OPTION...
	[ -z "$server" ] || { kill "$server" && wait "$server"; }
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    --kafka 127.0.0.1:0 --gateway "unix:$T/g" --access "$T/access" \
	    "$@" 2>>log &
	server=$!
	child $server
	raftctl -t 60s wait healthy >/dev/null
	broker=$(raftctl -t 10s status -j | jq -r .kafka)
}
serve_tls() { # OPTION...
	serve --client-tls-ca "$T/certs/1/client-ca.pem" \
	    --client-tls-cert "$T/certs/1/server.pem" \
	    --client-tls-key "$T/certs/1/server.pem" "$@"
}
run_case() { # CASE [ARGUMENT...]
	name=$1
	shift
	timeout 120 "$python" -B "$top/tests/interop/kafka/kafka_login.py" \
	    "$name" "$broker" "$@" 2>&1
}
add() { # USER PASSWORD
	echo "$2" | raftctl -t 30s user add "$1"
}
etcd_user="curl -sf -m 30 --unix-socket g http://localhost/v3/auth/user"
export RAFT_ENDPOINTS="$T/d/raftd.sock"
serve_tls --kafka-login
wait_for 60 raftctl -t 10s -g streams wait leader
add bills 'b secret'
add owner 'o secret'
run_case silent >silent.out &
silent=$!
child $silent

is "each mechanism works in each version, and with raw messages" \
    "$(run_case mechanisms)" "[[0, 0, 0, 0], [0, 0, 0, 0], [0, 0, 0, 0]]"
refused="(True, 58, 'closed')"
is "a wrong password and an unknown user get the same response" \
    "$(run_case failures)" \
    "([$refused, $refused, $refused], ['closed', 'closed'])"
like "the log tells them apart" "$(grep event=denied log)" \
    "*'bills' at 127.0.0.1: wrong password*'nobody' at 127.0.0.1: unknown user*"
is "a client gets nothing before its login" "$(run_case strangers)" \
    "{'served': [17, 18, 36], 'unfinished': ['closed', 'closed'], \
'order': [34, 34, 34, 34], 'unknown': 33, 'limits': ['closed', 'closed']}"
is "logins and certificates have separate rules" "$(run_case rights)" \
    "([[0, 29], [29, 29], [0, 0], [0, 29], [29, 29]], 34, 'closed')"

# ---- changes of users --------------------------------------------------------

ended="('closed', 'closed', 'closed', 0)"
add temp 't secret'
is "a new password ends only the connections of its user" \
    "$(run_case revoked 'echo new | raftctl -t 30s user passwd temp')" "$ended"
is "only the new password works" \
    "$(run_case login temp 't secret') $(run_case login temp new)" \
    "[58, 58, 58] [0, 0, 0]"
$etcd_user/changepw -d '{"name": "temp", "password": "t secret"}' >/dev/null
is "etcd's API changes the password for all mechanisms" \
    "$(run_case login temp new) $(run_case login temp 't secret')" \
    "[58, 58, 58] [0, 0, 0]"
is "a new user with the same name and password inherits no connection" \
    "$(run_case revoked "$etcd_user/delete -d '{\"name\": \"temp\"}' &&
	echo 't secret' | raftctl -t 30s user add temp")" "$ended"
kafka=$(sed -n 's/.*event=kafka.start pid=//p' log | tail -n 1)
is "a stalled process does not serve a user that was removed meanwhile" \
    "$(run_case late "$kafka")" "('closed', 'closed')"
is "its late request has no effect" \
    "$(raftctl -t 30s -g streams tail --all temp)" secret
wait $silent
is "only a client that must log in is disconnected for its silence" \
    "$(cat silent.out)" "('closed', True, 0)"
ok "the log has the address of a client with a foreign certificate" \
    wait_for 30 grep -q 'denied.*raftd-kafka at 127.0.0.1: .*certificate' log

# ---- other settings ----------------------------------------------------------

serve_tls
is "without kafka-login, there is no SASL" "$(run_case offered)" "(0, [33, []])"
is "without kafka-login, TLS needs a certificate" \
    "$(run_case login bills 'b secret')" "['closed', 'closed', 'closed']"
mv certs unused
serve --kafka-login
is "PLAIN needs TLS" "$(run_case login bills 'b secret')" "[33, 0, 0]"
serve --kafka-login --insecure --connections 64
is "clients without a login do not displace a user" "$(run_case crowd)" \
    "(0, 'closed')"
is "insecure allows PLAIN without TLS" "$(run_case login bills 'b secret')" \
    "[0, 0, 0]"

# ---- a full table ------------------------------------------------------------

etcd_role=${etcd_user%/user}/role
# Grant keys of a length until the table is full.
fill() { # LENGTH
	for i in $(seq 70); do
		key=$(printf "%0$1d" "$i" | base64 -w 0)
		$etcd_role/grant -o out -d "{\"name\": \"r\",
		    \"perm\": {\"key\": \"$key\"}}" || return 0
	done
	return 1
}
$etcd_role/add -o out -d '{"name": "r"}'
# This key keeps room for three users, but not for their secrets.
spare=$(printf %0300d 0 | base64 -w 0)
$etcd_role/grant -o out -d "{\"name\": \"r\", \"perm\": {\"key\": \"$spare\"}}"
for length in 8000 500 50; do
	ok "the table becomes too full for $length bytes" fill $length
done
$etcd_role/revoke -o out -d "{\"role\": \"r\", \"key\": \"$spare\"}"
for name in a b; do
	ok "secrets do not count for etcd's API: user $name" \
	    $etcd_user/add -d "{\"name\": \"$name\", \"password\": \"p\"}"
done
ok "secrets do not count for raftctl" add c p
must_fail "the rest of the table keeps its limit" 64 add d p
is "the last users can use all mechanisms" \
    "$(run_case login b p) $(run_case login c p)" "[0, 0, 0] [0, 0, 0]"

must_fail "kafka-login needs a Kafka address" 78 \
    raftd -n 1 -d "$T/e" --kafka-login --check-config
ok "the log has no sanitizer report or failed assertion" sh -c \
    '! grep -E "Sanitizer|runtime error:|Assertion" "$1"' _ log
end
