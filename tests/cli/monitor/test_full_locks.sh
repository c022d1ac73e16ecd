#!/bin/sh
# test_full_locks.sh: a full table of lock places is reported everywhere, leaves
# room for other locks, and takes no server out of service.
# check-all: fills a table on three servers
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/cli/monitor/full_tables.sh"

all_report() { # problems|warnings COUNT
	statuses_show "length == 3 and
	    all(.ready and ([.$1[] | select(test(\"table\"))] | length) == $2)"
}
all_synced() {
	members_show 'length == 3 and all(.in_sync and .lag_entries == 0)'
}

lab -n 3 -- --http 127.0.0.1:0 --gateway 127.0.0.1:0 --election 3s
raftctl wait healthy >/dev/null
wait_for 60 statuses_show 'all(.level >= 16)'

# ---- nearly full ------------------------------------------------------------

is "a lock gets waiters" "$(fill lock_places 0 13107)" 13107
is "just below 80%, nothing is reported" "$(findings health)" ""
fill lock_places 0 1 >/dev/null
ok "at 80%, each server warns" wait_for 30 all_report warnings 1
like "health shows the warning" "$(findings health)" \
    "true server 1: the table 'lock_places' is nearly full (13108 of 16384); *"
is "the page /health succeeds" "$(page /health)" 200
ok "and has the warning" jq_true '.warnings[0] | test("lock_places")' "$T/page"
ok "the log has the warning" wait_for 30 logged table_low lock_places

# ---- full -------------------------------------------------------------------

first_term=$(term)
is "the lock gets 16384 places" "$(fill lock_places 13108 17000)" 3276
ok "each server reports a problem" wait_for 30 all_report problems 1
must_fail "health fails" 1 patient health
like "doctor names the table and a remedy" "$(findings doctor)" \
    "false server 1: the table 'lock_places' is full (16384 of 16384)*lock --list*"
is "the page /health fails" "$(page /health)" 503
is "etcd's tools see no error of the member" "$(curl -sf -m 30 -d '{}' \
    "http://$(gateway_of 1)/v3/maintenance/status" |
    jq -c '[has("leader"), .errors]')" '[true,null]'
is "the metric is 1" "$(ratio lock_places)" 1
ok "the log has the problem" wait_for 30 logged table_full lock_places
ok "another lock works" raftctl lock -n deploy -- true

# ---- the servers stay in service --------------------------------------------

wait_for 30 all_synced
for path in /readyz /livez /syncz /groups/syncz '/health?exclude=NOSPACE'; do
	is "the page $path succeeds" "$(page "$path")" 200
done
for path in /readyz /livez /health; do
	ok "the gateway's page $path succeeds" curl_gateway 1 "$path" -sf -m 30
done
ok "there is no alarm" statuses_show 'all(.alarms == [])'
ok "each member can lead" members_show 'all(.can_lead and .working)'
ok "the leader has stayed" kept_leader "$first_term"
must_fail "as with a full store, wait healthy times out" 124 \
    raftctl -t 1s wait healthy
ok "a server can stop" raftctl wait --can-stop 3
raftctl -s "$(client_of 3)" snapshot >/dev/null
ok "it restarts under a lock" \
    raftctl lock --close restart -- sh -c 'raftlab stop 3 && raftlab start 3'
ok "and is ready again, with the full table" wait_for 60 all_report problems 1

# ---- room again -------------------------------------------------------------

fill revoke 1 10001 >/dev/null
ok "the problem ends with its cause" raftctl wait healthy
ok "the log reports that" wait_for 30 logged table_ok lock_places
is "each crossing was logged once" \
    "$(logged table_low lock_places) $(logged table_full lock_places)" "1 1"
end
