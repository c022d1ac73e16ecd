#!/bin/sh
# test_large_revision.sh: etcd watches of different ranges each get a large
# deletion in one response, and do not multiply it in the gateway.  An event
# stream gets it in parts.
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
*) ok "the gateway stays within its limit" test "$peak_mb" -lt 1000 ;;
esac

# Neither one response of raftd nor its history has room for these deletions.
url="http://$(gateway_of 1)/v1/kv/dir/?prefix"
seq 20000 | awk '{ printf "{\"key\": \"dir/%d\", \"value\": \"%01000d\"}\n", $1, 0 }' |
    raftctl import >/dev/null
before=$(raftctl status -j | jq .rev)
read_events() { # NAME
	curl -sN -m 120 -H 'Accept: text/event-stream' \
	    -H "Last-Event-ID: $before" "$url" >"$T/$1" &
	child $!
}
read_events first
wait_for 60 grep -q '^id:' "$T/first"
curl -s -m 60 "http://$(gateway_of 1)/v3/kv/deleterange" \
    -d '{"key": "ZGlyLw==", "range_end": "ZGlyMA=="}' >/dev/null
raftctl put dir/after x
# A client that was cut off within the revision still has the earlier ID.
read_events second
for name in first second; do
	wait_for 60 grep -q 'dir/after\|"code"' "$T/$name"
	is "the $name event stream has each deletion, and an ID after the last" \
	    "$(sed -n "/^id: $((before + 1))\$/q; /^data:/p" "$T/$name" |
		sort -u | wc -l) $(grep -c '^event: delete' "$T/$name")" \
	    "19999 20000"
done
is "a waiting GET sees the change" \
    "$(curl -s -m 60 -H "If-None-Match: \"$before\"" "$url&wait=30s" |
	jq -r .key)" dir/after
end
