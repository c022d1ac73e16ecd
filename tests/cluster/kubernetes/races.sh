#!/bin/sh
# races.sh: let a test decide the order of the operator's actions and its own.
# Source it after node.sh.
#
#	prepare_races		restart the operator with holding-raftctl
#	hold NAME		stop each pass of a cluster before it acts
#	hold_new_pass NAME	wait for a stopped pass that began after this call
#	resume NAME		let that pass and all later ones continue
#	has_looked NAME		succeed once a whole pass has run since look NAME
#	report_unstarted POD	keep the status that a restarting kubelet reports
#	report_truth POD	let the kubelet correct it
#	side_by_side FUNCTION...
#				run functions at the same time, and report their
#				checks; must ends only the function
# shellcheck disable=SC2154 # node.sh sets $here

system() {
	kubectl -n raftkit-system "$@"
}

# The operator prefers a raftctl in its own directory.
mount_raftctl() {
	system create configmap raftctl \
	    --from-file "raftctl=$here/holding-raftctl" &&
	    system patch deploy raftd-operator -p '{"spec": {"template": {"spec": {
		"volumes": [{"name": "raftctl",
		    "configMap": {"name": "raftctl", "defaultMode": 365}}],
		"containers": [{"name": "operator", "volumeMounts": [{
		    "name": "raftctl", "subPath": "raftctl",
		    "mountPath": "/usr/lib/raftkit/raftctl"}]}]}}}}' &&
	    system rollout status --timeout 180s deploy/raftd-operator
}

# Set the name of the operator's pod, and the path of its /tmp on the node.
find_operator() {
	# shellcheck disable=SC2046 # two words
	set -- $(system get pods -o 'jsonpath={.items[*].metadata['"'name','uid']}")
	[ $# = 2 ] || return
	operator=$1
	marks=/var/lib/kubelet/pods/$2/volumes/kubernetes.io~empty-dir/tmp
}

prepare_races() {
	kubectl create -f - <<-END || return
		apiVersion: admissionregistration.k8s.io/v1
		kind: ValidatingAdmissionPolicy
		metadata: {name: unstarted}
		spec:
		  matchConstraints:
		    objectSelector: {matchLabels: {unstarted: "yes"}}
		    resourceRules:
		    - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE],
		       resources: [pods/status]}
		  validations:
		  - expression: "!object.status.containerStatuses[0].started"
		---
		apiVersion: admissionregistration.k8s.io/v1
		kind: ValidatingAdmissionPolicyBinding
		metadata: {name: unstarted}
		spec: {policyName: unstarted, validationActions: [Deny]}
	END
	mount_raftctl && eventually find_operator
}

# ---- passes -----------------------------------------------------------------

hold() { # NAME
	: >"$marks/$1.hold"
}

# The pass may have reached its time limit meanwhile.
signal_pass() { # NAME SIGNAL
	read -r pass <"$marks/$1.held" && rm "$marks/$1.held" &&
	    system exec "$operator" -- sh -c "kill -s $2 $pass || :"
}

hold_new_pass() { # NAME
	wait_for 180 test -s "$marks/$1.held" && signal_pass "$1" KILL &&
	    wait_for 180 test -s "$marks/$1.held"
}

resume() { # NAME
	rm "$marks/$1.hold" && signal_pass "$1" CONT
}

look() { # NAME
	rm -f "$marks/$1.passes"
}

# The first pass may have begun earlier, and the third shows that one has ended.
has_looked() { # NAME
	[ "$(sort -u "$marks/$1.passes" | wc -l)" -ge 3 ]
}

# ---- the kubelet ------------------------------------------------------------

write_status() { # POD STARTED [OPTION]
	kubectl get pod "$1" -o json | jq --argjson is "$2" '.status |= (
	    .containerStatuses[0] += {started: $is, ready: $is} |
	    (.conditions[] | select(.type | endswith("Ready"))) += {
		status: (if $is then "True" else "False" end),
		lastTransitionTime: (now | todate)})' |
	    kubectl replace --subresource status ${3:+"$3"} -f -
}

is_policy_active() { # POD
	write_status "$1" true --dry-run=server 2>&1 | grep "Policy 'unstarted'"
}

report_unstarted() { # POD
	kubectl label pod "$1" unstarted=yes && eventually is_policy_active "$1" &&
	    eventually write_status "$1" false
}

report_truth() { # POD
	kubectl label pod "$1" unstarted-
}

# ---- scenarios --------------------------------------------------------------

side_by_side() { # FUNCTION...
	scenarios=
	for scenario; do
		mkdir "$T/$scenario"
		(T=$T/$scenario && cd "$T" && "$scenario"
		    report_expired_waits
		    echo finished) >"$T/$scenario.tap" 2>&1 &
		scenarios="$scenarios $!"
	done
	# shellcheck disable=SC2086 # words
	wait $scenarios
	for scenario; do
		while IFS= read -r line; do
			case $line in
			'ok '*) tap 0 "${line#* - }" ;;
			'not ok '*) tap 1 "${line#* - }" ;;
			1..* | finished) ;;
			*) printf '%s\n' "$line" ;;
			esac
		done <"$T/$scenario.tap"
		ok "$scenario runs to its end" grep -qx finished "$T/$scenario.tap"
	done
}
