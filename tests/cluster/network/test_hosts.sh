#!/bin/sh
# test_hosts.sh: raftctl distinguishes servers on several hosts that have their
# Unix sockets at the same path.
# no-tls: tests the paths of Unix sockets
. "$(dirname "$0")/../../common/lib.sh"

own_network -m "servers on several hosts"
cd "$T" || exit 71
mkdir run host1 host2 host3 other

# on HOST COMMAND...: run a command that sees the sockets of HOST in $T/run.
on() {
	# shellcheck disable=SC2016 # for the inner shell
	unshare -m sh -c 'mount --bind "$1" run && shift && exec "$@"' _ "$@"
}
# serve HOST ID PORT BOOTSTRAP
serve() {
	# shellcheck disable=SC2016 # for the inner shell
	unshare -m sh -c 'mount --bind "$1" run && shift && exec "$@"' _ "$1" \
	    raftd -n "$2" -d "$T/$1.data" -c "$T/run/raftd.sock" \
	    -c "127.0.0.1:8$3" --bootstrap "$4" 2>"$1.log" &
	child $!
}
here=$T/run/raftd.sock
all=127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103
three=1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103
serve host1 1 101 $three
first=$!
serve host2 2 102 $three
serve host3 3 103 $three
dead=$!
serve other 1 201 1=127.0.0.1:7201
ok "three servers on three hosts become healthy" \
    on host1 raftctl -t 20s -s "$here" wait healthy ||
    show host1.log
ok "a server of another cluster starts on a fourth host" \
    on other raftctl -t 20s -s "$here" wait ready ||
    show other.log

ids() { # HOST ADDRESSES
	on "$1" raftctl -t 10s -s "$2" status --all -j |
	    jq -sc 'map([.id, .endpoint])'
}
is "status --all on host 1 finds the other servers over TCP" \
    "$(ids host1 "$here")" \
    "[[1,\"$here\"],[2,\"127.0.0.1:8102\"],[3,\"127.0.0.1:8103\"]]"
is "status --all on host 2 assigns the Unix socket to server 2" \
    "$(ids host2 "$here,$all")" \
    "[[1,\"127.0.0.1:8101\"],[2,\"$here\"],[3,\"127.0.0.1:8103\"]]"
is "status --all ignores the Unix socket of another cluster" \
    "$(ids other "$all")" \
    '[[1,"127.0.0.1:8101"],[2,"127.0.0.1:8102"],[3,"127.0.0.1:8103"]]'
quorum() { # HOST ADDRESSES
	on "$1" raftctl -t 10s -s "$2" doctor -j |
	    jq -r 'select(.what == "quorum").detail'
}
is "doctor counts all three servers" "$(quorum host1 "$here")" \
    "3 of 3 servers respond, 2 are needed"
is "hash --all asks all three servers" \
    "$(on host1 raftctl -t 10s -s "$here" hash --all -j |
    jq -sc 'map(.id)')" '[1,2,3]'

# The local server hangs.  raftctl must not confuse it with the others.
kill -s STOP "$first"
others_answer() {
	[ "$(on host1 raftctl -t 10s -s "127.0.0.1:8102,$here" status --all -j |
	    jq -sc 'map([.id, .ok])')" = '[[1,false],[2,true],[3,true]]' ]
}
ok "status --all reports only the paused local server as down" \
    wait_for 20 others_answer
kill -s CONT "$first"
ok "the cluster is healthy after the local server resumed" \
    on host1 raftctl -t 20s -s "$here" wait healthy

kill -s KILL "$dead"
wait "$dead" 2>/dev/null
for host in host1 host3; do
	must_fail "status --all on $host exits with 1 if a server is dead" 1 \
	    on $host raftctl -t 10s -s "$here,$all" status --all -j
	is "status --all on $host prints the TCP address of the dead server" \
	    "$(jq -c 'select(.ok == false) |
	    [.id, .endpoint, .error.cause]' out)" \
	    '[3,"127.0.0.1:8103","cannot connect to 127.0.0.1:8103: refused"]'
done
is "doctor counts only the two running servers" "$(quorum host1 "$here")" \
    "2 of 3 servers respond, 2 are needed"

end
