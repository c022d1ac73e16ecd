#!/bin/sh
# test_many_watchers.sh: etcd clients that watch the same keys share the bytes
# of the events, and each gets what it would get alone.
# check-all: reads 800 MB
. "$(dirname "$0")/../../common/lib.sh"

export RAFT_TIMEOUT=60s
python=$(find_python json)
clients() { # CASE
	"$python" "$top/tests/cli/etcd/many_watchers.py" "$1" "$at" 2>&1
}

lab -n 1 -- --gateway 127.0.0.1:0 --election 5s
at=$(gateway_of 1)

is "each client gets each value, in a chunk of its own" "$(clients large)" \
    "True {21}"
gateway=$(pgrep -P "$(server_field 1 pid)" raftd-gateway)
peak_mb=$(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$gateway/status")
note "the gateway has used $peak_mb MB"
# A sanitizer keeps freed memory.
case $build in
*address*) ;;
*) ok "the gateway keeps one copy of the values" test "$peak_mb" -lt 100 ;;
esac

is "a slow client holds nobody up, and loses nothing" "$(clients slow)" \
    "240 True"
is "only clients that ask for fragments get them" "$(clients fragments)" \
    "2 2 1 1"

# Watch the keys from "g" to END with gRPC, and store the bytes in $T/NAME.
grpc_watch() { # NAME END
	printf '\0\0\0\0\10\n\6\n\1g\22\1%s' "$2" >"$T/$1.request"
	: >"$T/$1"
	curl -sN -m 120 --http2-prior-knowledge --data-binary "@$T/$1.request" \
	    -H 'Content-Type: application/grpc' \
	    "http://$at/etcdserverpb.Watch/Watch" >>"$T/$1" &
	child $!
	wait_for 60 test -s "$T/$1"
}
grpc_watch first h
grpc_watch second h
grpc_watch alone i
for len in 10 3000 100000 900000; do
	seq 200000 | head -c $len >"$T/value"
	raftctl put g "@$T/value"
done
raftctl put g marker
for name in first second alone; do
	wait_for 60 grep -q marker "$T/$name"
done
ok "gRPC clients get the same bytes as one that shares nothing" \
    sh -c 'cmp "$1/first" "$1/alone" && cmp "$1/second" "$1/alone"' _ "$T"
end
