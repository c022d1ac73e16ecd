#!/bin/sh
# test_etcd_kv.sh: etcd clients with large transactions and ranges, the limits
# for their requests, the first revision, hashes and alarms.
. "$(dirname "$0")/../../common/lib.sh"

# Functions for the requests and responses of this test.
defs='
def prefix(p): {key: (p + "/" | @base64), range_end: (p + "0" | @base64)};
def get(k): {request_range: {key: (k | @base64)}};
def put(k): {request_put: {key: (k | @base64), value: ("new" | @base64)}};
def del_key(k): {request_delete_range: {key: (k | @base64)}};
def list(p): {request_range: prefix(p)};
def names: [.kvs[]?.key | @base64d];
def ranges: [.. | .response_range? // empty];
'
# Send the result of the jq program REQUEST, and filter the response.
etcd() { # PATH REQUEST FILTER
	jq -nc "$defs $2" | curl -sS -m 60 -d @- "http://$at/v3/$1" |
	    jq -rc "$defs .error // ($3)"
}
alarm() { # ACTION MEMBER
	etcd maintenance/alarm "{action: \"$1\", memberID: $2, alarm: \"NOSPACE\"}" \
	    '[.alarms[]? | "\(.memberID // 0) \(.alarm)"] | join(", ")'
}
too_many="etcdserver: too many operations in txn request"
too_large="etcdserver: request is too large"

# ---- low limits for requests ------------------------------------------------

lab -n 1 -- --gateway 127.0.0.1:0 --txn-ops-max 200 \
    --gateway-request-max 10K
at=$(gateway_of 1)
is "a put below --gateway-request-max succeeds" \
    "$(etcd kv/put '{key: "YQ==", value: ("AAAA" * 3400)}' 'has("header")')" true
is "a put above --gateway-request-max is refused" \
    "$(etcd kv/put '{key: "YQ==", value: ("AAAA" * 3420)}' .)" "$too_large"
jq -nc '{"then": [{get: {key: "\(range(201))"}}]}' >"$T/txn"
must_fail "--txn-ops-max also applies to raftctl" 64 raftctl txn "$T/txn"
like "the error names the limit" "$(cat "$T/err")" "*201, the limit is 200*"
raftlab down

# ---- the first revision -----------------------------------------------------

lab -n 3 -- --gateway 127.0.0.1:0 --election 2s --txn-ops-max 8192 \
    --gateway-request-max 3M
# A gateway responds only after it has requested the first revision.
for id in 1 2 3; do
	at=$(gateway_of "$id")
	ok "gateway $id responds" curl -sf -m 60 "http://$at/version"
done
at=$(gateway_of "$(follower)")
is "the first put gets revision 2" \
    "$(etcd kv/put '{key: "YQ=="}' .header.revision)" 2

# ---- limits -----------------------------------------------------------------

is "a transaction can have as many puts as --txn-ops-max allows" \
    "$(etcd kv/txn '{success: [put("n/\(range(8192))")]}' \
    '.responses | length')" 8192
is "a transaction with one more operation is refused" \
    "$(etcd kv/txn '{failure: [get("n/\(range(8193))")]}' .)" "$too_many"
is "a transaction with too many objects for raftd is refused" \
    "$(etcd kv/txn '[get("\(range(8000))")] | {success: ., failure: .}' .)" \
    "$too_many"
is "a transaction whose result would have too many objects is refused" \
    "$(etcd kv/txn '{success: [put("n/\(range(5000))") |
    .request_put.prev_kv = true]}' .)" "$too_large"
large() { # COUNT: print a transaction with values of 810000 bytes
	echo "{success: [put(\"large/\\(range($1))\") |
	    .request_put.value = \"AAAA\" * 270000]}"
}
is "--gateway-request-max allows a transaction above --value-max" \
    "$(etcd kv/txn "$(large 3)" .succeeded)" true
is "a transaction above --gateway-request-max is refused" \
    "$(etcd kv/txn "$(large 4)" .)" "$too_large"

# ---- transactions return whole ranges ---------------------------------------

is "a transaction gets more than 1000 single keys" \
    "$(etcd kv/txn '{success: [get("n/\(range(1020))")]}' \
    'ranges | [(map(names[]) == ["n/\(range(1020))"]), any(.more)]')" \
    '[true,false]'
etcd kv/txn '{success: [put("m/\(range(1100))")]}' . >"$T/out"
# Print the length, the count and the flag "more" of each range.
sizes='ranges | map("\(.kvs | length) \(.count) \(.more // false)") | join(", ")'
is "a limit above 1000 applies in a transaction" \
    "$(etcd kv/txn '{success: [list("m") | .request_range.limit = 1050]}' \
    "$sizes")" "1050 1100 true"
