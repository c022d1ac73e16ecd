#!/bin/sh
# test_clients.sh: raftctl clients, doctor and the log name the user that causes
# load, in any server, group and gateway, but only to an administrator.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

python=$(find_python msgpack)
[ "$python" ] || { skip "the load of users" "no python3-msgpack" && end; }
export RAFT_TIMEOUT=30s RAFT_TLS_AGENT=no
noisy=$top/tests/cli/monitor/noisy_user.py

as() { # NAME COMMAND...
	pem=$RAFT_LAB/tls/$1/client.pem
	shift
	RAFT_TLS_CERT=$pem RAFT_TLS_KEY=$pem "$@"
}
# Start noisy_user.py under a new name, and set $holder.
start() { # NAME KIND ADDRESS COUNT
	raftctl cert client -d "$RAFT_LAB/tls" "$1" >/dev/null
	pem=$RAFT_LAB/tls/$1/client.pem
	: >"$T/ready"
	RAFT_TLS_CERT=$pem RAFT_TLS_KEY=$pem \
	    "$python" "$noisy" "$2" "$3" "$4" >"$T/ready" &
	holder=$!
	child $holder
	wait_for 60 test -s "$T/ready"
}
user_shows() { # NAME FILTER
	raftctl -j clients --users | jq_true -s ".[] | select(.who == \"$1\") | $2"
}
on_screen() { # ARGUMENT...
	script -qc "raftctl $*" /dev/null </dev/null | tr -d '\r' >"$T/screen"
}

printf '%s\n' 'cn:admin admin' '* write * app/' >"$T/access"
lab -n 3 --tls -- --gateway 127.0.0.1:0 --access "$T/access" --election 2s \
    --slow-request 1ms
raftctl group add other >/dev/null
raftctl cert client -d "$RAFT_LAB/tls" cron >/dev/null
lead=$(leader) follow=$(follower)

# ---- commands that have exited ----------------------------------------------

for id in 1 2 3; do
	as cron raftctl -s "$(client_of $id)" put app/cron 1
done
as cron raftctl -g other put app/cron 1
ok "the totals have commands that have exited" wait_for 20 user_shows cn:cron \
    '.connections == 0 and .requests >= 4 and .bytes > 0 and .connects >= 4 and
    .servers == [1, 2, 3] and .groups == [1, 2] and .from == "127.0.0.1" and
    .method == "put" and .key == "app/cron" and (.program | test("^raftctl"))'
ln -s "$(command -v raftctl)" "$T/billing"
raftctl cert client -d "$RAFT_LAB/tls" billing >/dev/null
as billing "$T/billing" put app/billing 1
ok "a program that uses the library has its own name" \
    wait_for 20 user_shows cn:billing '.program == "billing"'
raftctl cert client -d "$RAFT_LAB/tls" nameless >/dev/null
as nameless bash -c 'exec -a "" raftctl put app/nameless 1'
ok "a program without a name has that of the library" \
    wait_for 20 user_shows cn:nameless '.program | test("^raftctl")'
names_loadgen() { # CONNECTIONS
	raftctl -j clients --all | jq_true -s "map(select(.method == \"get\" and
	    .program == \"loadgen\")) | length == $1"
}
loadgen run --prefix app/load/ --keys 1 --mix get=1 --clients 2 \
    --connections 2 --rate 20 --time 10m --progress none >/dev/null &
loader=$!
child $loader
ok "each connection of a load has its program" wait_for 20 names_loadgen 2
kill $loader

# ---- leaks ------------------------------------------------------------------

# This client names its group too late for a direct connection.
RAFT_GROUP=other start watcher watches "$(client_of 2)" 300
unset RAFT_GROUP
ok "a connection to another group has its address and watches" sh -c \
    "raftctl -j clients --all | jq -se 'any(.who == \"cn:watcher\" and
    .from == \"127.0.0.1\" and .server == 2 and .group == 2 and
    .watches == 300 and .method == \"watch\" and .program == \"noisy?[2J/1\")'"
is "-g selects one group" \
    "$(raftctl -j -g other clients --all | jq -sc 'map(.group) | unique')" '[2]'
is "also if that is group 1" \
    "$(raftctl -j -g 1 clients --all | jq -sc 'map(.group) | unique')" '[1]'

start waiter locks "$(client_of "$follow")" 200
kill $holder
ok "places in a lock count for a follower's client, also after its exit" \
    user_shows cn:waiter '.lock_places > 150 and .lock_places <= 200'
start leaser leases "$(client_of "$lead")" 100
ok "leases count for the leader's client" user_shows cn:leaser '.leases == 100'
as cron raftctl lock app/own -- true
ok "a released lock does not count" user_shows cn:cron '.lock_places == 0'
raftctl del --prefix app/lease/ >/dev/null
raftctl -j lease ls | jq -r .lease | sed 's/^/lease revoke /' | raftctl shell \
    >/dev/null
ok "the counts shrink with the table" \
    wait_for 30 user_shows cn:waiter '.lock_places <= 3'

start sleeper idle "$(gateway_of 3)" 40
ok "connections to a gateway count even if they send nothing" wait_for 20 \
    user_shows cn:sleeper '.connections == 40 and .gateway_connections == 40'
ok "--all has them, too" sh -c "raftctl -j clients --all |
    jq -se 'any(.who == \"cn:sleeper\" and .connections == 40 and .server == 3)'"
is "all rows of --all have the same keys" \
    "$(raftctl -j clients --all | jq -s 'map(keys) | unique | length')" 1
