#!/bin/sh
# test_pods.sh: the operator grows a cluster of Kubernetes pods from 3 to 5
# members and shrinks it again, under load.
#
# The pods of raftd/kubernetes run in network namespaces with DNS names, and get
# a new address at each start.
# long: starts each server several times
# no-tls: the operator chooses the transport
if [ -z "${OWN_NAMES:-}" ] && unshare -mn true 2>/dev/null; then
	OWN_NAMES=1 exec unshare -mn "$0"
fi
. "$(dirname "$0")/../../common/lib.sh"
. "$top/tests/common/fetched.sh"

files=$top/raftd/kubernetes
if command -v kubectl >/dev/null; then
	is "kubectl accepts the manifests" "$(kubectl label --local -o name \
	    --dry-run=client -f "$files/raftkit.yaml" a=b 2>"$T/err" | wc -l)" 8 ||
	    show "$T/err"
else
	skip "kubectl accepts the manifests" "there is no kubectl"
fi
if [ -z "${OWN_NAMES:-}" ]; then
	skip "pods in network namespaces" "needs root"
	end
fi
python=$(find_python socket)
cd "$T" || exit 71

# ---- a network with DNS names -----------------------------------------------

bridge=10.77.0.1
ip link set lo up
ip link add pods type bridge
ip addr add $bridge/16 dev pods
ip link set pods up
mkdir -p /run/netns
mount -t tmpfs none /run/netns
cat >resolv.conf <<-END
	nameserver $bridge
	search default.svc.cluster.local svc.cluster.local cluster.local
	options ndots:5
END
mount --bind resolv.conf /etc/resolv.conf
domain=raftkit.default.svc.cluster.local
: >zone
"$python" "$top/tests/common/names.py" zone $bridge 2>names.err &
child $!

# ---- pods -------------------------------------------------------------------

# Extract the script under args from the manifest, and change its data
# directory.
awk '/^        - \|$/ { here = 1; next } here && !/^          / { exit }
    here { print substr($0, 11) }' "$files/raftkit.yaml" >args
ok "the manifest contains the command line of raftd" grep -q 'exec raftd' args
starts=0
start() { # NUMBER
	starts=$((starts + 1))
	address=10.77.$((starts / 200 + 1)).$((starts % 200 + 1))
	pod=pod$starts
	ip netns add $pod
	ip link add "v$starts" type veth peer name eth0 netns $pod
	ip link set "v$starts" master pods up
	ip -n $pod addr add $address/16 dev eth0
	ip -n $pod link set eth0 up
	ip -n $pod link set lo up
	grep -v "^raftkit-$1\." zone >zone.new
	echo "raftkit-$1.$domain $address" >>zone.new
	put_zone
	mkdir -p "data$1"
	HOSTNAME=raftkit-$1 ip netns exec $pod \
	    sh -c "$(sed "s|/data|$T/data$1|" args)" 2>>"$1.log" &
	eval "pid$1=$!"
	child $!
}
# The service name resolves to the addresses of all pods.
put_zone() {
	grep -v "^raftkit\." zone.new >zone.pods
	sed -n "s/^[^ ]* /$domain /p" zone.pods >>zone.pods.all
	cat zone.pods zone.pods.all >zone.whole
	rm zone.pods.all
	mv zone.whole zone
}
stop() { # NUMBER
	eval "kill \$pid$1; wait \$pid$1"
	grep -v "^raftkit-$1\." zone >zone.new
	put_zone
}
voters() { # COUNT
	[ "$(raftctl -t 5s -j members 2>members.err |
	    jq -s 'map(select(.voter and (.joint | not))) | length')" = "$1" ]
}
RAFT_ENDPOINTS=raftkit:7002
export RAFT_ENDPOINTS
for i in 0 1 2; do start $i; done
ok "three pods form a healthy cluster" \
    raftctl -t 60s wait healthy || show ./*.log
ok "status -a reaches servers that listen at a wildcard address" \
    raftctl -t 20s status -a
is "a server reports the host of its peer address to clients" \
    "$(raftctl -t 20s members -j | jq -r 'select(.id == 2).client[]')" \
    raftkit-1.raftkit:7002
loadgen run --clients 4 --rate 200 --time 500s --progress none \
    --history history >load 2>&1 &
load=$!
child $load

# ---- the operator -----------------------------------------------------------

mkdir tools
cat >tools/kubectl <<-END
	#!/bin/sh
	[ "\$*" = "get statefulset raftkit -o jsonpath={.spec.replicas}" ] &&
	    cat "$T/replicas"
END
chmod +x tools/kubectl
echo 3 >replicas
PATH=$T/tools:$PATH INTERVAL=1 "$files/operator" raftkit >operator.log 2>&1 &
child $!

echo 5 >replicas
start 3
start 4
ok "the operator makes two more pods voters" wait_for 120 voters 5 ||
    show operator.log members.err 3.log
for i in 0 1 2 3 4; do
	stop $i
	start $i
	ok "the cluster is healthy after pod $i got another address" \
	    raftctl -t 60s wait healthy ||
	    show "$i.log"
done
echo 3 >replicas
stop 4
stop 3
ok "the operator removes the members of two deleted pods" \
    wait_for 120 voters 3 ||
    show operator.log members.err
ok "the cluster is healthy after the pods were deleted" \
    raftctl -t 60s wait healthy
has_history() {
	[ "$(grep -c . history)" -gt 1000 ]
}
ok "clients complete more than 1000 operations" wait_for 30 has_history ||
    show load
kill -s TERM $load
wait $load
ok "the history of the clients is linearizable" loadgen check history

# ---- lost volumes -----------------------------------------------------------

for i in 0 1 2; do stop $i; done
rm -r data0 data1 0.log
start 1
start 0
ok "two empty pods wait for the pod that is down" \
    wait_for 60 grep 'raftctl: .*raftkit-2' 0.log
start 2
ok "they found no cluster when that pod has data" \
    wait_for 60 grep 'already belongs to a cluster' 0.log
must_fail "they serve no empty store" 69 raftctl -t 3s \
    -s raftkit-0.raftkit:7002,raftkit-1.raftkit:7002 get --read stale key
end
