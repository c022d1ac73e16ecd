#!/bin/sh
# test_etcd.sh: etcdctl prints the same text and exits with the same status for
# etcd and for raftd --gateway.  Both run in a separate network namespace.
# long: needs etcd and its clients
# seconds: 900 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

own_network "etcdctl"
needs_programs "etcdctl" etcdctl etcd
cd "$T" || exit 71
ETCDCTL_API=3
export ETCDCTL_API

# ---- the two servers --------------------------------------------------------

raftd -n 1 -d raft -p "unix:$T/p" --bootstrap "1=unix:$T/p" \
    --gateway 127.0.0.1:2479 2>raft.log &
child $!
server=$!
is_up() { # PORT
	etcdctl --endpoints "127.0.0.1:$1" --command-timeout 2s endpoint health
}
ok "raftd is up" wait_for 30 is_up 2479
etcd --data-dir etcd --metrics extensive \
    --listen-client-urls http://127.0.0.1:2379 \
    --advertise-client-urls http://127.0.0.1:2379 \
    --listen-peer-urls http://127.0.0.1:2380 >etcd.log 2>&1 &
child $!
ok "etcd is up" wait_for 30 is_up 2379

# ---- the script -------------------------------------------------------------

# Replace values that always differ: times, leases, ports, IDs of the cluster,
# log lines of the client, and revisions in the responses of a transaction.
plain() {
	sed -E '/^\{"level"/d; s/127\.0\.0\.1:[0-9]+/HOST/g
	    s/"(cluster_id|member_id|raft_term)":[0-9]+/"\1":N/g
	    s/[0-9a-f]{13,16}/LEASE/g; s/took = [^ ]*/took = TIME/
	    s/remaining\([0-9]+s\)/remaining(N)/; s/"lease":[0-9]+/"lease":N/g
	    s/"ID":[0-9]+/"ID":N/g; s/"ttl":[0-9]+/"ttl":N/
	    s/"header":\{"revision":[0-9]+\}/"header":{}/g'
}
# Print the output and the exit status of a command.
try() { # ARGUMENTS
	echo "\$ etcdctl $*" | plain
	timeout 60 etcdctl --endpoints "$at" "$@" >try 2>&1 </dev/null
	echo "status $?"
	plain <try
}
# Run etcdctl until it prints LINE, then kill it and print its output.
until_line() { # LINE ARGUMENTS
	last=$1
	shift
	etcdctl --endpoints "$at" "$@" >lines 2>&1 &
	wait_for 60 grep -qx "$last" lines
	kill $! && wait $!
	plain <lines
}
# Call a service that etcdctl does not use.  Print the status and the response
# without the IDs of the cluster.
post() { # PATH JSON [SECONDS]
	echo "\$ curl /v3/$1 -d $2"
	curl -s -m "${3:-20}" -w '%{stderr}%{http_code}\n' "http://$at/v3/$1" -d "$2" \
	    2>post.status >post.out
	cat post.status
	jq -c 'walk(if type == "object" and has("raft_term") then {revision}
	    else . end)' post.out
}
has_heard() { # LINES
	[ "$(wc -l <heard)" -ge "$1" ]
}
# Print the first responses to a watch, with only the keys of the events.
hear() { # LINES JSON
	echo "\$ watch $2"
	: >heard
	curl -sN "http://$at/v3/watch" -d "{\"create_request\": {$2}}" >heard &
	wait_for 60 has_heard "$1"
	kill $! && wait $!
	jq -c '.result | del(.header) | .events |= map(.kv.key)?' heard
}
b64() { printf %s "$1" | base64; }
lease_of() { # TTL
	etcdctl --endpoints "$at" lease grant "$1" | cut -d' ' -f2
}
script() { # PORT
	at=127.0.0.1:$1
	post kv/compaction '{"revision": -1}'
	try compaction 0 # succeeds only before any other compaction
	try get a
	try get a -w json
	try put a 1
	try put a 2
	try put a 3 --prev-kv
	try get a -w json
	try get a --rev 2
	try get a --rev 99
	try get ''
	try put '' x
	for k in b/1 b/2 b/3 c; do try put $k "v$k"; done
	try put b/2 other
	try get b/ --prefix
	try get b/ --prefix --keys-only
	try get b/ --prefix --count-only -w json
	try get b/ --prefix --limit 2 -w json
	try get b/ --prefix --order DESCEND
	try get b/ --prefix --sort-by MODIFY --order DESCEND
	try get b/ --prefix --sort-by VALUE --limit 1 -w json
	try get b/2 --from-key
	try get a c
	try get '' --prefix --print-value-only
	try put a --ignore-value x
	try put a --ignore-lease 4
	try put none --ignore-lease 4
	try put a 5 --lease 1234
	try del none
	try del b/1 --prev-kv
	try del b/ --prefix
	try put b x
	try del a c --prev-kv
	try get '' --from-key -w json
	# ---- transactions
	try put k 1
	printf 'value("k") = "1"\nversion("k") = "1"\n\nput k 2\nget k\n\nget k\n\n' \
	    >txn
	for i in 1 2; do
		echo "txn $i"
		etcdctl --endpoints "$at" txn <txn 2>&1 | plain
	done
	printf 'create("none") = "0"\n\nput k 3\nput k 4\n\n\n' >txn
	etcdctl --endpoints "$at" txn <txn 2>&1 | plain
	printf 'value("none") != "x"\n\nput k 3\n\nget k\ndel k\n\n' >txn
	etcdctl --endpoints "$at" txn -w json <txn 2>&1 | plain
	printf 'mod("k") > "0"\n\nput k 5\n\nput l 6\nget l\n\n' >txn
	etcdctl --endpoints "$at" txn <txn 2>&1 | plain
	# ---- negative numbers, and a transaction with 128 conditions
	for odd in revision limit min_mod_revision max_mod_revision \
	    min_create_revision max_create_revision; do
		post kv/range "{\"key\": \"AA==\", \"range_end\": \"AA==\",
		    \"$odd\": -1}"
	done
	for result in EQUAL GREATER LESS NOT_EQUAL; do
		post kv/txn "{\"compare\": [{\"key\": \"aw==\", \"target\": \"MOD\",
		    \"result\": \"$result\", \"mod_revision\": -1}]}"
	done
	differs='{"key": "aw==", "target": "VALUE", "result": "NOT_EQUAL"}'
	post kv/txn "{\"compare\": [$differs$(seq 127 | while read -r _; do
	    printf ', %s' "$differs"
	done)]}"
	# ---- history
	for i in 1 2 3; do try put h $i; done
	rev=$(etcdctl --endpoints "$at" get h -w json | jq .header.revision)
	try compaction "$rev"
	try compaction "$rev"
	try compaction $((rev + 100))
	try compaction 0
	post kv/compaction '{"revision": -1}'
	try get h --rev "$rev"
	try get h --rev $((rev - 1))
	# ---- leases
	lease=$(lease_of 100)
	try put leased x --lease "$lease"
	try lease timetolive "$lease" --keys
	try lease list
	try lease keep-alive --once "$lease"
	try lease revoke "$lease"
	try lease revoke "$lease"
	try lease timetolive "$lease"
	try lease keep-alive --once "$lease"
	try get leased
	# ---- watches
	try watch w --prefix --rev 1
	from=$(etcdctl --endpoints "$at" get h -w json | jq .header.revision)
	for i in 1 2; do try put w/$i "x$i"; done
	try del w/ --prefix
	try put w/3 last
	until_line last watch w/ --prefix --prev-kv --rev "$from"
	hear 1 ''
	hear 1 '"key": "Yg==", "range_end": "YQ=="'
	hear 2 '"key": "dw==", "range_end": "eA==", "start_revision": -1'
	for i in 1 2 3; do
		head -c 700000 /dev/zero | etcdctl --endpoints "$at" put big/$i
	done
	try del big/ --prefix
	from=$(etcdctl --endpoints "$at" get h -w json | jq .header.revision)
	big='"key": "YmlnLw==", "range_end": "YmlnMA==", "prev_kv": true'
	hear 2 "$big, \"start_revision\": $from"
	hear 3 "$big, \"start_revision\": $from, \"fragment\": true"
	# ---- locks
	try lock name echo held
	try lock name sh -c 'exit 7'
	etcdctl --endpoints "$at" elect e me >elected 2>&1 &
	elector=$!
	wait_for 60 grep -q me elected
	until_line me elect -l e | sed 1d
	kill "$elector"
	wait "$elector"
	# ---- locks and elections as services
	for id in 100 101; do post lease/grant "{\"TTL\": 100, \"ID\": $id}"; done
	name="\"name\": \"$(b64 s)\""
	leader="\"leader\": {$name, \"key\": \"$(b64 s/64)\", \"lease\": 100"
	post lock/lock "{$name, \"lease\": 100}"
	post lock/lock "{$name, \"lease\": 101}" 1 # gives up after 1 s
	post lock/lock "{$name, \"lease\": 1234}"
	post lock/lock "{$name, \"lease\": -1}"
	post lock/lock '{"lease": 100}'
	post lock/unlock '{}'
	post lock/unlock "{\"key\": \"$(b64 none)\"}"
	post lock/unlock "{\"key\": \"$(b64 s/64)\"}"
	try lock s echo held
	post election/leader "{$name}"
	post election/campaign "{$name, \"lease\": 100, \"value\": \"eA==\"}"
	rev=$(jq -r .leader.rev post.out)
	post election/campaign "{$name, \"lease\": 101, \"value\": \"eQ==\"}" 1
	post election/campaign "{$name, \"lease\": 1234}"
	post election/leader "{$name}"
	post election/proclaim '{}'
	post election/proclaim '{"leader": {}}'
	post election/proclaim "{$leader}, \"value\": \"eg==\"}"
	post election/proclaim "{$leader, \"rev\": $rev}, \"value\": \"eg==\"}"
	post election/observe "{$name}" 1
	post election/observe '{"name": "eA=="}' 1
	post election/resign '{}'
	post election/resign "{$leader}}"
	post election/resign "{$leader, \"rev\": $rev}}"
	post election/resign "{$leader, \"rev\": $rev}}"
	post election/observe "{$name}" 1
	try get s/ --prefix
	# ---- the cluster
	try endpoint health
	try alarm list
	try defrag
	try user list
	try role list
}

