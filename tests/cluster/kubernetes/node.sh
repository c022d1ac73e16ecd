#!/bin/sh
# node.sh: shared functions for the tests of the operator.  Source it after
# lib.sh.  It starts a Kubernetes node with the operator, and runs the test
# again from its first line in the network of that node.  The images are
# localhost/raftkit:1 and localhost/raftkit:2.  If the test has set $release,
# the operator and $files are those of that release, with localhost/raftkit:old.
#
#	create NAME [SPEC] [FILE]	create a RaftCluster from an example file
#	change NAME SPEC		merge JSON into its spec
#	field NAME PATH			print a field of its status
#	converges NAME [SECONDS]	wait until it matches its spec
#	reaches NAME REASON		wait until its conditions have this reason
#	has_none KINDS NAME		succeed if it has no such objects
#	connect NAME			let raftctl and loadgen use it
#	is_served			wait until they reach a leader
#	address_of POD			print the client address of a pod
#	pod_field PATH POD...		print a field of pods
#	start_writer NAME OPTION...	run loadgen in the background
#	stop_writer NAME		stop it, and check its history
#	install_operator		apply $files, with the image $image
#	eventually COMMAND...		like wait_for, for costly commands
#	must NAME COMMAND...		like ok, but end the test after a failure
# shellcheck disable=SC2154 # lib.sh sets $top

here=$top/tests/cluster/kubernetes
files=$top/raftd/kubernetes
image=localhost/raftkit:1
. "$top/tests/common/fetched.sh"
export CNI_PATH="$unpacked/usr/lib/cni"

load_image() { # TREE NAME...
	tree=$1
	shift
	"$tree/tests/cluster/kubernetes/small-image" "$T/image.tar" "$@" &&
	    "$here/one-node" load "$T/image.tar" >"$T/out"
}

start_node() {
	export ONE_NODE="$T/node"
	trap '"$here/one-node" down; finish' EXIT
	"$here/one-node" up 2>"$T/err"
	case $? in
	0) ;;
	69) skip "the operator runs real pods" "$(cat "$T/err")" && end ;;
	*) tap 1 "a Kubernetes node starts" || show "$T/err"; end ;;
	esac
	load_image "$top" localhost/raftkit:1 localhost/raftkit:2 || exit 71
	if [ -n "${release:-}" ]; then
		programs=$("$top/tests/release/build" "$release") || exit
		export RELEASE_TREE="${programs%/bin}"
		load_image "$RELEASE_TREE" localhost/raftkit:old || exit 71
	fi
	# In the background, so that a signal ends the node at once.
	IN_NODE=yes TMPDIR=$T "$here/one-node" run "$0" &
	wait $!
	exit
}
[ -n "${IN_NODE:-}" ] || start_node
cd "$T" || exit 71
if [ -n "${release:-}" ]; then
	files=$RELEASE_TREE/raftd/kubernetes
	image=localhost/raftkit:old
fi

explain() {
	kubectl get raftclusters,pods -A 2>&1 | sed 's/^/# /'
	kubectl get raftclusters -o json | jq -r '.items[] | .metadata.name as $n |
	    .status.conditions[]? | select(.type == "BackedUp" and
	    .reason != "NoSchedule") | "# \($n): \(.reason): \(.message)"'
	kubectl -n raftkit-system logs --tail 12 deploy/raftd-operator 2>&1 |
	    cut -c 1-300 | sed 's/^/# /'
}

# Stop at the first failure, because each step builds on the previous one.
must() { # NAME COMMAND...
	ok "$@" && return
	explain
	end
}

# Each run of kubectl takes about a tenth of a second of processor time.
eventually() { # COMMAND...
	wait_for 180 try_or_pause "$@"
}
try_or_pause() { # COMMAND...
	"$@" || { sleep 0.8 && false; }
}

create() { # NAME [SPEC] [FILE]
	kubectl patch --local -f "$files/${3:-example-safe.yaml}" -o json \
	    --type merge -p '{"metadata": {"name": "'"$1"'"}, "spec": {
	    "image": "'"$image"'", "podTemplate": {"spec": {
	    "containers": [{"name": "raftd", "resources": {"requests":
	    {"cpu": "1m", "memory": "1Mi"}}}]}}}}' |
	    jq ".spec *= ${2:-"{}"}" | kubectl create -f -
}

change() { # NAME SPEC
	kubectl patch raftcluster "$1" --type merge -p "{\"spec\": $2}" >/dev/null
}

field() { # NAME PATH
	kubectl get raftcluster "$1" -o "jsonpath={.status.$2}"
}

converges() { # NAME [SECONDS]
	kubectl wait raftcluster "$1" --for condition=Ready --timeout "${2:-180}s"
}

reaches() { # NAME REASON
	kubectl wait raftcluster "$1" --timeout 180s \
	    --for "jsonpath={.status.conditions[0].reason}=$2"
}

has_none() { # KINDS NAME
	left=$(kubectl get "$1" -l "raftkit.io/cluster=$2" -o name) && [ -z "$left" ]
}

connect() { # NAME
	for file in client.pem client-ca.pem; do
		kubectl get secret "$1-client" -o \
		    "go-template={{index .data \"$file\" | base64decode}}" \
		    >"$T/$1-$file" || return
	done
	export RAFT_ENDPOINTS="$1-client:7002" RAFT_TIMEOUT=30s \
	    RAFT_TLS_CA="$T/$1-client-ca.pem" RAFT_TLS_CERT="$T/$1-client.pem" \
	    RAFT_TLS_KEY="$T/$1-client.pem"
}

# The rules for a Service and the answers of DNS follow the pods with a delay.
is_served() {
	eventually raftctl -t 5s wait leader
}

address_of() { # POD
	echo "$1.${1%-*}.default.svc:7002"
}

pod_field() { # PATH POD...
	path=$1
	shift
	kubectl get pods "$@" -o "jsonpath={range .items[*]}{$path} {end}"
}

start_writer() { # NAME OPTION...
	name=$1
	shift
	loadgen run --clients 4 --rate 40 --time 1h --value-size 16 -j \
	    --progress none --history "$name.history" "$@" >"$name.json" \
	    2>"$name.err" &
	echo $! >"$name.pid"
	child $!
}

stop_writer() { # NAME
	kill -s TERM "$(cat "$1.pid")"
	wait "$(cat "$1.pid")"
	ok "the history of the $1 is linearizable and complete" \
	    loadgen check "$1.history"
}

install_operator() {
	cat "$files/crd.yaml" "$files/controller.yaml" |
	    sed "s|localhost/raftkit:latest|$image|" | kubectl apply -f - &&
	    kubectl wait --for condition=Established crd/raftclusters.raftkit.io &&
	    kubectl label --overwrite namespace default \
		pod-security.kubernetes.io/enforce=restricted &&
	    kubectl -n raftkit-system rollout status --timeout 120s \
		deploy/raftd-operator
}
must "the operator starts" install_operator
