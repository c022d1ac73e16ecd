#!/bin/sh
# test_status.sh: trigger every documented exit status of raftctl with a
# realistic cause.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

# ---- usage errors: 64 -------------------------------------------------------

must_fail "raftctl without a command exits with 64" 64 raftctl
must_fail "raftctl rejects an unknown command" 64 raftctl frobnicate
must_fail "raftctl rejects an unknown option" 64 raftctl --frobnicate get k
must_fail "get rejects an unknown option" 64 raftctl get --frobnicate k
must_fail "get without a key exits with 64" 64 raftctl get
must_fail "get rejects two keys" 64 raftctl get a b
must_fail "put without a value exits with 64" 64 raftctl put k
must_fail "del without a key exits with 64" 64 raftctl del
must_fail "option -s rejects a malformed address" 64 \
    raftctl -s 'host:port:x' get k
must_fail "option -t rejects a duration without a unit" 64 raftctl -t 5 get k
must_fail "option -t rejects a malformed duration" 64 raftctl -t soon get k
must_fail "get --read rejects an unknown mode" 64 raftctl get --read=lazy k
must_fail "wait rejects an unknown state" 64 raftctl wait godot
must_fail "wait applied rejects a value that is not a number" 64 \
    raftctl wait applied x
must_fail "ls --limit rejects a negative number" 64 raftctl ls --limit -1
for word in --help --version; do
	ok "raftctl $word exits with 0" raftctl $word
	is "raftctl $word writes nothing to stderr" \
	    "$(raftctl $word 2>&1 >/dev/null | wc -c)" 0
done
subject() { # PROGRAM ENTRY: print the heading above an entry of the help
	"$1" --help | awk -v entry=" $2 " '/^[a-z].*:$/ { heading = $0 }
	    /^  ([a-z]|-|    -)/ && index($0 " ", entry) { print heading; exit }'
}
is "raftctl --help groups the commands by subject" \
    "$(for entry in get tail complete; do subject raftctl $entry; done | xargs)" \
    "keys: topics: interactive use:"
is "raftd --help groups the options by subject" \
    "$(for entry in --client --client-tls-ca --client-output --trace-file \
	--version; do
	subject raftd $entry
    done | xargs)" "addresses: security: limits: monitoring: other options:"
is "the usage of raftd is short" "$(raftd --help | sed '/^$/Q' | wc -l)" 3
ok "get --help exits with 0" raftctl get --help
is "help prints the same text as --help" "$(raftctl help)" "$(raftctl --help)"
is "help get prints the same text as get --help" \
    "$(raftctl help get)" "$(raftctl get --help)"
for command in $("$top/tests/common/help" -c raftctl); do
	raftctl help "$command" | grep -oE '^  (-.,|   ) --[a-z-]+' |
	    grep -oE -e '-[^ ,]+' | sort | uniq -d | sed "s/^/$command /"
done >"$T/twice"
is "no help lists an option with two meanings" "$(cat "$T/twice")" ""
like "the help of lock lists --endpoints without a letter" \
    "$(raftctl help lock)" "*      --endpoints *"
must_fail "help rejects an unknown command" 64 raftctl help frobnicate

# ---- unreachable servers: 69 ------------------------------------------------

must_fail "get from an unreachable server exits with 69" 69 \
    raftctl -t 300ms -s "unix:$T/none" get k
like "the error for an unreachable server names the address" \
    "$(cat "$T/err")" "*$T/none*"
must_fail "put to an unreachable server exits with 69" 69 \
    raftctl -t 300ms -s "unix:$T/none" put k v
must_fail "status of an unreachable server exits with 69" 69 \
    raftctl -t 300ms -s "unix:$T/none" status
must_fail "wait for an unreachable server exits with 124" 124 \
    raftctl -t 300ms -s "unix:$T/none" wait leader

# ---- errors from a server ---------------------------------------------------

python=$(find_python msgpack)
slow_clock=$top/tests/common/slow_clock
# stub WHAT: start a server that always responds with WHAT, and set $stub.
stub() {
	stub=unix:$T/stub.$1
	"$python" "$top/tests/common/stub.py" "$T/stub.$1" "$1" &
	child $!
	wait_for 10 test -S "$T/stub.$1"
}
if [ -n "$python" ]; then
	# raftctl retries after some errors, except in the last quarter of the
	# timeout (at most 250 ms).  A server that is silent for that long
	# leaves the outcome unknown.  The slow clock gives the stub 1 s.  The
	# puts run in parallel, because each retried put takes 4 s.
	while read -r code status; do
		stub "$code"
		"$slow_clock" 4 raftctl -t 1s -s "$stub" put k v \
		    2>"$T/err.$code" &
		echo "$code $status $!" >>"$T/puts"
	done <<'END'
