#!/bin/sh
# test_kafka_credentials.sh: Kafka's requests for the credentials of SCRAM use
# the table of users, and need the rights of `raftctl user`.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python ssl)
cd "$T" || exit 1
server=
serve() { # OPTION...
	[ -z "$server" ] || { kill "$server" && wait "$server"; }
	raftd -n 1 -d "$T/d" -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
	    --kafka 127.0.0.1:0 --gateway "unix:$T/g" --insecure "$@" 2>>log &
	server=$!
	child $server
	raftctl wait healthy >/dev/null
	broker=$(raftctl status -j | jq -r .kafka)
}
run_case() { # CASE [ARGUMENT...]
	name=$1
	shift
	timeout 120 "$python" -B "$top/tests/interop/kafka/kafka_login.py" \
	    "$name" "$broker" "$@" 2>&1
}
etcd() { # METHOD JSON
	curl -sf -m 60 --unix-socket g "http://localhost/v3/auth/$1" -d "$2"
}
export RAFT_ENDPOINTS="$T/d/raftd.sock" RAFT_TIMEOUT=60s

serve --level-max 16
is "credentials cannot change during an upgrade" "$(run_case manage)" "(0, 35)"
serve
wait_for 60 status_shows '.level > 16'
is "without rules and logins, every client can manage users" \
    "$(run_case manage)" "(0, 0)"
raftctl user rm managed
for user in boss native other; do
	echo secret | raftctl user add $user
done
etcd user/add '{"name": "certified", "options": {"no_password": true}}' >out
etcd user/grant '{"user": "other", "role": "root"}' >out
serve --kafka-login
is "without rules, a login cannot manage users" "$(run_case manage boss)" \
    "(31, 31)"

cat >access <<END
uid:$(id -u) admin
login:boss   admin 1
login:native write
login:other  admin streams
END
serve --kafka-login --access "$T/access"
is "the rights to write all keys or to manage a stream group are too few" \
    "$(run_case manage native) $(run_case manage other)" "(31, 31) (31, 31)"
is "an administrator changes and describes credentials" \
    "$(run_case credentials)" ok
ok "the log names the administrator" \
    grep -q 'event=admin who=login:boss method=users.put' log
is "a user without credentials stays only if it has an etcd role" \
    "$(raftctl user ls -j | jq -r '"\(.name)=\(.scram)"' | xargs)" \
    "boss=true certified=false native=true new=true other=false"
is "a refused change has no effect" "$(run_case refusals)" ok
is "concurrent changes are not lost" "$(run_case rivals)" "([0, 0, 0], 3)"
echo again | raftctl user passwd new
is "raftctl replaces a credential" \
    "$(run_case login new one) $(run_case login new again)" \
    "[58, 58, 58] [0, 0, 0]"
serve
etcd user/add '{"name": "root", "password": "secret"}' >out
etcd user/grant '{"user": "root", "role": "root"}' >out
etcd enable '{}' >out
is_refused() { [ "$(run_case manage)" = "(31, 31)" ]; }
ok "etcd's authentication protects the users without rules" \
    wait_for 60 is_refused
serve --kafka-login
is "only a login with the role root can then manage users" \
    "$(run_case manage root) $(run_case manage boss)" "(0, 0) (31, 31)"
ok "the log has no sanitizer report or failed assertion" sh -c \
    '! grep -E "Sanitizer|runtime error:|Assertion" "$1"' _ log
end
