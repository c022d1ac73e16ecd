#!/bin/sh
# test_restore_zones.sh: restored servers keep their zones and priorities.
. "$(dirname "$0")/../../common/lib.sh"
small_segments
export RAFT_TIMEOUT=30s
cd "$T" || exit 71

attributes() { # OPTION...
	raftctl "$@" -j members | jq -sc 'map([.name, .zone, .priority])'
}
prepare() {
	raftctl group add orders && raftctl group add --streams logs &&
	    raftctl tune --zone east --name left 1 &&
	    raftctl tune --zone west --priority 10 2 &&
	    raftctl -g orders tune --priority 7 1 &&
	    raftctl -g logs tune --priority 5 2 &&
	    raftctl wait healthy && raftsnap save --streams backup
}
all_attributes() {
	attributes && attributes -g orders && attributes -g logs
}

lab -n 2
ok "a cluster with zones and priorities is saved" prepare
before=$(all_attributes)
one=1=$(server_field 1 peer) two=$(server_field 2 peer)
raftlab kill 1 2
ok "it is restored with the same IDs" \
    raftsnap restore --skip-offsets -m "$one,2=$two" backup same
is "there is no warning" "$(cat tap.err)" ""
for id in 1 2; do
	rm -r "${RAFT_LAB:?}/$id" && mv same/$id "$RAFT_LAB"
done
raftlab start 1 2
is "each group has its old attributes" "$(all_attributes)" "$before"
ok "it is restored with a new ID" \
    raftsnap restore -m "$one,3=$two" backup other
like "the command says that this server needs a zone" "$(cat tap.err)" \
    "*no server 3*tune --zone*"
end
