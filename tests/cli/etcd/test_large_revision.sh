#!/bin/sh
# test_large_revision.sh: etcd watches of different ranges each get a large
# deletion in one response, and do not multiply it in the gateway.
# check-all: reads 600 MB
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
python=$(find_python json)

# The revision is larger than the history.
lab -n 1 -- --gateway 127.0.0.1:0 --election 5s --history-size 16M
is "each watch whose client reads gets the whole revision" \
    "$("$python" "$top/tests/cli/etcd/large_revision.py" "$(gateway_of 1)" \
	--prev --watches 24 --streams 4 --users 2 --stalled 100 2>&1)" "24 whole"
gateway=$(pgrep -P "$(server_field 1 pid)" raftd-gateway)
peak_mb=$(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$gateway/status")
note "the gateway has used $peak_mb MB"
# A sanitizer keeps freed memory.
case $build in
*address*) ;;
*) ok "the gateway stays within its limit" test "$peak_mb" -lt 550 ;;
esac
end
