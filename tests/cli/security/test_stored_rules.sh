#!/bin/sh
# test_stored_rules.sh: the rules of `raftctl access set` hold on all servers,
# groups and gateways, and survive crashes, lost disks, restores and recoveries.
# test_rule_set.c tests the rules themselves.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TLS_AGENT=no RAFT_TIMEOUT=30s
cd "$T" || exit 71

lab -n 3 --tls -- --gateway 127.0.0.1:0 --kafka 127.0.0.1:0
ok "a group is added" raftctl group add orders
ok "the cluster becomes healthy" raftctl -t 60s wait healthy
raftctl cert client -d "$RAFT_LAB/tls" web >/dev/null
web=$RAFT_LAB/tls/web/client.pem

as_web() { # ARGUMENT...
	RAFT_TLS_CERT=$web RAFT_TLS_KEY=$web raftctl "$@"
}
store() { # RULE...
	printf '%s\n' 'cn:admin admin' "$@" | raftctl access set -
}
version() {
	raftctl -j access show | jq .version
}
# Print the status of a write in two groups and through HTTP, on each server.
try_writes() { # KEY ID...
	key=$1
	shift
	for id; do
		for group in 1 orders; do
			as_web -s "$(client_of "$id")" -g $group put "$key" v 2>>errors
			echo $?
		done
		curl_gateway "$id" "/v1/kv/$key" -s -o /dev/null -X PUT -d v \
		    --cert "$web" --key "$web" -w '%{http_code}\n'
	done | sort -u | xargs
}
kafka_topics() { # ID
	kcat -b "$(kafka_of "$1")" -X security.protocol=ssl -m 30 -L -J \
	    -X "ssl.ca.location=$RAFT_TLS_CA" -X "ssl.key.location=$web" \
	    -X "ssl.certificate.location=$web" |
	    jq -r '[.topics[].topic] | sort | join(" ")'
}

# ---- set and show -----------------------------------------------------------

is "a new cluster has no rules" "$(raftctl -j access show)" \
    '{"version":0,"rules":""}'
is "everybody may write" "$(try_writes shop/a 1)" "0 204"
as_web -g orders watch --since 0 shop/a >watch.out 2>watch.err &
watch=$!
child $watch
as_web job run mails -- cat >worker.out 2>worker.err &
worker=$!
child $worker
raftctl job add mails first >/dev/null
ok "a client watches" wait_for 30 test -s watch.out
ok "it also waits for jobs" wait_for 30 grep -q first worker.out

printf '# teams\ncn:admin admin\n\ncn:web  write * site/\n' >rules
{ printf '\357\273\277' && sed 's/$/\r/' rules; } >saved
is "rules are stored" "$(raftctl access set --if-version 0 saved 2>&1; echo $?)" 0
is "all servers refuse other keys at once" "$(try_writes shop/a 1 2 3)" "403 77"
is "they allow the client's own" "$(try_writes site/a 1 2 3)" "0 204"
wait $watch
is "the open watch has ended" $? 77
wait $worker
is "so has the waiting worker" $? 77
raftctl access show >shown
ok "show prints the text, with plain line ends" cmp rules shown
first=$(version)
is "the same text keeps its version" \
    "$(raftctl -j access set shown | jq -c '[.version, .changed]')" "[$first,false]"
is "a missing final newline is added" \
    "$(printf %s "$(cat rules)" | raftctl -j access set - | jq .changed)" false

# ---- what is refused --------------------------------------------------------

must_fail "a change of another version" 1 raftctl access set --if-version 0 rules
must_fail "a change by another client" 77 as_web access set rules
echo 'cn:web admin' >bad
must_fail "rules that lock out their sender" 65 raftctl access set bad
like "the error has the missing rule" "$(cat "$T/err")" "*'cn:admin admin'*"
printf 'cn:admin admin\ncn:web write * a/ b/\n' >bad
must_fail "a rule with two prefixes" 65 raftctl access set bad
like "the error has its line" "$(cat "$T/err")" "*line 2: *one key prefix*"
printf 'cn:admin admin # \303\274\n# M\374ller\n' >bad
must_fail "a comment in Latin-1" 65 raftctl access set bad
like "the error has its line and cause" "$(cat "$T/err")" "*line 2: not UTF-8*"
must_fail "an empty file" 65 raftctl access set /dev/null
must_fail "a missing file" 66 raftctl access set missing
{ cat rules && yes '# filler'; } | head -c 262145 >bad
must_fail "a text above the limit" 65 raftctl access set bad
must_fail "a put of their key" 77 raftctl put raftkit/clients/access '* admin'
must_fail "a deletion of their key" 77 raftctl del raftkit/clients/access
must_fail "a deletion of its prefix" 77 raftctl del --prefix raftkit/
raftctl del --prefix raft >/dev/null
echo '{"key":"raftkit/clients/access","value":"* admin"}' |
    raftctl import >/dev/null 2>&1
