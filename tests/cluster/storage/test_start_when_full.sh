#!/bin/sh
# test_start_when_full.sh: a server starts and serves reads although its disk
# has no free block or inode, and another program takes all that is freed.
# long: needs loop devices and mkfs
# no-tls: starts its servers without a lab
if [ -z "${OWN_MOUNTS-}" ] && unshare -m true 2>/dev/null; then
	OWN_MOUNTS=1 exec unshare -m "$0"
fi
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

needs "starts on a full disk" disk
needs_programs "starts on a full disk" curl mkfs.xfs mkfs.ext4
small_segments
export RAFT_TIMEOUT=30s

start() { # GATEWAY
	raftd -n 1 -d "$disk/d" --bootstrap "1=unix:$disk/peer" \
	    --client-users group --http "unix:$disk/http" --gateway "$1" \
	    2>"$T/log" &
	server=$!
	child $server
}
stop() { # SIGNAL
	groups=$(cat "/proc/$server/task/"*/children)
	kill "-$1" $server
	wait $server 2>/dev/null
	# shellcheck disable=SC2086 # into words
	wait_for 30 gone $groups
}
# Take all blocks and inodes, also those of the sockets that a kill has left.
fill() {
	find "$disk" -type s -delete
	sync -f "$disk"
	for size in 1M 4K; do
		dd if=/dev/zero of="$disk/other/blocks" bs=$size count=400 \
		    oflag=append conv=notrunc,fsync
	done
	while files=$((files + 1)) && true >"$disk/other/$files"; do :; done
} 2>/dev/null
reads() {
	echo "$(raftctl get color) $(raftctl -g logs tail --count 1 lines)"
}
ask_gateway() { # SOCKET
	curl -fsS -m 30 --unix-socket "$1" http://localhost/v1/kv/color
}

try() { # TYPE SIZE [OPTION...]
	type=$1 disk=$T/$1 files=0
	export RAFT_ENDPOINTS="unix:$disk/d/raftd.sock"
	truncate -s "$2" "$T/image"
	shift 2
	mkdir "$disk"
	ok "$type: mkfs" "mkfs.$type" -q "$@" "$T/image"
	ok "$type: mount" mount -o loop "$T/image" "$disk"
	mkdir "$disk/other"
	start "unix:$T/gateway"
	ok "$type: a key is written" raftctl put color blue
	ok "$type: a stream group is added" raftctl group add --streams logs
	ok "$type: a record is written" raftctl -g logs append lines first

	for signal in KILL TERM KILL; do
		stop $signal
		fill
		start "unix:$T/gateway"
		is "$type: both groups serve reads after SIG$signal" \
		    "$(reads)" "blue first"
		ok "$type: the socket had no space" \
		    grep -q 'event=socket.nospace.*raftd.sock' "$T/log"
		is "$type: the gateway serves reads" \
		    "$(ask_gateway "$T/gateway")" blue
	done

	stop TERM
	fill
	start "unix:$disk/gateway"
	is "$type: the gateway's own socket does not prevent the start" \
	    "$(reads)" "blue first"
	rm -r "$disk/other"
	for socket in d/raftd.sock d/gateway.sock gateway http peer; do
		wait_for 30 test -S "$disk/$socket"
	done
	is "$type: with space, the gateway starts" \
	    "$(ask_gateway "$disk/gateway")" blue
	ok "$type: other programs can use the other sockets" \
	    curl -fsS -m 30 --unix-socket "$disk/http" http://localhost/metrics
	ok "$type: writes work again" raftctl put color green
	is "$type: the sockets have their modes" \
	    "$(cd "$disk" && stat -c %a d/raftd.sock gateway d/gateway.sock |
		xargs)" "660 660 600"
	stop TERM
	is "$type: a stop removes them" "$(find "$disk" -type s)" ""
	umount "$disk"
	rm "$T/image"
}

try xfs 300M
try ext4 32M -m 0 -N 128
end
