#!/bin/sh
# test_memory.sh: a server with a low memory limit, such as a service may set,
# survives any number of changes to its keys.
# no-tls: starts raftd by hand, on Unix sockets
# seconds: 480 to parse 360 MB of JSON beside other tests
. "$(dirname "$0")/../../common/lib.sh"
case $build in
*gcc | *clang) ;;
*)
	skip "a server with little memory" "for plain builds"
	end
	;;
esac

# Use an address space limit in place of a cgroup limit.  A new server needs
# about 150 MB of address space.
(
	ulimit -v 300000
	exec raftd -n 1 -d "$T/1" --bootstrap "1=unix:$T/1.peer" 2>"$T/log"
) &
server=$!
child $server
RAFT_ENDPOINTS=unix:$T/1/raftd.sock
export RAFT_ENDPOINTS
ok "a server starts with an address space of 300 MB" raftctl -t 20s wait ready
ok "loadgen writes 400 MB to three keys" timeout 150 loadgen run --ops 800 \
    --clients 4 --keys 3 --value-size 512K --mix put=100 --progress none
ok "the server survives 400 MB of writes" kill -0 $server || show "$T/log"
ok "the server accepts a write after 400 MB" raftctl -t 20s put k v

# hidden COMMAND...: exec a command with a /proc that has only the process
# directories, like ProcSubset=pid in systemd.exec(5).
hidden() {
	exec unshare -m sh -c 'mount -t proc -o subset=pid proc /proc &&
	    exec "$@"' - "$@"
}
if (hidden test ! -e /proc/meminfo) 2>/dev/null; then
	hidden raftd -n 2 -d "$T/2" --bootstrap "2=unix:$T/2.peer" \
	    2>"$T/2.log" &
	child $!
	RAFT_ENDPOINTS=unix:$T/2/raftd.sock
	ok "a server starts without /proc/meminfo" \
	    raftctl -t 20s wait ready
	all=$(awk '/^MemTotal/ { print $2 }' /proc/meminfo)
	ok "the store limit without /proc/meminfo is below the real memory" \
	    wait_for 20 sh -c 'raftctl status -j |
	    jq_true ".store_max != null and .store_max / 1024 < $1"' - "$all"
else
	skip "a server without /proc/meminfo" "no such view of /proc"
fi

# ---- a store that is larger than the default limit --------------------------

# small [OPTIONS]: start server 3, whose default store limit is 164 MB.
small() {
	(
		ulimit -v 400000
		exec raftd -n 3 -d "$T/3" --bootstrap "3=unix:$T/3.peer" "$@" \
		    2>>"$T/3.log"
	) &
	server=$!
	child $server
	RAFT_ENDPOINTS=unix:$T/3/raftd.sock raftctl -t 20s wait ready
}
# Read keys, and print an input line for import with 1 MB for each key.
records() {
	awk 'BEGIN {
		for (v = "x"; length(v) < 1000000; v = v v v v v v v v v v)
			continue
	}
	{ print "{\"key\":\"" $1 "\",\"value\":\"" NR v "\"}" }'
}
seq -f k%g 170 | records >"$T/records"
RAFT_ENDPOINTS=unix:$T/3/raftd.sock
ok "a server starts with a limit above its default" small --store-max 300M
ok "a server with a higher limit accepts 170 MB" \
    raftctl -t 60s import "$T/records"
kill "$server"
wait "$server"
ok "the restarted server starts with a store above its default limit" small
limit() { raftctl status -j | jq_true '.store_max > 1.2 * .store_bytes'; }
ok "the restarted server raises its limit above the size of the store" \
    wait_for 20 limit
ok "the restarted server accepts a write" raftctl -t 10s put k 1
ok "the log of the restarted server suggests setting store-max" \
    grep -q 'event=store_limit .*set store-max' "$T/3.log"

# ---- groups share the memory for old revisions ------------------------------

# A tenth of the limit, 102 MB, is for old revisions.
(
	ulimit -d 1000000
	exec raftd -n 4 -d "$T/4" --bootstrap "4=unix:$T/4.peer" 2>"$T/4.log"
) &
child $!
RAFT_ENDPOINTS=unix:$T/4/raftd.sock
ok "a server starts with a data limit of 1 GB" raftctl -t 20s wait ready
ok "the store limit is two fifths of the data limit" wait_for 20 sh -c \
    'raftctl status -j | jq_true ".store_max == 409600000"'
for group in one two; do
	raftctl -t 20s group add $group >/dev/null
done
# kept COUNT: put 1 MB COUNT times, and print how many revisions can be read.
kept() {
	seq "$1" | sed 's/.*/k/' | records >"$T/puts"
	raftctl -t 60s -g one import "$T/puts" >/dev/null
	last=$(raftctl -t 10s -g one get -j k | jq .mod_rev)
	rev=$last
	while [ $((last - rev)) -lt "$1" ] &&
	    raftctl -t 10s -g one get --rev=$rev k >/dev/null 2>&1; do
		rev=$((rev - 1))
	done
	echo $((last - rev))
}
ok "one of three groups keeps less than 40 MB of old revisions" \
    test "$(kept 45)" -lt 40
raftctl -t 20s group rm two
wait_for 20 grep -q 'event=group.end group=3' "$T/4.log"
is "a group keeps more old revisions after another one was removed" \
    "$(kept 45)" 45

# ---- stores that are too large together -------------------------------------

# shared [OPTIONS]: start server 5, which has room for stores of 123 MB.
shared() {
	(
		ulimit -d 300000
		exec raftd -n 5 -d "$T/5" --bootstrap "5=unix:$T/5.peer" "$@" \
		    2>"$T/5.log"
	) &
	server=$!
	child $server
	raftctl -t 20s wait healthy
}
warnings() { grep -c event=store_memory "$T/5.log"; }
# has_run SECONDS: test the uptime of the server.
has_run() { raftctl status -j | jq_true ".uptime_ms > $1 * 1000"; }
RAFT_ENDPOINTS=unix:$T/5/raftd.sock
head -n 52 "$T/records" >"$T/half"
shared
raftctl -t 20s group add one >/dev/null
raftctl -t 60s -g one import "$T/half" >/dev/null
is "a server with small stores does not warn of its memory" \
    "$(cat "$T/log" "$T/4.log" "$T/5.log" | grep -c event=store_memory)" 0
raftctl -t 60s import "$T/half" >/dev/null
ok "a server warns if its stores together approach the memory" \
    wait_for 20 grep -q 'level=warn event=store_memory .*122 MB' "$T/5.log"
kill "$server"
wait "$server"
is "the server warns only once" "$(warnings)" 1
shared --store-max 58M
wait_for 20 has_run 3
is_loaded=$(raftctl -t 10s -g one status -j | jq '.store_bytes > 52e6')
is "a server whose limits fit its memory does not warn" \
    "$is_loaded $(warnings)" "true 0"
end
