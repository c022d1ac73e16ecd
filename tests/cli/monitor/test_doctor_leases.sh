#!/bin/sh
# test_doctor_leases.sh: doctor names the prefix that fills the table of leases.
# long: creates 840000 keys with a time to live
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
lab -n 1 -- --txn-ops-max 8192 --store-max 2G
causes() { raftctl doctor -j | jq -r 'select(.what == "store") | .detail'; }
add_keys() { # FIRST LAST, in units of 8000 keys
	for batch in $(seq "$1" "$2"); do
		jq -cn --arg b "$batch" '{"then": [range(8000) | {put:
		    {key: "cache/\($b)/\(.)", value: "", ttl: 3600000}}]}' |
		    raftctl txn - >/dev/null
	done
}

raftctl put --ttl 1h other 1
add_keys 1 104
is "doctor names no prefix below 80%" "$(causes)" ""
add_keys 105 105
is "doctor names the prefix with the most leases" "$(causes)" \
    "the largest prefix, 'cache/', has 840000 of 840001 leases; \
see 'raftctl du cache/'"

end
