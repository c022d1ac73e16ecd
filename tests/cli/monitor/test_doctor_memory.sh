#!/bin/sh
# test_doctor_memory.sh: doctor compares all stores of a server with its memory.
# no-tls: starts raftd by hand, on Unix sockets
. "$(dirname "$0")/../../common/lib.sh"
case $build in
*gcc | *clang) ;;
*)
	skip "a server with little memory" "for plain builds"
	end
	;;
esac
cd "$T" || exit 71

notes() { # [OPTION...]
	patient -t 10s -j "$@" doctor |
	    jq -r 'select(.what == "memory") | "\(.ok) \(.detail)"'
}
fill() { # GROUP
	for key in a b c; do
		head -c 600000 /dev/zero | raftctl -t 30s -g "$1" put $key -
	done
}

# This limit replaces that of a control group.  It allows stores of 4 MB.
prlimit --data=510000000 raftd -n 1 -d 1 --bootstrap "1=unix:$T/peer" 2>log &
child $!
export RAFT_ENDPOINTS="unix:$T/1/raftd.sock"
raftctl -t 30s group add orders >out
fill 1
is "doctor accepts stores that fit into the memory" "$(notes)" ""
fill orders
like "doctor adds up the groups, and warns without a failure" "$(notes)" \
    "true server 1 stores 4 MB, * 509 MB of memory, and has 510 MB;*store-max*"

start_stub() { # SOCKET FILTER: serve the status after this change
	status=$(raftctl -t 30s status -j | jq -c "$2")
	"$(find_python msgpack)" "$top/tests/common/stub.py" "$T/$1" "$status" &
	child $!
	wait_for 20 test -S "$1"
}
start_stub small '.memory_max = 400000000'
like "doctor advises only more memory if no store would fit" \
    "$(notes -s "unix:$T/small")" "true * only 400 MB of memory; add memory: *"
start_stub unknown '.memory_max = 0'
like "doctor skips the memory of a server that reports none" \
    "$(notes -s "unix:$T/unknown")" "true not checked: *"

raftctl -t 30s group add --streams events >out
like "doctor counts an empty stream group" "$(notes)" \
    "true server 1 has only 510 MB of memory; add memory: *"
end