script 2479 >raft.out
ok "the etcdctl script prints more than 300 lines for raftd" \
    [ "$(wc -l <raft.out)" -gt 300 ]
script 2379 >etcd.out
ok "the etcdctl script prints the same for etcd and raftd" \
    diff etcd.out raft.out ||
    diff etcd.out raft.out | head -n 100 | sed 's/^/#  /'
like "an unsupported etcd call returns Unimplemented" \
    "$(etcdctl --endpoints 127.0.0.1:2479 \
    member update 1 --peer-urls http://127.0.0.1:1 2>&1)" "*code = Unimplemented*"
# etcd omits fields that are false or empty.
is "the JSON API reports no authentication, no users and no roles" \
    "$(for call in status user/list role/list; do
	curl -sf -d '{}' "http://127.0.0.1:2479/v3/auth/$call" |
	    jq -c 'del(.header)'
done | xargs)" "{} {} {}"
like "etcdctl member list shows the gateway's URL" \
    "$(etcdctl --endpoints 127.0.0.1:2479 \
    member list)" "1, started, 1, *, http://127.0.0.1:2479, false"

# ---- metrics ----------------------------------------------------------------

types() { # PORT
	curl -sf "http://127.0.0.1:$1/metrics" | sed -n 's/^# TYPE //p' | sort
}
# Print each metric with its labels.  Etcd 3.4 has neither AuthStatus nor
# RangeStream, and it shows only those methods of v3lock and v3election that
# were called.  The versions differ.
series() { # PORT
	curl -sf "http://127.0.0.1:$1/metrics" |
	    grep -vE '^#|AuthStatus|RangeStream|"v3lock|"v3election' |
	    sed 's/ [^ ]*$//; s/_version="[^"]*"/_version/' | sort
}
types 2479 >raft.types
series 2479 >raft.series
ok "the gateway exports etcd_server_has_leader" \
    grep -q etcd_server_has_leader raft.series
types 2379 >etcd.types
series 2379 >etcd.series
is "etcd has each metric of raftd, with the same type" \
    "$(comm -23 raft.types etcd.types)" ""
is "etcd has each metric of raftd with the same labels" \
    "$(comm -23 raft.series etcd.series)" ""

python=$(find_python etcd3)
if [ -n "$python" ]; then
	"$python" "$top/tests/interop/etcd/etcd.py" 2479 >python.out 2>&1
	is "python3-etcd3 works with raftd" \
	    "$(tail -n 1 python.out)" "all of it" || show python.out
else
	skip "python3-etcd3 works with raftd" "it is not installed"
fi
kill -s TERM "$server"
ok "raftd exits after SIGTERM" wait_for 20 gone "$server"

end