is "a large range sees earlier changes, but not later ones" \
    "$(etcd kv/txn '{success: [list("m"), del_key("m/1"),
    {request_txn: {success: [put("m/a"), put("m/b"), list("m")]}},
    put("other")]}' "$sizes")" "1100 1100 false, 1101 1101 false"
is "a delete of nothing does not move a range to an older revision" \
    "$(etcd kv/txn '{success: [put("m/c")]}' .succeeded
    etcd kv/txn '{success: [list("m"), del_key("m/none")]}' "$sizes")" "true
1102 1102 false"
like "a large range between two of its changes causes an error" \
    "$(etcd kv/txn '{success: [put("m/d"), list("m"), put("m/e")]}' .)" \
    "the transaction was applied at revision *"
rev=$(etcd kv/put '{key: "YQ=="}' .header.revision)
etcd kv/deleterange 'prefix("m")' . >"$T/out"
is "a transaction reads large ranges at a past revision" \
    "$(etcd kv/txn "{success: [list(\"m\"), get(\"m/a\") |
    .request_range.revision = $rev]}" "$sizes")" "1104 1104 false, 1 1 false"

# ---- transactions that only read --------------------------------------------

echo '{"if": [{"key": "n/1", "value": "new"}],
    "then": [{"txn": {"then": [{"get": {"key": "n/2"}}]}}]}' >"$T/txn"
first=$(raftctl status -j | jq .commit)
for _ in 1 2 3 4 5 6; do
	etcd kv/txn '{compare: [{key: "YQ==", target: "VERSION"}],
	    failure: [{request_txn: {success: [get("n/1")]}}]}' 'ranges[] | names[]'
	raftctl -j txn "$T/txn" | jq -r '.results[0].results[0].key'
done >"$T/out"
is "transactions without a write read their keys" \
    "$(sort "$T/out" | uniq -c | xargs)" "6 n/1 6 n/2"
ok "they add no entries to the log" \
    [ $(($(raftctl status -j | jq .commit) - first)) -lt 6 ]
is "a transaction can have serializable ranges" \
    "$(etcd kv/txn '{success: [get("n/1") | .request_range.serializable = true]}' \
    'ranges[] | names[]')" n/1
is "a write in a nested else branch is executed" \
    "$(etcd kv/txn '{success: [{request_txn: {failure: [put("nested")],
    compare: [{key: "YQ==", target: "VERSION"}]}}]}' .succeeded
    raftctl get nested)" "true
new"

# ---- sort and filter large ranges -------------------------------------------

# The oldest key is q/40000, and the newest one is q/30000.
raftctl put q/40000 c
seq -w 66000 | sed '/^40000$/d; /^30000$/d; s,.*,{"key": "q/&"\, "value": "b"},' |
    raftctl -t 60s import - >"$T/out"
rev=$(etcd kv/put '{key: ("q/30000" | @base64), value: "YQ=="}' .header.revision)
range() { # OPTIONS
	etcd kv/range "prefix(\"q\") + {$1}" \
	    '"\(names | join(" ")) \(.count) \(.more // false) \(.kvs[0].value)"'
}
is "the oldest of 66000 keys is found" \
    "$(range 'sort_target: "CREATE", limit: 1')" "q/40000 66000 true Yw=="
is "keys are sorted by value although the client wants no values" \
    "$(range 'sort_target: "VALUE", sort_order: "DESCEND", limit: 3,
    keys_only: true')" "q/40000 q/00001 q/00002 66000 true null"
is "66000 keys are filtered by revision" \
    "$(range "min_mod_revision: $rev, limit: 1")" "q/30000 66000 false YQ=="
is "a filter works with descending keys" \
    "$(range "max_create_revision: $((rev - 1)), sort_order: \"DESCEND\",
    limit: 2")" "q/66000 q/65999 66000 true Yg=="
is "a filter finds keys after the first 65536" \
    "$(etcd kv/txn '{success: [put("q/00007"), put("q/65999")]}' . >"$T/out"
    range "min_mod_revision: $((rev + 1))")" "q/00007 q/65999 66000 false bmV3"
is "the newest keys of all slices are merged" \
    "$(range 'sort_target: "MOD", sort_order: "DESCEND", limit: 3')" \
    "q/00007 q/65999 q/30000 66000 true bmV3"
is "a match in a later slice counts as more" \
    "$(range "min_mod_revision: $((rev + 1)), sort_target: \"MOD\", limit: 1")" \
    "q/00007 66000 true bmV3"
is "slices are read at a past revision" \
    "$(range "revision: $rev, sort_target: \"MOD\", sort_order: \"DESCEND\",
    limit: 1")" "q/30000 66000 true YQ=="
is "a slice can have more results than a page" \
    "$(etcd kv/range 'prefix("q") + {sort_target: "VERSION", limit: 1500,
    sort_order: "DESCEND"}' 'names | "\(length) \(.[1]) \(last)"')" \
    "1500 q/65999 q/01499"
