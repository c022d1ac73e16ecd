#!/bin/sh
# test_operator_unsafe.sh: the two unsafe example clusters lose an acknowledged
# write.  With "safetyMode: safe", the same steps lose nothing.
# long: starts Kubernetes, and twenty pods
# alone: a starved leader sends large packets, which the firewall would drop
# seconds: 900 each change waits for pods
# no-tls: the operator chooses the transport
. "$(dirname "$0")/../../common/lib.sh"
# shellcheck source=tests/cluster/kubernetes/node.sh
. "$top/tests/cluster/kubernetes/node.sh"

x=$(printf %0700d 0) # a long key, so that the firewall can recognize a write

# These functions work on the cluster in $name, and take numbers of pods.
at() { # POD ARGUMENT...
	pod=$1
	shift
	raftctl -s "$(address_of "$name-$pod")" "$@"
}
ip_of() { # POD
	sed -n "s/^$name-$1 //p" addresses
}
firewall() { # POD ARGUMENT...
	pod=$1
	shift
	nsenter -n -t "$(pgrep -o -f -- "--name $name-$pod ")" iptables -w "$@"
}
# Drop the traffic between the servers, but not that of their clients.
cut_off() { # POD OTHER...
	from=$1
	shift
	for other; do
		firewall "$from" -A INPUT -s "$(ip_of "$other")" -j DROP
		firewall "$from" -A OUTPUT -d "$(ip_of "$other")" -j DROP
	done
}
heal() {
	for i in 0 1 2 3 4; do firewall $i -F; done
}
has_learners() {
	[ "$(raftctl members -j | jq -s 'map(select(.in_sync)) | length')" = 5 ] &&
	    [ "$(field "$name" voters)" = 3 ]
}
has_promoted() {
	[ "$(at 2 status -j | jq 'all(.config.members[]; .voter != 0)')" = true ]
}
prepare() { # NAME
	name=$1
	must "$name: the cluster becomes ready" converges "$name"
	kubectl scale raftcluster "$name" --replicas 5 >out
}
begin() { # NAME LEADER
	name=$1
	connect "$name"
	must "$name: the rate keeps two learners" reaches "$name" RateLimit
	must "$name: the learners catch up" wait_for 60 has_learners
	kubectl get pods -l "raftkit.io/cluster=$name" -o json |
	    jq -r '.items[] | "\(.metadata.name) \(.status.podIP)"' >addresses
	must "$name: pod $2 leads" raftctl transfer $(($2 + 1))
	must "$name: all servers have the old value" \
	    sh -c "raftctl put $x old && raftctl wait healthy"
}
write() { # POD
	at "$1" -t 10s put "$x" new >refusal 2>&1 && echo wrote new ||
	    echo wrote nothing
}
read_at() { # POD
	echo "read $(at "$1" get "$x")"
}
has_leader() { # POD
	[ "$(at "$1" status -j | jq .leader)" -gt 2 ]
}

# Pods 2, 3 and 4 are a majority if the votes of learners count.
early_vote() { # NAME [--may-expire] SECONDS
	begin "$1" 0
	shift
	# Prevent their election until the write is done: it would depose pod 0.
	cut_off 2 3 4
	cut_off 3 4
	cut_off 0 2 3 4
	cut_off 1 2 3 4
	# Pod 1 receives the write, but not the message that it is committed.
	# It needs TCP's acknowledgments, or it soon cannot send its response.
	firewall 1 -A INPUT -s "$(ip_of 0)" -m length --length :64 -j ACCEPT
	firewall 1 -A INPUT -m recent --rcheck -j DROP
	firewall 1 -A INPUT -s "$(ip_of 0)" -m length --length 600: -m recent --set
	outcome=$(write 0)
	firewall 2 -F
	firewall 3 -F
	wait_for "$@" has_leader 2
	cut_off 0 1
	firewall 1 -F
	outcome="$outcome, $(read_at 2)"
}
# Pods 0 and 1 miss the new configuration, which is the only large message.
no_joint() { # NAME
	begin "$1" 2
	cut_off 0 1 3 4
	cut_off 1 3 4
	for i in 0 1; do
		firewall 2 -A OUTPUT -d "$(ip_of $i)" -m length --length 400: -j DROP
	done
	change "$name" '{"reconfigPolicy": {"rate": null}}'
	must "$name: the operator promotes the learners" wait_for 60 has_promoted
	cut_off 2 0 1
	firewall 0 -D INPUT 1
	firewall 0 -D OUTPUT 1
	outcome="$(write 2), $(read_at 0)"
}
has_outcome() { # NAME OUTCOME
	is "$1" "$outcome" "$2" || show refusal
}
recovers() { # PATTERN
	heal
	change "$name" '{"reconfigPolicy": {"rate": null}}'
	must "$name: the cluster reaches five voters" converges "$name"
	like "$name: all servers have the same value" \
	    "$(for i in 0 1 2 3 4; do at $i get "$x" && echo; done | grep . |
		uniq -c | xargs)" "5 $1"
}

# The steps need a certain leader, which a stall must not replace.  With the
# usual request of 1m, a pod hardly runs while the operator is busy.
slow='settings: {election: "4s", "keep-slow-leader": "true"},
    podTemplate: {spec: {containers: [{name: "raftd",
    resources: {requests: {cpu: "40m", memory: "1Mi"}}}]}}'
for mode in early-vote no-joint; do
	create $mode "{$slow}" example-$mode.yaml
	create $mode-safe "{$slow, safetyMode: \"safe\"}" example-$mode.yaml
done >out
for name in early-vote early-vote-safe no-joint no-joint-safe; do
	prepare $name
done

early_vote early-vote 60
has_outcome "learners that vote lose a write" "wrote new, read old"
kubectl delete raftcluster "$name" >out
early_vote early-vote-safe --may-expire 10
has_outcome "learners that do not vote lose nothing" "wrote new, read new"
recovers new
kubectl delete raftcluster "$name" >out

no_joint no-joint
has_outcome "a change in one step loses a write" "wrote new, read old"
kubectl delete raftcluster "$name" >out
no_joint no-joint-safe
has_outcome "a joint change loses nothing" "wrote nothing, read old"
recovers '???' # the write had an unknown outcome
end
