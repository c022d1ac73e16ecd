#!/bin/sh
# test_upgrade.sh: the operator upgrades a cluster of the last release, and goes
# back.  A cluster below the floor keeps its pods and data until a full stop.
# long: builds the last release
# seconds: 600 replaces two dozen pods
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck source=tests/cli/operator/harness.sh
. "$top/tests/cli/operator/harness.sh"

programs=$("$top/tests/release/build" 65202c618) || exit 1
plain='tls: {enabled: false}'
old=localhost/raftkit:old older=localhost/raftkit:older new=localhost/raftkit:1
old_version=$("$programs/raftd" --version | cut -d ' ' -f 2)
new_version=$(raftd --version | cut -d ' ' -f 2)
last=$(sed -n 's/^#define FSM_LEVEL_LAST \([0-9]*\).*/\1/p' \
    "$top/raftctl/lib/wire/feature_level.h")

# Print the versions and levels of the servers, and the value of a key.
describe() { # POD
	ctl "$1" -j status --all | jq -r '"\(.version) \(.level)"' | sort -u | xargs
	ctl "$1" get origin
}
runs() { # CHECK POD VERSION LEVEL
	is "$1" "$(describe "$2" | xargs)" "$3 $4 old"
}
reaches() { # NAME REASON
	await "raft/$1" status.conditions.Ready.reason "$2"
}
stop() { # NAME
	ch "$1" 'replicas: 0' && reaches "$1" Stopped && await pods '#' 0
}
# Print checksums of the files in all volumes.
sum_volumes() {
	find "$K/volumes" -type f -exec cksum {} + | sort
}

start_mock
ln -s "$programs" "$K/images/old"
# The last release with a limit stands in for an older one.
mkdir "$K/images/older"
printf '#!/bin/sh\nexec "%s/raftd" "$@" --level-max 14\n' "$programs" \
    >"$K/images/older/raftd"
chmod +x "$K/images/older/raftd"

# Create a cluster before the operator can see the default image.
found() { # NAME SPEC
	[ -z "$operators" ] || stop_operator
	mk "$1" "$plain" && ch "$1" "$2"
	start_operator
	ready "$1" && ctl "$1-0" put origin old
}

# ---- a rolling upgrade ------------------------------------------------------

ok "the last release forms a cluster" found a "image: '$old'"
level=$(get raft/a status.level)
ch a "image: '$new'"
ok "the operator replaces its pods" ready a
runs "the new release keeps the level" a-0 "$new_version" "$level"
ch a "image: '$old'"
ok "the operator goes back" ready a
runs "the last release opens the data" a-0 "$old_version" "$level"
ch a "image: '$new', confirmedImage: '$new'"
ok "the operator installs a confirmed image" ready a
ok "the level rises" await raft/a status.level "$last"
runs "the data is intact" a-0 "$new_version" "$last"
stop a

# ---- a full stop ------------------------------------------------------------

ok "an older release forms a cluster" found b "image: '$older'"
uids=$(get pods '*.metadata.uid')
ch b "image: '$new'"
ok "the operator refuses a rolling update" reaches b FullStopNeeded
like "the status names the pod and the remedy" "$(get raft/b status.step)" \
    'pod b-2 does not allow feature level 16*set replicas to 0*confirmedImage*'
is "the cluster counts as stalled" \
    "$(get raft/b status.conditions.Stalled.status)" True
next_pass b
is "all pods still run" "$(get pods '*.metadata.uid')" "$uids"

delete pods/b-2
ok "a pod that gets the new image by accident exits" await pods/b-2 \
    status.containerStatuses.raftd.lastState.terminated.exitCode 78
ok "the other pods serve clients" ctl b-0 put during accident
ch b "image: '$older'"
ok "the previous image repairs that pod" ready b
runs "the level has not risen" b-2 "$old_version" 14

ok "the cluster stops" stop b
sum_volumes >"$T/before"
ch b "image: '$new', replicas: 3"
ok "without a confirmation, the new pods do not start" reaches b LevelTooLow
like "the status names the remedy" "$(get raft/b status.step)" \
    '*set confirmedImage, and remove level-max*'
is "no file has changed" "$(sum_volumes | diff "$T/before" -)" ""
ch b "image: '$older'"
ok "the previous image still starts" ready b

ch b "image: '$new', confirmedImage: '$new'"
ok "a confirmed image is not rolled either" reaches b FullStopNeeded
rm "$K/default.b-2.log"
delete pods/b-2
ok "a pod that gets it by accident refuses its peers" wait_for 90 \
    grep -q 'too low for a rolling upgrade' "$K/default.b-2.log"
ok "the other pods still serve clients" ctl b-0 put during confirmation
stop b
ch b 'replicas: 3'
ok "after a full stop, the cluster starts" ready b
ok "its level rises" await raft/b status.level "$last"
runs "it has its data" b-0 "$new_version" "$last"
stop b

# ---- one replica, and a limit in the settings -------------------------------

ok "a single server has a limit" \
    found c "image: '$old', replicas: 1, settings: {level-max: 14}"
ch c "image: '$new', confirmedImage: '$new'"
ok "the status asks for a full stop, not for a deletion" reaches c FullStopNeeded
stop c
ch c 'replicas: 1'
ok "the status blames a limit that has stayed" reaches c LevelTooLow
ch c 'settings: null'
ok "without the limit, the server starts" ready c
ok "its level rises" await raft/c status.level "$last"
runs "it has its data" c-0 "$new_version" "$last"
end_mock