is "a count ignores the filters" \
    "$(range "min_mod_revision: $rev, count_only: true")" " 66000 false null"
etcd kv/txn '{success: [put("n/5")]}' . >"$T/out"
is "a sorted result can have more than 1000 keys" \
    "$(etcd kv/range 'prefix("n") + {sort_target: "MOD"}' \
    'names | "\(length) \(first) \(last)"')" "8192 n/0 n/5"
is "a transaction compares and sorts 66000 keys" \
    "$(etcd kv/txn '{compare: [prefix("q") + {target: "VERSION", result: "GREATER"}],
    success: [list("q") | .request_range += {sort_target: "CREATE", limit: 1}]}' \
    'ranges[] | names[]')" q/40000

# ---- hashes -----------------------------------------------------------------

hashkv() { etcd maintenance/hashkv "{revision: $1}" .hash; }
has_applied() { # REVISION
	[ "$(etcd maintenance/hashkv '{}' .header.revision)" = "$1" ]
}
rev=$(etcd kv/put '{key: "YQ=="}' .header.revision)
wait_for 20 has_applied "$rev"
before=$(hashkv 0)
etcd lease/grant '{TTL: 600}' . >"$T/out"
etcd kv/range '{key: "YQ=="}' . >"$T/out" # waits until the grant is applied
is "a new lease does not change the hash" "$(hashkv 0)" "$before"
etcd kv/put '{key: "YQ=="}' . >"$T/out"
for id in 1 2 3; do
	at=$(gateway_of "$id")
	wait_for 20 has_applied $((rev + 1))
	is "server $id has the same hash for a past revision" \
	    "$(hashkv "$rev")" "$before"
done
ok "a put changes the hash" [ "$(hashkv 0)" != "$before" ]

# ---- compaction -------------------------------------------------------------

etcd kv/put '{key: "YQ=="}' . >"$T/out"
etcd kv/compaction "{revision: $((rev + 1))}" . >"$T/out"
etcd kv/range '{key: "YQ=="}' . >"$T/out" # waits until it is applied
: >"$T/events"
curl -sN -m 60 "http://$at/v3/watch" -d "{\"create_request\": {\"key\": \"YQ==\",
    \"start_revision\": $((rev + 1)), \"prev_kv\": true}}" >"$T/events" &
child $!
has_prev() { jq -sc '[.[].result.events[]? | has("prev_kv")]' "$T/events"; }
has_two_events() { [ "$(has_prev | jq length)" = 2 ]; }
wait_for 20 has_two_events
is "a watch gets the value from before the compacted revision" \
    "$(has_prev)" '[true,true]'

# ---- alarms -----------------------------------------------------------------

is "a client activates an alarm" "$(alarm ACTIVATE 0)" "0 NOSPACE"
alarm ACTIVATE 2 >"$T/out"
at=$(gateway_of 1)
is "another server lists the alarms" "$(alarm GET 0)" "0 NOSPACE, 2 NOSPACE"
is "an alarm refuses puts" "$(etcd kv/put '{key: "YQ=="}' .)" \
    "etcdserver: mvcc: database space exceeded"
is "an alarm allows deletes" "$(etcd kv/deleterange '{key: "YQ=="}' .deleted)" 1
like "the status reports the alarm as a problem" \
    "$(etcd maintenance/status '{}' .errors)" "*activated the alarm NOSPACE*"
page() { # PATH [CURL'S ARGUMENTS]
	page=$1
	shift
	curl -sS -m 20 -w '%{http_code}' "$@" "http://$at/$page" | paste -sd ' '
}
for query in '' '?exclude=CORRUPT' '?serializable=true'; do
	is "/health$query reports the alarm" "$(page "health$query")" \
	    '{"health":"false","reason":"ALARM NOSPACE"} 503'
done
is "/health can exclude several alarms" \
    "$(page 'health?exclude=CORRUPT&exclude=NO%53PACE&other')" \
    '{"health":"true","reason":""} 200'
is "/readyz ignores NOSPACE, and lists the checks that are not excluded" \
    "$(page 'readyz?verbose&exclude=serializable_read')" \
    "[+]data_corruption ok [+]linearizable_read ok ok 200"
is "a check has a page of its own" "$(page livez/serializable_read)" "ok 200"
like "POST of /health returns 405" "$(page health -d x)" "* 405"
is "a client deactivates each alarm once" \
    "$(alarm DEACTIVATE 0); $(alarm DEACTIVATE 0); $(alarm DEACTIVATE 2)" \
    "0 NOSPACE; ; 2 NOSPACE"
is "puts succeed after the last alarm" \
    "$(etcd kv/put '{key: "YQ=="}' 'has("header")')" true
end
