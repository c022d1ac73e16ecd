#!/bin/sh
# test_other_cluster.sh: a retry never continues in another cluster, such as a
# standby.  test_origin.sh tests the readers in a cluster that replaces theirs.
. "$(dirname "$0")/../../common/lib.sh"
small_segments

cd "$T" || exit 71
at() { # SOCKET ARGUMENT...
	socket=$1
	shift
	raftctl -t 60s -s "$T/$socket" "$@"
}
serve() { # DIRECTORY SOCKET
	raftd -n 1 -d "$1" -c "unix:$T/$2" --bootstrap "1=unix:$T/$1.peer" \
	    2>>log &
	server=$!
	child $server
	at "$2" wait healthy >out || exit 71
}
stop() { kill $server && wait $server; }
start() { # NAME ARGUMENT...: run raftctl, and store its status in NAME.status
	name=$1
	shift
	(
		raftctl "$@" <"${input-/dev/null}" >"$name.out" 2>"$name.err" &
		echo $! >"$name.pid"
		wait $!
		echo $? >"$name.status"
	) 3>&- &
	wait_for 60 test -s "$name.pid"
	child "$(cat "$name.pid")"
}
status_of() { wait_for 60 test -s "$1.status" && cat "$1.status"; }
has_entry() { at "$1" tail log | grep -q "$2"; } # SOCKET TEXT

serve standby spare
at spare put site standby
serve own main
at main put site own

# ---- a standby in the list

export RAFT_ENDPOINTS="$T/main,$T/spare"
ok "loadgen runs" loadgen run --clients 4 --connections 4 --ops 200 \
    --warmup 0s --timeout 30s --target any
is "it has not written to the standby" "$(at spare ls)" site
mkfifo lines
exec 3<>lines
input=lines start append append log
unset input
start watch watch --initial --on-compacted resync site
start worker job run --xargs work -- echo
at main job add work first >out
echo one >&3
wait_for 60 has_entry main one
wait_for 60 grep -q own watch.out
wait_for 60 grep -q first worker.out
at spare job add work foreign >out
stop
echo two >&3
for name in append watch worker; do
	ok "$name skips the standby, and says so" wait_for 60 \
	    grep -q "skipping a server of another cluster: .*spare" $name.err
done
serve own main
ok "append continues when its cluster is back" wait_for 60 has_entry main two
is "the standby has no entry" "$(at spare tail log)" ""
is "nothing was read from the standby" \
    "$(cat watch.out worker.out | grep -c 'standby\|foreign')" 0
kill "$(cat append.pid)" "$(cat watch.pid)" "$(cat worker.pid)"
for name in append watch worker; do status_of $name >out; done
rm ./*.pid ./*.status

# ---- a cluster that replaces ours

export RAFT_ENDPOINTS="$T/main"
input=lines start append append log
unset input
start worker job run --xargs work -- echo
at main job add work second >out
late=$(at main job add -j --delay 1h later x | jq -r .id)
at main job add slow x >out
start drain job run --drain slow -- \
    sh -c 'touch begun; for _ in $(seq 600); do [ -e go ] || sleep 0.1; done'
wait_for 60 test -e begun
start await --explain job wait later "$late"
echo three >&3
wait_for 60 has_entry main three
wait_for 60 grep -q second worker.out
wait_for 60 grep -q watch await.err
stop
serve new main
echo four >&3
is "append fails in a replaced cluster" "$(status_of append)" 69
like "the error says why" "$(cat append.err)" \
    "*another cluster has replaced this one*belongs to*"
is "the new cluster has no entry" "$(at main tail log)" ""
is "job wait fails, too" "$(status_of await)" 69
touch go
is "so does a worker that drains a queue" "$(status_of drain)" 69
at main job add work third >out
ok "a worker takes the jobs of the new cluster" \
    wait_for 60 grep -q third worker.out
end