ok "etcd's DeleteRange deletes all keys" curl_gateway 1 /v3/kv/deleterange -sf \
    -d '{"key":"AA==","range_end":"AA=="}'
is "none of this has changed the rules" "$(version) $(raftctl ls)" "$first "
head -c 262144 bad >long
ok "a text at the limit is stored" raftctl access set --if-version "$first" long

# ---- Kafka ------------------------------------------------------------------

if command -v kcat >/dev/null; then
	use_tls
	for topic in shop site; do
		echo v | kcat -b "$(kafka_of 1)" -P -t $topic 2>>errors
	done
	unset KCAT_CONFIG
	sees() { [ "$(kafka_topics 2)" = "$1" ]; }
	ok "a Kafka client sees its own topic" wait_for 30 sees site
	ok "the rules change" store 'cn:web read * shop/'
	is "it sees the other topic at once" "$(kafka_topics 2)" shop
else
	skip "Kafka clients follow the rules" "no kcat"
fi

# ---- servers that lag, crash or lose their data -----------------------------

gateway=$(sed -n 's/.*event=kafka.start pid=//p' "$RAFT_LAB/2.log" | tail -n 1)
kill -STOP "$gateway"
must_fail "the command waits for each process" 124 raftctl -t 4s access set rules
kill -CONT "$gateway"
raftlab stop 3 >/dev/null
store 'cn:web write * new/' 2>"$T/err"
like "a server that is down is named" "$?: $(cat "$T/err")" \
    "0: *server 3 was not checked*"
raftlab kill 1 2 >/dev/null
raftlab start 2 >/dev/null
stale() { # ID GROUP KEY
	as_web -s "$(client_of "$1")" -g "$2" get --read stale "$3" 2>>errors
	echo $?
}
is "after a crash, a server has the last rules without a quorum" \
    "$(stale 2 1 site/b) $(stale 2 1 new/b) $(stale 2 orders site/b)" "77 1 77"

rm -r "${RAFT_LAB:?}/3"
raftlab start 3 >/dev/null
must_fail "an empty server admits nobody" 69 \
    as_web -t 4s -s "$(client_of 3)" get --read stale site/b
is "its status says that it lacks the rules" \
    "$(as_web -s "$(client_of 3)" -j status | jq .access_version)" null
raftlab start 1 >/dev/null
ok "the cluster becomes healthy again" raftctl -t 90s wait healthy
ok "all servers report the version" \
    wait_for 30 statuses_show "all(.access_version == $(version))"
is "the empty server has learned the rules" "$(try_writes site/a 3)" "403 77"

# ---- a restore, a recovery, and a file --------------------------------------

me=uid:$(id -u)
ok "the rules change again" store "$me admin 1" "$me write * site/"
raftctl access show >last
ok "a backup is saved" raftsnap save --no-streams backup
raftlab down --keep >/dev/null
unset RAFT_TLS_CA RAFT_TLS_CERT RAFT_TLS_KEY
export RAFT_ENDPOINTS="unix:$T/s"
serve() { # DIR OPTION...
	dir=$1
	shift
	raftd -n 1 -d "$dir" -p "unix:$T/p" -c "unix:$T/s" "$@" 2>>log &
	server=$!
	child $server
	raftctl -t 60s wait leader >/dev/null
}
statuses() { # KEY...
	for key; do
		raftctl -g orders put "$key" v 2>>errors
		echo $?
	done | xargs
}
ok "it is restored" raftsnap restore -n 1 -m "1=unix:$T/p" backup restored
printf '%s\n' "$me admin 1" "$me write * site/a" "$me write * shop/" >file
serve restored --access "$T/file"
is "the new cluster has the rules" "$(raftctl access show)" "$(cat last)"
is "a request must pass them and the file" \
    "$(statuses site/a site/b shop/a)" "0 77 77"
cluster=$(raftctl -j status | jq -r .cluster)
kill $server
wait $server
raftctl recover plan --all restored >plan.json 2>>errors
ok "the cluster is recovered" raftwal recover --all --plan plan.json --write \
    --confirm "$cluster" restored
serve restored
is "it keeps the rules" "$(statuses site/b shop/a)" "0 77"
end
