#!/bin/sh
# trial-clients.sh: run the programs in clients/ against a lab of trial-lab.sh.
#
# Each client has its own certificate and address.  Source this file after
# trial-lab.sh.  The variable `system` is raftkit or etcd.
# shellcheck disable=SC2154 # the scripts set the variables

ETCD_PORT=2379
KAFKA_PORT=9092

serve_port() { # VARIABLE PORT
	for id in 1 2 3; do
		echo "$1=$(host $id):$2" >>"$lab/$id.env"
	done
}

find_roles() {
	leader=$("leader_of_$system") || return
	# shellcheck disable=SC2034 # the scripts use it
	follower=$((leader % 3 + 1))
}

# Start the servers with their files in memory, and set `leader` and `follower`.
start_cluster() {
	separate_disks || exit 71
	serve_port RAFT_GATEWAY $ETCD_PORT
	"start_$system" >&2 && find_roles || exit 69
}

# Serve Kafka clients from one stream group, `logs`, which `leader` also leads.
# The group comes first, because the servers would otherwise create three.
start_kafka() {
	raftctl -t 30s group add --streams logs && raftlab stop 1 2 3 &&
	    serve_port RAFT_KAFKA $KAFKA_PORT && start_raftkit && find_roles &&
	    raftctl -t 30s -g logs tune "$leader" --priority 1 &&
	    raftctl -t 30s -g logs transfer "$leader"
}

server_of() { # leader|follower
	if [ "$1" = leader ]; then echo "$leader"; else echo "$follower"; fi
}

endpoint() { # PROTOCOL ID
	case $system:$1 in
	raftkit:etcd) echo "$(host "$2"):$ETCD_PORT" ;;
	raftkit:kafka) echo "$(host "$2"):$KAFKA_PORT" ;;
	*) address "$2" client ;;
	esac
}

# Start a client in the background, with its output in $dir/NAME.json.
start_client() { # NAME PROGRAM ARGUMENT...
	client_count=$((${client_count:-0} + 1))
	name=$1 program=$2 uid=$((61000 + client_count))
	shift 2
	raftctl cert client -d "$lab/tls" "$name" >/dev/null &&
	    set_source $uid "127.0.1.$client_count" || exit 71
	(
		export RAFT_TLS_CERT="$lab/tls/$name/client.pem" RAFT_TLS_AGENT=no
		export RAFT_TLS_KEY="$RAFT_TLS_CERT"
		export PYTHONPATH="$top/tests/common:$top/tests/interop/kafka"
		exec_as $uid /usr/bin/python3 -B \
		    "$top/tests/bench/clients/$program" "$@"
	) >"$dir/$name.json" &
	pids="$pids $!"
}

# Print the highest term.  An overloaded server may not respond.
term_of_raftkit() { # [RAFTCTL-OPTION...]
	raftctl -t 10s "$@" status --all -j | jq -es 'map(.term) | max'
}

term_of_etcd() {
	run_etcdctl endpoint status -w json 2>/dev/null |
	    jq -e 'map(.Status.raftTerm) | max'
}

# Print the processes of the servers, with their children.
list_processes() {
	servers=$(cut -d ' ' -f 1 "$lab"/[123].pid | paste -sd , -)
	pgrep -P "$servers"
	echo "$servers" | tr , '\n'
}

# Print a JSON object with the highest peak memory of each program, in MB.
peak_memory() {
	for pid in $(list_processes); do
		awk '/^Name:/ { name = $2 } /^VmHWM:/ { print name, $2 }' \
		    "/proc/$pid/status" 2>/dev/null
	done | jq -Rn '[inputs | split(" ")] | group_by(.[0]) | map({(.[0][0]):
	    (map(.[1] | tonumber) | max / 1024 | round)}) | add'
}
