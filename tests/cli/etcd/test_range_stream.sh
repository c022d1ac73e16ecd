#!/bin/sh
# test_range_stream.sh: etcd's RangeStream returns the result of Range in parts.
. "$(dirname "$0")/../../common/lib.sh"

python=$(find_python json)
client() { # CASE
	"$python" "$top/tests/cli/etcd/range_stream.py" "$1" "$at" 2>&1
}
# Print the status and the error message for a request of less than 8 bytes.
refusal() { # REQUEST, as a format of printf
	# shellcheck disable=SC2059 # the request has escapes
	printf "\\0\\0\\0\\0\\$(printf "$1" | wc -c)$1" |
	    curl -s -m 60 --http2-prior-knowledge -o /dev/null -D - \
		-H 'content-type: application/grpc' --data-binary @- \
		"http://$at/etcdserverpb.KV/RangeStream" |
	    tr -d '\r' | sed -n 's/^grpc-[a-z]*: //p' | xargs
}

lab -n 1 -- --gateway 127.0.0.1:0 --election 5s
at=$(gateway_of 1)
is "the parts equal the Range, also during writes and compactions" \
    "$(client random)" ok
is "a stream fails after a compaction beyond its revision" \
    "$(client compacted)" ok
is "streams that are not read hold up nobody, and continue later" \
    "$(client stalled)" ok

is "a request needs a key" "$(refusal '')" "3 etcdserver: key is not provided"
is "descending keys and ascending versions are refused" \
    "$(for order in '\50\2' '\50\1\60\1'; do refusal "\\n\\1k$order"; done |
	uniq)" "12 RangeStream does not support custom sort orders"
is "an unknown sort order or target is refused" \
    "$(for order in '\50\3' '\60\5'; do refusal "\\n\\1k$order"; done | uniq)" \
    "3 etcdserver: invalid sort option"
is "each revision filter is refused" \
    "$(for n in 120 130 140 150; do refusal "\\n\\1k\\$n\\1"; done | uniq)" \
    "12 RangeStream does not support revision filters"
like "the metrics count the method as a stream" \
    "$(curl -s -m 60 "http://$at/metrics" | grep 'started.*RangeStream')" \
    '*grpc_type="server_stream"} [1-9]*'

is "a stream needs the right to read its range, until its end" \
    "$(client rights)" ok
end
