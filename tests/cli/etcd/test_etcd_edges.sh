#!/bin/sh
# test_etcd_edges.sh: what etcd clients get for deadlines, metadata, alarms and
# a lost majority, and the fields of etcd 3.7.
. "$(dirname "$0")/../../common/lib.sh"

etcd() { # PATH REQUEST FILTER [CURL'S ARGUMENTS]
	etcd_path=$1 etcd_request=$2 etcd_filter=$3
	shift 3
	curl -s -m 60 "$@" -d "$etcd_request" "http://$at/v3/$etcd_path" |
	    jq -rc "$etcd_filter"
}
page() { # URL: print the status
	curl -s -m 30 -o "$T/body" -w '%{http_code}' "http://$1"
}
# During a stall, Status can have one more error, or lack the text of an alarm.
has_status() { # FILTER TEXT
	[ "$(etcd maintenance/status '{}' "$1")" = "$2" ]
}

lab -n 3 -- --gateway 127.0.0.1:0 --http 127.0.0.1:0
ok "the cluster becomes healthy" raftctl -t 30s wait healthy
at=$(gateway_of 1)
monitor=$(raftctl -s "$(client_of 1)" status -j | jq -r .http)

# ---- version 3.7 ------------------------------------------------------------

page "$at/version" >"$T/out"
version=$(jq -r .etcdserver "$T/body")
like "/version has the versions of server, cluster and storage" \
    "$(jq -c '[.etcdserver, .etcdcluster, .storage]' "$T/body")" \
    '?"3.7.*","3.7.0","3.7.0"?'
ok "Status has the same versions, no downgrade and no error" wait_for 30 \
    has_status '[.version, .storageVersion, .downgradeInfo, .errors]' \
    "[\"$version\",\"3.7.0\",{},null]"
is "the size of an empty store is above 0, because etcdctl divides by it" \
    "$(etcd maintenance/status '{}' '.dbSize | tonumber > 0')" true
page "$at/metrics" >"$T/out"
is "the metrics have the same versions" \
    "$(sed -n 's/^etcd_[a-z]*_version{.*"\(.*\)"} 1$/\1/p' "$T/body" | xargs)" \
    "$version 3.7"
old=$(etcd kv/put '{"key": "YQ=="}' .header.revision)
new=$(etcd kv/put '{"key": "Yg=="}' .header.revision)
etcd kv/range '{"key": "Yg=="}' . >"$T/out" # wait until it is applied here
is "HashKV names the revision that it has hashed" \
    "$(etcd maintenance/hashkv "{\"revision\": $old}" .hash_revision
    etcd maintenance/hashkv '{}' .hash_revision)" "$old
$new"
is "each part of a snapshot has the storage version" \
    "$(etcd maintenance/snapshot '{}' .result.version | sort -u)" 3.7.0

# ---- a snapshot is whole, or a requested part -------------------------------

snapshot() { # REQUEST: print the error, or "ok"
	etcd maintenance/snapshot "$1" '.error.message? // .message // "ok"' |
	    uniq
}
raftctl -t 30s group add -r 1 orders >/dev/null
like "a snapshot must not lack a group" "$(snapshot '{}')" \
    "*group 'orders'*raftsnap save*"
is "a client can ask for a part" "$(snapshot '{"partial": true}')" ok
raftctl -t 30s group rm orders >/dev/null
etcd auth/role/add '{"name": "web"}' . >"$T/out"
like "a snapshot must not lack a role" "$(snapshot '{}')" "*users and roles*"
etcd auth/role/delete '{"role": "web"}' . >"$T/out"
is "removed groups and roles do not count" "$(snapshot '{}')" ok

# ---- deadlines --------------------------------------------------------------

for id in 1 2 3; do
	etcd lease/grant "{\"ID\": $id, \"TTL\": 900}" . >"$T/out"
done
has_only_holder() { [ "$(raftctl ls -j l/ | jq -r .key)" = l/1 ]; }
etcd lock/lock '{"name": "bA==", "lease": 1}' . >"$T/out"
for call in lock/lock election/campaign; do
	is "a deadline ends $call" "$(etcd "$call" '{"name": "bA==", "lease": 2}' \
	    '[.code, .error]' -H 'Grpc-Timeout: 300m')" \
	    '[4,"context deadline exceeded"]'
	ok "$call then leaves the queue" wait_for 30 has_only_holder
done
is "a deadline ends a watch" "$(etcd watch '{"create_request": {"key": "YQ=="}}' \
    '.code // empty' -H 'Grpc-Timeout: 300m')" 4
is "an invalid deadline is refused" \
    "$(etcd kv/put '{"key": "Yw=="}' .code -H 'Grpc-Timeout: 5s')" 3

# ---- two calls with one lease, which share a key ----------------------------

