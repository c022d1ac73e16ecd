#!/bin/sh
# test_http2_streams.sh: large messages share one HTTP/2 connection.  Responses
# take turns, and requests wait in the client when the gateway's memory is full.
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
python=$(find_python json)
client() { # CASE
	"$python" "$top/tests/cli/etcd/http2_streams.py" "$1" \
	    "$(gateway_of 1)" 2>&1
}

lab -n 1 -- --gateway 127.0.0.1:0 --election 5s
ok "a key has a value of 100 kB" raftctl put large "$(printf %100000s '')"
ok "two responses take turns" test "$(client responses)" -ge 6
is "300 interleaved requests of 1 MB wait, and so does a slow one" \
    "$(client requests)" 301
end
