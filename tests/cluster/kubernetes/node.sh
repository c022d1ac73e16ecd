#!/bin/sh
# node.sh: shared functions for the tests of the operator.  Source it after
# lib.sh.  It starts a Kubernetes node with the operator, and runs the test
# again from its first line in the network of that node.  The images are
# localhost/raftkit:1 and localhost/raftkit:2.
#
#	create NAME [SPEC] [FILE]	create a RaftCluster from an example file
#	change NAME SPEC		merge JSON into its spec
#	field NAME PATH			print a field of its status
#	converges NAME [SECONDS]	wait until it matches its spec
#	reaches NAME REASON		wait until its conditions have this reason
#	connect NAME			let raftctl and loadgen use it
#	address_of POD			print the client address of a pod
#	must NAME COMMAND...		like ok, but end the test after a failure
# shellcheck disable=SC2154 # lib.sh sets $top

here=$top/tests/cluster/kubernetes
files=$top/raftd/kubernetes
. "$top/tests/common/fetched.sh"
export CNI_PATH="$unpacked/usr/lib/cni"

start_node() {
	export ONE_NODE="$T/node"
	trap '"$here/one-node" down; finish' EXIT
	"$here/one-node" up 2>"$T/err"
	case $? in
	0) ;;
	69) skip "the operator runs real pods" "$(cat "$T/err")" && end ;;
	*) tap 1 "a Kubernetes node starts" || show "$T/err"; end ;;
	esac
	"$here/small-image" "$T/image.tar" localhost/raftkit:1 \
	    localhost/raftkit:2 && "$here/one-node" load "$T/image.tar" >"$T/out" ||
	    exit 71
	# In the background, so that a signal ends the node at once.
	IN_NODE=yes TMPDIR=$T "$here/one-node" run "$0" &
	wait $!
	exit
}
[ -n "${IN_NODE:-}" ] || start_node
cd "$T" || exit 71

explain() {
	kubectl get raftclusters,pods -A 2>&1 | sed 's/^/# /'
	kubectl -n raftkit-system logs --tail 12 deploy/raftd-operator 2>&1 |
	    cut -c 1-300 | sed 's/^/# /'
}

# Stop at the first failure, because each step builds on the previous one.
must() { # NAME COMMAND...
	ok "$@" && return
	explain
	end
}

create() { # NAME [SPEC] [FILE]
	kubectl patch --local -f "$files/${3:-example-safe.yaml}" -o json \
	    --type merge -p '{"metadata": {"name": "'"$1"'"}, "spec": {
	    "image": "localhost/raftkit:1", "podTemplate": {"spec": {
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

address_of() { # POD
	echo "$1.${1%-*}.default.svc:7002"
}

install_operator() {
	cat "$files/crd.yaml" "$files/controller.yaml" |
	    sed 's/raftkit:latest/raftkit:1/' | kubectl apply -f - &&
	    kubectl wait --for condition=Established crd/raftclusters.raftkit.io &&
	    kubectl label --overwrite namespace default \
		pod-security.kubernetes.io/enforce=restricted &&
	    kubectl -n raftkit-system rollout status --timeout 120s \
		deploy/raftd-operator
}
must "the operator starts" install_operator
