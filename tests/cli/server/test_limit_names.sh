#!/bin/sh
# test_limit_names.sh: an error about a limit names its setting.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
cd "$T" || exit 71

names() { # SETTING COMMAND...
	setting=$1
	shift
	like "the error of $1 names $setting" "$("$@" 2>&1)" \
	    "*setting $setting*"
}
fill() {
	for key in a b c d; do
		head -c 600000 large | raftctl -t 30s put $key -
	done
}
head -c 2000000 /dev/zero >large
jq -n '{"then": [range(129) | {get: {key: "k"}}]}' >txn

lab -n 1 -- --store-max 1M --gateway 127.0.0.1:0
names value-max raftctl -t 30s put key @large
names value-max curl_gateway 1 /v1/kv/key -X PUT --data-binary @large
names txn-ops-max raftctl -t 30s txn txn
jq -nc '{"then": [range(8193) | {get: {key: "k"}}]}' >txn
like "an error about a fixed limit names no setting" \
    "$(raftctl -t 30s txn txn 2>&1)" "*the limit is 8192"
jq -nc '[range(6000) | {get: {key: "k"}}] as $ops |
    {"then": $ops, "else": [{txn: {"then": $ops, "else": $ops}}]}' >txn
like "that also holds for the total of all operations" \
    "$(raftctl -t 30s txn txn 2>&1)" "*16384 operations*nested transactions"
names store-max fill
end
