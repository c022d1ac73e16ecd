#!/bin/sh
# test_move_from_etcd.sh: Kubernetes moves from etcd as raftkit-etcd(7) says,
# and its controllers keep working without a restart.
#
# The volume controller ignores a volume whose revision has fallen, and then
# binds no claim to it.
# long: needs the programs of Kubernetes
# seconds: 600 on a busy machine
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"
. "$top/tests/common/certificates.sh"

needs_programs "Kubernetes" etcd etcdctl kube-apiserver \
    kube-controller-manager kubectl
own_network "Kubernetes"
. "$top/tests/interop/kubernetes/api_server.sh"

# Run the block of the page that follows the comment "move: NAME".
follow() { # NAME
	sed -n "/^\.\\\\\" move: $1\$/,/^\.Ed/p" "$top/man/raftkit-etcd.7" |
	    sed '/^\./d; s/\\e/\\/' >"$1.sh"
	[ -s "$1.sh" ] && sh -e "$1.sh"
}
create() { kubectl create --validate=false -f -; }
has_phase() { # OBJECT PHASE
	[ "$(kubectl get "$1" -o 'jsonpath={.status.phase}')" = "$2" ]
}

# ---- on etcd ----------------------------------------------------------------

start_controllers persistentvolume-binder-controller
ok "a volume is created" create <<VOLUME
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  hostPath: {path: /disk}
VOLUME
ok "the controller knows the volume" wait_for 120 has_phase pv/disk Available

# ---- the move ---------------------------------------------------------------

ok "the page's commands create the directories" follow create || end
for i in 1 2 3; do
	ip address add "10.0.0.$i/32" dev lo
	raftd -n $i -d new/$i -c "unix:$T/c$i" -p "10.0.0.$i:7001" \
	    --gateway "127.0.0.1:238$i" --insecure 2>"$i.log" &
	child $!
done
export RAFT_ENDPOINTS="unix:$T/c1,unix:$T/c2,unix:$T/c3" RAFT_TIMEOUT=60s
ok "the cluster becomes healthy" raftctl wait healthy || end
kill -s KILL "$api_server"
wait "$api_server" # the port is free after this
ok "the page's commands copy the keys" follow copy || end
start_api_server \
    http://127.0.0.1:2381,http://127.0.0.1:2382,http://127.0.0.1:2383

# ---- on raftkit -------------------------------------------------------------

ok "a claim is created" create <<CLAIM
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
CLAIM
# After the outage, a controller pauses for up to a minute before each attempt
# to watch or to list, and it needs both.
ok "the claim is bound" wait_for 240 has_phase pvc/data Bound ||
    show controllers.log
is "raftkit has the claim, at a revision of 14 digits" \
    "$(raftctl get -j /registry/persistentvolumeclaims/default/data |
    jq '.mod_rev | tostring | length')" 14
end