USAGE 64
TOO_LARGE 64
DATA 65
NO_LEADER 69
NO_QUORUM 69
BUG 70
BUSY 75
NOSPACE 75
STOPPING 75
NOT_APPLIED 75
PROTOCOL 76
METHOD 76
DENIED 77
UNKNOWN 3
END
	while read -r code status pid; do
		wait "$pid"
		is "put exits with $status for the error $code" $? "$status"
		like "put prints the message of the error $code" \
		    "$(cat "$T/err.$code")" '*as the test*'
		ok "raftctl(1) lists the exit status for the error $code" \
		    documented raftctl "$status"
	done <"$T/puts"
	stub CONDITION
	must_fail "put exits with 1 for the error CONDITION" 1 \
	    raftctl -t 10s -s "$stub" put k v
	stub silence
	must_fail "put exits with 3 if the server does not respond" 3 \
	    raftctl -t 1s -s "$stub" put k v
	must_fail "get exits with 69 if the server does not respond" 69 \
	    raftctl -t 400ms -s "$stub" get k
	must_fail "del exits with 3 if the server does not respond" 3 \
	    raftctl -t 1s -s "$stub" del k
	stub drop
	must_fail "put exits with 3 if the server closes the connection" 3 \
	    raftctl -t 1s -s "$stub" put k v
	must_fail "get exits with 69 if the server closes the connection" 69 \
	    raftctl -t 700ms -s "$stub" get k
	# A leader that has logged its own removal has a longer log than the
	# others.
	survivor() { # ID LAST MEMBERS REMOVED
		printf '{"id":%s,"address":"unix:/p%s","cluster":"%s",' "$1" \
		    "$1" 0123456789abcdef0123456789abcdef
		printf '"uuid":"%s","epoch":1,"group":1,"term":3,"last":%s,' \
		    0123456789abcdef0123456789abcdef "$2"
		printf '"last_term":3,"commit":7,"damaged":false,"leader":null,'
		printf '"config":{"members":[%s],"removed":[%s]}}' "$3" "$4"
	}
	m2='{"id":2,"voter":3,"address":"unix:/p2"}'
	m3='{"id":3,"voter":3,"address":"unix:/p3"}'
	"$python" "$top/tests/common/stub.py" "$T/s1" \
	    "$(survivor 1 9 "$m2,$m3" 1)" &
	child $!
	"$python" "$top/tests/common/stub.py" "$T/s3" \
	    "$(survivor 3 8 "$m2,$m3" 1)" &
	child $!
	wait_for 10 test -S "$T/s1" -a -S "$T/s3"
	ok "recover plan accepts a leader that was leaving" \
	    raftctl -j recover plan "$T/s1" "$T/s3"
	is "recover plan makes the leaving leader the donor" \
	    "$(jq -c '[.donor.id, [.members[].id], .removed,
	    [.destroy[].id]]' "$T/tap.out")" '[1,[1,3],[2],[2]]'
	# A new leader may not have heard from the new member yet.
	in_sync='"in_sync":true,"lag_entries":0,"voter"'
	members='[{"id":1,'$in_sync':true},{"id":4,'$in_sync':false}]'
	"$python" "$top/tests/cli/members/mock_groups.py" "$T/new" '{"1": {
	    "members": ['"$members"'], "member.change": [{"code": "CONDITION",
	    "message": "it lags", "reason": "BEHIND"}, {"index": 7}]}}' &
	child $!
	wait_for 10 test -S "$T/new"
	ok "replace waits for the new member under a new leader" \
	    raftctl -t 10s -s "$T/new" replace --keep-replicas 1 4=unix:/p4
	# lock_stub NAME ANSWER: start a stub that returns ANSWER for lock.wait.
	lock_stub() {
		"$python" "$top/tests/common/stub.py" "$T/$1" "[{\"lock\": {
		    \"held\": false, \"waiting\": true, \"lease\": 1,
		    \"token\": 1, \"order\": 1}, \"lock.wait\": $2}]" &
		child $!
		wait_for 10 test -S "$T/$1"
	}
	lock_stub denied '"DENIED: no right"'
	must_fail "lock exits with 77 if the server denies lock.wait" 77 \
	    raftctl -s "$T/denied" lock -w 10s l -- true
	lock_stub odd '{}'
	must_fail "lock exits with 76 for a malformed lock.wait response" 76 \
	    raftctl -s "$T/odd" lock -w 10s l -- true
	long=$(printf 'it is full %.0s' $(seq 22))end
	"$python" "$top/tests/common/stub.py" "$T/long" "[{\"put\":\"DATA: $long\"}]" &
	child $!
	wait_for 10 test -S "$T/long"
	must_fail "put exits with 65 for an error with a long message" 65 \
	    raftctl -t 5s -s "$T/long" put k v
	is "a long error message is printed completely and once" \
	    "$(grep -o "it is.*" "$T/err")" "$long"
	# once COMMAND...: print how often the command prints the error message.
	once() { "$@" 2>&1 | grep -o "as the test wants it" | wc -l; }
	is "raftsnap prints an error message once" \
	    "$(once raftsnap -s "$T/stub.DENIED" save "$T/none")" 1
	is "raftwal prints an error message once" \
	    "$(once raftwal compact --write -s "$T/stub.DENIED")" 1
	# The server of this member has just exited.
	"$python" "$top/tests/common/stub.py" "$T/ended" "[{\"id\":1,\"leader\":1,
	    \"ready\":true,\"term\":2,\"members\":[{\"id\":1,$in_sync:true},
	    {\"id\":2,\"in_sync\":false,\"link_error\":\"refused\"}]}]" &
	child $!
	wait_for 10 test -S "$T/ended"
	must_fail "health exits with 1 if the leader cannot reach a member" 1 \
	    raftctl -j -t 5s -s "$T/ended" health
	is "health names a member that the leader cannot reach" \
	    "$(jq -r 'select(.ok | not).what' \
	    "$T/out" | head -n 1)" "member 2"
	stub garbage
	raftctl -t 1s -s "$stub" put k v >"$T/out" 2>"$T/err"
	status=$?
	case $status in 3 | 76) ok "put detects a garbage response" true ;;
	*) is "put detects a garbage response" "$status" '3 or 76' ;; esac
