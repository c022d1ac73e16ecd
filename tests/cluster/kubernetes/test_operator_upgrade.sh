#!/bin/sh
# test_operator_upgrade.sh: real pods of the last release are upgraded under
# load, and go back.  A cluster below the floor is upgraded by a full stop.
# long: starts Kubernetes, and two dozen pods
# seconds: 1200 each change waits for pods
# no-tls: the operator chooses the transport
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck disable=SC2034 # node.sh reads it
release=65202c618
export VOLUMES=6
# shellcheck source=tests/cluster/kubernetes/node.sh
. "$top/tests/cluster/kubernetes/node.sh"
# shellcheck source=tests/cluster/kubernetes/races.sh
. "$here/races.sh"

last=$(sed -n 's/^#define FSM_LEVEL_LAST \([0-9]*\).*/\1/p' \
    "$top/raftctl/lib/wire/feature_level.h")

# Print the images of the pods, the cluster's level, and the value of a key.
describe() { # NAME
	pod_field '.spec.containers[0].image' -l "raftkit.io/cluster=$1" |
	    xargs -n 1 | sort -u
	kubectl exec "$1-0" -- raftctl -t 30s -j status | jq .level
	kubectl exec "$1-0" -- raftctl -t 30s get origin
}
runs() { # CHECK NAME IMAGE LEVEL
	is "$2: $1" "$(describe "$2" | xargs)" "$3 $4 old"
}
has_risen() { # NAME
	kubectl wait raftcluster "$1" --timeout 180s \
	    --for "jsonpath={.status.level}=$last"
}
list_uids() { # NAME
	pod_field .metadata.uid -l "raftkit.io/cluster=$1"
}

# A busy machine must not cause elections.  The last release with a limit stands
# in for an older one.
create rolled '{kafka: false, settings: {election: "2s"}}' >out
create stopped '{kafka: false, settings: {election: "2s", "level-max": 14}}' >out
for cluster in rolled stopped; do
	must "$cluster: the old operator creates it" converges $cluster 300
	must "$cluster: a client writes" \
	    kubectl exec $cluster-0 -- raftctl -t 30s put origin old
done
old=$image
# shellcheck disable=SC2034 # install_operator reads it
files=$top/raftd/kubernetes
image=localhost/raftkit:1
must "the new operator replaces the old one" install_operator

upgrade_and_return() {
	level=$(field rolled level)
	connect rolled
	must "rolled: its Service leads to it" is_served
	start_writer keys --mix append=2,get=1 --keys 200 --prefix k/
	change rolled "{\"image\": \"$image\"}"
	must "rolled: the operator replaces the pods" converges rolled 400
	runs "the new release keeps the level" rolled "$image" "$level"
	change rolled "{\"image\": \"$old\"}"
	must "rolled: the operator goes back" converges rolled 400
	runs "the last release opens the data" rolled "$old" "$level"
	change rolled "{\"image\": \"$image\", \"confirmedImage\": \"$image\"}"
	must "rolled: the operator installs a confirmed image" converges rolled 400
	must "rolled: the level rises" has_risen rolled
	stop_writer keys
}

stop_and_upgrade() {
	uids=$(list_uids stopped)
	change stopped "{\"image\": \"$image\"}"
	must "stopped: the operator refuses a rolling update" \
	    reaches stopped FullStopNeeded
	is "stopped: all pods still run" "$(list_uids stopped)" "$uids"

	# These are the commands of "A full stop" in raftkit-kubernetes(7).
	kubectl scale raftcluster stopped --replicas 0 >out
	must "stopped: all pods stop" kubectl wait pod \
	    -l raftkit.io/cluster=stopped --for delete --timeout 5m
	change stopped "{\"replicas\": 3, \"image\": \"$image\",
	    \"confirmedImage\": \"$image\", \"settings\": {\"level-max\": null}}"
	must "stopped: the new release starts" converges stopped 400
	must "stopped: the level rises" has_risen stopped
	runs "it has its data" stopped "$image" "$last"
}

side_by_side upgrade_and_return stop_and_upgrade
end