other=2
[ "$(leader)" != 2 ] || other=3
other_at=$(gateway_of "$other")
has_version() { # VERSION of the key l/3
	[ "$(etcd kv/range '{"key": "bC8z"}' '.kvs[0].version')" = "$1" ]
}
wait_for_lock() { # ADDRESS VERSION: set $waiter
	curl -s -m 120 -d '{"name": "bA==", "lease": 3}' \
	    "http://$1/v3/lock/lock" >"$T/lock$2" 2>&1 &
	waiter=$!
	child "$waiter"
	ok "call $2 with the same lease waits" wait_for 30 has_version "$2"
}
wait_for_lock "$at" 1
earlier=$waiter
wait_for_lock "$other_at" 2
kill "$waiter"
ok "a later call that ends before its turn deletes the key" \
    wait_for 30 has_only_holder
kill "$earlier"
wait_for_lock "$at" 1
earlier=$waiter
wait_for_lock "$other_at" 2
# The later call ends after the earlier one has received the lock.
raftlab pause "$other"
raftctl -t 30s -s "$(client_of 1)" del l/1 >"$T/out"
wait_for 60 gone "$earlier"
is "the earlier call gets the lock" "$(jq -r .key "$T/lock1")" bC8z
kill "$waiter"
wait_for 30 gone "$waiter"
raftlab resume "$other"
# Wait until the server has finished the cancelled call.
for name in bQ== bg==; do
	curl -s -m 60 -d "{\"name\": \"$name\", \"lease\": 1}" \
	    "http://$other_at/v3/lock/lock" >"$T/out"
done
ok "the end of the later call does not release the lock" \
    wait_for 30 has_version 2
ok "the cluster is healthy after the pause" raftctl -t 30s wait healthy

# ---- transactions -----------------------------------------------------------

put='{"request_put": {"key": "YQ=="}}'
is "a key that nesting writes twice is refused, even if its branch does not run" \
    "$(etcd kv/txn "{\"failure\": [$put,
    {\"request_txn\": {\"success\": [$put]}}]}" .error)" \
    "etcdserver: duplicate key given in txn request"

# ---- alarms -----------------------------------------------------------------

alarm() { # ACTION
	for member in 0 2; do
		etcd maintenance/alarm "{\"action\": \"$1\", \"alarm\": \"NOSPACE\",
		    \"memberID\": $member}" . >"$T/out"
	done
	etcd kv/range '{"key": "YQ=="}' . >"$T/out"
}
alarm ACTIVATE
ok "Status names alarms as etcd does" wait_for 30 has_status '.errors[-2:]' \
    '["alarm:NOSPACE ","memberID:2 alarm:NOSPACE "]'
is "/health of --http fails if another alarm is excluded" \
    "$(page "$monitor/health?exclude=CORRUPT&serializable=true")" 503
wait_for 30 status_shows '.problems | all(test("NOSPACE"))' -s "$(client_of 1)"
is "/health of --http can exclude the alarm" \
    "$(page "$monitor/health?exclude=NOSPACE")" 200
alarm DEACTIVATE

# ---- learners ---------------------------------------------------------------

is "a voter passes /readyz/non_learner" "$(page "$at/readyz/non_learner")" 200
raftctl -t 30s demote -w 3
wait_for 30 status_shows '.ready and .role == "learner"' -s "$(client_of 3)"
is "a learner fails /readyz/non_learner" \
    "$(page "$(gateway_of 3)/readyz/non_learner")" 503
is "a learner is ready" "$(page "$(gateway_of 3)/readyz")" 200

# ---- no majority ------------------------------------------------------------

ok "the cluster is healthy again" raftctl -t 30s wait healthy
members='[.members[] | [.ID, .name, .peerURLs, .isLearner]]'
before=$(etcd cluster/member/list '{"linearizable": true}' "$members")
curl -sN -m 120 -H 'Grpc-Metadata-hasleader: true' "http://$at/v3/watch" \
    -d '{"create_request": {"key": "YQ=="}}' >"$T/watch" &
watch=$!
child "$watch"
ok "a watch that requires a leader starts" wait_for 30 grep -q created "$T/watch"
raftlab kill 2 3
is "MemberList works right after the loss of the majority" \
    "$(etcd cluster/member/list '{}' "$members")" "$before"
ok "the watch ends without a leader" wait_for 60 gone "$watch"
text='"message":"etcdserver: no leader"'
is "the error of the watch has the fields of etcd 3.5 and 3.6" \
    "$(tail -n 1 "$T/watch")" \
    "{\"error\":{\"grpc_code\":14,\"http_code\":503,$text,\"http_status\":\"Service Unavailable\",\"code\":14},$text,\"code\":14}"
is "MemberList works without a leader" \
    "$(etcd cluster/member/list '{}' "$members")" "$before"
is "MemberList has the address of the own gateway" \
    "$(etcd cluster/member/list '{}' '.members[0].clientURLs[0]')" "http://$at"
is "a linearizable MemberList needs a leader" \
    "$(etcd cluster/member/list '{"linearizable": true}' .code)" 14
is "Status names the missing leader as etcd does" \
    "$(etcd maintenance/status '{}' '.errors[-1]')" "etcdserver: no leader"
is "/health of --http needs a leader" "$(page "$monitor/health")" 503
is "the probe of kubeadm needs no leader" \
    "$(page "$monitor/health?exclude=NOSPACE&serializable=true")" 200
end