curl --cacert "$RAFT_TLS_CA" --cert "$RAFT_LAB/tls/cron/client.pem" -sN -m 60 \
    -A agent/7 "https://$(gateway_of 1)/v3/watch" \
    -d '{"create_request":{"key":"YXBwL2E="}}' >/dev/null &
child $!
ok "a gateway reports its client's program" wait_for 20 sh -c "raftctl -j \
    clients --all | jq -se 'any(.who == \"cn:cron\" and .program == \"agent/7\")'"

# ---- slow reads -------------------------------------------------------------

seq 20000 | sed 's|.*|{"key":"app/list/&","value":"v"}|' | raftctl import
has_slow_line() {
	grep 'event=slow .*method=list .* who=cn:cron from=127.0.0.1 key=app/list/$' \
	    "$RAFT_LAB/3.log"
}
is_logged() { # Only four requests per second are logged.
	as cron raftctl -s "$(client_of 3)" ls -r --sort value --limit 1000 \
	    app/list/ >/dev/null && has_slow_line
}
ok "the log names the client and key of a slow read" wait_for 30 is_logged
start scanner scans "$(client_of 3)" 2000
is_first() {
	raftctl -j clients --users | jq_true -s '.[0] | .who == "cn:scanner" and
	    .mostly == "read_ms_per_s" and .read_ms > 100 and .key == "app/list/"'
}
ok "the user with the most time for reads comes first" wait_for 30 is_first
doctor_says() { # PATTERN [COMMAND...]
	pattern=$1
	shift
	"$@" raftctl -j doctor | jq -r 'select(.what == "users").detail' |
	    grep "$pattern"
}
ok "doctor names it" wait_for 60 doctor_says \
    "largest user is cn:scanner from 127.0.0.1, .*'raftctl clients --users'"
waits_for_turn() {
	raftctl -j -s "$(client_of 3)" status |
	    jq_true '.spent_ms.read.parts | .queueing > 2 * .applying'
}
ok "the wait behind other reads counts as queueing" wait_for 30 waits_for_turn
for command in 'clients --users' 'clients --all' 'top --count 1'; do
	on_screen "$command"
	like "$command names it" "$(cat "$T/screen")" '*READ%*cn:scanner*list app/*'
	is "it fits the terminal" "$(sed 's/.*\[J//' "$T/screen" | grep '.\{81\}')" ""
done

raftctl cert client -d "$RAFT_LAB/tls" wide >/dev/null
as wide raftctl get "app/$(printf '日本語の鍵%.0s' 1 2 3 4 5 6 7 8)" 2>/dev/null
on_screen 'clients --users'
like "a key with wide characters is cut, and costs no column" \
    "$(cat "$T/screen")" '*RECENT*get app/*...*'
for _ in 1 2 3 4 5 6 7 8 9 10; do
	as leaser raftctl status --all >/dev/null
done
ok "the connections of a survey are no load" \
    user_shows cn:leaser '.connects < 10'

# ---- rights -----------------------------------------------------------------

must_fail "--users needs the right admin" 77 as cron raftctl clients --users
must_fail "--all needs it, too" 77 as cron raftctl clients --all
is "they print no row" "$(cat "$T/out")" ""
as cron on_screen top --count 1
like "top shows no user to others" "$(tail -n 1 "$T/screen")" 'Only an admin*'
ok "doctor says that it has not checked the users" \
    wait_for 60 doctor_says '^not checked: the users' as cron
kill $holder
ok "a user keeps its peak after its load has ended" \
    wait_for 30 user_shows cn:scanner '.weight < 0.02 and .peak > 0.02'
ok "it then comes before the users that never were large" sh -c "raftctl -j \
    clients --users | jq -se 'map(.who) | index(\"cn:scanner\") <
    index(\"cn:watcher\")'"
must_fail "--close is about one server" 64 raftctl clients --all --close 1
raftlab kill 3
raftctl members >/dev/null
must_fail "a missing server fails the command" 1 raftctl -j clients --users
like "it is named" "$(cat "$T/err")" '*not checked: server 3: *'
ok "the other servers are listed" grep -q cn:cron "$T/out"
raftlab down

# ---- Kafka, Unix sockets and the limit of the table -------------------------

unset RAFT_TLS_CA RAFT_TLS_CERT RAFT_TLS_KEY RAFTKIT_TLS
lab -n 1 -- --kafka 127.0.0.1:0 -c 127.0.0.1:0
raftctl -s "$(client_of 1)" watch local >/dev/null &
watch=$!
child $watch
ok "a local connection has its process" wait_for 20 sh -c "raftctl -j clients |
    jq -se 'any(.pid == $watch and .program == \"raftctl\" and .watches == 1)'"
has_groups() {
	"$python" "$noisy" groups "$(kafka_of 1)" 5 >/dev/null &
	child $!
	wait_for --may-expire 5 user_shows "" '.kafka_groups == 5'
}
ok "Kafka groups count for their members" wait_for 60 has_groups
at=$(raftctl -j status | jq -r '.client[] | select(startswith("127."))')
raftctl -s "$at" put --ttl 1h leased 1
"$python" "$noisy" addresses "$at" 1100
raftctl -j -g 1 clients --users >"$T/users"
ok "the table of users is bounded" \
    jq_true -s 'length <= 1024 and length > 1000' "$T/users"
ok "it forgets old users, but not those with entries" jq_true -s \
    'all(.from != "127.9.0.1") and any(.from == "127.0.0.1" and .leases == 1)' \
    "$T/users"
end