else
	skip "put exits with the documented status for each error" \
	    "python3-msgpack is missing"
fi

# ---- a cluster with failures ------------------------------------------------

lab -n 3 -- --election 1s
must_fail "get of a missing key exits with 1" 1 raftctl get none
is "get of a missing key prints nothing" "$(cat "$T/out" "$T/err")" ""
ok "put to a running cluster exits with 0" raftctl put k v
# Pause the followers during a series of puts, so that the first put to fail is
# already in the leader's log.  If the leader stepped down first and refused the
# put (status 69), try again.
put_without_quorum() {
	for _ in 1 2 3 4 5; do
		l=$(leader)
		to=$(client_of "$l")
		others=$(raftlab ps -j | jq -r "select(.id != $l).id")
		# shellcheck disable=SC2086 # two ids
		raftlab pause $others &
		status=0
		while [ "$status" -eq 0 ]; do
			raftctl -t 1s -s "$to" put k w
			status=$?
		done
		wait $!
		# shellcheck disable=SC2086
		raftlab resume $others
		[ "$status" -eq 69 ] || return "$status"
		raftctl -t 20s wait healthy
	done
	return "$status"
}
must_fail "put exits with 3 if the leader loses its majority" 3 \
    put_without_quorum
ok "put succeeds after the followers resume" raftctl -t 10s put k x
raftctl -t 20s wait healthy
f=$(follower)
to=$(client_of "$f")
others=$(raftlab ps -j | jq -r "select(.id != $f).id")
# shellcheck disable=SC2086
raftlab kill $others
leaderless() { # Return whether the server knows that it has no leader.
	raftctl -t 1s -s "$to" status -j | jq_true '(.leader // 0) == 0'
}
ok "a follower notices that the leader died" wait_for 10 leaderless
must_fail "put to a follower without a leader exits with 69" 69 \
    "$slow_clock" 4 raftctl -t 500ms -s "$to" put k w
