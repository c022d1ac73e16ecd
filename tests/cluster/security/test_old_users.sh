#!/bin/sh
# test_old_users.sh: the gateway of a release without SCRAM shares the table of
# users, and leaves no outdated secrets in it.
# long: builds an earlier release
# no-tls: the test starts its own servers
. "$(dirname "$0")/../../common/lib.sh"
small_segments

if ! git -C "$top" cat-file -e 1c728917 2>/dev/null; then
	skip "users in a mixed cluster" "the Git history is missing"
	end
fi
old=$("$top/tests/release/build" 1c728917) || exit 1
python=$(find_python ssl)
cd "$T" || exit 1
serve() { # PROGRAM ID OPTION...
	program=$1 id=$2
	shift 2
	"$program" -n "$id" -d "$T/d$id" -p "unix:$T/p$id" \
	    --bootstrap "1=unix:$T/p1,2=unix:$T/p2" "$@" 2>"log$id" &
	child $!
}
old_gateway() { # CALL BODY
	curl -sf -m 30 --unix-socket g "http://localhost/v3/auth/$1" -d "$2"
}
# Print the results of PLAIN and of both kinds of SCRAM.
log_in() { # PASSWORD
	timeout 120 "$python" -B "$top/tests/interop/kafka/kafka_login.py" login \
	    "$(raftctl -t 10s status -j | jq -r .kafka)" root "$1" 2>&1
}
export RAFT_ENDPOINTS="$T/d1/raftd.sock"
serve raftd 1 --kafka 127.0.0.1:0 --kafka-login --insecure
serve "$old/raftd" 2 --gateway "unix:$T/g" --priority 1
raftctl -t 60s wait healthy >/dev/null
wait_for 60 old_gateway status '{}'
echo first | raftctl -t 30s user add root
ok "the old gateway knows a new user" \
    old_gateway user/grant '{"user": "root", "role": "root"}'
is "its change keeps the secrets" "$(log_in first)" "[0, 0, 0]"
old_gateway user/changepw '{"name": "root", "password": "second"}' >/dev/null
is "its new password ends the old one for all mechanisms" \
    "$(log_in first) $(log_in second)" "[58, 58, 58] [0, 58, 58]"
is "the list shows the user without SCRAM" \
    "$(raftctl -t 30s user ls | jq .scram)" false
ok "the log names the remedy" grep -q 'set its password again' log1
old_gateway enable '{}' >/dev/null
echo third | raftctl -t 30s user passwd root
is "a new password brings SCRAM back" "$(log_in third)" "[0, 0, 0]"
ok "the old gateway accepts this password" \
    old_gateway authenticate '{"name": "root", "password": "third"}'
must_fail "the old server refuses raftctl user" 75 \
    raftctl -t 10s -s "$T/d2/raftd.sock" user ls
end
