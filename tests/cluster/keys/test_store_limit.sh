#!/bin/sh
# test_store_limit.sh: a full store refuses writes in the same way on all
# servers, still serves reads and deletes, and never makes a server exit.
#
# TIME is the duration of the load on a full store (default 5s).
. "$(dirname "$0")/../lib.sh"

time=${TIME:-5s}

RAFT_STORE_MAX=16M
export RAFT_STORE_MAX
# A long election timeout keeps the leader in place if a disk stalls.
lab -n 3 -- --election 2s --gateway 127.0.0.1:0

# Print records of 10000 bytes, twice as many as fit into the store.
records() {
	head -c 10000 /dev/zero | tr '\0' x >"$T/value"
	seq 1000 | jq -c --rawfile v "$T/value" '{key: "site/\(.)", value: $v}'
}
knows_limit() { # BYTES
	[ "$(raftctl -t 5s status --all -j | jq .store_max | sort -u)" = "$1" ]
}
ok "all servers have the limit of RAFT_STORE_MAX" \
    wait_for 20 knows_limit 16777216

# ---- members with different limits ------------------------------------------

smaller=$(follower)
raftlab stop "$smaller"
RAFT_STORE_MAX=4M raftlab start "$smaller"
wait_for 30 raftctl -t 10s wait healthy
ok "the smallest limit of a member applies to all servers" \
    wait_for 20 knows_limit 4194304

records >"$T/records"
must_fail "import exits with 75 if the records do not fit" 75 \
    raftctl -t 60s import "$T/records"
used() {
	raftctl -t 10s status -j | jq .store_bytes
}
wait_for 20 same_digest # a follower may answer the next requests
ok "import stores records up to the limit" [ "$(used)" -gt 4000000 ]
# The last batch has up to 128 records, and fewer on a slow machine.
ok "import exceeds the limit by at most one batch" [ "$(used)" -lt 5500000 ]
must_fail "a put into a full store exits with 75" 75 raftctl -t 10s put again 1
like "the error message says that the store is full" \
    "$(cat "$T/err")" "*store is full*"
ok "a get from a full store succeeds" raftctl -t 10s get site/1
ok "a lock can be taken while the store is full" \
    raftctl -t 10s lock cleaning -- true
raftctl -t 10s doctor >"$T/doctor"
ok "doctor reports the full store" grep -q "the store is full" "$T/doctor"
alarms() { raftctl -t 10s status --all | jq -c .alarms | sort -u; }
is "each server reports the alarm NOSPACE" "$(alarms)" '["NOSPACE"]'
is "clients of etcd see the alarm NOSPACE" \
    "$(curl_gateway 1 /v3/maintenance/alarm -sS -m 30 -d '{"action": "GET"}' |
    jq -c '[.alarms[].alarm]')" '["NOSPACE"]'

# ---- another leader, and a restart ------------------------------------------

raftctl -t 20s transfer "$smaller" >/dev/null
raftctl -t 20s wait ready
must_fail "another leader refuses a put into the full store, too" 75 \
    raftctl -t 10s put again 1
raftlab kill "$smaller"
RAFT_STORE_MAX=4M raftlab start "$smaller"
ok "a restarted server has the same state as the others" wait_for 60 same_digest

excess=$((($(used) - 4194304) / 10000))
# shellcheck disable=SC2046 # several words
ok "deletes from a full store succeed" \
    raftctl -t 20s del $(seq -f site/%g $((excess + 2)))
ok "a put succeeds right after the deletes" raftctl -t 10s put again 1
no_alarm() { [ "$(alarms)" = '[]' ]; }
ok "the alarm ends after the deletes" wait_for 20 no_alarm

# ---- under load -------------------------------------------------------------

resident() {
	for id in 1 2 3; do
		awk '/^VmRSS/ { print $2 }' "/proc/$(pid_of $id)/status"
	done | paste -sd ' ' -
}
pids() {
	for id in 1 2 3; do pid_of $id; done | paste -sd ' ' -
}
full_load() { # TIME
	loadgen run --mix put=60,get=30,delete=10 --clients 16 --keys 5000 \
	    --value-size 10000 --time "$1" --warmup 0s --progress none \
	    >"$T/load" 2>"$T/load.err"
}
largest() {
	resident | tr ' ' '\n' | sort -n | tail -n 1
}
before=$(pids)
full_load 5s
memory=$(largest)
full_load "$time"
is "no server exits under load on a full store" "$(pids)" "$before"
note "$(jq -c '{ops_per_s, errors, unknown}' "$T/load"), memory $(resident) KB"
ok "some puts under load are refused with NOSPACE" \
    jq_true '.errors.NOSPACE > 0' "$T/load"
is "no request under load fails for another reason" \
    "$(jq -c '.errors | del(.NOSPACE, .BUSY)' \
    "$T/load")" '{}'
ok "other requests under load succeed" jq_true '.ops_per_s > 0' "$T/load"
# The log and the history in memory reach their full size in the first seconds.
ok "memory stays near $memory KB under load on a full store" \
    [ "$(largest)" -lt $((memory + memory / 4 + 32768)) ]
# shellcheck disable=SC2046 # several words
raftctl -t 20s del $(raftctl -t 20s ls | head -n 50) >/dev/null
start=$(date +%s%N)
ok "a put succeeds right after deletes under load" raftctl -t 20s put again 2
note "within $((($(date +%s%N) - start) / 1000000)) ms"
ok "the store stays near its limit under load" [ "$(used)" -lt 5300000 ]
ok "all servers have the same state after the load" wait_for 60 same_digest

end