# shellcheck disable=SC2086
raftlab start $others
ok "put succeeds after the other servers restart" raftctl -t 10s put k x
is "get prints the new value after the other servers restart" \
    "$(raftctl -t 10s get k)" x

raftctl -t 20s wait healthy
l=$(leader)
others=$(raftlab ps -j | jq -r "select(.id != $l).id")
# shellcheck disable=SC2086
raftlab kill $others
no_leader() {
	[ "$(raftctl -t 10s -s "$(client_of "$l")" status -j |
	    jq -r .role)" != leader ]
}
ok "a leader without followers steps down" wait_for 10 no_leader
must_fail "put without a leader exits with 69" 69 \
    "$slow_clock" 4 raftctl -t 1s -s "$(client_of "$l")" put k y
must_fail "a linearizable get without a leader exits with 69" 69 \
    raftctl -t 4s -s "$(client_of "$l")" get k
is "a stale get succeeds without a leader" \
    "$(raftctl -t 10s -s "$(client_of "$l")" get --read=stale k)" x
must_fail "wait leader exits with 124 if there is no leader" 124 \
    raftctl -t 500ms -s "$(client_of "$l")" wait leader
must_fail "status --all exits with 1 if servers are down" 1 \
    raftctl -t 2s status --all -j
is "status --all lists every server" "$(jq -s length "$T/out")" 3
is "status --all prints an error for each server that is down" \
    "$(jq -s 'map(select(.ok | not)) | map(.error.code) | length' \
    "$T/out")" 2
must_fail "health exits with 1 without a majority" 1 raftctl -t 1s health -j
# shellcheck disable=SC2086
raftlab start $others
ok "wait leader succeeds after the servers restart" raftctl -t 10s wait leader
is "a put refused without a leader is not applied" "$(raftctl -t 10s get k)" x

# ---- wait and health --------------------------------------------------------

ok "wait ready succeeds in a healthy cluster" raftctl -t 10s wait ready
ok "wait healthy succeeds in a healthy cluster" raftctl -t 10s wait healthy
rev=$(raftctl put -j k z | jq .rev)
ok "wait applied succeeds for an existing revision" \
    raftctl -t 10s -s "$(client_of "$f")" wait applied "$rev"
must_fail "wait applied exits with 124 for a future revision" 124 \
    raftctl -t 300ms wait applied $((rev + 1000))
ok "wait key succeeds for an existing key" raftctl -t 10s wait key k
must_fail "wait key exits with 124 for a missing key" 124 \
    raftctl -t 300ms wait key none
raftctl -t 10s wait key late >"$T/late" 2>&1 &
late=$!
raftctl put late 1
ok "wait key ends when the key is created" wait $late
ok "wait member succeeds for a voter" raftctl -t 10s wait member 2 voter
must_fail "wait member exits with 124 for an unknown member" 124 \
    raftctl -t 300ms wait member 9 voter
ok "health exits with 0 in a healthy cluster" raftctl -t 10s health
is "health -j prints findings with detail, ok and what" \
    "$(raftctl -t 10s health -j | jq -s -c 'map(keys_unsorted | sort) |
    unique')" '[["detail","ok","what"]]'
is "members lists one leader and two followers" \
    "$(raftctl members | jq -r .role | sort |
    tr '\n' ' ')" 'follower follower leader '
is "members lists all servers as voters" \
    "$(raftctl members | jq -s 'map(.voter) | all')" true
is "status --all lists all three servers" \
    "$(raftctl -t 10s status --all | jq -s \
    'map(.id) | sort | tostring')" '"[1,2,3]"'

# ---- server addresses -------------------------------------------------------

ok "get skips an unreachable server in RAFT_ENDPOINTS" env \
    RAFT_ENDPOINTS="unix:$T/none,$RAFT_ENDPOINTS" raftctl -t 10s get k
ok "a follower forwards a put" raftctl -s "$(client_of "$f")" put fwd 1
is "a follower responds to a get" "$(raftctl -s "$(client_of "$f")" get fwd)" 1
ok "option -s accepts a path without the prefix unix:" sh -c \
    'raftctl -s "$1" get k' _ "$(client_of 1 | sed 's/^unix://')"
must_fail "option -s overrides RAFT_ENDPOINTS" 69 \
    raftctl -t 300ms -s "unix:$T/none" get k
is "status -s prints the state of that server" \
    "$(raftctl -s "$(client_of 2)" status | jq .id)" 2

end
