#!/bin/sh
# test_kube.sh: raftd --gateway serves the etcd requests of Kubernetes with
# bounded memory, also after a gateway and the leader are killed.
#
#	test_kube.sh [DURATION [WRITES_PER_SECOND [COMPACTION_INTERVAL]]]
#
# For a run of one hour: tests/interop/kubernetes/test_kube.sh 1h 1000 5m
# long: Go takes minutes to build the client
# seconds: 1200 to build the client
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

needs_go_client "Kubernetes"
ok "the Kubernetes workload kube.go is built" \
    go_in_turn build -o "$T/kube" "$top/tests/interop/kubernetes/kube.go"

# Choose the ports in advance, so that a restarted server keeps its port.
free_port() {
	"$(find_python socket)" -c 'import socket
s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'
}
peers='' endpoints=''
for i in 1 2 3; do
	eval "port$i=$(free_port)"
	peers="$peers --bootstrap $i=unix:$T/p$i"
	eval "endpoints=\$endpoints\${endpoints:+,}127.0.0.1:\$port$i"
done
server() { # ID
	eval "port=\$port$1"
	# shellcheck disable=SC2086 # words
	raftd -n "$1" -d "$T/$1" -c "unix:$T/c$1" -p "unix:$T/p$1" $peers \
	    --gateway "127.0.0.1:$port" --history-size 1G 2>>"$T/$1.log" &
	child $!
	eval "server$1=$!"
}
for i in 1 2 3; do server $i; done
RAFT_ENDPOINTS=unix:$T/c1,unix:$T/c2,unix:$T/c3
export RAFT_ENDPOINTS
ok "the cluster becomes healthy" raftctl -t 30s wait healthy

# shellcheck disable=SC2154 # server1 and its like are set by eval
tell_pids() {
	{
		echo "$server1 $server2 $server3"
		pgrep -P "$server1,$server2,$server3"
	} >"$T/pids"
}
tell_pids
"$T/kube" -endpoints "$endpoints" -time "${1:-60s}" -rate "${2:-200}" \
    -compact "${3:-15s}" -pids "$T/pids" -memory 2500 >"$T/kube.out" \
    2>"$T/kube.err" &
kube=$!
child $kube
is_at_work() { grep -q ' writes' "$T/kube.out"; }
ok "the Kubernetes workload writes keys" \
    wait_for 60 is_at_work || show "$T/kube.out" "$T/kube.err"
kill -s KILL "$(pgrep -P "$server1")"
leader=$(raftctl status -j | jq -r .leader)
eval "kill -s KILL \$server$leader"
ok "another server becomes leader" raftctl -t 30s wait leader
server "$leader"
ok "the cluster becomes healthy after the old leader restarts" \
    raftctl -t 60s wait healthy
tell_pids
wait $kube
is "caches get each event, and progress is never reported too early" \
    "$(tail -n 1 "$T/kube.out")" "all of it"
grep -v '^all of it' "$T/kube.out" | tail -n 400 | sed 's/^/# /'
end
