#!/bin/sh
# test_range_stream_memory.sh: RangeStream needs little memory in the gateway.
# long: stores a million keys
# seconds: 600 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
python=$(find_python json)
kilobytes() { # FIELD
	awk "/^$1:/"' { print $2 }' "/proc/$gateway/status"
}

lab -n 1 -- --gateway 127.0.0.1:0 --election 5s
at=$(gateway_of 1)
awk 'BEGIN { for (i = 0; i < 1000000; i++)
    printf "{\"key\": \"many/%07d\", \"value\": \"%0100d\"}\n", i, i }' \
    >"$T/keys"
ok "a million keys are stored" raftctl import <"$T/keys"
gateway=$(pgrep -P "$(server_field 1 pid)" raftd-gateway)
before=$(kilobytes VmRSS)
is "a stream returns all keys, and their number" \
    "$("$python" "$top/tests/cli/etcd/range_stream.py" count "$at" 2>&1)" \
    "1000000 [1000000]"
growth=$(($(kilobytes VmHWM) - before))
note "the gateway has grown by $growth kB"
# A sanitizer keeps freed memory.
case $build in
*address* | *thread*) ;;
*) ok "the gateway grows by less than 30 MB" test "$growth" -lt 29000 ;;
esac
end
