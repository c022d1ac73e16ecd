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
# "sh step NAME ARGUMENT..." runs raftctl when the file NAME.go exists.
cat >step <<'END'
name=$1
shift
touch "$name.ready"
for _ in $(seq 600); do [ -e "$name.go" ] && break || sleep 0.1; done
raftctl "$@" >"$name.said" 2>&1
echo $? >"$name.result"
END
result_of() { wait_for 60 test -s "$1.result" && cat "$1.result"; }
await_steps() { for name; do wait_for 60 test -e "$name.ready"; done; }

serve standby spare
at spare put site standby
serve own main
at main put site own
at main group add second >out
at spare group add second >out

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
start lock lock --ttl 5m a -- sh step lock -t 1s -g second put wrong 1
start group -g second lock --ttl 5m b -- sh step group -t 1s put wrong 1
start put put --ttl 5m up 1 -- sh step put -t 1s put wrong 1
start handler watch --initial site -- sh step handler -t 1s put wrong 1
at main job add steps x >out
start job job run --ttl 5m steps -- sh step job -t 1s put wrong 1
start named lock --ttl 5m c -- sh step named -t 60s -s "$T/spare" get site
start chosen lock --ttl 5m d -- \
    env RAFT_CLUSTER_ID="$(at spare status -j | jq -r .cluster)" \
    sh step chosen -t 60s get site
# When its command leaves a process behind, lock opens a new connection.
start leaver lock --ttl 5m g -- \
    sh -c 'sh step leftover help & sh step leaver help'
mkfifo script
exec 4<>script
input=script start shell -t 60s shell 4>&-
unset input
echo '-g second incr lines' >&4
wait_for 60 grep -q 1 shell.out
await_steps lock group put handler job named chosen leaver
stop
touch lock.go group.go put.go handler.go job.go named.go chosen.go leaver.go
printf '%s\n' '-t 1s put wrong 1' "-s $T/spare get site" exit >&4
for name in lock group put handler job; do
	is "the child '$name' stays in its parent's cluster" \
	    "$(result_of $name)" 69
done
for name in named chosen; do
	is "a child uses the cluster that it has $name" \
	    "$(result_of $name) $(cat $name.said)" "0 standby"
done
is "a script stays in its cluster" "$(status_of shell)" 69
like "a line can name other endpoints" "$(cat shell.out)" "*standby*"
status_of leaver >out
is "none has written to the standby" \
    "$(at spare ls wrong)$(at spare -g second ls)" ""
kill "$(cat handler.pid)" "$(cat job.pid)"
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
touch leftover.go
ok "a further connection releases the lock in its own cluster" \
    at main lock --wait 30s g -- true
for name in append watch worker lock group put handler job named chosen; do
	status_of $name >out
done
rm ./*.pid ./*.status ./*.ready ./*.go ./*.result

# ---- a recovery, which gives the cluster a new ID

start recovered lock --ttl 5m e -- sh step recovered -t 60s get site
await_steps recovered
stop
raftwal stat -j own | jq '.identity as $i | .groups[0] | {format: 1,
    cluster: $i.cluster, new_cluster: ("ab" * 16), epoch: 1, group,
    term: (.term + 1), donor: {id: 1, uuid: $i.uuid, last, last_term},
    members: [.config.members[] | {id, address}], removed: []}' >plan
raftwal recover --plan plan --write --confirm "$(jq -r .cluster plan)" own \
    >out 2>>log || exit 71
serve own main
touch recovered.go
is "a child continues in the recovered cluster" \
    "$(result_of recovered) $(cat recovered.said)" "0 own"
status_of recovered >out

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
start put put --ttl 3s service 1 -- sh step put -t 60s put moved 1
input=script start shell -t 60s shell 4>&-
unset input
echo 'get site' >&4
wait_for 60 grep -q own shell.out
# The lock's first renewal is due after a third of its time to live.
start lock lock --ttl 24s --grace 1s f -- sh step lock help
await_steps put lock
stop
serve new main
replaced=$(date +%s)
printf '%s\n' 'put wrong 1' 'tail log' exit >&4
is "a script fails in a replaced cluster" \
    "$(status_of shell) $(grep -c 'has replaced' shell.err)" "69 2"
ok "put stores its key in the new cluster" at main wait key service
touch put.go
is "its command follows" "$(status_of put) $(at main get moved)" "0 1"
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
like "its last message is about the move" "$(tail -n 1 worker.err)" \
    "*continuing in another cluster*"
is "a held lock is lost" "$(status_of lock)" 125
ok "the loss does not wait for the lock's expiry" \
    test "$(stat -c %Y lock.status)" -lt $((replaced + 16))
end
