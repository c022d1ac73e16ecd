#!/bin/sh
# test_pods.sh: the operator grows a cluster of Kubernetes pods from 3 to 5
# members, shrinks it and grows it again, under load.  Pod 0 founds no cluster
# while another volume can have data.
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
ip addr add fd77::1/64 dev pods nodad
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

# Extract the script under args from the manifest, and change its
# directories.
awk '/^        - \|$/ { here = 1; next } here && !/^(          |$)/ { exit }
    here { print substr($0, 11) }' "$files/raftkit.yaml" >args
ok "the manifest contains the command line of raftd" grep -q 'exec raftd' args
ok "the commands in its comment create the certificates" \
    sh -ec "$(sed -n 's/^#	\(raftctl cert \)/\1/p' "$files/raftkit.yaml")"
sed -i "s|=/certs|='$T/certs/pods'|" args
mkdir tools
cat >tools/kubectl <<-END
	#!/bin/sh
	cd "$T" || exit
	case \$* in
	"get statefulset raftkit -o jsonpath={.spec.replicas}") cat replicas ;;
	"get pvc --ignore-not-found -o name "*)
	    [ ! -e api-is-down ] || { echo "kubectl: no answer" >&2; exit 1; }
	    for claim; do
	        [ ! -d "data\${claim##*-}" ] || echo "persistentvolumeclaim/\$claim"
	    done ;;
	*) exit 1 ;;
	esac
END
chmod +x tools/kubectl
PATH=$T/tools:$PATH
# Like the kubelet, restart a container that exits.  All its processes end with
# the first, which ignores SIGTERM until it has become raftd.
cat >kubelet <<-'END'
	trap 'while kill $(pgrep -P $!) 2>/dev/null; do sleep 1; done
	    wait; exit' TERM
	while :; do
		setpriv --pdeathsig KILL \
		    unshare --pid --mount-proc --kill-child sh -c "$1" &
		wait $!
		sleep 1
	done
END
starts=0 has_ipv6=
start() { # NUMBER
	starts=$((starts + 1))
	address=10.77.$((starts / 200 + 1)).$((starts % 200 + 1))
	pod=pod$starts
	ip netns add $pod
	ip link add "v$starts" type veth peer name eth0 netns $pod
	ip link set "v$starts" master pods up
	ip -n $pod addr add $address/16 dev eth0
	# With IPv6, the pod uses its IPv4 address only to reach the DNS server.
	if [ -n "$has_ipv6" ]; then
		address=fd77::1:$starts
		ip -n $pod addr add $address/64 dev eth0 nodad
	fi
	ip -n $pod link set eth0 up
	ip -n $pod link set lo up
	grep -v "^raftkit-$1\." zone >zone.new
	echo "raftkit-$1.$domain $address" >>zone.new
	put_zone
	mkdir -p "data$1"
	HOSTNAME=raftkit-$1 POD_IP=$address ip netns exec $pod \
	    sh kubelet "$(sed "s|=/data|='$T/data$1'|" args)" 2>>"$1.log" &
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
like "the peer port has TLS" "$(openssl s_client -cert certs/pods/peer.pem \
    -CAfile certs/pods/peer-ca.pem -verify_hostname raftkit-1.raftkit -brief \
    -connect raftkit-1.raftkit:7001 </dev/null 2>&1)" '*Verification: OK*'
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

echo 3 >replicas
start_operator() {
	INTERVAL=1 "$files/operator" raftkit >>operator.log 2>&1 &
	operator=$!
	child $operator
}
start_operator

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
is "a restart sets no data aside" "$(echo data*/quarantine/server-*)" \
    'data*/quarantine/server-*'

# Pod 3 returns with its volume, and pod 4 with an empty one.
ids() { raftctl -t 20s -j members | jq .id | sort -n | xargs; }
rm -r data4
start 3
start 4
echo 5 >replicas
ok "the cluster grows again" wait_for 120 voters 5 ||
    show operator.log 3.log 4.log
is "the pods have new IDs" "$(ids)" "1 2 3 14 15"
ok "the data of the removed server is kept" \
    test -s data3/quarantine/server-4-*/identity
kill $operator
wait $operator
: >operator.log
start_operator
ok "a restarted operator converges" wait_for 60 grep converged operator.log
is "it keeps the members" "$(ids)" "1 2 3 14 15"
has_history() {
	[ "$(grep -c . history)" -gt 1000 ]
}
ok "clients complete more than 1000 operations" wait_for 30 has_history ||
    show load
kill -s TERM $load
wait $load
ok "the history of the clients is linearizable" loadgen check history

# ---- lost volumes -----------------------------------------------------------

kill $operator
for i in 0 1 2 3 4; do stop $i; done
rm 0.log
start 0
wait_for 60 grep -E '^(raftctl|pod):' 0.log
is "a pod with data does not suggest deleting the claims of others" \
    "$(grep -E '^(raftctl|pod):' 0.log | cut -d : -f 1 | uniq)" raftctl
stop 0
rm -r data0 data1 0.log
mv data2 kept
has_ipv6=yes
for i in 0 1 2; do start $i; done
ok "three empty pods wait for a later pod that is down" \
    wait_for 60 grep 'not founding.*data-raftkit-3' 0.log
start 3
wait_for 60 raftctl -t 1s -s raftkit-3.raftkit:7002 status
has_refused_twice() { # PATTERN
	[ "$(grep -c "$1" 0.log)" -ge 2 ]
}
: >0.log
ok "they also wait when that pod reports data" \
    wait_for 60 has_refused_twice 'not founding.*data-raftkit-3'
: >api-is-down
stop 3
rm -r data3 data4
ok "they wait while the claims are unknown" \
    wait_for 60 has_refused_twice 'kubectl: no answer'
must_fail "they have founded no cluster" 69 raftctl -t 1s get --read stale key
start 3
rm api-is-down
ok "they found a cluster if the later pod is empty" \
    raftctl -t 60s -s raftkit-0.raftkit:7002 wait healthy || show 0.log
for url in 7003/readyz 2379/version; do
	ok "a pod whose name has only IPv6 serves $url" \
	    wait_for 60 curl -6fs -m 10 -o /dev/null "raftkit-1.raftkit:$url"
done

for i in 0 1 2 3; do stop $i; done
rm -r data0 data1 data2 data3 0.log
mv kept data2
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
